/**
 * After a leader change, samples which member each client is connected to. A client at a former leader is a suspect. It
 * counts as stranded once the grace period is over, if it stays connected there or keeps coming back. Stranded clients
 * are then checked for attempts to write, and followed until they reach the new leader or go away.
 */

import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { toProblem } from '../base/errors.ts';
import type { EventCode, EventInput } from '../base/events.ts';
import { reportIfBug } from '../base/internal-errors.ts';
import { displayName } from '../base/replicas.ts';
import type { SystemName } from '../base/topology.ts';
import type { DiscoveredStack, MemberAccess } from '../model/access.ts';
import type { Report } from '../model/report.ts';
import type { Snapshot, StrandedClient } from '../model/snapshot.ts';
import { assignReplicaNames } from '../platform/replicas.ts';
import { clustersIn } from '../stack/clusters.ts';
import { describeStrandedClients, strandedClientKey } from '../stack/stranded.ts';
import { systemNames } from '../systems/by-system.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';
import type { createIntermittentClientDetector } from './clients/sightings.ts';
import type {
  ClientLookupContext,
  createStrandedClientFinder,
  LeaderChange,
} from './clients/stranded-client-finder.ts';
import { createDeferredCall } from './deferred-call.ts';
import type { PlatformWatcher } from './platform-watch.ts';

/** Time allowed for a client to find the new leader: a connect_timeout of 2 s on the old one, plus a margin. */
const graceMs = 2_100;
/** A client must stay connected this long to count as stranded. One that merely tries each member leaves sooner. */
const minConnectedMs = 1_000;
const sampleIntervalMs = 2_000;
/** If sampling is cheap, the interval is shorter for the first minute after a leader change. */
const earlyIntervalMs = 1_000;
const earlyPeriodMs = 60_000;
/** Sampling counts as cheap on a local engine with at most this many containers. */
const maxCheapContainers = 40;
/** The search for stranded clients ends this long after a leader change, unless a client is still stranded. */
const maxSearchMs = 300_000;
/** How long a client stays stranded without a connection, since a pool may drop its connection after each error. */
const maxAbsenceMs = 30_000;

/** Returns the current state and the engine connection, if they are available. */
type GetMonitorState = () => Partial<Pick<PlatformWatcher, 'platform' | 'details' | 'view'>> & {
  readonly snapshot: Snapshot | undefined;
  readonly discovered: DiscoveredStack | null;
};
type Leader = { readonly name: string; readonly connections: readonly MemberAccess[] };
type Cluster = ReturnType<typeof clustersIn<SystemName>>[number];
type TimedLeaderChange = LeaderChange & { readonly at: number };
type SamplingTask = (finder: StrandedClientFinder, context: ClientLookupContext) => Promise<void>;
type StrandedClientFinder = ReturnType<typeof createStrandedClientFinder>;

/** Whether the client is connected to the member that lost the leadership in this change. */
const isLeftBehindBy = (entry: StrandedClient, { system, from }: LeaderChange): boolean =>
  entry.system === system && entry.member === from;

const findClient = (entry: StrandedClient, among: readonly StrandedClient[]): StrandedClient | undefined =>
  among.find((other) => strandedClientKey(other) === strandedClientKey(entry));

/** Whether a client is a local program that has exited. Only such clients have a pid in their name (on Linux). */
function hasExited(client: string): boolean {
  const pid = / \(pid (\d+)\)$/.exec(client)?.[1];
  return pid !== undefined && !existsSync(`/proc/${pid}`);
}

/** Detects stranded clients, which stay connected to a former leader. It samples only after a leader change. */
export function createStrandedClientTracker(
  getState: GetMonitorState,
  emit: (event: EventInput) => void,
): StrandedClientTracker {
  return new StrandedClientTracker(getState, emit);
}

