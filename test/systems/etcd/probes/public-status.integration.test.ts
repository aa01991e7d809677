import { EtcdPermissionDeniedError, MaintenanceClient } from 'etcd3';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openEtcdGrpcProbe } from '../../../../source/systems/etcd/probes/client.ts';
import { etcdService, foreignStackForFile } from '../../../helpers/foreign-stack.ts';
import { accessTo } from '../../fake-server.ts';

const stack = foreignStackForFile('foreign-etcd-user', {
  'compose.yaml': `services:${etcdService} --bcrypt-cost 4\n    ports: ["127.0.0.1::2379"]\n`,
});

// No package has one of the versions that reserve Maintenance.Status for root, so only that refusal is imitated.
test('a user who may not ask for the status gets the same facts from what etcd publishes', async () => {
  const url = `http://${(await stack.compose('port', 'etcd', '2379')).trim()}`;
  const port = Number(new URL(url).port);
  const etcdctl = (line: string) =>
    stack.compose('exec', '-T', 'etcd', 'etcdctl', '--command-timeout=30s', ...line.split(' '));
  for (const line of ['user add root:hidden1', 'user add watch:hidden2', 'auth enable']) await etcdctl(line);

  const probe = openEtcdGrpcProbe(
    accessTo(port, 'etcd', { credentials: { username: 'watch', password: 'hidden2' } }),
    5_000,
  );
  onTestFinished(probe.close);
  const { memberId, leaderId, term, version, roster } = await probe.query();

  const refusal = new EtcdPermissionDeniedError('7 PERMISSION_DENIED: etcdserver: permission denied');
  const status = vi.spyOn(MaintenanceClient.prototype, 'status').mockRejectedValue(refusal);
  onTestFinished(() => status.mockRestore());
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
  expect(status).toHaveBeenCalledOnce();
});
