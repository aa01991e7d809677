import {
  arrayOrEmpty,
  isUnknownRecord,
  numberOrZero,
  stringOrEmpty,
  type UnknownRecord,
} from '../../../base/fields.ts';
import type { MemberAccess } from '../../../model/access.ts';
import {
  createPersistentProbe,
  formatMemberWithAddress,
  type PollHints,
  type Probe,
  timeRequest,
} from '../../clients/connection.ts';
import { createProbeError } from '../../clients/failures.ts';
import {
  openRedisClient,
  parseInfoReply,
  type RedisClient,
  type RedisCommand,
  translateRedisError,
} from '../probes/client.ts';
import { redisReaders, toRequestKey } from '../probes/reader.ts';
import type { SentinelMaster, SentinelPeer, SentinelProbeResult } from './types.ts';

const quorumCheckIntervalMs = 5000;

/** The answer to CKQUORUM: whether this Sentinel reaches enough others to fail over. Null if it was not asked. */
type QuorumCheck = SentinelMaster['usable'];
/** The replicas and other Sentinels that a Sentinel knows for one master. */
type MasterPeers = Pick<SentinelMaster, 'replicas' | 'sentinels'>;

/**
 * Polls one Sentinel. One round trip fetches its masters and the peers of the masters known from the last poll; a
 * second one fetches the peers of any new master. CKQUORUM runs every 5 s, immediately for a new master, and on every
 * poll while it is failing.
 */
export function openSentinelProbe(access: MemberAccess, timeoutMs: number): Probe<SentinelProbeResult> {
  const subject = formatMemberWithAddress(access.member.name, access.endpoint);
  const reader = redisReaders.create(access, timeoutMs);
  // These three persist between polls. A poll that skips CKQUORUM reports each master's last answer again.
  const quorumChecks = new Map<string, QuorumCheck>();
  let masterNames: readonly string[] = [];
  let quorumCheckedAt = Number.NEGATIVE_INFINITY;

  /** Builds the REPLICAS, SENTINELS and optional CKQUORUM commands for these masters, and a parser for the replies. */
  const peerQueries = (names: readonly string[], withQuorumCheck: boolean) => {
    const commandsPerMaster = withQuorumCheck ? 3 : 2;
    const commands = names.flatMap((name): RedisCommand[] => [
      ['sentinel', 'replicas', name],
      ['sentinel', 'sentinels', name],
      ...(withQuorumCheck ? [['sentinel', 'ckquorum', name] as const] : []),
    ]);

    /** Adds each master's peers to `into`, and stores any CKQUORUM answer in `quorumChecks`. */
    const read = (replies: readonly (unknown | Error)[], into: Map<string, MasterPeers>) =>
      names.forEach((name, index) => {
        const [replicas, sentinels, quorum] = replies.slice(index * commandsPerMaster, (index + 1) * commandsPerMaster);
        if (replicas instanceof Error || sentinels instanceof Error) return; // the master is no longer monitored
        into.set(name, { replicas: parseSentinelPeers(replicas), sentinels: parseSentinelPeers(sentinels) });
        if (withQuorumCheck) quorumChecks.set(name, parseQuorumCheck(quorum));
      });

    return { commands, read };
  };

  const query = async (client: RedisClient, hints?: PollHints): Promise<SentinelProbeResult> => {
    if (hints?.isThorough) quorumCheckedAt = Number.NEGATIVE_INFINITY;
    const isQuorumFailing = [...quorumChecks.values()].some((answer) => answer?.ok !== true);
    const isQuorumCheckDue = isQuorumFailing || performance.now() - quorumCheckedAt > quorumCheckIntervalMs;
    const knownQueries = peerQueries(masterNames, isQuorumCheckDue);
    const send = (commands: readonly RedisCommand[]) => timeRequest(hints, () => client.send(commands));
    const [id, info, masters, ...peerReplies] = await send([...sentinelStatusCommands, ...knownQueries.commands]);
    const peersByMaster = new Map<string, MasterPeers>();
    knownQueries.read(peerReplies, peersByMaster);

    const status = parseSentinelStatus(id, info, masters, subject);
    reader.remember(toRequestKey([['sentinel', 'masters']]), [masters]);
    const newNames = status.masters.map((master) => master.name).filter((name) => !peersByMaster.has(name));
    if (newNames.length > 0) {
      const newQueries = peerQueries(newNames, true);
      newQueries.read(await send(newQueries.commands), peersByMaster);
    }

    masterNames = status.masters.map((master) => master.name);
    for (const name of quorumChecks.keys()) if (!masterNames.includes(name)) quorumChecks.delete(name);
    if (isQuorumCheckDue) quorumCheckedAt = performance.now();
    const detailsOf = (name: string) => ({ ...peersByMaster.get(name), usable: quorumChecks.get(name) ?? null });
    return { ...status, masters: status.masters.map((master) => ({ ...master, ...detailsOf(master.name) })) };
  };

  return createPersistentProbe({
    subject,
    endpoint: access.endpoint,
    timeoutMs,
    open: (endpoint) => openRedisClient(endpoint, access, timeoutMs),
    reader,
    query,
    classifyError: (error) => translateRedisError(error, subject),
  });
}