class StrandedClientTracker {
  readonly #getState: GetMonitorState;
  readonly #emit: (event: EventInput) => void;
  /** Each cluster's leader, with the endpoints from the last time that the cluster accepted writes. */
  readonly #leaders = new Map<string, Leader>();
  /** The leaders that accept writes now. While a cluster has no such leader, its clients are not suspects. */
  readonly #writableLeaders = new Set<string>();
  /** The leader changes being followed. `from` is a former leader, and `to` is always the current one. */
  #changes: readonly TimedLeaderChange[] = [];
  #strandedNow: readonly StrandedClient[] = [];
  /** Since when each suspect has been in every sample. */
  #connectedSince: ReadonlyMap<string, number> = new Map();
  /** When each stranded client was last seen at its former leader. */
  readonly #lastSeen = new Map<string, number>();
  /** Counts how often each suspect is seen, to catch clients that connect only briefly. A leader change resets it. */
  #sightings: ReturnType<typeof createIntermittentClientDetector> | null = null;
  /** The short delay before the next sample while a briefly connecting client is about to be confirmed or dismissed. */
  #rapidPauseMs: number | null = null;
  #isCheckingWrites = false;
  /** When the last check for attempts to write ended. Like all times in this class, it is monotonic. */
  #writesCheckedAt = -Infinity;
  #hasLastTaskFailed = false;
  #loadedFinder: StrandedClientFinder | null = null;
  /** The end of the queue of sampling tasks, which run one at a time. */
  #sampling = Promise.resolve();
  readonly #nextSample = createDeferredCall(() => this.#enqueue((finder, context) => this.#sample(finder, context)));

  readonly stop = this.#nextSample.stop;

  constructor(getState: GetMonitorState, emit: (event: EventInput) => void) {
    this.#getState = getState;
    this.#emit = emit;
  }

  /** Tracks which member of each cluster accepts writes, and starts sampling when that changes. */
  follow(report: Report, snapshot: Snapshot): void {
    const connections = this.#getState().discovered?.access ?? [];
    this.#writableLeaders.clear();
    for (const system of systemNames) {
      const { hasLeaderChanged }: System = systems[system];
      // A system omits this function if its clients do not need to follow the leader.
      if (hasLeaderChanged === undefined) continue;
      for (const cluster of clustersIn(report, system)) this.#followCluster(system, cluster, snapshot, connections);
    }
  }

  waitForSample(): Promise<void> {
    return this.#sampling;
  }

  /**
   * Returns the stranded clients. Also returns the names of the stack's client containers by address, whether or not
   * they are stranded, so that a member's connections can be shown by name.
   */
  read(): Pick<Snapshot, 'stranded' | 'clients'> {
    const { details = [], discovered } = this.#getState();
    // Skip members and proxies: connections from them are better identified by the name that the client reports.
    const members = new Set(discovered?.topology.members.map(({ container }) => container));
    const clients = assignReplicaNames(details)
      .filter(({ container }) => container.project === discovered?.topology.stack && !members.has(container.name))
      .flatMap(({ container, networks }) =>
        networks.filter(({ address }) => address !== null).map(({ address }) => [address, displayName(container)]),
      );
    return {
      ...(this.#strandedNow.length === 0 ? {} : { stranded: this.#strandedNow }),
      ...(clients.length === 0 ? {} : { clients: Object.fromEntries(clients) }),
    };
  }

  /** Remembers a cluster's leader once it accepts writes, and starts the search if it is a different one. */
  #followCluster(
    system: SystemName,
    { name, report: clusterReport }: Cluster,
    snapshot: Snapshot,
    connections: readonly MemberAccess[],
  ): void {
    const { leader, hasLeaderChanged }: System = systems[system];
    const to = leader?.(clusterReport) ?? null;
    if (to === null || ('writable' in clusterReport && clusterReport.writable === false)) return;
    if (clusterReport.verdict !== 'down') this.#writableLeaders.add(`${system} ${to}`);

    const before = this.#leaders.get(`${system} ${name}`);
    this.#leaders.set(`${system} ${name}`, { name: to, connections });
    if (before?.name === to) return;

    if (before !== undefined) {
      this.#recordLeaderChange(system, before, to);
    } else if (hasLeaderChanged?.(snapshot)) {
      // The leader changed before monitoring began, so any other member may be the former one.
      const others = clusterReport.members.filter((member) => member.name !== to);
      const candidates = others.map(({ name: from }) => ({ system, from, to, connections, at: -Infinity }));
      if (candidates.length > 0)
        this.#enqueue((finder, context) => this.#checkEarlierChange(candidates, finder, context));
    }
  }

  #recordLeaderChange(system: SystemName, before: Leader, to: string): void {
    // Earlier changes are redirected to the new leader, because a client that missed one of them is still stranded.
    // A change is dropped if its former leader leads again.
    const latest = { system, from: before.name, to, connections: before.connections, at: performance.now() };
    this.#changes = [...this.#changes, latest]
      .map((change) => (change.system === system && change.to === before.name ? { ...change, to } : change))
      .filter((change) => change.from !== change.to);

