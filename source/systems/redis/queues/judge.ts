/**
 * Finds a queue that grows while the workers wait elsewhere. Redis does not tell which key a client waits for. But it
 * hands each new item to a waiting client at once, so no client waits for a list that has items.
 */
import { clip, formatList, plural, sanitizeLine } from '../../../base/format.ts';
import type { Finding } from '../../../model/finding.ts';
import { createReason } from '../../../model/member-reasons.ts';

type Place = { readonly member: string; readonly database: number };

export type QueueClient = Place & {
  readonly name: string;
  /** Its last command. */
  readonly command: string;
  readonly isBlocked: boolean;
  readonly idleMs: number;
};

export type Queue = Place & {
  readonly key: string;
  readonly type: 'list' | 'stream';
  readonly length: number;
  /** Hashes of the first and the last item of a list. */
  readonly ends: readonly string[];
  readonly hasJobFields: boolean;
};

export type QueueSample = {
  readonly clients: readonly QueueClient[];
  readonly queues: readonly Queue[];
  /** How often each server has added to a list or a stream since it started. */
  readonly pushes: Readonly<Record<string, number>>;
};

export const minQueueLength = 5;
export const isConsumingCommand = (command: string): boolean =>
  /^(?:b?(?:[lr]pop|rpoplpush|lmove|lmpop)|bzpopm(?:in|ax)|bzmpop|xread(?:group)?)$/.test(command);

/** Commands that may add to a queue. Scripts and transactions count, because they hide the commands in them. */
const producingCommand = /^(?:[lr]push|xadd|exec|eval(?:sha)?|fcall)$/;
/** A worker that polls instead of blocking counts as waiting if its last command is at most this old. */
const maxPollIntervalMs = 10_000;
const maxProducerIdleMs = 60_000;

/** Creates a test for whether a key's name has one of these words, or its plural, as a whole word. */
const createWordTest = (words: string) => {
  const pattern = new RegExp(`(?<![a-z])(?:${words})s?(?![a-z])`, 'i');
  return ({ key }: Pick<Queue, 'key'>): boolean => pattern.test(key);
};
const hasQueueName = createWordTest('[a-z]{0,20}queue|job|celery|wait|dramatiq|huey|asynq');
/** Whether the key's name, such as `jobs:active`, suggests the jobs that a worker has taken. */
const isInProgress = createWordTest('active|processing|working|inprogress');
/** Whether the key's name, such as `jobs:failed`, suggests a list that grows by design. */
export const isArchive = createWordTest(
  'failed|failure|error|dead|deadletter|dlq|done|completed|processed|finished|result|paused|delayed|scheduled|retry|log|history|audit|archive|recent|metric|stat',
);

const isSamePlace = (a: Place, b: Place): boolean => a.member === b.member && a.database === b.database;
const isWaiting = ({ command, isBlocked, idleMs }: QueueClient): boolean =>
  isConsumingCommand(command) && (isBlocked || idleMs <= maxPollIntervalMs);
const listNames = (clients: readonly QueueClient[]): readonly string[] => [...new Set(clients.map(({ name }) => name))];

export const hasWaitingWorker = (clients: readonly QueueClient[]): boolean => clients.some(isWaiting);
export const holdsJobs = (queue: Queue): boolean => queue.hasJobFields || hasQueueName(queue);

/** How many items may arrive between the reading of `pushes` and that of the queues' lengths. */
const maxLateItems = 5;

/** Whether the server's queues still have every item that was ever added to them. */
function hasKeptEveryItem({ member }: Queue, { queues, pushes }: QueueSample): boolean {
  const items = queues.filter((queue) => queue.member === member).reduce((sum, { length }) => sum + length, 0);
  const added = pushes[member] ?? 0;
  return added >= minQueueLength && items >= added && items <= added + maxLateItems;
}

/** Whether a worker may be reading the queue, and be merely slow. */
function mayHaveReader(queue: Queue, sample: QueueSample): boolean {
  const local = sample.clients.filter((client) => isSamePlace(client, queue));
  const consumers = local.filter(({ command }) => isConsumingCommand(command));
  // A stream keeps the entries that were read, so any stream command but XADD counts as a sign of a reader.
  if (queue.type === 'stream' && local.some(({ command }) => /^x(?!add)/.test(command))) return true;
  if (sample.queues.some((other) => isSamePlace(other, queue) && isInProgress(other))) return true;
  if (queue.type === 'list' && hasKeptEveryItem(queue, sample)) return false;
  // A worker that is not blocked may be busy with this queue. BullMQ's workers wait for a sorted set (BZPOPMIN), also
  // while a rate limit holds the list back.
  if (consumers.some(({ isBlocked, command }) => !isBlocked || command.startsWith('bz'))) return true;

  // A worker in the middle of a job shows no consuming command, so any client that does not produce may be a worker.
  // At least one client is assumed to fill the queue, even if none shows a producing command.
  const nonConsumers = listNames(local).filter((name) => !listNames(consumers).includes(name));
  const producers = listNames(local.filter(({ command }) => producingCommand.test(command)));
  const assumedProducers = Math.max(1, producers.length);
  return nonConsumers.length > assumedProducers;
}

