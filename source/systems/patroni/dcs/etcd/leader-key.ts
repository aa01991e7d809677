/** Finds Patroni's leader key in etcd, whose prefix depends on Patroni's settings, and reads it and its lease. */
import { ignoreError } from '../../../../base/debug.ts';
import { StackError } from '../../../../base/errors.ts';
import {
  arrayOrEmpty,
  numberOrNull,
  recordOrEmpty,
  stringOrEmpty,
  type UnknownRecord,
} from '../../../../base/fields.ts';
import { findMemberByAddress } from '../../../../base/members.ts';
import { withRequestTimeout } from '../../../../base/timeout.ts';
import type { Member } from '../../../../base/topology.ts';
import { withTimeout } from '../../../../base/wait.ts';
import type { MemberAccess } from '../../../../model/access.ts';
import {
  type EtcdGateway,
  etcdPrefixRange,
  fromBase64,
  openEtcdGateway,
  toBase64,
} from '../../../clients/etcd-api/gateway.ts';
import { openMemberHttpClient } from '../../../clients/http.ts';

/** The location and contents of Patroni's leader key in etcd (patroni/dcs/__init__.py). */
export type PatroniLeaderKey = {
  /** The prefix of the `leader`, `sync`, `failover` and `history` keys, such as `/service/paws/`. */
  readonly prefix: string;
  /** Patroni's name for the leader; null if no member holds the key. */
  readonly leader: string | null;
  /** Decimal id of the key's lease; null if it has none. */
  readonly lease: string | null;
  /** The etcd revision at which the key was read, and the cluster id. Revisions are only comparable within a cluster. */
  readonly revision: string;
  readonly cluster: string;
};

const openGateways = (access: readonly MemberAccess[]): readonly EtcdGateway[] =>
  access.filter(({ member, endpoint }) => member.system === 'etcd' && endpoint !== null).map(openEtcdGateway);

/**
 * Returns the time left on the leader key's lease in ms, or null if no etcd member reports it within 500 ms. etcd
 * rounds down to whole seconds, so up to 1000 ms more may be left.
 */
export async function readLeaderLeaseLeftMs(access: readonly MemberAccess[]): Promise<number | null> {
  const gateways = openGateways(access);
  const timeoutMs = 500;

  async function read(): Promise<number> {
    const scope = await fetchPatroniScope(access, timeoutMs);
    return Promise.any(
      gateways.map(async (gateway) => {
        const { lease } = await readLeaderKey(gateway, scope, timeoutMs, access);
        if (lease === null) throw new StackError('rejected.no-lease', `${gateway.subject} has no leader lease`);

        const answer = await gateway.call('/v3/lease/timetolive', { ID: lease }, timeoutMs);
        const seconds = numberOrNull(answer.TTL);
        // etcd omits a zero TTL from the JSON, and reports -1 for an expired lease.
        if (seconds !== null && seconds < 0) throw new StackError('rejected.no-lease', 'the leader lease has expired');
        return 1_000 * (seconds ?? 0);
      }),
    );
  }

  const leftMs = await withTimeout(read, timeoutMs, () => null).catch(ignoreError("read the leader's lease", null));
  for (const gateway of gateways) gateway.close();
  return leftMs;
}

/** Fetches Patroni's scope (cluster name) from any member. @throws StackError if none reports it within the timeout */
export async function fetchPatroniScope(access: readonly MemberAccess[], timeoutMs: number): Promise<string> {
  const members = access.filter(({ member }) => member.system === 'patroni');
  const requests = members.map(async ({ endpoint, tls, member }) => {
    if (endpoint === null) throw new StackError('unreachable', `${member.name} is unreachable`);
    const client = openMemberHttpClient(endpoint, tls, member.name);
    try {
      const { body } = await withRequestTimeout(client.get('/patroni'), timeoutMs, member.name);
      const scope = stringOrEmpty(recordOrEmpty(recordOrEmpty(body).patroni).scope);
      if (scope === '') throw new StackError('garbage', `${member.name} did not report its scope`);
      return scope;
    } finally {
      client.close();
    }
  });
  return Promise.any(requests).catch(() => {
    throw new StackError('unreachable.no-scope', 'no Patroni member reported its scope (cluster name)');
  });
}

