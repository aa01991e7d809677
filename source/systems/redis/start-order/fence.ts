/** Stops a master's writes without costing it any data, and finds those that it has accepted. Functions throw StackError. */
import { arrayOrEmpty } from '../../../base/fields.ts';
import type { RedisNodeHandle } from '../actions/nodes.ts';
import { parseInfoReply } from '../probes/client.ts';
import { type CommandCounts, readOwnSuccesses } from '../probes/own-commands.ts';
import { fenceAddress } from './history.ts';

/**
 * Makes a master a replica of nothing. A replica rejects writes, unless replica-read-only is off, and keeps its data and
 * its offset until it reaches a master (src/replication.c, replicationSetMaster). The role is not saved.
 */
export async function fence({ session }: RedisNodeHandle): Promise<void> {
  await session.send(['replicaof', fenceAddress.ip, fenceAddress.port]);
}

/** Redis counts `failed_calls` from 6.2 on. A rejected command is no call (redis.io, INFO, "commandstats"). */
const statisticsLine = /^cmdstat_([^:]+):calls=(\d+)(?:.*failed_calls=(\d+))?/gm;

/**
 * Lists the write commands that other clients have run since the server's start. `ownAtStart` is what this process had
 * run by then.
 *
 * The statistics include the commands of scripts, but not the replay of an append-only file, or the expiry of keys
 * (src/server.c, call). A Sentinel's hello message is a PUBLISH, which is no write command. The replication offset and
 * rdb_changes_since_last_save would each count some of these.
 */
export async function listForeignWrites(
  { member, session }: RedisNodeHandle,
  ownAtStart: CommandCounts,
): Promise<readonly string[]> {
  const [statistics] = await session.send(['info', 'commandstats']);
  const own = readOwnSuccesses(member.container);
  const names: string[] = [];
  for (const [, name = '', calls, failures = 0] of String(statistics).matchAll(statisticsLine)) {
    const ownCalls = (own.get(name) ?? 0) - (ownAtStart.get(name) ?? 0);
    if (Number(calls) - Number(failures) > ownCalls) names.push(name);
  }
  if (names.length === 0) return [];

  const [reply] = await session.send(['command', 'info', ...names]);
  const descriptions = arrayOrEmpty(reply);
  return names.filter((_, index) => mayWrite(descriptions[index])).map((name) => name.toUpperCase());
}

/** A renamed command has no description. The flags are the third item (redis.io, COMMAND). */
const mayWrite = (description: unknown): boolean =>
  !Array.isArray(description) || arrayOrEmpty(description[2]).includes('write');

/** Without an append-only file, a stop keeps the data only if there are save points (src/server.c, finishShutdown). */
export async function saveData({ session }: RedisNodeHandle): Promise<void> {
  const [info] = await session.send(['info', 'persistence']);
  if (parseInfoReply(String(info)).get('aof_enabled') !== '1') await session.send(['save']);
}