/** Lists the waiting workers, in any database, that read this type of queue. */
function listWorkers({ type }: Queue, { clients }: QueueSample): readonly QueueClient[] {
  const typeReadBy = ({ command }: QueueClient): Queue['type'] => (command.startsWith('xread') ? 'stream' : 'list');
  return clients.filter((client) => isWaiting(client) && typeReadBy(client) === type);
}

/** Lists the queues that no client seems to read although a worker is waiting, the longest first. */
export const listUnreadQueues = (sample: QueueSample): readonly Queue[] =>
  sample.queues
    .filter((queue) => queue.length >= minQueueLength && !isArchive(queue))
    .filter((queue) => listWorkers(queue, sample).length > 0 && !mayHaveReader(queue, sample))
    .toSorted((a, b) => b.length - a.length);

/**
 * Describes the evidence that a queue grows and nothing is taken from it; null if there is none. Either it has grown
 * since the `earlier` sample and kept its oldest item, or a producer is active and the server has every item ever added.
 */
function describeGrowth(queue: Queue, sample: QueueSample, earlier: QueueSample | undefined): string | null {
  const before = earlier?.queues.find((other) => isSamePlace(other, queue) && other.key === queue.key);
  // The oldest item may be at either end of a list, depending on whether it is filled with LPUSH or RPUSH.
  const keepsOldest = queue.type === 'stream' || queue.ends.some((end, index) => end === before?.ends[index]);
  if (before !== undefined && queue.length > before.length && keepsOldest)
    return `it grew from ${before.length} to ${queue.length} items, and the oldest is still there`;

  const hasProducer = sample.clients.some(
    (client) =>
      isSamePlace(client, queue) && producingCommand.test(client.command) && client.idleMs <= maxProducerIdleMs,
  );
  const text = `it has ${plural(queue.length, 'item')}, and none was taken since ${queue.member} started`;
  return hasProducer && hasKeptEveryItem(queue, sample) ? text : null;
}

/** Reports one queue. A list that is not known to hold jobs may grow by design, and gets only a note. Pure. */
export function judgeQueues(sample: QueueSample, earlier: QueueSample | undefined): Finding | null {
  const jobsFirst = listUnreadQueues(sample).toSorted((a, b) => Number(holdsJobs(b)) - Number(holdsJobs(a)));
  for (const queue of jobsFirst) {
    const growth = describeGrowth(queue, sample, earlier);
    const workers = listWorkers(queue, sample);
    const worker = workers.find((client) => isSamePlace(client, queue)) ?? workers[0];
    if (growth !== null && worker !== undefined) return describeUnreadQueue(queue, worker, growth, sample);
  }
  return null;
}

function describeUnreadQueue(queue: Queue, worker: QueueClient, growth: string, { clients }: QueueSample): Finding {
  const key = clip(queue.key, 60);
  const place = `database ${queue.database} of ${queue.member}`;
  const otherServer = worker.member === queue.member ? '' : ` of ${worker.member}`;
  const isSameDatabase = isSamePlace(worker, queue);
  const elsewhere = isSameDatabase ? 'for another key' : `in database ${worker.database}${otherServer}`;
  const text = sanitizeLine(`${worker.name} waits ${elsewhere}, while ${key} grows in ${place} and no client reads it`);
  if (!holdsJobs(queue)) return createReason('containers.backlog-unread', 'ok', worker.name, text);

  const producers = listNames(
    clients.filter((client) => isSamePlace(client, queue) && producingCommand.test(client.command)),
  );
  const source = producers.length === 0 ? '' : `, like ${formatList(producers)}`;
  // Moving the producer instead would leave the waiting jobs behind.
  const change = isSameDatabase
    ? `Add ${key} to the queues that ${worker.name} reads`
    : `Connect ${worker.name} to ${place}${source} (in a URL: /${queue.database})`;
  const fix = sanitizeLine(`${change}, or start a worker for that queue.`);
  const evidence = [
    sanitizeLine(`${growth}; CLIENT LIST has ${worker.name} with db=${worker.database} cmd=${worker.command}`),
  ];
  return { ...createReason('containers.backlog-unread', 'degraded', worker.name, text, fix), evidence };
}
