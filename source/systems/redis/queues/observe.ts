/**
 * Samples the masters' clients and queues, so that judge.ts can find a queue that no worker reads. A limited number of
 * keys is scanned, and only while a worker waits.
 */
import { hash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { StackError } from '../../../base/errors.ts';
import { arrayOrEmpty, numberOrZero, stringOrEmpty } from '../../../base/fields.ts';
import { displayName } from '../../../base/replicas.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { Finding } from '../../../model/finding.ts';
import { type InspectionContext, probeTimeoutMs } from '../../contract/diagnosis/inspection.ts';
import { readRedisSessions } from '../clients/sessions.ts';
import { withRedisReader } from '../probes/reader.ts';
import { openRedisSession, type RedisSession } from '../probes/session.ts';
import {
  hasWaitingWorker,
  holdsJobs,
  isArchive,
  isConsumingCommand,
  judgeQueues,
  listUnreadQueues,
  minQueueLength,
  type Queue,
  type QueueClient,
  type QueueSample,
} from './judge.ts';

type Context = Pick<InspectionContext, 'platform' | 'containers' | 'unchecked'>;
/** The session connects only if the queues are read, which needs SELECT. */
type Server = { readonly access: MemberAccess; readonly member: string; readonly session: RedisSession };

const maxDatabases = 8;
/** The limits for each database. `maxOpened` is the number of lists whose first and last items are read. */
const scan = { batches: 10, batchSize: '500', maxQueues: 50, maxOpened: 5 };
/** The first inspection has no earlier sample, so it watches a suspect queue for this long. */
const watchMs = 2_000;
/** How long a sample is kept for comparison with later ones. */
const historyMs = 120_000;
/** Matches a JSON field that suggests that an item is a job. */
const jobField = /"(?:jid|job|job_?id|task|args|queue|enqueued_?at|attempts|retries)"\s*:/i;

/** What lasts from one inspection to the next: the recent samples, and the error of a denied command. */
type QueueHistory = { samples: readonly (QueueSample & { readonly at: number })[]; refusal?: StackError };
const historyByPlatform = new WeakMap<Context['platform'], QueueHistory>();

export async function inspectQueues(masters: readonly MemberAccess[], context: Context): Promise<readonly Finding[]> {
  const history = historyByPlatform.get(context.platform) ?? { samples: [] };
  historyByPlatform.set(context.platform, history);
  const servers = masters.map((access) => ({
    access,
    member: access.member.name,
    session: openRedisSession(access, probeTimeoutMs),
  }));

  async function inspect(): Promise<Finding | null> {
    // Do not repeat a denied command, because it would add to the server's error counts at every inspection.
    if (history.refusal !== undefined) throw history.refusal;
    try {
      return await sampleAndJudge(servers, history, context);
    } catch (error) {
      if (error instanceof StackError && /NOPERM|unknown (?:sub)?command|syntax error/.test(error.message))
        history.refusal = error;
      throw error;
    } finally {
      for (const { session } of servers) session.close();
    }
  }

  const finding = await context.unchecked.attempt('the queues in Redis', inspect, probeTimeoutMs + watchMs);
  return finding === null ? [] : [finding];
}

async function sampleAndJudge(
  servers: readonly Server[],
  history: QueueHistory,
  context: Context,
): Promise<Finding | null> {
  const sample = await readSample(servers, context);
  const now = performance.now();
  const earlier = history.samples.filter(({ at }) => now - at <= historyMs);
  history.samples = [...earlier, { ...sample, clients: [], at: now }];

  // Compare with each earlier sample, oldest first. Last, judge the sample by itself.
  const findings = [...earlier, undefined].map((old) => judgeQueues(sample, old));
  const finding = findings.find((found) => found !== null) ?? null;
  const needsSecondSample =
    finding?.level !== 'degraded' && earlier.length === 0 && listUnreadQueues(sample).some(holdsJobs);
  if (!needsSecondSample) return finding;

  await sleep(watchMs);
  return judgeQueues(await readSample(servers, context), sample);
}

async function readSample(servers: readonly Server[], context: Context): Promise<QueueSample> {
  const counted = await Promise.all(servers.map(async (server) => ({ ...server, ...(await readCounters(server)) })));
  const pushes = Object.fromEntries(counted.map((server) => [server.member, server.pushes]));
  if (!counted.some(({ hasConsumer }) => hasConsumer)) return { clients: [], queues: [], pushes };

  const clients = (await Promise.all(servers.map((server) => readClients(server, context)))).flat();
  if (!hasWaitingWorker(clients)) return { clients, queues: [], pushes };

  const queues: Queue[] = [];
  for (const server of counted) {
    for (const database of server.databases.slice(0, maxDatabases)) {
      for (const type of server.types) queues.push(...(await readQueues(server, database, type, context)));
    }
  }
  return { clients, queues, pushes };
}

async function readCounters({ access }: Server) {
  const replies = await withRedisReader(access, (reader) =>
    reader.send(['info', 'commandstats'], ['info', 'keyspace'], ['info', 'clients']),
  );
  const info = replies.join('\n');
  const statistics = [...info.matchAll(/^cmdstat_(\w+):calls=(\d+)/gm)];
  const calls = new Map(statistics.map(([, name = '', count]) => [name, Number(count)]));
  const added = { list: (calls.get('lpush') ?? 0) + (calls.get('rpush') ?? 0), stream: calls.get('xadd') ?? 0 };
  return {
    // A blocking command is counted only when it returns.
    hasConsumer: /^blocked_clients:[1-9]/m.test(info) || [...calls.keys()].some(isConsumingCommand),
    pushes: added.list + added.stream,
    types: (['list', 'stream'] as const).filter((type) => added[type] > 0),
    databases: [...info.matchAll(/^db(\d+):/gm)].map(([, database]) => Number(database)),
  };
}

async function readClients({ member, session }: Server, { containers }: Context): Promise<readonly QueueClient[]> {
  const sessions = await readRedisSessions((commands) => session.send(...commands), session.subject);
  return sessions.map(({ address, application, database, query, waits, sinceMs }) => {
    const details = containers.find(({ networks }) =>
      networks.some((network) => address && network.address === address),
    );
    return {
      member,
      database: numberOrZero(database.replace('db', '')),
      name: details ? displayName(details.container) : application || `the client at ${address ?? 'the socket'}`,
      command: query,
      isBlocked: waits !== null,
      idleMs: sinceMs,
    };
  });
}

async function readQueues(
  server: Server,
  database: number,
  type: Queue['type'],
  context: Context,
): Promise<readonly Queue[]> {
  const { member, session } = server;
  await session.send(['select', String(database)]);
  const { keys, isComplete } = await scanKeys(session, type);
  if (!isComplete) context.unchecked.add(`some queues in database ${database} of ${member}: it has too many keys`);
  if (keys.length === 0) return [];

  const lengths = await session.send(...keys.map((key) => [type === 'list' ? 'llen' : 'xlen', key] as const));
  const queues = keys
    .map(
      (key, index): Queue => ({
        member,
        database,
        type,
        key,
        length: numberOrZero(lengths[index]),
        ends: [],
        hasJobFields: false,
      }),
    )
    .sort((a, b) => Number(holdsJobs(b)) - Number(holdsJobs(a)) || b.length - a.length);
  const opened = queues
    .filter((queue) => type === 'list' && queue.length >= minQueueLength && !isArchive(queue))
    .slice(0, scan.maxOpened);
  return Promise.all(queues.map((queue) => (opened.includes(queue) ? readEnds(session, queue) : queue)));
}

/** Lists keys of one type in the selected database, within the limits of `scan`. The option TYPE needs Redis 6.0. */
async function scanKeys(session: RedisSession, type: Queue['type']) {
  const keys = new Set<string>();
  let cursor = '0';
  for (let batch = 0; batch < scan.batches && keys.size < scan.maxQueues; batch += 1) {
    const [reply] = await session.send(['scan', cursor, 'count', scan.batchSize, 'type', type]);
    const [next, names] = arrayOrEmpty(reply);
    for (const name of arrayOrEmpty(names)) keys.add(stringOrEmpty(name));
    cursor = String(next);
    if (cursor === '0') break;
  }
  return { keys: [...keys].slice(0, scan.maxQueues), isComplete: cursor === '0' && keys.size <= scan.maxQueues };
}

/** Reads a list's first and last item. Only their hashes are kept, because items may hold secrets. */
async function readEnds(session: RedisSession, queue: Queue): Promise<Queue> {
  const replies = await session.send(['lindex', queue.key, '0'], ['lindex', queue.key, '-1']);
  const items = replies.map(stringOrEmpty);
  return {
    ...queue,
    ends: items.map((item) => hash('sha256', item)),
    hasJobFields: items.every((item) => jobField.test(item)),
  };
}
