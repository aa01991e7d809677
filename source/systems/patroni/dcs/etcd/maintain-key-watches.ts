/** Keeps Patroni's keys in etcd watched for as long as the monitor runs, so that their changes appear as events at once. */
import { logIgnoredError } from '../../../../base/debug.ts';
import type { PushNotification } from '../../../../base/events.ts';
import type { MemberAccess } from '../../../../model/access.ts';
import { etcdKeyRange } from '../../../clients/etcd-api/gateway.ts';
import { findNonEtcdDcs } from '../assess.ts';
import { PatroniKeyWatcher } from './watch-leader-key.ts';

/** The delay before the keys are searched again, if they could not be located. */
const locateRetryMs = 5_000;
/** How long a watch must stay open before it is reported as restored. By then etcd has reported any compaction. */
const stableAfterMs = 500;
/** How often to check that the watches have missed no change. This detects a watch that died silently. */
const verifyEveryMs = 60_000;
/** The delay before the second check of watches that seem to be behind. Only that check reopens them. */
const verifyAgainMs = 3_000;

/**
 * Covers the leader, sync, failover, config and history keys. Excludes `members/` and `status`, which change with every
 * write to Postgres (patroni/dcs/__init__.py).
 */
const watchedRangesOf = (prefix: string) => [
  etcdKeyRange(`${prefix}config`, `${prefix}members/`),
  etcdKeyRange(`${prefix}sync`),
];

/** Watches Patroni's keys on the etcd members passed to `follow`, until closed. Calls `onWatchEnded` when a watch dies. */
export function maintainPatroniKeyWatches(emit: (push: PushNotification) => void, onWatchEnded: () => void) {
  const supervisor = new KeyWatchSupervisor(emit, onWatchEnded);
  return {
    follow: (access: readonly MemberAccess[]): void => supervisor.follow(access),
    close: (): void => supervisor.close(),
  };
}

/**
 * Supervises a `PatroniKeyWatcher`, which watches the keys on each etcd member and reconnects by itself. This class
 * periodically checks for watches that have died silently. It also emits an event when a broken watch is restored: one
 * event per member, or a single event if all watches were broken.
 */
class KeyWatchSupervisor {
  readonly #emit: (push: PushNotification) => void;
  readonly #watcher: PatroniKeyWatcher;
  /** The etcd members whose watch is open. */
  readonly #watching = new Set<string>();
  /** The first member whose watch reopened after all were down. Only its recovery is reported. */
  #firstRecovered: string | null = null;
  /** For each member whose watch has just opened, the timer that reports its recovery unless the watch breaks again. */
  readonly #recoveryTimers = new Map<string, NodeJS.Timeout>();
  /** The time at which each member's watch broke, in monotonic ms. */
  readonly #brokenSince = new Map<string, number>();
  /** Set when etcd has discarded changes that no watch delivered, and kept until the next report of a recovery. */
  #missedChangesNote: string | null = null;
  #checkTimer: NodeJS.Timeout | null = null;
  #hasStartedChecks = false;
  #closed = false;

