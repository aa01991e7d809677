/** The log of a ledger's write attempts, with running counts of their outcomes. All writers of a ledger share one. */
import type { WriteAttempt, WriteCounts } from '../model/drills/ledger.ts';
import type { HeldBack, OwnTrouble } from '../model/drills/outage.ts';
import { countStalledMs } from './own-stalls.ts';

type AttemptResult = Pick<WriteAttempt, 'isUnanswered'> & {
  readonly ownTrouble?: OwnTrouble | undefined;
  readonly heldBack?: HeldBack | undefined;
  readonly outcome: NonNullable<WriteAttempt['outcome']>;
  readonly why?: string;
};
export type MutableWriteAttempt = { -readonly [K in keyof WriteAttempt]: WriteAttempt[K] };

export type WriteAttemptLog = {
  readonly attempts: readonly WriteAttempt[];
  counts(): WriteCounts;
  /** Records an attempt that is about to be sent, or that began connecting at `sentAt`. Null if the log is full. */
  begin(member: string, isToOldPrimary: boolean, sentAt?: number): MutableWriteAttempt | null;
  isFull(): boolean;
  /** Records an attempt's outcome. Later calls for the same attempt are ignored. */
  end(attempt: MutableWriteAttempt, result: AttemptResult): void;
  /** Records the acknowledgement of a write that has already ended as indeterminate, because it timed out. */
  acknowledgeLate(attempt: MutableWriteAttempt): void;
  /** Whether another member has acknowledged a write since this member last did. */
  isSuperseded(member: string): boolean;
  onEnd(listener: (attempt: WriteAttempt) => void): void;
};

export function createWriteAttemptLog(
  run: string,
  maxAttempts: number,
  formatId = (number: number): string => `${run}-${number}`,
): WriteAttemptLog {
  const attempts: MutableWriteAttempt[] = [];
  const counts = { attempted: 0, acked: 0, failed: 0, indeterminate: 0 };
  const lastAckAtByMember = new Map<string, number>();
  const listeners: ((attempt: WriteAttempt) => void)[] = [];
  /** Attempts whose login was rejected. Until a later write succeeds, paws-top assumes that its password has expired. */
  const rejectedLogins = new Set<MutableWriteAttempt>();
  let stalledMsAtLastAck = countStalledMs();

  /** Records on the write for how long this process did not run since the previous acknowledgement. */
  function noteStallsBefore(acked: MutableWriteAttempt): void {
    const totalMs = countStalledMs();
    if (totalMs > stalledMsAtLastAck) acked.stalledMs = totalMs - stalledMsAtLastAck;
    stalledMsAtLastAck = totalMs;
  }

  /** Recounts earlier rejected logins as failed writes. The credentials work again, so they had not expired. */
  function countRejectedLoginsBefore({ sentAt }: WriteAttempt): void {
    for (const rejected of rejectedLogins) {
      if (sentAt < (rejected.endedAt ?? 0)) continue;
      rejectedLogins.delete(rejected);
      delete rejected.ownTrouble;
      counts.attempted += 1;
      counts.failed += 1;
    }
  }

  const log: WriteAttemptLog = {
    attempts,
    counts: () => ({ ...counts }),
    isFull: () => attempts.length >= maxAttempts,
    begin(member, isToOldPrimary, sentAt = performance.now()) {
      if (attempts.length >= maxAttempts) return null;
      const id = formatId(attempts.length + 1);
      const attempt = { id, member, sentAt, endedAt: null, outcome: null, isToOldPrimary, why: null };
      attempts.push(attempt);
      counts.attempted += 1;
      return attempt;
    },
    end(attempt, { outcome, why, isUnanswered, ownTrouble, heldBack }) {
      if (attempt.outcome !== null) return;

      attempt.endedAt = performance.now();
      attempt.outcome = outcome;
      attempt.why = why ?? null;
      if (isUnanswered) attempt.isUnanswered = true;
      if (ownTrouble !== undefined) attempt.ownTrouble = ownTrouble;
      if (heldBack !== undefined) attempt.heldBack = heldBack;
      if (ownTrouble?.cause === 'credentials') rejectedLogins.add(attempt);
      if (outcome === 'acked') {
        noteStallsBefore(attempt);
        countRejectedLoginsBefore(attempt);
      }

      // An attempt that paws-top itself could not make, as with expired credentials, is not counted as a write.
      if (ownTrouble === undefined) counts[outcome] += 1;
      else counts.attempted -= 1;
      if (outcome === 'acked') lastAckAtByMember.set(attempt.member, attempt.endedAt);
      for (const listener of listeners) listener(attempt);
    },
    acknowledgeLate(attempt) {
      counts.indeterminate -= 1;
      attempt.outcome = null;
      delete attempt.isUnanswered;
      delete attempt.heldBack;
      log.end(attempt, { outcome: 'acked' });
    },
    isSuperseded(member) {
      const ownLastAck = lastAckAtByMember.get(member) ?? Number.NEGATIVE_INFINITY;
      return [...lastAckAtByMember].some(([other, at]) => other !== member && at > ownLastAck);
    },
    onEnd: (listener) => void listeners.push(listener),
  };
  return log;
}
