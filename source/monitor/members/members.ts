/**
 * Keeps a poller for each probe of each member, and turns their results into a snapshot's readings. A probe is one kind
 * of status query: a Patroni member has one for Patroni and one for PostgreSQL. `SeenLinks`, at the end, remembers
 * which members have replicated from which.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { emptyReading, nextStatusChangeAt, type Reading, toReading } from '../../base/reading.ts';
import { type Container, isTunnel, type Member, type SystemName } from '../../base/topology.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { MembersBySystem } from '../../model/by-system.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import { listProbeKeys } from '../../systems/by-system.ts';
import type { PollHints, Probe } from '../../systems/clients/connection.ts';
import type { ReplicationLink } from '../../systems/contract/clusters.ts';
import type { System } from '../../systems/system.ts';
import { systems } from '../../systems/systems.ts';
import type { PollKind, SkippedTime } from '../idle-polling.ts';
import type { openProbe, ProbeKind } from '../probes.ts';
import { type DuePoll, runPolls } from './poll-order.ts';
import { createPoller, type Poller, type TunnelProblemCheck } from './poller.ts';

export type OpenMemberProbe = typeof openProbe;

/** A member's pollers, keyed by probe kind. The first kind has the same name as the system. */
type Pollers = ReadonlyMap<string, Poller<unknown>>;
/** `accessJson` shows when a member's connection settings have changed. */
type Entry = { readonly access: MemberAccess; readonly accessJson: string; readonly pollers: Pollers };

/** The probes that a partial poll skips. */
const slowProbes: ReadonlySet<string> = new Set(
  Object.values<System>(systems).flatMap((system) => system.slowProbes ?? []),
);

type MemberPollerOptions = {
  readonly openProbe: OpenMemberProbe;
  readonly timeoutMs: number;
  readonly now: () => number;
  readonly tunnelProblemOf: TunnelProblemCheck;
  readonly skippedTime: SkippedTime;
  /** False if the monitor polls only on request, as for `status`. */
  readonly pollsOnSchedule: () => boolean;
  readonly hintsFor: (member: Member) => PollHints;
};

const idOf = (member: { readonly system: string; readonly name: string }): string => `${member.system}:${member.name}`;

/** Returns the IDs of the replicas whose state their primary reports. */
function findReportedReplicas(snapshot: Snapshot): ReadonlySet<string> {
  const ids = new Set<string>();
  for (const [system, { listReportedReplicas }] of Object.entries<System>(systems)) {
    for (const name of listReportedReplicas?.(snapshot) ?? []) ids.add(idOf({ system, name }));
  }
  return ids;
}

type LastResults = ReadonlyMap<string, Poller<unknown>['history']>;

/** Extracts the last poll results for a new entry. Passing the whole old entry would keep its connections in memory. */
const lastResultsOf = (entry: Entry | undefined): LastResults =>
  new Map([...(entry?.pollers ?? [])].map(([kind, { history }]) => [kind, history]));

function closePollers({ pollers }: Entry): void {
  for (const poller of pollers.values()) poller.close();
}

/** Manages the pollers of all members, and updates their connections from discovery results. */
export class MemberPollers {
  readonly #options: MemberPollerOptions;
  readonly #entries = new Map<string, Entry>();
  /** The IDs of the replicas whose state their primary reports, so that a partial poll can skip them. */
  #reportedReplicas: ReadonlySet<string> = new Set();
  readonly seenLinks = new SeenLinks();

  constructor(options: MemberPollerOptions) {
    this.#options = options;
  }

  /** Applies a discovery result: adds new members, reconnects changed ones and closes removed ones. */
  update(discovered: readonly MemberAccess[]): void {
    const discoveredIds = new Set(discovered.map(({ member }) => idOf(member)));
    for (const access of discovered) {
      const id = idOf(access.member);
      const previous = this.#entries.get(id) ?? this.#findRenamed(access.member, discoveredIds);
      if (previous?.accessJson === JSON.stringify(access)) continue;

      if (previous !== undefined) {
        closePollers(previous);
        const previousId = idOf(previous.access.member);
        if (previousId !== id) this.#entries.delete(previousId);
      }
      this.#entries.set(id, this.#open(access, lastResultsOf(previous)));
    }

    for (const [id, entry] of this.#entries) {
      if (discoveredIds.has(id)) continue;
      closePollers(entry);
      this.#entries.delete(id);
      this.seenLinks.forget(entry.access.member);
    }
  }

  /** Call this before a poll that skips the slow probes, to choose the replicas that it skips. */
  updateReportedReplicas(snapshot: Snapshot): void {
    this.#reportedReplicas = findReportedReplicas(snapshot);
  }

