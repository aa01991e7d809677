import { expect, test } from 'vitest';
import { etcdDisarmAlarmAction } from '../../../../source/systems/etcd/actions/space.ts';
import { clusterTarget } from '../../../actions/fake-dependencies.ts';
import { withActionDependencies } from '../../../helpers/action-dependencies.ts';
import { etcdService, foreignStackForFile } from '../../../helpers/foreign-stack.ts';

const project = 'etcd-alarms';
const stack = foreignStackForFile(project, {
  'compose.yaml': `services:${etcdService}\n    ports: ["127.0.0.1::2379"]\n`,
});

test('a CORRUPT alarm without a member is reported, and can be disarmed', async () => {
  await stack.waitForReport(({ etcd }) => etcd?.verdict === 'ok');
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
