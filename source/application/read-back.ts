/**
 * Proves before the fault that `app.read` can tell a stored id from a missing one, and reads all ids back after it. A
 * read yields either `copies`, the number of times that the id is stored, or `why`, the reason that it failed.
 */
import type { AppRead } from '../base/app.ts';
import { StackError } from '../base/errors.ts';
import { pause, waitUntil } from '../base/wait.ts';
import { tallyWrites } from '../ledger/tally.ts';
import type { AppReadBack } from '../model/drills/app.ts';
import { formatTimeLimit } from '../model/drills/format.ts';
import { type AppLedger, maxParallelReads } from './app-ledger.ts';
import { type FailedRead, interpretAnswer, type ReadAnswer, type Reading, readFromApp } from './read.ts';

/** In ms. `app.read.within` is added to each. */
export const defaultReadWaits = {
  /** How long the first write may take to become readable. */
  firstWriteMs: 15_000,
  /** How long to wait for the last write, and then for each further one that is made because the last stays missing. */
  catchUpMs: [2_000, 4_000, 8_000, 16_000, 30_000] as readonly number[],
  /** How long a write must stay missing although a later one is readable. A queue may store writes out of order. */
  missingMs: 5_000,
};

export type AppReader = {
  readonly read: AppRead;
  readonly ledger: AppLedger;
  readonly waits: typeof defaultReadWaits;
  readonly signal: AbortSignal;
};
/** `absent` is the answer for an id that was never written. */
type ProvenReader = AppReader & { readonly absent: ReadAnswer };

const intervalMs = 250;
const maxListedIds = 100;
/** The final read gives up after this many failures in a row. */
const maxFailedReads = 2 * maxParallelReads;

const isStored = (reading: Reading | FailedRead | undefined): boolean =>
  reading !== undefined && 'copies' in reading && reading.copies > 0;
const isMissing = (reading: Reading | FailedRead | undefined): boolean =>
  reading !== undefined && 'copies' in reading && reading.copies === 0;

export const readId = async ({ read, absent }: ProvenReader, id: string): Promise<Reading | FailedRead> =>
  interpretAnswer(await readFromApp(read, id), absent, read);

/** Asks for an id that was never written, and tries once more if the request fails. */
async function readUnwrittenId({ read, ledger }: AppReader): Promise<ReadAnswer | FailedRead> {
  const first = await readFromApp(read, ledger.createUnwrittenId());
  return 'why' in first ? readFromApp(read, ledger.createUnwrittenId()) : first;
}

const withinHint =
  'If the application stores writes later on purpose, allow for that with --app-read-within or read.within';
/** Fewer stale reads before the fault may be chance. */
const minHabitualMisses = 3;

const absentHint =
  'For such an id it must succeed with HTTP 404, nothing, null, 0 or an empty list; otherwise set its "text" or "count" (--app-read-text, --app-read-count)';

/**
 * Checks that the read finds a written id, and does not find an unwritten one. Returns the answer for an id that was
 * never written. @throws StackError `precondition`
 */