/**
 * Reads the leader key. If it is not under Patroni's default prefix, searches for the actual prefix. The members in
 * `access` tell the groups of a Citus cluster apart. @throws StackError
 */
export async function readLeaderKey(
  gateway: EtcdGateway,
  scope: string,
  timeoutMs: number,
  access: readonly MemberAccess[] = [],
): Promise<PatroniLeaderKey> {
  const read = (keyPrefix: string) => gateway.call('/v3/kv/range', { key: toBase64(`${keyPrefix}leader`) }, timeoutMs);
  let prefix = `/service/${scope}/`;
  let answer = await read(prefix);
  if (arrayOrEmpty(answer.kvs).length === 0) {
    const members = access.map(({ member }) => member).filter(({ system }) => system === 'patroni');
    prefix = await findPrefix(gateway, scope, members, timeoutMs);
    answer = await read(prefix);
  }

  const kv = recordOrEmpty(arrayOrEmpty(answer.kvs)[0]);
  const lease = stringOrEmpty(kv.lease);
  return {
    prefix,
    leader: fromBase64(kv.value) || null,
    lease: lease === '' || lease === '0' ? null : lease,
    revision: stringOrEmpty(recordOrEmpty(answer.header).revision),
    cluster: etcdClusterIdOf(answer),
  };
}

/** Returns the decimal id of the etcd cluster that sent the response. */
export const etcdClusterIdOf = (answer: UnknownRecord): string =>
  stringOrEmpty(recordOrEmpty(answer.header).cluster_id);

/** Searches the default namespace first, because an etcd user may be allowed to read nothing else. */
async function findPrefix(
  gateway: EtcdGateway,
  scope: string,
  members: readonly Member[],
  timeoutMs: number,
): Promise<string> {
  for (const within of [`/service/${scope}/`, '/']) {
    const prefix = await pickPrefix(scanKeys(gateway, within, timeoutMs), scope, members);
    if (prefix !== undefined) return prefix;
  }
  throw new StackError('rejected.no-patroni-keys', `${gateway.subject} has no keys for Patroni cluster ${scope}`);
}

/**
 * Returns the prefix of the cluster's keys: `/NAMESPACE/SCOPE/`, or `/NAMESPACE/SCOPE/GROUP/` with Citus, whose
 * numbered groups each have a leader. Picks the group that lists one of `members`, or else the only one. Returns
 * undefined if nothing matches, or if several groups could be meant.
 */
async function pickPrefix(
  keys: AsyncIterable<string>,
  scope: string,
  members: readonly Member[],
): Promise<string | undefined> {
  const groupPrefixes: string[] = [];
  for await (const key of keys) {
    // Matches `PREFIX/initialize`, which exists even while there is no leader, and `PREFIX/members/NAME`. Citus adds
    // the group to the prefix (patroni/dcs/__init__.py, client_path).
    const [, prefix, memberName] = /^(.*\/)(?:initialize|members\/([^/]+))$/.exec(key) ?? [];
    if (prefix === undefined) continue;
    const isInitializeKey = memberName === undefined;
    if (prefix.endsWith(`/${scope}/`) && isInitializeKey) return prefix;

    const withoutGroup = prefix.replace(/\d+\/$/, '');
    if (!withoutGroup.endsWith(`/${scope}/`)) continue;
    if (isInitializeKey) groupPrefixes.push(prefix);
    else if (findMemberByAddress(members, memberName) !== null) return prefix;
  }
  return groupPrefixes.length === 1 ? groupPrefixes[0] : undefined;
}

/** The scan is paginated, because a shared etcd may hold very many keys. `timeoutMs` applies to each page. */
async function* scanKeys(gateway: EtcdGateway, prefix: string, timeoutMs: number): AsyncGenerator<string> {
  const range = { ...etcdPrefixRange(prefix), keys_only: true, limit: '1000' };
  for (;;) {
    const answer = await gateway.call('/v3/kv/range', range, timeoutMs);
    const keys = arrayOrEmpty(answer.kvs).map((kv) => stringOrEmpty(recordOrEmpty(kv).key));
    yield* keys.map(fromBase64);
    if (answer.more !== true) return;

    // The next page starts right after the last key, which is that key followed by a NUL byte.
    const lastKey = Buffer.from(keys.at(-1) ?? '', 'base64');
    range.key = Buffer.concat([lastKey, Buffer.of(0)]).toString('base64');
  }
}
