import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { buildConnectionStrings } from '../../../source/actions/connections.ts';
import type { SystemName } from '../../../source/base/topology.ts';
import { loadSystemOperations } from '../../../source/changes/operable-systems.ts';
import type { MemberAccess } from '../../../source/model/access.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import type { ConnectionString } from '../../../source/systems/contract/actions/console-types.ts';
import { parseHaproxyConfig } from '../../../source/systems/haproxy/configuration.ts';
import { postgresClientRemedies } from '../../../source/systems/postgres/clients/remedies.ts';
import { postgresPassword } from '../../helpers/postgres-server.ts';
import { freePort } from '../../helpers/programs.ts';
import { healthySnapshot } from '../../helpers/snapshots.ts';
import { containerWith } from '../../platform/containers.ts';
import { primary as primaryNamed, snapshotOf } from '../../systems/postgres/servers.ts';
import { type Env, installClients, node, portQuery, runners, sqlalchemy } from './runners.ts';
import {
  installServers,
  longPollTimeout,
  oddPassword,
  postgresUser,
  silentPort,
  startEtcd,
  startHaproxy,
  startPostgresPair,
  startRedis,
} from './servers.ts';

// Tests every connection string of the `o` dialog with every client it is labelled for. Needs no container engine.

beforeAll(installServers, 900_000);
beforeAll(installClients, 900_000);

const systems = await loadSystemOperations();
const healthy = assessSnapshot(healthySnapshot());
const { postgres } = assessSnapshot(snapshotOf(primaryNamed('postgres3')));
const stackReport = {
  ...healthy,
  patroni: healthy.patroni && { ...healthy.patroni, leader: 'patroni3' },
  ...(postgres && { postgres }),
  redis: healthy.redis && { ...healthy.redis, master: 'redis2', masterName: 'shop' },
};

function member(system: SystemName, number: number, port: number, more: Partial<MemberAccess> = {}): MemberAccess {
  const name = `${system}${number}`;
  const endpoint = { via: 'published', host: '127.0.0.1', port } as const;
  return {
    member: { name, system, container: name, aliases: [name] },
    endpoint,
    credentials: { username: null, password: null },
    postgres:
      system === 'patroni' || system === 'postgres'
        ? { endpoint, credentials: postgresUser, database: 'my shop' }
        : null,
    tls: false,
    ...more,
  };
}

/** Every service is named 127.0.0.1, so that the in-network strings also work from this machine. */
function stringsFor(access: readonly MemberAccess[], address: string | null = null): readonly ConnectionString[] {
  const containers = access.map(({ member: { name }, endpoint }) =>
    containerWith({
      container: { id: name, name, service: '127.0.0.1' },
      ports: [{ port: endpoint?.port ?? 0, hostIp: '127.0.0.1', hostPort: endpoint?.port ?? 0 }],
      networks: [{ name: 'network', address, aliases: [] }],
    }),
  );
  return buildConnectionStrings(systems, { access, containers }, stackReport);
}

const textOf = (all: readonly ConnectionString[], title: string): string =>
  all.find((entry) => entry.title.startsWith(title))?.withPassword ?? '';

async function expectAllToReach(
  all: readonly ConnectionString[],
  portOf: (title: string) => number,
  env: Env = {},
): Promise<void> {
  expect(all).not.toEqual([]);
  for (const { title, clients, withPassword } of all) {
    expect(clients, `${title} names no client`).not.toEqual([]);
    for (const client of clients) {
      expect
        .soft(await runners[client](withPassword, env).catch(String), `${title}, with ${client}`)
        .toBe(portOf(title));
    }
  }
}

/** The first host is a standby, the second is down, and the third is the primary. */
async function postgresStack() {
  const { primary, standby, stop } = await startPostgresPair();
  const members = [standby.port, await freePort(), primary.port].map((port, index) =>
    member('patroni', index + 1, port),
  );
  return { primary, standby, members, stop };
}

/** For the tests that change no roles. */
let sharedPostgres: Awaited<ReturnType<typeof postgresStack>>;
beforeAll(async () => {
  sharedPostgres = await postgresStack();
  return sharedPostgres.stop;
});

test('every system that prints connection strings has a test here', () => {
  const printing = systems.flatMap(({ system, connections }) => (connections === undefined ? [] : [system]));
  expect(printing.sort()).toEqual(['etcd', 'patroni', 'postgres', 'redis']);
});

test('PostgreSQL: writers reach the primary and readers the standby', async () => {
  const { primary, standby, members } = sharedPostgres;
  const haproxy = await startHaproxy(standby.port, primary.port);
  const all = stringsFor([
    ...members,
    member('haproxy', 1, haproxy.port, { configured: parseHaproxyConfig(haproxy.configuration, {}).routes }),
  ]);
  // HAProxy starts with all servers up.
  const through = () => runners.psql(textOf(all, 'through haproxy1'));
  await expect
    .poll(async () => [await through(), await through()], longPollTimeout)
    .toEqual([primary.port, primary.port]);

  await expectAllToReach(all, (title) => (title.endsWith('reads') ? standby.port : primary.port));
  await expect(runners['node-postgres'](textOf(all, 'psql, libpq: writes'))).rejects.toThrow('Invalid URL');
});

test('PostgreSQL without Patroni: writers reach the primary and readers the standby', async () => {
  const { primary, standby, members } = sharedPostgres;
  const all = stringsFor(members.map(({ endpoint }, index) => member('postgres', index + 1, endpoint?.port ?? 0)));
  await expectAllToReach(all, (title) => (title.endsWith('reads') ? standby.port : primary.port));
});

