import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { redirectWarnings } from '../../../../../source/base/warnings.ts';
import { openEtcdGateway } from '../../../../../source/systems/clients/etcd-api/gateway.ts';
import { discoverFromAddresses } from '../../../../../source/systems/find/start-address.ts';
import { readLeaderKey } from '../../../../../source/systems/patroni/dcs/etcd/leader-key.ts';
import { startEtcd, startHttp } from '../../../../drills/fake-etcd.ts';
import { createTestFolder } from '../../../../helpers/temporary-folder.ts';
import { accessTo } from '../../../fake-server.ts';

function startEtcdWith(keys: Readonly<Record<string, string>>) {
  const entries = Object.entries(keys).map(([key, value]) => [key, { value, revision: 1 }] as const);
  return startEtcd({ store: { cluster: '1', revision: 1, keys: new Map(entries) } });
}

const keysOf = (prefix: string, name: string, port = 8008) => ({
  [`${prefix}initialize`]: '42',
  [`${prefix}leader`]: name,
  [`${prefix}members/${name}`]: JSON.stringify({ api_url: `http://127.0.0.1:${port}/patroni` }),
});

test.each(['/service/', '/team/db/'])(
  "in %s, the leader key is that of the members' Citus group",
  async (namespace) => {
    const { port } = await startEtcdWith({
      ...keysOf(`${namespace}shop/0/`, 'coordinator'),
      ...keysOf(`${namespace}shop/1/`, 'patroni1'),
    });
    const gateway = openEtcdGateway(accessTo(port, 'etcd'));
    onTestFinished(gateway.close);

    const key = await readLeaderKey(gateway, 'shop', 2_000, [accessTo(8008, 'patroni')]);
    expect(key).toMatchObject({ prefix: `${namespace}shop/1/`, leader: 'patroni1' });
    await expect(readLeaderKey(gateway, 'shop', 2_000)).rejects.toMatchObject({ code: 'rejected.no-patroni-keys' });
  },
);

async function startPatroni(name: string): Promise<number> {
  const { port } = await startHttp((path) => ({
    body:
      path === '/cluster'
        ? { members: [{ name, api_url: `http://127.0.0.1:${port}/patroni`, host: '127.0.0.1', port }] }
        : { patroni: { scope: 'shop' } },
  }));
  return port;
}

test("patronictl's file leads to the members in its namespace and group, and the other groups are named", async () => {
  const { port } = await startEtcdWith({
    ...keysOf('/team/db/shop/0/', 'coordinator', await startPatroni('coordinator')),
    ...keysOf('/team/db/shop/1/', 'worker', await startPatroni('worker')),
  });
  const folder = createTestFolder();
  const file = join(folder, 'patronictl.yaml');
  writeFileSync(file, `{ scope: shop, namespace: team/db, citus: { group: 1 }, etcd3: { host: "127.0.0.1:${port}" } }`);
  const warnings: string[] = [];
  redirectWarnings((text) => warnings.push(text));

  const address = { scheme: 'file', user: null, password: null, servers: [], path: file.slice(1), query: {} };
  const { topology } = await discoverFromAddresses([address], null);
  expect(topology.members.filter(({ system }) => system === 'patroni')).toMatchObject([{ name: 'worker' }]);
  expect(warnings).toContainEqual(expect.stringMatching(/Citus.*worker/));
});