  constructor(emit: (push: PushNotification) => void, onWatchEnded: () => void) {
    this.#emit = emit;
    this.#watcher = new PatroniKeyWatcher({
      emit,
      rangesOf: watchedRangesOf,
      onWatchOpened: (member, brokenAt) => this.#onWatchOpened(member, brokenAt),
      onEnd: (member) => {
        clearTimeout(this.#recoveryTimers.get(member));
        this.#recoveryTimers.delete(member);
        this.#watching.delete(member);
        onWatchEnded();
      },
      onCompacted: (from, to) => {
        this.#missedChangesNote = `changes may have been missed: etcd has compacted revisions ${from} to ${to - 1n}`;
      },
      onReplaced: () => this.#onReplaced(),
    });
  }

  follow(access: readonly MemberAccess[]): void {
    this.#watcher.follow(access);

    // Forget the members that have left the stack.
    const names = new Set(access.map(({ member }) => member.name));
    for (const name of [...this.#watching, ...this.#brokenSince.keys()]) {
      if (names.has(name)) continue;
      this.#watching.delete(name);
      this.#brokenSince.delete(name);
    }

    if (this.#hasStartedChecks) return;

    const members = access.map(({ member }) => member);
    const hasSystem = (system: string) => members.some((member) => member.system === system);
    const usesMonitoredEtcd = hasSystem('etcd') && hasSystem('patroni') && findNonEtcdDcs(members) === null;
    if (!usesMonitoredEtcd) return;

    this.#hasStartedChecks = true;
    this.#scheduleCheck(0);
  }

  close(): void {
    this.#closed = true;
    if (this.#checkTimer !== null) clearTimeout(this.#checkTimer);
    for (const pending of this.#recoveryTimers.values()) clearTimeout(pending);
    this.#watcher.close();
  }

  /** `brokenAt` is when this watch was interrupted; null if it opens for the first time. */
  #onWatchOpened(member: string, brokenAt: number | null): void {
    if (brokenAt !== null && !this.#brokenSince.has(member)) this.#brokenSince.set(member, brokenAt);
    if (brokenAt !== null && this.#watching.size === 0) this.#firstRecovered = member;
    this.#watching.add(member);

    clearTimeout(this.#recoveryTimers.get(member));
    const recoveryTimer = setTimeout(() => void this.#reportRecovery(member), stableAfterMs);
    this.#recoveryTimers.set(member, recoveryTimer);
  }

  #onReplaced(): void {
    this.#watching.clear();
    this.#brokenSince.clear();
    this.#firstRecovered = null;
    this.#missedChangesNote = null;

    const text = 'the etcd cluster was replaced: Patroni events may have been missed';
    this.#emitNote('patroni.etcd-replaced', 'warning', text);
    this.#scheduleCheck(0);
  }

  #emitNote(code: `patroni.${string}`, level: 'info' | 'warning', text: string, subject: string | null = null) {
    const event = { source: 'etcd', by: null, subject, level, code, text } as const;
    this.#emit({ kind: 'note', system: 'patroni', at: performance.now(), source: 'etcd', text, event });
  }

  /** Tells the user that a member's broken watch works again, and whether changes were missed meanwhile. */
  async #reportRecovery(member: string): Promise<void> {
    this.#recoveryTimers.delete(member);
    await this.#watcher.isBehind(); // detects a replaced etcd cluster, which resets all state

    const since = this.#brokenSince.get(member);
    // The watch was never broken, or another member's note has already covered its recovery.
    if (since === undefined) return;

    this.#brokenSince.delete(member);
    // The note of the first recovered member will cover this one.
    if (this.#firstRecovered !== null && member !== this.#firstRecovered) return;

    const missed = this.#missedChangesNote ?? 'no changes were missed';
    const level = this.#missedChangesNote === null ? 'info' : 'warning';
    this.#missedChangesNote = null;
    const restored = "watch on Patroni's keys restored";
    if (member === this.#firstRecovered) {
      this.#firstRecovered = null;
      // After a total outage, report one recovery instead of one per member.
      this.#brokenSince.clear();
      const seconds = ((performance.now() - since) / 1_000).toFixed(1);
      this.#emitNote('patroni.watch-restored', level, `${restored} after ${seconds} s; ${missed}`);
    } else this.#emitNote('patroni.watch-restored', level, `${member}: ${restored}; ${missed}`, member);
  }

  #scheduleCheck(ms: number, wasBehind = false): void {
    if (this.#checkTimer !== null) clearTimeout(this.#checkTimer);
    this.#checkTimer = this.#closed ? null : setTimeout(() => void this.#checkWatches(wasBehind), ms);
    this.#checkTimer?.unref();
  }

  /** Locates the keys if necessary, and reopens the watches if they are behind in two consecutive checks. */
  async #checkWatches(wasBehind: boolean): Promise<void> {
    try {
      await this.#watcher.locateKeys();
    } catch (error) {
      logIgnoredError("find Patroni's keys", error);
      return this.#scheduleCheck(locateRetryMs); // the monitor already reports unresponsive members
    }

    const isBehind = (await this.#watcher.isBehind()) === true;
    // `isBehind` forgets where the keys are if it finds that the etcd cluster was replaced.
    if (!this.#watcher.isLocated()) return this.#scheduleCheck(0);
    if (isBehind && !wasBehind) return this.#scheduleCheck(verifyAgainMs, true);
    if (isBehind) this.#watcher.reopen();
    this.#scheduleCheck(verifyEveryMs);
  }
}
