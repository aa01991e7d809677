import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { toProblem } from '../base/errors.ts';
import type { EventCode, EventInput } from '../base/events.ts';
import { displayName } from '../base/replicas.ts';
import type { SystemName as Name } from '../base/topology.ts';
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
import type { EngineWatcher } from './engine-watch.ts';

/** Time allowed for a client to find the new leader: a connect_timeout of 2 s on the old one, plus a margin. */
const graceMs = 2_100;
/** A client must stay connected this long to count as stranded. One that merely tries each member leaves sooner. */
const minConnectedMs = 1_000;
/** Sampling intervals: `quickMs` during the first minute if sampling is cheap, otherwise `sampleIntervalMs`. */
const quickMs = 1_000;
const quickForMs = 60_000;
const fewContainers = 40;
const sampleIntervalMs = 2_000;
/** The search for stranded clients ends this long after a leader change, unless a client is still stranded. */
const maxSearchMs = 300_000;
/** How long a client stays stranded without a connection, since a pool may drop its connection after each error. */
const maxAbsenceMs = 30_000;

/** Returns the current state and the engine connection, if they are available. */
type GetMonitorState = () => Partial<Pick<EngineWatcher, 'engine' | 'details' | 'view'>> & {
  readonly snapshot: Snapshot | undefined;
  readonly discovered: DiscoveredStack | null;
};
type TimedLeaderChange = LeaderChange & { readonly at: number };
type StrandedClientFinder = ReturnType<typeof createStrandedClientFinder>;

const isAbout = ({ system, from }: LeaderChange, entry: StrandedClient): boolean =>
  entry.system === system && entry.member === from;

/** Whether a client is a local program that has exited. Only such clients have a pid in their name (on Linux). */
function hasExited(client: string): boolean {
  const pid = / \(pid (\d+)\)$/.exec(client)?.[1];
  return pid !== undefined && !existsSync(`/proc/${pid}`);
}

