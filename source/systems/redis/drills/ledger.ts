/**
 * Stores the ledger in Redis: the IDs of a drill's test writes, which are read back afterwards to find lost ones. The
 * heartbeat and the relay also use this file's functions that open a connection and classify a write's error.
 */

import { ignoreError } from '../../../base/debug.ts';
import { StackError } from '../../../base/errors.ts';
import { withRequestTimeout } from '../../../base/timeout.ts';
import { repeatUntil } from '../../../base/wait.ts';
import type { MemberAccess } from '../../../model/access.ts';
import { formatMemberWithAddress } from '../../clients/connection.ts';
import type { ConnectionPurpose } from '../../clients/connection-budget.ts';
import { createProbeError, errorMessageOf, noEndpointError, toSocketError } from '../../clients/failures.ts';
import {
  finalReadTimeoutMs,
  type LedgerConnection,
  type LedgerStore,
  ledgerRequestTimeoutMs,
  requireLedgerMemberAccess,
  type WriteOutcome,
} from '../../contract/drills/ledger-store.ts';
import { openRedisClient, type RedisClient, type RedisCommand, translateRedisError } from '../probes/client.ts';
import { evictionCommands, explainEviction } from './evictions.ts';

/** How long to wait for the ledger's deletion to reach the replicas. It takes milliseconds, except during a promotion. */
const deletionTimeoutMs = 2_000;
const deletionPollMs = 100;

/** Expiry of the ledger key in case a run is never cleaned up; much longer than any run. */
const ledgerTtlSeconds = 86_400;

/**
 * Errors raised before a command is executed (server.c, processCommand), so the write had no effect. This includes
 * NOREPLICAS, which Redis returns up front when too few replicas are connected, never after waiting.
 */
const refusals = /^(READONLY|NOREPLICAS|LOADING|MASTERDOWN|MISCONF|OOM|NOAUTH|NOPERM|BUSY|MOVED|ASK|CLUSTERDOWN)\b/;
/** In a Redis Cluster, a node that does not own a key's slot redirects the client. */
const isRedirection = (reply: unknown): boolean => /^MOVED\b/.test(errorMessageOf(reply));

const noMasterError = () => new StackError('rejected.no-leader', 'no responding Redis node is a master');

export const ledgerKeyOf = (run: string): string => `paws-top:ledger:${run}`;

/** Stores a run's ledger IDs in one Redis set, so that each write and the final read take a single command. */
export function openRedisLedgerStore(access: readonly MemberAccess[], run: string): LedgerStore {
  const key = ledgerKeyOf(run);
  let evictionsBefore: readonly unknown[] = [];

  const sendToAnyMaster = async (...commands: RedisCommand[]): Promise<readonly unknown[]> => {
    let lastError: unknown = null;
    for (const target of access) {
      try {
        const replies = await sendToMaster(target, commands);
        if (replies !== null) return replies;
      } catch (error) {
        lastError = error;
      }
    }
    throw lastError ?? noMasterError();
  };

  /**
   * Whether the key could reappear from this member: it still has the key, or it is a disconnected replica that may be
   * about to be promoted. False if it does not answer, because a returning replica resyncs from its master.
   */
  const mayRetainKey = async (target: MemberAccess): Promise<boolean> => {
    const client = openRedisMemberClient(target, ledgerRequestTimeoutMs);
    const pending = client
      .send([['role'], ['exists', key]])
      .then(([role, keyCount]) => isDisconnectedReplica(role) || (keyCount !== 0 && !isRedirection(keyCount)));
    return withRequestTimeout(pending, ledgerRequestTimeoutMs, target.member.name)
      .catch(ignoreError('look for the ledger on a node', false))
      .finally(() => client.close());
  };

  /** Deletes the key on every master, because during a split brain it is unknown which one will remain master. */
  const unlinkOnMasters = async (): Promise<void> => {
    const results = await Promise.allSettled(access.map((target) => sendToMaster(target, [['unlink', key]])));
    if (results.some((result) => result.status === 'fulfilled' && result.value !== null)) return;
    const refused = results.find((result) => result.status === 'rejected');
    throw refused?.reason ?? noMasterError();
  };

  return {
    system: 'redis',
    isMultiWriter: false,
    connect: (member) => openLedgerConnection(requireLedgerMemberAccess(access, member), key),
    async prepare() {
      const [policy, ...evictions] = await sendToAnyMaster(['config', 'get', 'maxmemory-policy'], ...evictionCommands);
      evictionsBefore = evictions;
      // Set an expiry only under noeviction: volatile-* policies evict expiring keys, which would look like data loss.
      const canExpire = parseSettingReply(policy) === 'noeviction';
      const expiryCommands: RedisCommand[] = canExpire ? [['expire', key, String(ledgerTtlSeconds)]] : [];
      await sendToAnyMaster(['sadd', key, placeholderElement], ...expiryCommands);
    },
    async read(member) {
      const target = requireLedgerMemberAccess(access, member);
      const replies = await sendToMaster(target, [['smembers', key]], finalReadTimeoutMs);
      if (replies === null) throw createProbeError('rejected', member, undefined, 'the node is not a master');
      const ids = replies[0];
      if (!Array.isArray(ids)) throw ids instanceof Error ? ids : createProbeError('garbage', member);
      return new Set(ids.map(String).filter((id) => id !== placeholderElement));
    },
    async explainMissing(member, isOldestMissing) {
      // An eviction removes the whole key, so it cannot explain a loss that has spared the oldest write.
      if (!isOldestMissing) return null;
      const replies = await sendToMaster(requireLedgerMemberAccess(access, member), evictionCommands);
      return explainEviction(evictionsBefore, replies ?? []);
    },
    durability: async () => describeRedisDurability(await sendToAnyMaster(...durabilityCommands)),
    // Repeats the deletion until no node has the key, because a replica that is promoted would bring it back.
    async clean() {
      async function unlink(): Promise<MemberAccess | undefined> {
        await unlinkOnMasters();
        const mayRetain = await Promise.all(access.map(mayRetainKey));
        return access[mayRetain.indexOf(true)];
      }

      const wait = { intervalMs: deletionPollMs, timeoutMs: deletionTimeoutMs };
      const retainingNode = await repeatUntil(unlink, (node) => node === undefined, wait);
      if (retainingNode === undefined) return;
      const why = `${retainingNode.member.name} has not received the deletion from its master yet`;
      throw new StackError('precondition.ledger-not-deleted', `cannot delete the ledger: ${why}`);
    },
  };
}