test('the node-postgres snippet follows a switchover and a crash without a restart', async () => {
  const { primary, standby, members, stop } = await postgresStack();
  onTestFinished(stop);
  const admin = (port: number) =>
    `new pg.Pool({ host: "127.0.0.1", port: ${port}, user: "postgres", password: "${postgresPassword}" }).on("error", () => {})`;
  const ports = await node(`
import pg from "pg";
${textOf(stringsFor(members), 'node-postgres')}
async function reached() {
  const client = await connect();
  const { rows } = await client.query("${portQuery}");
  client.release();
  return rows[0].port;
}
async function until(port) {
  while (await reached().catch(() => null) !== port) await new Promise((resolve) => setTimeout(resolve, 50));
  return port;
}
const [first, second] = [${admin(primary.port)}, ${admin(standby.port)}];
const setReadOnly = async (value) => {
  await first.query("alter system set default_transaction_read_only = " + value);
  await first.query("select pg_reload_conf()");
};
const ports = [await reached()];
// The former leader keeps its connections and refuses writes.
await second.query("select pg_promote()");
await setReadOnly("on");
ports.push(await until(${standby.port}));
// The new leader crashes while one connection is idle and another is checked out.
await setReadOnly("off");
await connect();
await reached();
await second.query("copy (select 1) to program 'kill -QUIT $(head -1 postmaster.pid)'").catch(() => {});
ports.push(await until(${primary.port}));
console.log(JSON.stringify(ports));`);
  expect(JSON.parse(ports)).toEqual([primary.port, standby.port, primary.port]);
});

test('every setting recommended after a drill is accepted by its clients', async () => {
  const { primary, members } = sharedPostgres;
  const all = stringsFor(members);
  const base = (title: string): string => textOf(all, title).replace(/&?(target\w+|connect_timeout)=[\w-]+/g, '');
  const [libpq, jdbc, leaderUrl] = [base('psql, libpq: writes'), base('JDBC'), base('current leader')];
  const uses: Readonly<Record<string, (setting: string) => readonly Promise<number>[]>> = {
    target_session_attrs: (setting) =>
      [runners.psql, runners.psycopg, runners.pgx].map((runner) => runner(libpq + setting)),
    connect_timeout: (setting) => [runners.psql, runners.psycopg].map((runner) => runner(leaderUrl + setting)),
    targetServerType: (setting) => [runners.JDBC(`${jdbc}&${setting}`)],
    socketTimeout: (setting) => [runners.JDBC(`${textOf(all, 'JDBC')}&${setting}`)],
    pool_pre_ping: (setting) => [sqlalchemy(textOf(all, 'SQLAlchemy'), setting)],
    connectionTimeoutMillis: (setting) => [
      runners['node-postgres'](
        `const connect = () => new pg.Pool({ connectionString: "${leaderUrl}", ${setting} }).connect();`,
      ),
    ],
    client: (statement) => [
      runners['node-postgres'](`
        const pool = new pg.Pool({ connectionString: "${leaderUrl}" });
        const client = await pool.connect();
        ${statement};
        const connect = () => (pool.totalCount === 0 ? pool.connect() : null);`),
    ],
  };
  for (const setting of new Set(
    postgresClientRemedies.flatMap(({ text }) => text.match(/(?<=`)\w[^`]*(?=`)/g) ?? []),
  )) {
    const use = uses[/^\w+/.exec(setting)?.[0] ?? ''];
    expect(use, `${setting} has no runner`).toBeDefined();
    expect(new Set(await Promise.all(use?.(setting) ?? [])), setting).toEqual(new Set([primary.port]));
  }
});

test.each([
  ['passwords, a paused first Sentinel and mapped addresses', false],
  ['ACL users and TLS', true],
])('Redis with %s: every client reaches the master', async (_, hasTls) => {
  // ACL passwords cannot contain spaces.
  const password = hasTls ? oddPassword.trim() : oddPassword;
  const logins = {
    node: { username: hasTls ? 'shop@app' : null, password },
    sentinel: { username: hasTls ? 'watcher' : null, password: `${password}2` },
  };
  const masterHost = hasTls ? '127.0.0.1' : '127.0.0.2';
  const { master, replica, sentinel, ca } = await startRedis({ ...logins, hasTls, masterHost });
  const sentinels = [hasTls ? await freePort() : await silentPort(), sentinel];
  const all = stringsFor(
    [
      ...[replica, master].map((port, index) =>
        member('redis', index + 1, port, { credentials: logins.node, tls: hasTls }),
      ),
      ...sentinels.map((port, index) =>
        member('sentinel', index + 1, port, { credentials: logins.sentinel, tls: hasTls }),
      ),
    ],
    masterHost,
  );
  // The Sentinel list is only one property value, so append it to the full properties; the last line for a key wins.
  const asProperties = (entry: ConnectionString): ConnectionString =>
    entry.title === 'inside the network: Sentinels'
      ? { ...entry, withPassword: `${textOf(all, 'Spring')}\nspring.data.redis.sentinel.nodes=${entry.withPassword}` }
      : entry;
  await expectAllToReach(all.map(asProperties), () => master, { SSL_CERT_FILE: ca, NODE_EXTRA_CA_CERTS: ca });
});

test('etcd: etcdctl logs in and writes, although the first member is down', async () => {
  const ports = [await freePort(), await startEtcd(oddPassword)];
  const credentials = { username: 'root', password: oddPassword };
  await expectAllToReach(
    stringsFor(ports.map((port, index) => member('etcd', index + 1, port, { credentials }))),
    () => ports[1] ?? 0,
  );
});
