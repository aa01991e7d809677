import { isSocketDirectory } from '../../../base/members.ts';
import { withRequestTimeout } from '../../../base/timeout.ts';
import type { MemberAccess } from '../../../model/access.ts';
import { toSocketError } from '../../clients/failures.ts';
import type { ClientConnection, ClientRoute, ClientRouteSource } from '../../contract/drills/client-route.ts';
import { requireLedgerMemberAccess } from '../../contract/drills/ledger-store.ts';
import { classifyPostgresError, type PostgresClient } from '../client.ts';
import { resolveStartLogins, toListedMember } from '../libpq.ts';
import type { withPostgresClient } from '../query-once.ts';
import { openMemberPostgresClient, openPostgresLedgerStore, toLedgerConnection } from './ledger.ts';
import { createMarkerStorage } from './marker-storage.ts';
import { createTableStorage } from './table-storage.ts';

/** Any role may call these functions (PostgreSQL manual, "System Information Functions"). */
const identitySql = `select coalesce(host(inet_server_addr()), 'socket') || ':' || current_setting('port') as address,
  extract(epoch from pg_postmaster_start_time())::text as started,
  extract(epoch from clock_timestamp() - pg_postmaster_start_time())::text as uptime,
  not pg_is_in_recovery() and current_setting('transaction_read_only') = 'off' as writable`;

type IdentityRow = Readonly<{ address: string; started: string; uptime: string; writable: boolean }>;

/**
 * Opens the route by which `paws-top measure` writes as an application would: to the members of a discovered cluster,
 * or to the address that the user gave. Each test write is a tiny large object, or a row of `table`.
 */
export async function openPostgresRoute(
  system: string,
  source: ClientRouteSource,
  run: string,
  table?: string,
): Promise<ClientRoute> {
  const storage = table === undefined ? createMarkerStorage(run) : createTableStorage(run, table);
  const isDiscovered = 'members' in source;
  const access = isDiscovered ? source.members : await resolveServers(source);
  const targets = access.map(({ member }) => member.name);
  const hosts = isDiscovered ? [] : access.map(({ postgres }) => postgres?.endpoint?.host ?? '');
  const store = openPostgresLedgerStore(access, run, storage);

  function connect(target: string): ClientConnection {
    const client = openMemberPostgresClient(requireLedgerMemberAccess(access, target));
    return {
      ...toLedgerConnection(client, storage),
      async identify() {
        const [row] = await client.query<IdentityRow>(identitySql);
        if (row === undefined) throw new Error('the server returned no row');
        // The user's address may be a proxy's, so the server is named by the address that it reports itself.
        const name = isDiscovered ? target : row.address;
        return { name, instance: row.started, uptimeMs: 1000 * Number(row.uptime), isWritable: row.writable };
      },
      asTestData: () => openPostgresLedgerStore(access, run, storage, reuseClient(client)),
    };
  }

  return {
    ...store,
    system,
    name: targets.join(', '),
    run,
    hosts: hosts.filter((host) => !isSocketDirectory(host)),
    targets,
    connect,
    table,
    durability: store.assessDurability,
  };
}

/** Returns a stand-in for `withPostgresClient` that uses this open connection instead of logging in again. */
function reuseClient(client: PostgresClient): typeof withPostgresClient {
  return ({ member }, timeoutMs, use) =>
    withRequestTimeout(use(client), timeoutMs, member.name).catch((error: unknown) => {
      throw classifyPostgresError(error, member.name) ?? toSocketError(member.name, error);
    });
}

async function resolveServers(source: Exclude<ClientRouteSource, { members: unknown }>): Promise<MemberAccess[]> {
  const { address, env, accessOf } = source;
  const { servers, loginTo } = await resolveStartLogins(address, env, accessOf);
  const members = servers.map((server) => toListedMember(server, loginTo(server)));
  return Promise.all(members.map((member) => accessOf('postgres', member, {})));
}
