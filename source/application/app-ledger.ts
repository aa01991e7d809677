/**
 * Keeps a ledger, the record of a drill's test writes, through the user's application. `app.write` stores each unique
 * id. After the acknowledgement, `app.read` fetches it once, to detect stale reads.
 */
import { randomBytes } from 'node:crypto';
import { fillRequest, type WritingApp } from '../base/app.ts';
import { pause } from '../base/wait.ts';
import { createWriteAttemptLog } from '../ledger/ledger-attempts.ts';
import type { WriteAttempt } from '../model/drills/ledger.ts';
import type { DrillReason } from '../model/drills/report.ts';
import { type AppResponse, sendAppRequest } from './app.ts';
import { type FailedRead, type ReadAnswer, readFromApp } from './read.ts';

/** "paws" in hexadecimal. The ids are UUIDs, which fit both a uuid and a text column, and none is part of another. */
const idMarker = '70617773';
/** Limits the load that reads put on an application that hangs. */
export const maxParallelReads = 8;

/** Returns the first four groups of a version 4 UUID, such as `70617773-1a2b-4c3d-8e4f-`. */
function createIdPrefix(): string {
  const hex = randomBytes(5).toString('hex');
  return `${idMarker}-${hex.slice(0, 4)}-4${hex.slice(4, 7)}-8${hex.slice(7)}-`;
}

export type AppLedger = ReturnType<typeof createAppLedger>;

export function createAppLedger({ write, read }: WritingApp, timeoutMs: number, send = sendAppRequest) {
  const idPrefix = createIdPrefix();
  const formatId = (number: number): string => `${idPrefix}${String(number).padStart(12, '0')}`;
  const log = createWriteAttemptLog('', Number.POSITIVE_INFINITY, formatId);

  /** The answers to the reads that followed an acknowledgement, by id. */
  const firstAnswers = new Map<string, ReadAnswer | FailedRead>();
  const running = new Set<Promise<unknown>>();
  const stopping = new AbortController();
  let parallelReads = 0;

  function track<T>(work: Promise<T>): Promise<T> {
    running.add(work);
    return work.finally(() => running.delete(work));
  }

  async function writeOnce(onResponse?: (response: AppResponse) => void): Promise<DrillReason | null> {
    // The log is shared with database drills: 'app' stands for the member's name, and it is never an old primary.
    const attempt = log.begin('app', false);
    if (attempt === null) throw new Error('the log of an application has no limit');

    const answer = await send(fillRequest(write, attempt.id), timeoutMs);
    if ('failure' in answer) {
      log.end(attempt, { outcome: answer.isRefused ? 'failed' : 'indeterminate', why: answer.failure.text });
      return answer.failure;
    }

    log.end(attempt, { outcome: 'acked' });
    onResponse?.(answer);
    void track(readAfterWrite(attempt.id));
    return null;
  }

  async function readAfterWrite(id: string): Promise<void> {
    if (read === undefined) return;
    // `withinMs` is how long the user allows a write to take until it is readable.
    if (read.withinMs > 0) await pause(read.withinMs, AbortSignal.any([stopping.signal]));
    if (stopping.signal.aborted || parallelReads >= maxParallelReads) return;
    parallelReads += 1;
    firstAnswers.set(id, await readFromApp(read, id));
    parallelReads -= 1;
  }

  return {
    idPrefix,
    log,
    firstAnswers: firstAnswers as ReadonlyMap<string, ReadAnswer | FailedRead>,
    /** Writes a new id, without retries. Resolves with null if the application acknowledged it. */
    write: (onResponse?: (response: AppResponse) => void): Promise<DrillReason | null> => track(writeOnce(onResponse)),
    isIdle: (): boolean => running.size === 0,
    acknowledged: (): readonly WriteAttempt[] => log.attempts.filter(({ outcome }) => outcome === 'acked'),
    /**
     * Returns a new id each time, so that no cache has an answer for it. Written ids have only digits after the prefix,
     * so the "f" rules out a collision.
     */
    createUnwrittenId: (): string => `${idPrefix}f${randomBytes(6).toString('hex').slice(1)}`,
    /** Sends no more reads, and resolves when no request is in progress. */
    async stop(): Promise<void> {
      stopping.abort();
      await Promise.all(running);
    },
  };
}
