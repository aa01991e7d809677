/**
 * Watches Patroni's keys in etcd. `watchLeaderKey` times a failover during a drill. The class behind it,
 * `PatroniKeyWatcher`, also serves the monitor's permanent watches (maintain-key-watches.ts).
 */
import { ignoreError } from '../../../../base/debug.ts';
import type { PushNotification } from '../../../../base/events.ts';
import { arrayOrEmpty, recordOrEmpty, stringOrEmpty, type UnknownRecord } from '../../../../base/fields.ts';
import { withTimeout } from '../../../../base/wait.ts';
import type { MemberAccess } from '../../../../model/access.ts';
import {
  type EtcdGateway,
  type EtcdRange,
  etcdPrefixRange,
  openEtcdGateway,
} from '../../../clients/etcd-api/gateway.ts';
import { etcdResponseRevision, type WatchedRange, watchEtcdRangeWithRetry } from '../../../clients/etcd-api/stream.ts';
import { errorMessageOf } from '../../../clients/failures.ts';
import type { FailoverSubscription } from '../../../system.ts';
import { etcdClusterIdOf, fetchPatroniScope, type PatroniLeaderKey, readLeaderKey } from './leader-key.ts';
import { KeyChangeTranslator } from './patroni-keys.ts';

const openTimeoutMs = 2_000;
/** Maximum delay between reconnection attempts, so that a stopped member is not retried constantly. */
const maxRetryDelayMs = 2_000;

/**
 * Watches Patroni's leader key on all etcd members at once and uses the first notification, so a killed or paused
 * member adds no delay. A broken watch resumes where it stopped. Resolves once a watch is open. If none can be
 * opened, emits a note and still resolves.
 */
export async function watchLeaderKey(
  access: readonly MemberAccess[],
  emit: (push: PushNotification) => void,
): Promise<FailoverSubscription> {
  const reportNotWatched = (reason: string): void => {
    const text = `cannot watch Patroni's leader key: ${reason}`;
    emit({ kind: 'note', system: 'patroni', at: performance.now(), source: 'paws-top', text, event: null });
  };

  const opened = Promise.withResolvers<true>();
  const rangesOf = (prefix: string) => [etcdPrefixRange(prefix)];
  const onWatchOpened = () => opened.resolve(true);
  const watch = new PatroniKeyWatcher({ emit, rangesOf, maxRetryDelayMs: 250, onWatchOpened });
  watch.follow(access);

  try {
    await watch.locateKeys();
    const hasOpened = await withTimeout(opened.promise, openTimeoutMs, () => false);
    if (!hasOpened) reportNotWatched(`no etcd member accepted the watch within ${openTimeoutMs / 1_000} s`);
  } catch (error) {
    const reason = error instanceof AggregateError ? error.errors[0] : error;
    reportNotWatched(errorMessageOf(reason ?? 'no etcd member was found'));
  }
  return { close: () => watch.close() };
}

type PatroniKeyWatcherOptions = {
  readonly emit: (push: PushNotification) => void;
  /** Returns the key ranges to watch, given the prefix of the cluster's keys. */
  readonly rangesOf: (prefix: string) => readonly EtcdRange[];
  readonly maxRetryDelayMs?: number;
  /** `member` is an etcd member. `brokenAt` is when its watch was interrupted; null if it opens for the first time. */
  readonly onWatchOpened?: (member: string, brokenAt: number | null) => void;
  readonly onEnd?: (member: string) => void;
  /** Called when etcd has compacted the revisions from `from` up to, but excluding, `to`. */
  readonly onCompacted?: (from: bigint, to: bigint) => void;
  /** Called when the etcd cluster that holds the keys has been replaced by another. */
  readonly onReplaced?: () => void;
};

/** `fingerprint` changes with the member's connection settings. */
type MemberWatch = { readonly fingerprint: string; readonly gateway: EtcdGateway; readonly closing: AbortController };

