/** Sends one system's test write each second, and reports outages and lost writes. */

import { ignoreError } from '../base/debug.ts';
import { containError, reportIfBug } from '../base/internal-errors.ts';
import { shortenToTick } from '../base/tick.ts';
import { withRequestTimeout } from '../base/timeout.ts';
import { timeoutMultiplier } from '../base/timeout-multiplier.ts';
import type { MemberAccess } from '../model/access.ts';
import { errorMessageOf } from '../systems/clients/failures.ts';
import type { HeartbeatConnection, OpenHeartbeatConnection } from '../systems/contract/heartbeat.ts';

/** The normal write interval. During an outage, writes are retried every `retryMs`, the rate at which members are polled. */
const writeIntervalMs = 1_000;
const retryMs = 150;
/** Once an outage has lasted this long, retries slow down to the normal interval, because precise timing matters less. */
const fastRetryLimitMs = 120_000;
/** Reconnect after this many writes, because only a new connection reveals what new clients experience. */
const writesPerConnection = 10;
const connectTimeoutMs = 2_000;
/** How long writes must fail before an outage is reported. Longer for unanswered writes, which may just be slow. */
const reportAfterMs = { refused: 1_500, silent: 5_000 };
/** After this long without a response, the other members are tried as well. */
const maxSilenceMs = 3_000;
/** Until a write has succeeded once, retries slow down to this interval, because each may add a line to a server log. */
const maxBackoffMs = 30_000;
/** Shorter outages are not reported. */
const minOutageMs = 1_000;
/** While a write has been pending for longer, the previous one no longer proves that writes succeed. */
const overdueMs = 500;
const removeTimeoutMs = 500;

/** An event detected by a heartbeat writer. Times are monotonic ms. */
export type HeartbeatNotice =
  | { readonly kind: 'stopped' | 'forbidden'; readonly at: number; readonly member: string; readonly why: string }
  | {
      readonly kind: 'resumed';
      readonly at: number;
      readonly member: string;
      readonly outageMs: number;
      /** The time span of the acknowledged writes that were lost; 0 if none were lost, null if unknown. */
      readonly lostMs: number | null;
    };

type WriterState = { readonly member: string; readonly stoppedAt: number | null; readonly why: string | null };
/** `value` is the write's time in epoch ms. `isStored` is false if the write stores nothing, so no loss can be seen. */
type AckedWrite = { readonly value: number; readonly member: string; readonly isStored: boolean };
/** Decides whether another process's heartbeat may be removed, from its name and its last value. */
type IsAbandoned = (name: string, value: number) => Promise<boolean>;

/** A period in which writes are not acknowledged. `isSilent` is true if they hang instead of failing. */
type Outage = { readonly since: number; readonly why: string; readonly isSilent: boolean; isReported: boolean };

type WriteTarget = {
  readonly access: MemberAccess;
  connection: HeartbeatConnection | null;
  /** True if the member confirmed on this connection that it accepts writes. */
  isWritable: boolean;
  writeCount: number;
  /** When the pending request started; null if there is none. */
  requestedAt: number | null;
  request: Promise<void>;
};

const nameOf = (target: WriteTarget): string => target.access.member.name;

function disconnect(target: WriteTarget): void {
  target.connection?.close();
  target.connection = null;
  target.isWritable = false;
  target.writeCount = 0;
}

/**
 * Keeps writing to whichever member accepts writes, like a client that uses its connection until it fails. A hanging
 * write is never abandoned, because each one would leave a server process behind.
 */
export class HeartbeatWriter {
  readonly #open: OpenHeartbeatConnection;
  /** The name under which this process's heartbeat is stored. */
  readonly #name: string;
  readonly #isAbandoned: IsAbandoned;
  readonly #onNotice: (notice: HeartbeatNotice) => void;