    this.#sightings = null;
    this.#nextSample.stop();
    // Start early, so that a client can be confirmed as soon as the grace period ends.
    this.#nextSample.schedule(graceMs - minConnectedMs);
  }

  #emitInfo(code: EventCode, text: string, entry?: StrandedClient): void {
    const about =
      entry === undefined ? { subject: null } : { system: entry.system as SystemName, subject: entry.client };
    this.#emit({ at: Date.now(), source: 'paws-top', ...about, level: 'info', code, text });
  }

  #onError(error: unknown): void {
    reportIfBug('look for stranded clients', error);
    const { message } = toProblem(error);
    this.#emitInfo('client.check-failed', `cannot check which members the clients are connected to: ${message}`);
  }

  #isStranded(entry: StrandedClient): boolean {
    return findClient(entry, this.#strandedNow) !== undefined;
  }

  /** Replaces the stranded clients, and logs each that is new, has begun to write, or has recovered. */
  #setStranded(next: readonly StrandedClient[]): void {
    const before = this.#strandedNow;
    this.#strandedNow = next;
    for (const entry of next) {
      const previous = findClient(entry, before);
      if (previous === undefined) this.#lastSeen.set(strandedClientKey(entry), performance.now());
      if (previous === undefined || previous.writes !== entry.writes)
        this.#emitInfo('client.stranded', describeStrandedClients([entry])[0] ?? '', entry);
    }

    for (const entry of before.filter((previous) => !this.#isStranded(previous))) {
      this.#lastSeen.delete(strandedClientKey(entry));
      this.#emitInfo(
        'client.recovered',
        `${entry.client} is no longer stuck on the former leader ${entry.member}`,
        entry,
      );
    }
  }

  #enqueue(work: SamplingTask): void {
    this.#sampling = this.#sampling.then(() => this.#runTask(work)).catch((error: unknown) => this.#onError(error));
  }

  /** Runs a task, and schedules the next sample while a leader change is being followed. */
  async #runTask(work: SamplingTask): Promise<void> {
    if (this.#loadedFinder === null) {
      const finderModule = await import('./clients/stranded-client-finder.ts');
      this.#loadedFinder = finderModule.createStrandedClientFinder();
    }

    const { platform, details = [], view, snapshot, discovered } = this.#getState();
    if (view === undefined) return; // the monitor has stopped

    this.#rapidPauseMs = null;
    // Sampling needs the engine; without it, keep the previous result.
    if (platform != null && snapshot !== undefined && view.state === 'connected') {
      try {
        await work(this.#loadedFinder, { platform, snapshot, details, access: discovered?.access ?? [] });
        this.#hasLastTaskFailed = false;
      } catch (error) {
        // Sampling continues, so report only the first of a series of failures.
        if (!this.#hasLastTaskFailed) this.#onError(error);
        this.#hasLastTaskFailed = true;
      }
    }

    if (this.#changes.length === 0) return;
    const isCheap = platform?.local === true && (snapshot?.containers.length ?? 0) <= maxCheapContainers;
    this.#nextSample.schedule(this.#chooseSampleDelayMs(isCheap));
  }

  #chooseSampleDelayMs(isCheap: boolean): number {
    if (!isCheap) return sampleIntervalMs;
    if (this.#rapidPauseMs !== null) return this.#rapidPauseMs;

    const hasRecentChange = this.#changes.some(({ at }) => performance.now() - at < earlyPeriodMs);
    return hasRecentChange ? earlyIntervalMs : sampleIntervalMs;
  }

  /** Takes one sample of the clients' connections, and updates the stranded clients from it. */
  async #sample(finder: StrandedClientFinder, context: ClientLookupContext): Promise<void> {
    const { rapidSamplingDurationMs, rapidSamplingPauseMs, createIntermittentClientDetector, isConnectedToLeader } =
      await import('./clients/sightings.ts');
    const { stranded: atFormerLeader, connectedToLeader } = await finder.locate(this.#changes, context);
    const suspects = atFormerLeader.filter(
      (entry) => this.#isStranded(entry) || this.#writableLeaders.has(`${entry.system} ${entry.leader}`),
    );
    const now = performance.now();
    this.#connectedSince = new Map(
      suspects.map(strandedClientKey).map((key) => [key, this.#connectedSince.get(key) ?? now]),
    );

    this.#sightings ??= createIntermittentClientDetector();
    const intermittent = this.#sightings.add({ stranded: suspects, connectedToLeader }, now);

    // Merging with the earlier entry keeps its `writes` flag, which a sample does not set.
    const present = suspects
      .filter((entry) => this.#isStranded(entry) || this.#isConfirmed(entry, intermittent, now))
      .map((entry) => ({ ...findClient(entry, this.#strandedNow), ...entry }));
    for (const entry of present) this.#lastSeen.set(strandedClientKey(entry), now);

    const absent = this.#listAbsentClients(present, (entry) => isConnectedToLeader(entry, connectedToLeader), now);
    // Sample rapidly while a suspect lacks sightings, and before an absent client is dismissed, since normal samples
    // can miss all of its brief connections.
    const isUndecided =
      absent.some((entry) => this.#absentMs(entry, now) >= maxAbsenceMs - rapidSamplingDurationMs) ||
      this.#sightings.unconfirmed().some((entry) => !this.#isStranded(entry));
    if (isUndecided) this.#rapidPauseMs = rapidSamplingPauseMs();

    // Sort the clients, so that the reason that lists them does not change with every sample.
    this.#setStranded([...present, ...absent].sort((a, b) => strandedClientKey(a).localeCompare(strandedClientKey(b))));
    const hasStrandedClient = (change: LeaderChange) =>
      this.#strandedNow.some((entry) => isLeftBehindBy(entry, change));
    this.#changes = this.#changes.filter((change) => now - change.at < maxSearchMs || hasStrandedClient(change));

    const isWriteCheckDue = !this.#isCheckingWrites && now - this.#writesCheckedAt >= sampleIntervalMs;
    if (this.#strandedNow.length > 0 && isWriteCheckDue) this.#startWriteCheck(finder, context);
  }

  /** A suspect is confirmed after the grace period, if it has stayed connected or keeps coming back (`intermittent`). */
  #isConfirmed(suspect: StrandedClient, intermittent: readonly StrandedClient[], now: number): boolean {
    const connectedMs = now - (this.#connectedSince.get(strandedClientKey(suspect)) ?? now);
    const isPersistent = connectedMs >= minConnectedMs || intermittent.includes(suspect);
    return (
      isPersistent && this.#changes.some((change) => isLeftBehindBy(suspect, change) && now - change.at >= graceMs)
    );
  }

  /** A disconnected client stays stranded until it is seen at the leader, exits, or is absent for `maxAbsenceMs`. */
  #listAbsentClients(
    present: readonly StrandedClient[],
    isAtLeader: (entry: StrandedClient) => boolean,
    now: number,
  ): readonly StrandedClient[] {
    const absent: StrandedClient[] = [];
    for (const entry of this.#strandedNow) {
      const leader = this.#changes.find((change) => isLeftBehindBy(entry, change))?.to;
      if (leader === undefined || findClient(entry, present)) continue;

      const updated = { ...entry, leader };
      if (isAtLeader(updated)) continue;
      if (this.#absentMs(entry, now) < maxAbsenceMs && !hasExited(entry.client)) absent.push(updated);
    }
    return absent;
  }

  #absentMs(entry: StrandedClient, now: number): number {
    return now - (this.#lastSeen.get(strandedClientKey(entry)) ?? now);
  }

  /** Checks for writes concurrently with the next samples, because a member or its log may take seconds to respond. */
  #startWriteCheck(finder: StrandedClientFinder, context: ClientLookupContext): void {
    this.#isCheckingWrites = true;
    finder.withWrites(this.#strandedNow, context).then(
      (checked) => {
        this.#isCheckingWrites = false;
        this.#writesCheckedAt = performance.now();
        this.#setStranded(this.#strandedNow.map((entry) => ({ ...findClient(entry, checked), ...entry })));
      },
      (error: unknown) => {
        this.#isCheckingWrites = false;
        this.#writesCheckedAt = performance.now();
        this.#onError(error);
      },
    );
  }

  /**
   * Looks for clients that were stranded by a leader change from before monitoring began. The former leader is unknown,
   * and a client may use a replica on purpose. So a client counts only if it tries to write or its member is known to
   * have led, and if a second sample still finds it there.
   */
  async #checkEarlierChange(
    candidates: readonly TimedLeaderChange[],
    finder: StrandedClientFinder,
    context: ClientLookupContext,
  ): Promise<void> {
    const located = await finder.stranded(candidates, context);
    const firstSample = await finder.withWrites(located, context);
    const misplacedFlags = await Promise.all(firstSample.map((entry) => entry.writes ?? finder.hasLed(entry, context)));
    if (!misplacedFlags.includes(true)) return;

    await sleep(minConnectedMs);
    const secondSample = await finder.stranded(candidates, context);
    const confirmed = firstSample.filter((entry, index) => misplacedFlags[index] && findClient(entry, secondSample));
    const confirmedChanges = candidates.filter((change) => confirmed.some((entry) => isLeftBehindBy(entry, change)));
    this.#changes = [...this.#changes, ...confirmedChanges];
    this.#setStranded([...this.#strandedNow, ...confirmed]);
  }
}
