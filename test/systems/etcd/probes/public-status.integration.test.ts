import { expect, onTestFinished, test } from 'vitest';
import { openEtcdProbe } from '../../../../source/systems/etcd/probes/probe.ts';
import { etcdService, foreignStackForFile } from '../../../helpers/foreign-stack.ts';
import { accessTo } from '../../fake-server.ts';

const stack = foreignStackForFile('foreign-etcd-user', {
  'compose.yaml': `services:${etcdService} --bcrypt-cost 4\n    ports: ["127.0.0.1::2379"]\n`,
});

// The image's etcd 3.5.30 reserves Maintenance.Status for root.
test('a user who may not ask for the status gets the same facts from what etcd publishes', async () => {
  const url = `http://${(await stack.compose('port', 'etcd', '2379')).trim()}`;
  const port = Number(new URL(url).port);
  const etcdctl = (line: string) =>
    stack.compose('exec', '-T', 'etcd', 'etcdctl', '--command-timeout=30s', ...line.split(' '));
  for (const line of ['user add root:hidden1', 'user add watch:hidden2', 'auth enable']) await etcdctl(line);

  const openProbe = (username: string, password: string) => {
    const probe = openEtcdProbe(accessTo(port, 'etcd', { credentials: { username, password } }), 5_000);
    onTestFinished(probe.close);
    return probe;
  };
  const { memberId, leaderId, term, version, roster, clusterId } = await openProbe('root', 'hidden1').query();
  expect(clusterId).toBeDefined();

  const probe = openProbe('watch', 'hidden2');
  const published = await probe.query();
  expect(published).toMatchObject({ memberId, leaderId, term, version, roster, learner: false, alarms: [] });
  expect(published.raftIndex).toBeGreaterThan(3);
  expect(published.dbBytes).toBeGreaterThan(10_000);

  const login = JSON.stringify({ name: 'root', password: 'hidden1' });
  const answer = await fetch(`${url}/v3/auth/authenticate`, { method: 'POST', body: login });
  const { token } = (await answer.json()) as { token: string };
  const body = JSON.stringify({ action: 'ACTIVATE', memberID: BigInt(`0x${memberId}`).toString(), alarm: 'NOSPACE' });
  await fetch(`${url}/v3/maintenance/alarm`, { method: 'POST', body, headers: { authorization: token } });
  expect((await probe.query()).alarms).toMatchObject([{ alarm: 'NOSPACE' }]);
});
