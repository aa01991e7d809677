import { beforeAll, expect, test } from 'vitest';
import { etcdDisarmAlarmAction } from '../../../../source/systems/etcd/actions/space.ts';
import { clusterTarget } from '../../../actions/fake-dependencies.ts';
import { withActionDependencies } from '../../../helpers/action-dependencies.ts';
import { withActions } from '../../../helpers/action-driver.ts';
import { runCli } from '../../../helpers/cli.ts';
import { etcdService, foreignStackForFile } from '../../../helpers/foreign-stack.ts';

const project = 'foreign-etcd-alarms';
const stack = foreignStackForFile(project, {
  'compose.yaml': `services:${etcdService} --quota-backend-bytes 16777216\n    ports: ["127.0.0.1::2379"]\n`,
});

/** Fills the 16 MB quota with history by writing the same key repeatedly. */
const fill = `
head -c 900000 /dev/urandom | base64 -w 0 > /tmp/value
until etcdctl put key < /tmp/value 2>&1 | grep -q 'space exceeded'; do :; done`;

beforeAll(async () => {
  await stack.waitForReport(({ etcd }) => etcd?.verdict === 'ok');
});

test('a full etcd accepts writes again after the free-space action that the doctor recommends', async () => {
  await stack.compose('exec', '-T', 'etcd', 'bash', '-c', fill);
  await withActions(async ({ until, act }) => {
    await until(({ report }) => report.verdict.reasons.some(({ code }) => code === 'etcd.no-space'), 'etcd is full');
    const { progress } = await act('etcd.free-space');
    expect(progress).toMatchObject({ stage: 'done', result: expect.stringMatching(/^[\d.]+M freed$/) });
    await until(({ report }) => report.verdict.level === 'ok', 'the stack is healthy');
  }, project);
  const { code, stdout } = await runCli(['status', '--project', project]);
  expect([code, stdout.split('\n', 1)[0]]).toEqual([0, expect.stringMatching(/^OK/)]);
});

test('a CORRUPT alarm without a member is reported, and can be disarmed', async () => {
  const address = (await stack.compose('port', 'etcd', '2379')).trim();
  const body = JSON.stringify({ action: 'ACTIVATE', memberID: '0', alarm: 'CORRUPT' });
  expect((await fetch(`http://${address}/v3/maintenance/alarm`, { method: 'POST', body })).status).toBe(200);

  const { etcd, verdict } = await stack.waitForReport(({ etcd }) => etcd?.members[0]?.reading === 'ok');
  expect(etcd).toMatchObject({ verdict: 'down', members: [{ alarms: ['CORRUPT'] }] });
  expect(verdict.reasons).toMatchObject([{ level: 'down', code: 'etcd.corrupt' }]);

  await withActionDependencies(async (dependencies) => {
    const stackState = await dependencies.waitUntil(({ report }) => report.etcd?.verdict === 'down', {
      timeoutMs: 20_000,
      what: 'etcd is down',
    });
    const given = { targets: [clusterTarget('etcd')], input: '', stackState, dependencies };
    await etcdDisarmAlarmAction.run({ ...given, choice: 'go', log: () => {}, signal: new AbortController().signal });
  }, project);
  await stack.waitForReport(({ etcd }) => etcd?.verdict === 'ok');
});
