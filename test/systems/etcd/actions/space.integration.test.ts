import { afterAll, beforeAll, expect, test } from 'vitest';
import { withActions } from '../../../helpers/action-driver.ts';
import { runCli } from '../../../helpers/cli.ts';
import { docker } from '../../../helpers/stack.ts';

const project = 'paws-space';

/** Fills the 16 MB quota with history by writing the same key repeatedly. */
const fill = `
head -c 900000 /dev/urandom | base64 -w 0 > /tmp/value
until etcdctl endpoint health; do :; done
while etcdctl put key < /tmp/value; do :; done`;

async function removeContainers(): Promise<void> {
  const filters = { label: [`com.docker.compose.project=${project}`] };
  const all = await docker.listContainers({ all: true, filters });
  await Promise.all(all.map(({ Id }) => docker.getContainer(Id).remove({ force: true, v: true })));
}

beforeAll(async () => {
  await removeContainers(); // leftovers of an interrupted run
  const container = await docker.createContainer({
    name: `${project}-etcd-1`,
    Image: 'paws-top/etcd:latest',
    Env: [
      'ETCD_DATA_DIR=/tmp/data',
      'ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379',
      'ETCD_ADVERTISE_CLIENT_URLS=http://127.0.0.1:2379',
      'ETCD_QUOTA_BACKEND_BYTES=16777216',
    ],
    Labels: {
      'com.docker.compose.project': project,
      'com.docker.compose.service': 'etcd',
      'com.docker.compose.container-number': '1',
    },
    Healthcheck: { Test: ['NONE'] },
  });
  await container.start();
  await (await container.exec({ Cmd: ['bash', '-c', fill] })).start({});
});
afterAll(removeContainers);

test('a full etcd accepts writes again after the free-space action that the doctor recommends', async () => {
  await withActions(async ({ until, act }) => {
    await until(({ report }) => report.verdict.reasons.some(({ code }) => code === 'etcd.no-space'), 'etcd is full');
    const { progress } = await act('etcd.free-space');
    expect(progress).toMatchObject({ stage: 'done', result: expect.stringMatching(/^[\d.]+M freed$/) });
    await until(({ report }) => report.verdict.level === 'ok', 'the stack is healthy');
  }, project);
  const { code, stdout } = await runCli(['status', '--project', project]);
  expect([code, stdout.split('\n', 1)[0]]).toEqual([0, expect.stringMatching(/^OK/)]);
});