export async function proveRead(reader: AppReader, name: string): Promise<ReadAnswer> {
  const { read, ledger, waits, signal } = reader;
  function fail(problem: string, hint: string): never {
    signal.throwIfAborted();
    const rows = `The ids that were written begin with ${ledger.idPrefix} and stay in the application's database`;
    throw new StackError('precondition.app-read', `The read of ${name} ${problem}. ${hint}. ${rows}`);
  }
  async function requireAbsent(): Promise<ReadAnswer> {
    const answer = await readUnwrittenId(reader);
    if ('why' in answer) fail(`fails for an id that was never written: ${answer.why}`, absentHint);
    if (answer.copies > 0) fail('finds an id that was never written, so it proves nothing', absentHint);
    return answer;
  }

  const absent = await requireAbsent();
  let why = 'it is missing';
  let tries = 0;

  async function findsWrite(): Promise<boolean> {
    // An application may lose some writes even without a fault, so the first three are tried in turn.
    const oldest = ledger.acknowledged().slice(0, 3);
    const id = oldest[tries % oldest.length]?.id ?? '';
    tries += 1;

    const reading = await readId({ ...reader, absent }, id);
    if ('why' in reading) why = reading.why;
    return isStored(reading);
  }

  const timeoutMs = waits.firstWriteMs + read.withinMs;
  if (!(await waitUntil(findsWrite, { intervalMs, timeoutMs, signal }))) {
    const hint = `Check that it looks up the {id} that was written. ${withinHint}`;
    fail(`does not find a write ${formatTimeLimit(timeoutMs)} after its acknowledgement: ${why}`, hint);
  }

  // A read that ignores the id may have found nothing only because nothing was stored yet.
  await requireAbsent();

  const readings = [...ledger.firstAnswers.values()].map((answer) => interpretAnswer(answer, absent, read));
  const misses = readings.filter(isMissing).length;
  if (misses >= minHabitualMisses && misses > readings.length / 2)
    fail(`missed ${misses} of ${readings.length} acknowledged writes before any fault`, withinHint);
  return absent;
}

/** Whether one of the writes that were sent since this time is readable. It tries the oldest, a middle one and the newest. */
export async function findsWriteSince(reader: ProvenReader, since: number): Promise<boolean> {
  const writes = reader.ledger.acknowledged().filter(({ sentAt }) => sentAt >= since);
  for (const write of new Set([writes[0], writes[Math.floor(writes.length / 2)], writes.at(-1)])) {
    if (write !== undefined && isStored(await readId(reader, write.id))) return true;
  }
  return false;
}

/** Waits until each write that has been acknowledged is readable, or overdue and therefore seen as a stale read. */
export async function waitForQueuedWrites(reader: ProvenReader): Promise<void> {
  const { ledger, read, signal } = reader;
  for (const { id, endedAt } of ledger.acknowledged()) {
    const timeoutMs = (endedAt ?? 0) + read.withinMs - performance.now();
    if (timeoutMs > 0)
      await waitUntil(async () => isStored(await readId(reader, id)), { intervalMs, timeoutMs, signal });
  }
}

/**
 * Waits until the newest acknowledged write is readable: only then is a missing write more than lag. Since that write
 * may itself be lost, it writes again, and waits longer each time. Returns why it stayed unreadable, or null.
 */
async function waitForNewestWrite(reader: ProvenReader): Promise<string | null> {
  const { read, ledger, waits, signal } = reader;
  let why = '';
  async function findsNewestWrite(): Promise<boolean> {
    const reading = await readId(reader, ledger.acknowledged().at(-1)?.id ?? '');
    why = 'why' in reading ? reading.why : 'the newest write did not become readable, so the read may only lag';
    return isStored(reading);
  }

  for (const [index, waitMs] of waits.catchUpMs.entries()) {
    // `write` resolves with its failure, or with null once it is acknowledged.
    if (index > 0 && (await ledger.write()) !== null) break;
    if (await waitUntil(findsNewestWrite, { intervalMs, timeoutMs: waitMs + read.withinMs, signal })) return null;
    if (signal.aborted) break;
  }
  return why;
}

type Readings = Map<string, Reading | FailedRead>;

/** Replaces the `readings` of these ids. Several workers share one iterator, so each id is read at most once. */
async function readIds(reader: ProvenReader, ids: readonly string[], readings: Readings): Promise<void> {
  const queue = ids.values();
  let failures = 0;
  for (const id of ids) readings.delete(id);

  async function readFromQueue(): Promise<void> {
    for (const id of queue) {
      if (reader.signal.aborted || failures >= maxFailedReads) return;
      const reading = await readId(reader, id);
      readings.set(id, reading);
      failures = 'why' in reading ? failures + 1 : 0;
    }
  }

  const concurrency = 'command' in reader.read.request ? 2 : 4;
  await Promise.all(Array.from({ length: concurrency }, readFromQueue));
}

const maxPasses = 4;