  /** Whether every replica that was skipped is still listed by its primary. */
  areSkippedReplicasReported(snapshot: Snapshot): boolean {
    const reported = findReportedReplicas(snapshot);
    return [...this.#reportedReplicas].every((id) => reported.has(id));
  }

  /** Polls the members that are due. Resolves when each has responded or failed. */
  async poll(isDue: (member: Member) => boolean, onResponse: () => void, kind: PollKind): Promise<void> {
    const due: DuePoll[] = [];
    for (const { access, pollers } of this.#entries.values()) {
      if (!isDue(access.member)) continue;
      for (const [probe, poller] of pollers) {
        if (poller.pendingPoll !== null) continue;
        if (kind === 'partial' && this.#isSkippable(access.member, probe)) continue;

        const run = async (): Promise<void> => {
          // Another round may have begun this poll while it waited for its turn.
          const hasPolled = await poller.poll(this.#options.hintsFor(access.member));
          if (hasPolled) onResponse();
          else await poller.pendingPoll;
        };
        const { roundTripMs, problem } = poller.history;
        // Polls whose round-trip time is displayed run first, one at a time. `quick` is an extra poll during a failure.
        const isTimed = kind !== 'quick' && roundTripMs !== undefined && problem === null;
        due.push({ run, isTimed });
      }
    }
    await runPolls(due);
  }

  /** Polls a container's members at once, so that a server that is shutting down need not wait for our connections. */
  pollContainer(container: string): void {
    if (!this.#options.pollsOnSchedule()) return;
    for (const { access, pollers } of this.#entries.values()) {
      if (access.member.container !== container) continue;
      for (const poller of pollers.values()) void poller.poll(this.#options.hintsFor(access.member));
    }
  }

  /** Resolves when the polls that are now in progress have ended. `poll` skips their members. */
  async waitForPendingPolls(): Promise<void> {
    await Promise.all(this.#allPollers().map(({ pendingPoll }) => pendingPoll));
  }

  /** Returns the readings of one system, or null if the stack does not have that system. */
  read(
    system: SystemName,
    members: readonly Member[],
    at: number,
    intervalMs: number,
    containers: ReadonlyMap<string, Container>,
  ): MembersBySystem[SystemName] | null {
    const systemMembers = members.filter((member) => member.system === system);
    if (systemMembers.length === 0) return null;
    return systemMembers.map((member) => {
      const entry = this.#entries.get(idOf(member));
      // A member that is known only by its address has an empty container name.
      const isPresent = member.container === '' || isContainerUp(containers.get(member.container));
      const readings = listProbeKeys(system).map(({ probe, key }): [string, Reading<unknown>] => {
        const poller = entry?.pollers.get(probe);
        if (poller === undefined) return [key, emptyReading];
        const timeForAge = this.#timeForAge(poller, this.#isSkippable(member, probe), at);
        return [key, toReading(poller.history, timeForAge, intervalMs, isPresent)];
      });

      const seenSources = this.seenLinks.sourcesOf(member);
      return {
        name: member.name,
        container: member.container,
        aliases: member.aliases,
        ...(member.cluster === undefined ? {} : { cluster: member.cluster }),
        ...(member.localSettings && { localSettings: member.localSettings }),
        ...(member.declaredSet && { declaredSet: member.declaredSet }),
        ...(seenSources && { seenSources }),
        ...(member.keptBy === undefined ? {} : { keptBy: member.keptBy }),
        ...(member.store === undefined ? {} : { store: member.store }),
        via: entry?.access.endpoint?.via ?? null,
        ...Object.fromEntries(readings),
      };
    }) as unknown as MembersBySystem[SystemName];
  }

  isAnyPollPending(): boolean {
    return this.#allPollers().some(({ pendingPoll }) => pendingPoll !== null);
  }

  /** Whether any member's first poll is still pending. On a remote stack it can take longer than the poll interval. */
  isAnyFirstPollPending(): boolean {
    return this.#allPollers().some(
      ({ history, pendingPoll }) => pendingPoll && history.at === null && history.problem === null,
    );
  }

  /** Whether no poll is pending or has timed out. An error counts as an answer. */
  haveAllAnswered(): boolean {
    return this.#allPollers().every(
      ({ history, pendingPoll }) => pendingPoll === null && history.problem?.kind !== 'timeout',
    );
  }

  haveAllSucceeded(isIncluded: (member: Member) => boolean = () => true): boolean {
    const entries = [...this.#entries.values()].filter(({ access }) => isIncluded(access.member));
    return entries.every(({ pollers }) => pollers.values().every(({ history }) => history.problem === null));
  }

  /** Whether a member behind a tunnel has not responded, which may mean that the tunnel is down. */
  isTunnelSilent(): boolean {
    return [...this.#entries.values()].some(
      ({ access, pollers }) =>
        isTunnel(access.endpoint?.via) &&
        [...pollers.values()].some(({ history, pendingPoll }) => pendingPoll || history.problem?.kind === 'timeout'),
    );
  }

  /** Returns the next time (epoch ms) at which a reading will become stale or failed through age; null if none will. */
  nextOverdueAt(at: number, intervalMs: number): number | null {
    const changes: number[] = [];
    for (const { access, pollers } of this.#entries.values()) {
      for (const [probe, { history }] of pollers) {
        const skippedMs = this.#options.skippedTime(history.at, this.#isSkippable(access.member, probe));
        const change = nextStatusChangeAt(history, at - skippedMs, intervalMs);
        if (change !== null) changes.push(change + skippedMs);
      }
    }
    return changes.length === 0 ? null : Math.min(...changes);
  }

  close(): void {
    for (const entry of this.#entries.values()) closePollers(entry);
    this.#entries.clear();
  }

  /** Whether a probe is polled less often while the stack is healthy. */
  #isSkippable(member: Member, probe: string): boolean {
    return slowProbes.has(probe) || this.#reportedReplicas.has(idOf(member));
  }

  #allPollers(): readonly Poller<unknown>[] {
    return [...this.#entries.values()].flatMap(({ pollers }) => [...pollers.values()]);
  }

  #open(access: MemberAccess, lastResults: LastResults): Entry {
    const { openProbe, timeoutMs, now, tunnelProblemOf } = this.#options;

    const pollerFor = (kind: ProbeKind) => {
      const openDirect = () => openProbe(kind, access, timeoutMs);
      const connect = access.endpoint?.via === 'ssh' ? () => openDirect().then(withDelayedFailure) : openDirect;
      return createPoller<unknown>(connect, now, lastResults.get(kind), (hasTimedOut) =>
        tunnelProblemOf(access, hasTimedOut),
      );
    };

    const pollers = new Map(listProbeKeys(access.member.system).map(({ probe }) => [probe, pollerFor(probe)]));
    return { access, accessJson: JSON.stringify(access), pollers };
  }

  /** Finds a renamed member's entry, so that `redis` keeps its readings when scaling its service makes it `redis-1`. */
  #findRenamed({ system, container }: Member, discoveredIds: ReadonlySet<string>): Entry | undefined {
    if (container === '') return undefined;
    return [...this.#entries.values()].find(
      ({ access: { member } }) =>
        member.system === system && member.container === container && !discoveredIds.has(idOf(member)),
    );
  }

  /**
   * Returns the time at which to judge the age of the last response: `at`, less the time in which polls were skipped.
   * Without a schedule, as in `status`, a member that has answered every request is never overdue.
   */
  #timeForAge({ history, pendingPoll }: Poller<unknown>, isSkippable: boolean, at: number): number {
    const owesNoAnswer = !this.#options.pollsOnSchedule() && pendingPoll === null && history.problem === null;
    if (owesNoAnswer) return history.at ?? at;
    return at - this.#options.skippedTime(history.at, isSkippable);
  }
}

const failureDelayMs = 100;

/** Delays a probe's errors so that, when ssh exits, the lost engine connection is noticed before members are blamed. */
const withDelayedFailure = (probe: Probe<unknown>): Probe<unknown> => ({
  query: (hints) =>
    probe.query(hints).catch((error: unknown) => sleep(failureDelayMs).then(() => Promise.reject(error))),
  close: () => probe.close(),
});

/** A paused container counts as up: it keeps its role and its connections, and only fails to respond. */
export function isContainerUp(container: Container | undefined): boolean {
  return container?.state === 'running' || container?.state === 'paused';
}

export type SystemLink = ReplicationLink & { readonly system: string };

/** Stores replication links (which member replicates from which) for later runs of paws-top. */
export type LinkArchive = {
  /** Takes the current members, and returns the saved links that are still valid for them. */
  follow(members: readonly Member[], containers: ReadonlyMap<string, Container>): readonly SystemLink[];
  add(link: SystemLink): void;
  /** Resolves when the added links have been written. */
  flush(): Promise<void>;
};

/** Remembers which members have replicated from which, because two that stop doing so look like independent servers. */
export class SeenLinks {
  /** For each member, the names of the members that it has been seen to replicate from. */
  readonly #sources = new Map<string, readonly string[]>();
  archive: LinkArchive | null = null;

  /** Adds the links that earlier runs of paws-top have saved. */
  restore(members: readonly Member[], containers: ReadonlyMap<string, Container>): void {
    for (const link of this.archive?.follow(members, containers) ?? []) this.#add(link);
  }

  record(snapshot: Snapshot): void {
    for (const [system, { listLiveLinks }] of Object.entries<System>(systems)) {
      for (const { member, source } of listLiveLinks?.(snapshot) ?? []) {
        const link = { system, member, source };
        this.#add(link);
        this.archive?.add(link);
      }
    }
  }

  #add({ system, member, source }: SystemLink): void {
    const key = idOf({ system, name: member });
    const known = this.#sources.get(key) ?? [];
    if (!known.includes(source)) this.#sources.set(key, [...known, source]);
  }

  sourcesOf(member: Pick<Member, 'system' | 'name'>): readonly string[] | undefined {
    return this.#sources.get(idOf(member));
  }

  /** Forgets a member that has left the stack, so that another may take its name. */
  forget(member: Pick<Member, 'system' | 'name'>): void {
    this.#sources.delete(idOf(member));
    for (const [key, sources] of this.#sources) {
      const remaining = sources.filter((source) => source !== member.name);
      if (key.startsWith(`${member.system}:`)) this.#sources.set(key, remaining);
    }
  }
}