/** Detects stranded clients, which stay connected to a former leader. It samples only after a leader change. */
export function createStrandedClientTracker(getState: GetMonitorState, emit: (event: EventInput) => void) {
  /** Each cluster's leader, with the endpoints from the last time that the cluster accepted writes. */
  const leaders = new Map<string, { readonly name: string; readonly connections: readonly MemberAccess[] }>();
  /** The leaders that accept writes right now. While there is none, a client is right to try the other members. */
  const writableLeaders = new Set<string>();
  let changes: readonly TimedLeaderChange[] = [];
  let strandedNow: readonly StrandedClient[] = [];
  let seenSince: ReadonlyMap<string, number> = new Map();
  /** When each stranded client was last seen at its former leader. */
  const lastSeen = new Map<string, number>();
  let sightings: ReturnType<typeof createIntermittentClientDetector> | null = null;
  /** The short delay before the next sample while a briefly connecting client is about to be confirmed or dismissed. */
  let rapidMs: number | null = null;
  let writesCheckedAt = -Infinity;
  let loadedFinder: StrandedClientFinder | null = null;
  let sampling = Promise.resolve();
  const nextSample = createDeferredCall(() => enqueue(sample));

  function emitInfo(code: EventCode, text: string, entry?: StrandedClient): void {
    const about = entry === undefined ? { subject: null } : { system: entry.system as Name, subject: entry.client };
    emit({ at: Date.now(), source: 'paws-top', ...about, level: 'info', code, text });
  }
  function onError(error: unknown): void {
    const { message } = toProblem(error);
    emitInfo('client.check-failed', `cannot check which members the clients are connected to: ${message}`);
  }
  const findStranded = (entry: StrandedClient, among = strandedNow) =>
    among.find((other) => strandedClientKey(other) === strandedClientKey(entry));

  function setStranded(next: readonly StrandedClient[]): void {
    const before = strandedNow;
    strandedNow = next;
    for (const entry of next) {
      const was = findStranded(entry, before);
      if (was === undefined) lastSeen.set(strandedClientKey(entry), performance.now());
      if (was === undefined || was.writes !== entry.writes)
        emitInfo('client.stranded', describeStrandedClients([entry])[0] ?? '', entry);
    }
    for (const entry of before.filter((was) => !findStranded(was))) {
      lastSeen.delete(strandedClientKey(entry));
      emitInfo('client.recovered', `${entry.client} is no longer stuck on the former leader ${entry.member}`, entry);
    }
  }

  function enqueue(work: (finder: StrandedClientFinder, context: ClientLookupContext) => Promise<void>): void {
    sampling = sampling
      .then(async () => {
        loadedFinder ??= (await import('./clients/stranded-client-finder.ts')).createStrandedClientFinder();
        const { engine, details = [], view, snapshot, discovered } = getState();
        if (view === undefined) return; // the monitor has stopped
        rapidMs = null;
        // Sampling needs the engine; without it, keep the previous result.
        if (engine != null && snapshot !== undefined && view.state === 'connected') {
          await work(loadedFinder, { engine, snapshot, details, access: discovered?.access ?? [] });
        }
        const isCheap = engine?.local === true && (snapshot?.containers.length ?? 0) <= fewContainers;
        const isQuick = isCheap && changes.some(({ at }) => performance.now() - at < quickForMs);
        if (changes.length > 0)
          nextSample.schedule((isCheap ? rapidMs : null) ?? (isQuick ? quickMs : sampleIntervalMs));
      })
      .catch(onError);
  }

  async function sample(finder: StrandedClientFinder, context: ClientLookupContext): Promise<void> {
    const { rapidSamplingDurationMs, rapidSamplingPauseMs, createIntermittentClientDetector, isConnectedToLeader } =
      await import('./clients/sightings.ts');
    const { stranded: all, connectedToLeader } = await finder.locate(changes, context);
    const found = all.filter((entry) => findStranded(entry) || writableLeaders.has(`${entry.system} ${entry.leader}`));
    const now = performance.now();
    seenSince = new Map(found.map(strandedClientKey).map((key) => [key, seenSince.get(key) ?? now]));
    sightings ??= createIntermittentClientDetector();
    const intermittent = sightings.add({ stranded: found, connectedToLeader }, now);
    const isConfirmed = (entry: StrandedClient): boolean =>
      (now - (seenSince.get(strandedClientKey(entry)) ?? now) >= minConnectedMs || intermittent.includes(entry)) &&
      changes.some((change) => isAbout(change, entry) && now - change.at >= graceMs);
    const present = found
      .filter((entry) => findStranded(entry) || isConfirmed(entry))
      .map((entry) => ({ ...findStranded(entry), ...entry }));
    for (const entry of present) lastSeen.set(strandedClientKey(entry), now);
    const absentMs = (entry: StrandedClient): number => now - (lastSeen.get(strandedClientKey(entry)) ?? now);
    // A disconnected client stays stranded until it is seen at the leader, exits, or is absent for `maxAbsenceMs`.
    const absent = strandedNow.flatMap((entry) => {
      const leader = changes.find((change) => isAbout(change, entry))?.to;
      if (leader === undefined || findStranded(entry, present)) return [];
      if (isConnectedToLeader({ ...entry, leader }, connectedToLeader)) return [];
      return absentMs(entry) >= maxAbsenceMs || hasExited(entry.client) ? [] : [{ ...entry, leader }];
    });
    const isUndecided =
      absent.some((entry) => absentMs(entry) >= maxAbsenceMs - rapidSamplingDurationMs) ||
      sightings.unconfirmed().some((entry) => !findStranded(entry));
    if (isUndecided) rapidMs = rapidSamplingPauseMs();
    // Sort the clients, so that the reason that lists them does not change with every sample.
    setStranded([...present, ...absent].sort((a, b) => strandedClientKey(a).localeCompare(strandedClientKey(b))));
    const hasStrandedClient = (change: LeaderChange) => strandedNow.some((entry) => isAbout(change, entry));
    changes = changes.filter((change) => now - change.at < maxSearchMs || hasStrandedClient(change));
    if (strandedNow.length === 0 || now - writesCheckedAt < sampleIntervalMs) return;
    // Check for writes concurrently with the next samples, because a member or its log may take seconds to respond.
    writesCheckedAt = Infinity;
    finder.withWrites(strandedNow, context).then((checked) => {
      writesCheckedAt = performance.now();
      setStranded(strandedNow.map((entry) => ({ ...findStranded(entry, checked), ...entry })));
    }, onError);
  }

  /** Handles a leader change from before monitoring began. A client counts if it writes or its member was the leader. */
  async function checkEarlierChange(
    candidates: readonly TimedLeaderChange[],
    finder: StrandedClientFinder,
    context: ClientLookupContext,
  ): Promise<void> {
    const first = await finder.withWrites(await finder.stranded(candidates, context), context);
    const evidence = await Promise.all(first.map((entry) => entry.writes ?? finder.hasLed(entry, context)));
    if (!evidence.includes(true)) return;
    await sleep(minConnectedMs);
    const still = await finder.stranded(candidates, context);
    const found = first.filter((entry, index) => evidence[index] && findStranded(entry, still));
    changes = [...changes, ...candidates.filter((change) => found.some((entry) => isAbout(change, entry)))];
    setStranded([...strandedNow, ...found]);
  }

  return {
    /** Tracks which member of each cluster accepts writes, and starts sampling when that changes. */
    follow(report: Report, snapshot: Snapshot): void {
      const connections = getState().discovered?.access ?? [];
      writableLeaders.clear();
      for (const system of systemNames) {
        const { leader, hasLeaderChanged }: System = systems[system];
        if (hasLeaderChanged === undefined) continue;
        for (const { name, report: part } of clustersIn(report, system)) {
          const to = leader?.(part) ?? null;
          if (to === null || ('writable' in part && part.writable === false)) continue;
          if (part.verdict !== 'down') writableLeaders.add(`${system} ${to}`);
          const before = leaders.get(`${system} ${name}`);
          leaders.set(`${system} ${name}`, { name: to, connections });
          if (before?.name === to) continue;
          if (before === undefined) {
            const others = hasLeaderChanged(snapshot) ? part.members.filter((member) => member.name !== to) : [];
            const candidates = others.map(({ name: from }) => ({ system, from, to, connections, at: -Infinity }));
            if (candidates.length > 0) enqueue((finder, context) => checkEarlierChange(candidates, finder, context));
            continue;
          }
          // A client that missed the previous change is still stranded, unless its member has become the leader again.
          const latest = { system, from: before.name, to, connections: before.connections, at: performance.now() };
          changes = [...changes, latest]
            .map((change) => (change.system === system && change.to === before.name ? { ...change, to } : change))
            .filter((change) => change.from !== change.to);
          sightings = null;
          nextSample.stop();
          nextSample.schedule(graceMs - minConnectedMs);
        }
      }
    },
    waitForSample: (): Promise<void> => sampling,
    read(): Pick<Snapshot, 'stranded' | 'clients'> {
      const { details = [], discovered } = getState();
      // Skip members and proxies: connections from them are better identified by the name that the client reports.
      const members = new Set(discovered?.topology.members.map(({ container }) => container));
      const clients = assignReplicaNames(details)
        .filter(({ container }) => container.project === discovered?.topology.stack && !members.has(container.name))
        .flatMap(({ container, networks }) =>
          networks.flatMap(({ address }) => (address === null ? [] : [[address, displayName(container)]])),
        );
      return {
        ...(strandedNow.length === 0 ? {} : { stranded: strandedNow }),
        ...(clients.length === 0 ? {} : { clients: Object.fromEntries(clients) }),
      };
    },
    stop: nextSample.stop,
  };
}
