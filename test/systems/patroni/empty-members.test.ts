import { expect, test } from 'vitest';
import { etcdKeyRange, toBase64 } from '../../../source/systems/clients/etcd-api/gateway.ts';
import type { CauseContext } from '../../../source/systems/contract/diagnosis/cause-search.ts';
import { emptyCandidatesSearch } from '../../../source/systems/patroni/doctor/empty-candidates.ts';
import { emptyClusterSearch } from '../../../source/systems/patroni/doctor/empty-cluster.ts';
import { readClusterKey, waitingMessage } from '../../../source/systems/patroni/doctor/empty-members.ts';
import { startHttp } from '../../drills/fake-etcd.ts';
import { fakeEngine } from '../../helpers/fake-engine.ts';
import * as h from '../../helpers/snapshots.ts';
import { containerWith } from '../../platform/containers.ts';
import { accessTo } from '../fake-server.ts';

test.each([
  [{}, '', '/service/shop/sync'],
  [{ PATRONI_CITUS_GROUP: '0' }, '', '/service/shop/0/sync'],
  [{ PATRONI_CITUS_GROUP: '' }, 'citus: { group: 2 }', '/service/shop/2/sync'],
  [{ PATRONI_NAMESPACE: '/db/' }, 'citus: { group: 2 }', '/db/shop/2/sync'],
])('a member with the variables %j and the file %j has the key %s', async (env, file, key) => {
  const etcd = await startHttp(() => ({ body: {} }));
  const details = containerWith({ argv: ['patroni', '/db.yml'], env, pid: null });
  const platform = { ...(await fakeEngine([details]).connect()), readFile: async () => file };
  const member = { platform, access: accessTo(etcd.port, 'patroni'), details };
  const snapshot = { patroni: [{ name: 'patroni1', reading: { status: 'ok', value: { scope: 'shop' } } }] };

  await readClusterKey('sync', member, { snapshot, coordinators: [member] } as unknown as CauseContext);
  expect(etcd.requests).toEqual([{ path: '/v3/kv/range', body: etcdKeyRange(key) }]);
});

test.each([
  ['remove', emptyClusterSearch, ['patroni1', 'patroni2', 'patroni3']],
  ['failover', emptyCandidatesSearch, ['patroni1', 'patroni2']],
])('the advice to run patronictl %s names the Citus group, if there is one', async (command, search, names) => {
  const value = toBase64('{"leader":"patroni2","sync_standby":"patroni1"}');
  const etcd = await startHttp(() => ({ body: { kvs: [{ value }] } }));
  const status = { role: 'uninitialized', state: 'stopped', clusterUnlocked: true } as const;
  const emptied = names.map((name) => h.withMemberStatus('patroni', name, () => status));
  const snapshot = h.withChanges(h.healthySnapshot(), ...emptied);

  async function advise(env: Record<string, string>) {
    const details = containerWith({ argv: ['patroni', '/db.yml'], env, pid: null });
    const platform = { ...(await fakeEngine([details]).connect()), readFile: async () => '' };
    const running = names.map((name) => ({ platform, details, access: { member: { name } } }));
    const context = {
      snapshot,
      running,
      memberNames: ['patroni1', 'patroni2', 'patroni3'],
      coordinators: [{ access: accessTo(etcd.port, 'etcd') }],
      readLog: async () => ({ lines: [{ text: waitingMessage }] }),
    };
    const [cause] = await search.find(context as unknown as CauseContext);
    return cause?.fix;
  }

  expect(await advise({ PATRONI_CITUS_GROUP: '0' })).toMatch(new RegExp(`patronictl ${command} .*--group 0`));
  expect(await advise({})).not.toContain('--group');
  expect(await advise({ PATRONI_CITUS_GROUP: '' })).not.toContain('--group');
});