/** Placeholder element that creates the key, so that its expiry is set before the first ID is written. */
export const placeholderElement = 'began';

const durabilitySettings = ['appendonly', 'appendfsync', 'min-replicas-to-write', 'maxmemory-policy'];
export const durabilityCommands = durabilitySettings.map((name): RedisCommand => ['config', 'get', name]);

export function describeRedisDurability(replies: readonly unknown[]): string {
  const [appendonly, appendfsync, minReplicas, policy] = replies.map(parseSettingReply);
  const file = appendonly === 'no' ? 'no append-only file' : `appendfsync ${appendfsync ?? 'unknown'}`;
  const evictionNote = policy === 'noeviction' ? '' : `; maxmemory-policy ${policy ?? 'unknown'} may evict test writes`;
  return `asynchronous replication; ${file}; min-replicas-to-write ${minReplicas ?? 'unknown'}${evictionNote}`;
}

/** Sends commands to a member over a new connection. Returns null if the member is not a master. */
async function sendToMaster(
  target: MemberAccess,
  commands: readonly RedisCommand[],
  timeoutMs = ledgerRequestTimeoutMs,
) {
  const subject = formatMemberWithAddress(target.member.name, target.endpoint);
  const client = openRedisMemberClient(target, timeoutMs);
  try {
    return await withRequestTimeout(sendIfMaster(client, commands), timeoutMs, subject);
  } catch (error) {
    throw translateRedisError(error, subject) ?? toSocketError(subject, error);
  } finally {
    client.close();
  }
}

export function openRedisMemberClient(
  target: MemberAccess,
  timeoutMs: number,
  purpose: ConnectionPurpose = 'ledger',
): RedisClient {
  const { endpoint, member } = target;
  if (endpoint === null) throw noEndpointError(member.name);
  return openRedisClient(endpoint, target, timeoutMs, purpose);
}

async function sendIfMaster(client: RedisClient, commands: readonly RedisCommand[]) {
  if (!(await isRedisMaster(client))) return null;
  const replies = await client.send(commands);
  // A command that is forbidden or renamed, as CONFIG often is, is left for the caller to handle.
  const refused = replies.find((reply) => reply instanceof Error && !/^(NOPERM|ERR unknown)/.test(reply.message));
  if (refused !== undefined) throw refused;
  return replies;
}

/** The ROLE reply starts with `master`, `slave` or `sentinel`. Redis answers ROLE even while it is loading data. */
export async function isRedisMaster(client: RedisClient): Promise<boolean> {
  const [role] = await client.send([['role']]);
  if (role instanceof Error) throw role;
  return Array.isArray(role) && role[0] === 'master';
}

/** A replica's ROLE reply is `slave`, host, port, state: https://redis.io/docs/latest/commands/role/ */
const isDisconnectedReplica = (role: unknown): boolean =>
  Array.isArray(role) && role[0] === 'slave' && role[3] !== 'connected';

/** Returns the value from a CONFIG GET reply, or null if the command was not permitted. */
const parseSettingReply = (reply: unknown): string | null => (Array.isArray(reply) ? String(reply[1] ?? '') : null);

function openLedgerConnection(target: MemberAccess, key: string): LedgerConnection {
  const client = openRedisMemberClient(target, ledgerRequestTimeoutMs);
  return {
    check: () => isRedisMaster(client),
    async write(id) {
      try {
        const [reply] = await client.send([['sadd', key, id]]);
        return reply === 1 ? { outcome: 'acked' } : classifyRedisWriteError(reply);
      } catch (error) {
        return classifyRedisWriteError(error);
      }
    },
    heldBack: () => client.heldBack?.(),
    isDead: () => client.isDead?.() ?? false,
    close: () => client.close(),
  };
}

/**
 * A write has `failed` only if it certainly had no effect. Otherwise it is `indeterminate`: it may have been applied.
 */
export function classifyRedisWriteError(reply: unknown): WriteOutcome {
  const text = errorMessageOf(reply);
  if (refusals.test(text))
    return { outcome: 'failed', why: text, readOnly: /^READONLY/.test(text) || isRedirection(reply) };
  // ioredis reports this error for a command that it never sent because the connection was gone.
  if (/^Stream isn't writeable/.test(text)) return { outcome: 'failed', why: `not sent: ${text}`, readOnly: false };
  return { outcome: 'indeterminate', why: text };
}
