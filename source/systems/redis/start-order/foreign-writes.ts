/**
 * Finds out whether clients have changed a node's data since its start, because a sync with its master would erase
 * those writes. paws-top's own writes and those of a health check do not count; all others are *foreign*. Functions
 * throw StackError.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { arrayOrEmpty } from '../../../base/fields.ts';
import type { Platform } from '../../../platform/platform.ts';
import type { RedisNodeHandle } from '../actions/nodes.ts';
import { probeKeys } from '../heartbeat.ts';
import { parseInfoReply } from '../probes/client.ts';
import { type CallsByCommand, readOwnSuccesses } from '../probes/own-commands.ts';

/** What a stopped node's files held. `logBytes` is the size of its append-only file; null if that is unknown. */
export type StoredState = { readonly isEmpty: boolean; readonly logBytes: number | null };

/** The state before the node's start. `ownCommands` is what this process had run on it by then. */
export type Baseline = StoredState & { readonly ownCommands: CallsByCommand };

type Info = ReadonlyMap<string, string>;

/** Redis counts `failed_calls` from 6.2 on. A rejected command is no call (redis.io, INFO, "commandstats"). */
const statisticsLine = /^cmdstat_([^:]+):calls=(\d+)(?:.*failed_calls=(\d+))?/gm;
/** These may leave no trace: FLUSHALL may reset the count of changes (src/db.c), and FUNCTION changes no key. */
const untracedCommand = /^(flushall|function)/;
/** The engine reports a health check only when it has ended. A longer wait would let the Sentinels demote the node. */
const healthReportDelayMs = 1_000;

/**
 * Lists the write commands of other clients, unless they are seen to have changed no data. The node must be fenced
 * (fence.ts), so that no further write arrives.
 */
export async function listForeignWrites(
  platform: Platform,
  node: RedisNodeHandle,
  baseline: Baseline,
): Promise<readonly string[]> {
  const own = countOwnCalls(node, baseline);
  const calls = await countForeignCalls(node, own);
  if (calls.size === 0) return [];

  const [reply] = await node.session.send(['info']);
  const info = parseInfoReply(String(reply));
  const increments = calls.get('incr') ?? 0;
  const check = increments > 0 ? await readHealthCheck(platform, node) : null;
  // INCR is excused only if the health check accounts for every call.
  const excusedIncrements = increments <= (check?.increments ?? 0) ? increments : 0;
  const names = [...calls.keys()].filter((name) => name !== 'incr' || excusedIncrements === 0);
  if (names.length === 0) return [];

  // A write command may have changed nothing, as DEL does for a missing key. Each of these three tests proves that.
  const isUnchanged =
    hasAtMostChanges(info, countOwnChanges(own) + excusedIncrements) ||
    isLogUnchanged(info, baseline) ||
    (baseline.isEmpty && (await hasOnlyKeys(node, info, check === null ? probeKeys : [...probeKeys, check.key])));
  const isHarmless = isUnchanged && !names.some((name) => untracedCommand.test(name));
  return isHarmless ? [] : names.map((name) => name.toUpperCase());
}

function countOwnCalls({ member }: RedisNodeHandle, { ownCommands }: Baseline): CallsByCommand {
  const totals = [...readOwnSuccesses(member.container)];
  return new Map(totals.map(([name, total]) => [name, total - (ownCommands.get(name) ?? 0)]));
}

/**
 * Counts the successful write commands of other clients. The statistics include the commands of scripts, but not the
 * replay of an append-only file, or the expiry of keys (src/server.c, call). A Sentinel's hello message is a PUBLISH,
 * which is no write command.
 */
async function countForeignCalls({ session }: RedisNodeHandle, own: CallsByCommand): Promise<CallsByCommand> {
  const [statistics] = await session.send(['info', 'commandstats']);
  const calls = new Map<string, number>();
  for (const [, name = '', total, failures = 0] of String(statistics).matchAll(statisticsLine)) {
    const count = Number(total) - Number(failures) - (own.get(name) ?? 0);
    if (count > 0) calls.set(name, count);
  }
  if (calls.size === 0) return calls;

  const [reply] = await session.send(['command', 'info', ...calls.keys()]);
  const descriptions = arrayOrEmpty(reply);
  return new Map([...calls].filter((_, index) => mayWrite(descriptions[index])));
}

/** A renamed command has no description. The flags are the third item (redis.io, COMMAND). */
const mayWrite = (description: unknown): boolean =>
  !Array.isArray(description) || arrayOrEmpty(description[2]).includes('write');

/** For a health check such as `redis-cli incr ping`: returns its key, and how many increments are proven to be its own. */
async function readHealthCheck(platform: Platform, { member, session }: RedisNodeHandle) {
  const read = async () => (await platform.configuration?.(member.container))?.healthCheck;
  let check = await read();
  const [, key] = /-cli\b.*\sincr\s+["']?([\w:.-]+)/i.exec(check?.argv.join(' ') ?? '') ?? [];
  if (key === undefined) return null;

  if (check?.outputsSinceStart?.length === 0) {
    await sleep(healthReportDelayMs);
    check = await read();
  }
  // The key may be older than this start, so only its growth since the first reported value counts.
  const firstValue = check?.outputsSinceStart?.map(parseCounter).find((value) => value !== null);
  if (firstValue === undefined) return { key, increments: 0 };
  const [value] = await session.send(['get', key]);
  return { key, increments: Number(value) - firstValue + 1 };
}

/** Without a terminal, redis-cli prints the bare number, unless it is given `--no-raw`. */
function parseCounter(output: string): number | null {
  const [, digits] = /^(?:\(integer\) )?(\d+)$/m.exec(output) ?? [];
  return digits === undefined ? null : Number(digits);
}

/**
 * Counts the changes that paws-top has made. A heartbeat changes one field (HSET). A test write sets a key, and deletes
 * it.
 */
function countOwnChanges(own: CallsByCommand): number {
  const sets = own.get('set') ?? 0;
  return (own.get('hset') ?? 0) + sets + Math.min(sets, own.get('del') ?? 0);
}

/**
 * Whether the server has counted at most `count` changes, and no save (`rdb_saves`, from 7.0 on) has reset the counter.
 * The counter omits expiries and a loaded snapshot, but includes a replayed append-only file (measured with Redis 7.0).
 */
const hasAtMostChanges = (info: Info, count: number): boolean =>
  info.get('rdb_saves') === '0' && Number(info.get('rdb_changes_since_last_save')) <= count;

/** Every change and every expiry is appended to the append-only file, so an unchanged size proves that there was none. */
const isLogUnchanged = (info: Info, { logBytes }: StoredState): boolean =>
  info.get('aof_rewrites') === '0' &&
  info.get('aof_buffer_length') === '0' &&
  Number(info.get('aof_current_size')) === logBytes;

/** Whether the node has no other keys than these. */
async function hasOnlyKeys({ session }: RedisNodeHandle, info: Info, keys: readonly string[]): Promise<boolean> {
  const databases = [...info].filter(([name]) => /^db\d+$/.test(name));
  const total = databases.reduce((sum, [, counts]) => sum + Number(/^keys=(\d+)/.exec(counts)?.[1]), 0);
  const [existing] = await session.send(['exists', ...new Set(keys)]);
  return total === existing;
}