  /** Keyed by the connection settings as JSON, so that a changed address or login gets a new connection. */
  readonly #targets = new Map<string, WriteTarget>();
  /** The member that acknowledged the last write; null once a write to it has failed. */
  #current: WriteTarget | null = null;
  #lastAck: AckedWrite | null = null;
  /** The first value that was acknowledged. Each write overwrites one stored value with the current time. */
  #firstValue = 0;
  #outage: Outage | null = null;
  #ticksBeforeFirstAck = 0;
  #timer: NodeJS.Timeout | null = null;
  #isClosed = false;
  /** Whether a write was ever sent, in which case the server may hold a value that `close` must remove. */
  #hasWritten = false;

  constructor(
    open: OpenHeartbeatConnection,
    name: string,
    isAbandoned: IsAbandoned,
    notice: (notice: HeartbeatNotice) => void,
  ) {
    this.#open = open;
    this.#name = name;
    this.#isAbandoned = isAbandoned;
    this.#onNotice = notice;
  }

  /** `cutOff` names the members that clients cannot reach. If one of them acknowledged the last write, an outage begins. */
  setMembers(access: readonly MemberAccess[], cutOff: readonly string[] = []): void {
    if (this.#isClosed) return;
    const lastMember = this.#lastAck?.member;
    if (lastMember !== undefined && cutOff.includes(lastMember))
      this.#beginOutage(this.#current?.requestedAt ?? performance.now(), `${lastMember} is cut off from its network`);

    this.#updateTargets(access);
    if (this.#targets.size > 0 || cutOff.length > 0) {
      if (this.#timer === null) this.#tick();
      return;
    }

    // There is no member left to write to. Forget the history, so that no outage is reported when members return.
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    this.#outage = null;
    this.#lastAck = null;
    this.#ticksBeforeFirstAck = 0;
  }

  /** Returns null until the first write is acknowledged. */
  state(): WriterState | null {
    if (this.#lastAck === null) return null;

    const requestedAt = this.#current?.requestedAt ?? null;
    const isOverdue = requestedAt !== null && performance.now() - requestedAt > overdueMs;
    const why = this.#outage?.why ?? (isOverdue ? `${this.#lastAck.member} did not answer` : null);
    return { member: this.#lastAck.member, stoppedAt: this.#outage?.isReported ? this.#outage.since : null, why };
  }

  /** Stops writing and removes the written value, if that can be done quickly. Returns false if it may remain. */
  async close(): Promise<boolean> {
    this.#isClosed = true;
    if (this.#timer !== null) clearTimeout(this.#timer);

    const target = this.#current;
    let isClean = !this.#hasWritten;
    const removal = target?.request.then(async () => {
      if (target.connection === null) return;
      await target.connection.remove();
      isClean = true;
    });
    if (removal)
      await withRequestTimeout(removal, removeTimeoutMs, this.#name).catch(ignoreError('remove the heartbeat'));
    this.#shutDown();
    return isClean;
  }

  #updateTargets(access: readonly MemberAccess[]): void {
    const wanted = new Map(access.map((member) => [JSON.stringify(member), member]));
    const idle = { connection: null, isWritable: false, writeCount: 0, requestedAt: null };
    for (const [key, member] of wanted)
      if (!this.#targets.has(key)) this.#targets.set(key, { ...idle, access: member, request: Promise.resolve() });

    for (const [key, target] of this.#targets) {
      if (wanted.has(key)) continue;
      disconnect(target);
      this.#targets.delete(key);
      if (target === this.#current) this.#current = null;
    }
  }

  /** Does nothing before the first acknowledgement, because writes that never worked have not stopped. */
  #beginOutage(since: number, why: string, { isSilent = false } = {}): void {
    if (this.#lastAck === null) return;

    // An ongoing outage is updated only when writes that used to hang begin to fail.
    const ongoing = this.#outage;
    if (ongoing === null) this.#outage = { since, why, isSilent, isReported: false };
    else if (ongoing.isSilent && !isSilent) this.#outage = { ...ongoing, why, isSilent };
  }

  readonly #tick = (): void => {
    if (this.#isClosed) return;
    const now = performance.now();
    containError('send a test write', () => {
      if (this.#current !== null) this.#tryCurrentMember(this.#current, now);
      if (this.#current === null || this.#outage !== null) this.#tryOtherMembers();
      if (this.#outage !== null) this.#reportOutageIfDue(now);
    });

    this.#ticksBeforeFirstAck = this.#lastAck === null ? this.#ticksBeforeFirstAck + 1 : 0;
    this.#schedule(this.#chooseIntervalMs(now));
  };

  #chooseIntervalMs(now: number): number {
    const isRecentOutage = this.#outage !== null && now - this.#outage.since < fastRetryLimitMs;
    if (isRecentOutage) return retryMs;
    if (this.#lastAck !== null) return shortenToTick(writeIntervalMs);
    return Math.min(maxBackoffMs, writeIntervalMs * this.#ticksBeforeFirstAck);
  }

  #tryCurrentMember(target: WriteTarget, now: number): void {
    if (target.requestedAt === null) {
      target.request = this.#attemptWrite(target);
    } else if (now - target.requestedAt > maxSilenceMs * timeoutMultiplier()) {
      this.#beginOutage(target.requestedAt, `${nameOf(target)} did not answer`, { isSilent: true });
    }
  }

  #tryOtherMembers(): void {
    for (const target of this.#targets.values()) {
      if (target !== this.#current && target.requestedAt === null) target.request = this.#attemptWrite(target);
    }
  }

  #schedule(ms: number): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = this.#isClosed ? null : setTimeout(this.#tick, ms);
  }

  #reportOutageIfDue(now: number): void {
    if (this.#outage === null || this.#outage.isReported || this.#lastAck === null) return;
    const delayMs = this.#outage.isSilent ? reportAfterMs.silent : reportAfterMs.refused;
    if (now - this.#outage.since < delayMs * timeoutMultiplier()) return;

    this.#outage.isReported = true;
    this.#onNotice({ kind: 'stopped', at: this.#outage.since, member: this.#lastAck.member, why: this.#outage.why });
  }

  async #attemptWrite(target: WriteTarget): Promise<void> {
    const startedAt = performance.now();
    target.requestedAt = startedAt;
    let { connection } = target;

    try {
      if (connection?.isDead() || target.writeCount >= writesPerConnection) disconnect(target);
      connection = target.connection;
      connection ??= this.#connect(target);
      if (!target.isWritable)
        target.isWritable = await withRequestTimeout(connection.check(), connectTimeoutMs, nameOf(target));
      if (target.connection !== connection) return; // the connection closed in the meantime
      if (target.isWritable) await this.#write(target, connection, startedAt);
      else this.#failIfCurrent(target, startedAt, `${nameOf(target)} does not accept writes`);
    } catch (error) {
      reportIfBug('send a test write', error);
      if (target.connection !== connection) return;
      disconnect(target);
      this.#failIfCurrent(target, startedAt, errorMessageOf(error));
    } finally {
      if (target.requestedAt === startedAt) target.requestedAt = null;
    }
  }

  #connect(target: WriteTarget): HeartbeatConnection {
    const connection = this.#open(target.access, this.#name);
    target.connection = connection;
    connection.onEnd(() => {
      if (target.connection !== connection) return;
      disconnect(target);
      target.requestedAt = null;
      this.#failIfCurrent(target, performance.now(), `${nameOf(target)} closed the connection`);
    });
    return connection;
  }

  async #write(target: WriteTarget, connection: HeartbeatConnection, startedAt: number): Promise<void> {
    // The value increases within this process even if the clock is changed, and doubles as a timestamp.
    const value = Math.round(performance.timeOrigin + startedAt);
    this.#hasWritten = true;
    const answer = await connection.write(value);
    if (this.#isClosed || target.connection !== connection) return;
    if (answer.outcome === 'acked') return this.#recordAck(target, value, answer.before);

    if (answer.outcome === 'indeterminate') disconnect(target);
    else if (answer.readOnly) target.isWritable = false;
    if (answer.outcome === 'failed' && answer.forbidden) {
      this.#onNotice({ kind: 'forbidden', at: performance.now(), member: nameOf(target), why: answer.why });
      this.#shutDown();
    } else this.#failIfCurrent(target, startedAt, answer.why);
  }

  /** Only the current member's failure is an outage. The others are expected to refuse writes. */
  #failIfCurrent(target: WriteTarget, since: number, why: string): void {
    if (target !== this.#current) return;

    this.#current = null;
    this.#beginOutage(since, why);
    this.#schedule(0);
  }

  /** Makes `target` the current member, ends any outage, and reports how long it lasted and what was lost. */
  #recordAck(target: WriteTarget, value: number, overwrittenValue: number | null | 'unknown'): void {
    // Two members were tried and both accepted the write; keep the current one.
    if (this.#current !== null && this.#current !== target && this.#outage === null) {
      disconnect(target);
      return;
    }

    const now = performance.now();
    const previous = this.#lastAck;
    const endedOutage = this.#outage;
    const member = nameOf(target);
    if (previous === null) this.#firstValue = value;
    this.#outage = null;
    this.#current = target;
    this.#lastAck = { value, member, isStored: overwrittenValue !== 'unknown' };
    target.writeCount += 1;
    for (const other of this.#targets.values()) if (other !== target && other.requestedAt === null) disconnect(other);

    if (previous === null) {
      target.connection?.sweep(this.#isAbandoned).catch(ignoreError('remove abandoned heartbeats')); // the next start sweeps again
      return;
    }

    // Data can be lost only after an outage or a change of member. Otherwise, a missing value was deleted on purpose.
    const mayLose = previous.member !== member || endedOutage !== null;
    const lostMs = mayLose ? this.#measureLossMs(previous, overwrittenValue ?? 0) : 0;
    const outageMs = endedOutage === null ? 0 : now - endedOutage.since;
    const isReported = endedOutage !== null && this.#reportEndedOutage(endedOutage, outageMs, previous.member);
    if (isReported || (lostMs ?? 0) > 0) this.#onNotice({ kind: 'resumed', at: now, member, outageMs, lostMs });
  }

  /**
   * Values are times, so a stored value that is older than the last acknowledged one shows how much was lost. If none
   * was stored (0), the loss reaches back to the first write.
   */
  #measureLossMs({ value: ackedValue, isStored }: AckedWrite, storedValue: number | 'unknown'): number | null {
    if (!isStored || storedValue === 'unknown') return null;
    if (storedValue >= ackedValue) return 0;
    // A single write spans no time, but 0 would mean that nothing was lost.
    if (ackedValue === this.#firstValue) return writeIntervalMs;
    return ackedValue - Math.max(storedValue, this.#firstValue);
  }

  /** Reports an outage that ended before its report was due. Returns whether it has been reported, now or earlier. */
  #reportEndedOutage(endedOutage: Outage, outageMs: number, member: string): boolean {
    if (endedOutage.isReported) return true;
    if (endedOutage.isSilent || outageMs < minOutageMs) return false;

    this.#onNotice({ kind: 'stopped', at: endedOutage.since, member, why: endedOutage.why });
    return true;
  }

  #shutDown(): void {
    this.#isClosed = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
    for (const target of this.#targets.values()) disconnect(target);
    this.#targets.clear();
  }
}

/** Returns a writer, which begins as soon as it has members. */
export const startHeartbeatWriter = (...args: ConstructorParameters<typeof HeartbeatWriter>): HeartbeatWriter =>
  new HeartbeatWriter(...args);