/** Reads every id, whatever its outcome, since a write that failed may be stored twice too. */
export async function readAllIds(reader: ProvenReader): Promise<Readings | FailedRead> {
  const { read, ledger, waits, signal } = reader;
  const why = await waitForNewestWrite(reader);
  if (why !== null) return { why };

  const readings: Readings = new Map();
  const { attempts } = ledger.log;
  const isAnswered = (id: string): boolean => isStored(readings.get(id)) || isMissing(readings.get(id));
  // Later passes repeat the reads that failed, and those of acknowledged writes that are still missing.
  // The pauses between the passes add up to the time for which a write must stay missing.
  const pauseMs = (waits.missingMs + read.withinMs) / (maxPasses - 1);
  for (let pass = 0; pass < maxPasses && !signal.aborted; pass += 1) {
    const pendingIds = attempts
      .filter(({ id, outcome }) => (outcome === 'acked' ? !isStored(readings.get(id)) : !isAnswered(id)))
      .map(({ id }) => id);
    if (pendingIds.length === 0) break;

    if (pass > 0) await pause(pauseMs, signal);
    await readIds(reader, pendingIds, readings);
  }

  // An application that has begun to answer alike for all ids would otherwise seem to have kept, or lost, them all.
  const unwritten = interpretAnswer(await readUnwrittenId(reader), reader.absent, read);
  if ('why' in unwritten) return unwritten;
  if (!isMissing(unwritten)) return { why: 'it now finds an id that was never written' };
  // Likewise, the newest write must still be readable at the end.
  const whyNot = await waitForNewestWrite({ ...reader, waits: { ...waits, catchUpMs: [waits.missingMs] } });
  return whyNot === null ? readings : { why: whyNot };
}

/** Counts the lost, duplicated and stale writes. `final` is the result of `readAllIds`. */
export function tallyReadBack({ read, ledger, absent }: ProvenReader, final: Readings | FailedRead): AppReadBack {
  const { attempts } = ledger.log;
  const readings: Readings = 'why' in final ? new Map() : final;
  const stored = new Set([...readings.keys()].filter((id) => isStored(readings.get(id))));
  const answered = attempts.filter(({ id }) => stored.has(id) || isMissing(readings.get(id)));
  // Only the lost writes are needed, so the times are placeholders.
  const { lost } = tallyWrites({ attempts: answered, read: stored, injectedAt: null, from: 0, to: 0 });
  const lostIds = new Set(lost.map(({ id }) => id));

  // Duplicates show only in an answer that counts the copies, such as a number or a list.
  const counted = [...readings].filter(([, reading]) => 'isCounted' in reading && reading.isCounted);
  const duplicatedIds = counted.filter(([, reading]) => 'copies' in reading && reading.copies > 1).map(([id]) => id);
  const firstReadings = [...ledger.firstAnswers].map(([id, answer]) => ({
    id,
    reading: interpretAnswer(answer, absent, read),
  }));
  // A read was stale if it missed an acknowledged write that did not turn out to be lost.
  const staleIds = firstReadings
    .filter(({ id, reading }) => isMissing(reading) && !lostIds.has(id))
    .map(({ id }) => id);

  const unread = attempts.length - answered.length;
  const failure = [final, ...readings.values()].find((reading) => 'why' in reading);
  // A count of zero proves nothing unless every id was read.
  const countIfKnown = (count: number) => (count > 0 || unread === 0 ? count : null);

  return {
    lost: countIfKnown(lostIds.size),
    duplicated: counted.length === 0 ? null : countIfKnown(duplicatedIds.length),
    recovered: unread > 0 ? null : attempts.filter(({ id, outcome }) => outcome !== 'acked' && stored.has(id)).length,
    unread,
    whyUnread: failure?.why ?? null,
    reads: firstReadings.filter(({ reading }) => 'copies' in reading).length,
    staleReads: staleIds.length,
    lostIds: [...lostIds].slice(0, maxListedIds),
    duplicatedIds: duplicatedIds.toSorted().slice(0, maxListedIds),
    staleIds: staleIds.slice(0, maxListedIds),
  };
}