/** Watches Patroni's keys on every etcd member passed to `follow`. The watches start once `locateKeys` has located the keys. */
export class PatroniKeyWatcher {
  readonly #options: PatroniKeyWatcherOptions;
  #access: readonly MemberAccess[] = [];
  /** The key as `locateKeys` read it, with its prefix and etcd cluster id. Null until then, and after etcd was replaced. */
  #leaderKey: PatroniLeaderKey | null = null;
  #translator: KeyChangeTranslator | null = null;
  /** Shared by the watches on all members. Each range records the last revision delivered, so no change is repeated. */
  #ranges: readonly WatchedRange[] = [];
  #closed = false;
  /** By the name of the etcd member. */
  readonly #watches = new Map<string, MemberWatch>();

  constructor(options: PatroniKeyWatcherOptions) {
    this.#options = options;
  }

  /**
   * Sets the members to watch. Closes the watches of those that are gone or have changed, and adds the missing ones.
   */
  follow(access: readonly MemberAccess[]): void {
    this.#access = access;
    const connections = access.filter(({ member, endpoint }) => member.system === 'etcd' && endpoint !== null);
    const fingerprints = new Map(connections.map((connection) => [connection.member.name, JSON.stringify(connection)]));
    for (const [name, { fingerprint }] of [...this.#watches])
      if (fingerprints.get(name) !== fingerprint) this.#closeMember(name);
    if (this.#closed) return;

    for (const connection of connections) {
      const { name } = connection.member;
      if (this.#watches.has(name)) continue;
      const entry = {
        fingerprint: fingerprints.get(name) ?? '',
        gateway: openEtcdGateway(connection),
        closing: new AbortController(),
      };
      this.#watches.set(name, entry);
      if (this.#leaderKey !== null) this.#openWatchesOn(name, entry);
    }
  }

  /** Locates the keys and opens the watches. Does nothing if they are already located. @throws StackError, AggregateError */
  async locateKeys(): Promise<void> {
    if (this.#leaderKey !== null || this.#closed) return;

    const scope = await fetchPatroniScope(this.#access, openTimeoutMs);
    const gateways = [...this.#watches.values()].map(({ gateway }) => gateway);
    const initial = await Promise.any(
      gateways.map(async (gateway) => {
        const key = await readLeaderKey(gateway, scope, openTimeoutMs, this.#access);
        return { key, kvs: await this.#readInitialValues(gateway, key) };
      }),
    );
    // Another call may have finished, or the watcher may have been closed, during the requests.
    if (this.#leaderKey !== null || this.#closed) return;

    this.#leaderKey = initial.key;
    const members = () => this.#access.map(({ member }) => member).filter(({ system }) => system === 'patroni');
    this.#translator = new KeyChangeTranslator(this.#leaderKey, members, this.#options.emit);
    this.#translator.seed(initial.kvs);

    const deliveredRevision = BigInt(this.#leaderKey.revision || '0');
    this.#ranges = this.#options
      .rangesOf(this.#leaderKey.prefix)
      .map((range) => ({ ...range, deliveredRevision, openWatchCount: 0, lostAt: null, unwatched: null }));
    for (const [name, entry] of this.#watches) this.#openWatchesOn(name, entry);
  }

  /** Reopens all watches from the last revision they delivered. */
  reopen(): void {
    for (const name of [...this.#watches.keys()]) this.#closeMember(name);
    this.follow(this.#access);
  }

  isLocated(): boolean {
    return this.#leaderKey !== null;
  }

  /**
   * Whether a key has a change that no watch delivered; null if no member answers. If etcd reports a lower revision
   * than before, the etcd cluster was replaced, and this watcher resets itself. The cluster id cannot show that,
   * because a cluster that is recreated with the same members keeps its id.
   */
  async isBehind(): Promise<boolean | null> {
    const requests = [...this.#watches.values()].map(({ gateway }) => this.#compareRevisions(gateway));
    const result = await Promise.any(requests).catch(ignoreError("check Patroni's keys", null));
    if (result === null) return null;

    if (result === 'replaced') this.#resetAfterReplacement();
    return result === 'behind';
  }

  /** Asks one member whether a watched key was modified after the last revision that the watches delivered. */
  async #compareRevisions(gateway: EtcdGateway): Promise<'current' | 'behind' | 'replaced'> {
    for (const range of this.#ranges) {
      const { deliveredRevision } = range;
      const after = { min_mod_revision: (deliveredRevision + 1n).toString(), keys_only: true, limit: '1' };
      const answer = await gateway.call('/v3/kv/range', { ...toEtcdRange(range), ...after }, openTimeoutMs);
      if (this.#isOtherCluster(answer)) throw new Error('the member belongs to another etcd cluster');
      if (etcdResponseRevision(answer) < deliveredRevision) return 'replaced';
      if (arrayOrEmpty(answer.kvs).length > 0) return 'behind';
    }
    return 'current';
  }

  close(): void {
    this.#closed = true;
    for (const name of [...this.#watches.keys()]) this.#closeMember(name);
  }

  /** Opens one watch per range on a member. Only the first range's watch reports its state, to avoid duplicate reports. */
  #openWatchesOn(name: string, entry: MemberWatch): void {
    const { gateway, closing } = entry;
    for (const range of this.#ranges) {
      void watchEtcdRangeWithRetry({
        gateway,
        range,
        signal: closing.signal,
        maxRetryDelayMs: this.#options.maxRetryDelayMs ?? maxRetryDelayMs,
        onEvent: (event, at, lateSince) =>
          this.#translator?.read(event, { at, from: name, ...(lateSince === undefined ? {} : { lateSince }) }),
        onOpen: (brokenAt, result) => {
          if (this.#isOtherCluster(result)) return this.#dropForeignMember(entry);
          if (range === this.#ranges[0]) this.#options.onWatchOpened?.(name, brokenAt);
        },
        onEnd: () => {
          if (range === this.#ranges[0]) this.#options.onEnd?.(name);
        },
        onCompacted: (from, to) => {
          void this.#readCompactedChanges(gateway, range, from);
          if (range === this.#ranges[0]) this.#options.onCompacted?.(from, to);
        },
      });
    }
  }

  #isOtherCluster(answer: UnknownRecord): boolean {
    return etcdClusterIdOf(answer) !== this.#leaderKey?.cluster;
  }

  /** Reads the current values of the keys whose changes were lost to compaction. */
  async #readCompactedChanges(gateway: EtcdGateway, range: WatchedRange, from: bigint): Promise<void> {
    const answer = await gateway
      .call('/v3/kv/range', toEtcdRange(range), openTimeoutMs)
      .catch(ignoreError("read Patroni's keys", null));
    const at = performance.now();
    for (const kv of arrayOrEmpty(answer?.kvs).map(recordOrEmpty)) {
      const revision = BigInt(stringOrEmpty(kv.mod_revision) || '0');
      if (revision >= from)
        this.#translator?.read({ kv }, { at, from: gateway.subject, lateSince: range.lostAt ?? at });
    }
  }

  /** Stops watching a member of a different etcd cluster. If no member is left, the cluster has been replaced. */
  #dropForeignMember(entry: MemberWatch): void {
    closeWatch(entry);
    if ([...this.#watches.values()].every(({ closing }) => closing.signal.aborted)) this.#resetAfterReplacement();
  }

  #resetAfterReplacement(): void {
    if (this.#leaderKey === null) return;
    for (const name of [...this.#watches.keys()]) this.#closeMember(name);
    this.#leaderKey = null;
    this.#options.onReplaced?.();
    this.follow(this.#access);
  }

  #closeMember(name: string): void {
    const entry = this.#watches.get(name);
    if (entry !== undefined) closeWatch(entry);
    this.#watches.delete(name);
  }

  /** Reads the current values, so that only later changes are reported. */
  async #readInitialValues(
    gateway: EtcdGateway,
    { prefix, revision }: PatroniLeaderKey,
  ): Promise<readonly UnknownRecord[]> {
    const requests = this.#options
      .rangesOf(prefix)
      .map((range) => gateway.call('/v3/kv/range', { ...range, revision }, openTimeoutMs));
    const answers = await Promise.all(requests);
    return answers.flatMap((answer) => arrayOrEmpty(answer.kvs).map(recordOrEmpty));
  }
}

function closeWatch({ closing, gateway }: MemberWatch): void {
  closing.abort();
  gateway.close();
}

const toEtcdRange = ({ key, range_end }: WatchedRange): EtcdRange =>
  range_end === undefined ? { key } : { key, range_end };
