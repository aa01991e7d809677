import { expect, test } from 'vitest';
import { etcdKeyRange } from '../../../source/systems/clients/etcd-api/gateway.ts';
import type { CauseContext } from '../../../source/systems/contract/diagnosis/cause-search.ts';
import { readClusterKey } from '../../../source/systems/patroni/doctor/empty-members.ts';
import { startHttp } from '../../drills/fake-etcd.ts';
import { fakeEngine } from '../../helpers/fake-engine.ts';
import { containerWith } from '../../platform/containers.ts';
import { accessTo } from '../fake-server.ts';

test.each([
  [{}, '', '/service/shop/sync'],
  [{ PATRONI_CITUS_GROUP: '0' }, '', '/service/shop/0/sync'],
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