export const sentinelStatusCommands: readonly RedisCommand[] = [
  ['sentinel', 'myid'],
  ['info', 'sentinel'],
  ['sentinel', 'masters'],
];

/** Parses MYID, INFO sentinel and SENTINEL MASTERS. Each master's replicas and Sentinels are left empty. */
export function parseSentinelStatus(
  id: unknown,
  info: unknown,
  masters: unknown,
  subject = 'sentinel',
): SentinelProbeResult {
  if (masters instanceof Error) throw masters;
  if (info instanceof Error) throw info;

  const tilt = parseInfoReply(String(info)).get('sentinel_tilt');
  if (tilt === undefined || !Array.isArray(masters)) {
    throw createProbeError('garbage', subject, undefined, 'this is a Redis server, not a Sentinel');
  }
  return { myId: id instanceof Error ? '' : stringOrEmpty(id), tilt: tilt === '1', masters: masters.map(parseMaster) };
}

function parseMaster(reply: unknown): SentinelMaster {
  const fields = redisReplyToObject(reply);
  const { address, flags, sdown } = parsePeer(reply);
  return {
    name: stringOrEmpty(fields.name),
    address,
    sdown,
    odown: flags.includes('o_down'),
    failoverInProgress: flags.includes('failover_in_progress'),
    flags,
    quorum: numberOrZero(fields.quorum),
    configEpoch: numberOrZero(fields['config-epoch']),
    downAfterMs: numberOrZero(fields['down-after-milliseconds']),
    failoverTimeoutMs: numberOrZero(fields['failover-timeout']),
    replicas: [],
    replicaCount: numberOrZero(fields['num-slaves']),
    sentinels: [],
    usable: null,
  };
}

export const parseSentinelPeers = (reply: unknown): readonly SentinelPeer[] => arrayOrEmpty(reply).map(parsePeer);

function parsePeer(reply: unknown): SentinelPeer {
  const fields = redisReplyToObject(reply);
  const flags = stringOrEmpty(fields.flags).split(',');
  const address = `${stringOrEmpty(fields.ip)}:${stringOrEmpty(fields.port)}`;
  const peer = { address, flags, sdown: flags.includes('s_down') };
  return flags.includes('sentinel') ? { ...peer, id: stringOrEmpty(fields.runid) } : peer;
}

/** CKQUORUM replies `OK 3 usable Sentinels. …`, or with the error `NOQUORUM 1 usable Sentinels. …`. */
export function parseQuorumCheck(reply: unknown): QuorumCheck {
  if (reply === undefined) return null;
  return reply instanceof Error ? { ok: false, text: reply.message } : { ok: true, text: stringOrEmpty(reply) };
}

/** Converts a reply to an object. RESP2 returns a flat list of names and values; RESP3 returns a map. */
export function redisReplyToObject(reply: unknown): UnknownRecord {
  if (reply instanceof Map) return Object.fromEntries(reply);
  if (isUnknownRecord(reply)) return reply;

  const items = arrayOrEmpty(reply);
  const entries: [name: string, value: unknown][] = [];
  for (let index = 0; index < items.length; index += 2) entries.push([String(items[index]), items[index + 1]]);
  return Object.fromEntries(entries);
}
