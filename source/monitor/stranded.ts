import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { toProblem } from '../base/errors.ts';
import type { EventCode, EventInput } from '../base/events.ts';
import { displayName } from '../base/replicas.ts';
import type { SystemName as Name } from '../base/topology.ts';
import { withReplicaNames } from '../engine/replicas.ts';
import type { DiscoveredStack, MemberAccess } from '../engine/types.ts';
import { clustersIn } from '../stack/clusters.ts';
import type { Report } from '../stack/report.ts';
import type { Snapshot, StrandedClient } from '../stack/snapshot.ts';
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
import type { EngineWatch } from './engine-watch.ts';

/** Time allowed for a client to find the new leader: a connect_timeout of 2 s on the old one, plus a margin. */
const graceMs = 2_100;
/** A client that merely tries each member in turn stays connected to none of them for this long. */
const minConnectedMs = 1_000;
/** Sampling intervals: `quickMs` during the first minute if sampling is cheap, otherwise `sampleIntervalMs`. */
const quickMs = 1_000;
const quickForMs = 60_000;
const fewContainers = 40;
const sampleIntervalMs = 2_000;
/** After this time, known stranded clients are still reported until they recover, but no new ones are searched for. */
const maxSearchMs = 300_000;
/** A pool may drop its connection after each error, so a stranded client is often seen without one. */
const maxAbsenceMs = 30_000;

/** Returns the current state and the engine connection, as far as they are available. */
type GetMonitorState = () => Partial<Pick<EngineWatch, 'engine' | 'details' | 'view'>> & {
  readonly snapshot: Snapshot | undefined;
  readonly discovered: DiscoveredStack | null;
};
type TimedLeaderChange = LeaderChange & { readonly at: number };
type StrandedClientFinder = ReturnType<typeof createStrandedClientFinder>;

const isAbout = ({ system, from }: LeaderChange, one: StrandedClient): boolean =>
  one.system === system && one.member === from;

/** Local programs have their pid in their name (clients/programs.ts) and are found only on Linux. */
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

  function emitInfo(code: EventCode, text: string, one?: StrandedClient): void {
    const about = one === undefined ? { subject: null } : { system: one.system as Name, subject: one.client };
    emit({ at: Date.now(), source: 'paws-top', ...about, level: 'info', code, text });
  }
  const failed = (error: unknown): void =>
    emitInfo(
      'client.check-failed',
      `cannot check which members the clients are connected to: ${toProblem(error).message}`,
    );
  const findStranded = (one: StrandedClient, among = strandedNow) =>
    among.find((other) => strandedClientKey(other) === strandedClientKey(one));

  function setStranded(now: readonly StrandedClient[]): void {
    const before = strandedNow;
    strandedNow = now;
    for (const one of now) {
      const was = findStranded(one, before);
      if (was === undefined) lastSeen.set(strandedClientKey(one), performance.now());
      if (was === undefined || was.writes !== one.writes)
        emitInfo('client.stranded', describeStrandedClients([one])[0] ?? '', one);
    }
    for (const one of before.filter((was) => !findStranded(was))) {
      lastSeen.delete(strandedClientKey(one));
      emitInfo('client.recovered', `${one.client} is no longer stuck on the former leader ${one.member}`, one);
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
      .catch(failed);
  }

  async function sample(finder: StrandedClientFinder, context: ClientLookupContext): Promise<void> {
    const { rapidSamplingMs, rapidSamplingPauseMs, createIntermittentClientDetector, isConnectedToLeader } =
      await import('./clients/sightings.ts');
    const { stranded: all, connectedToLeader } = await finder.locate(changes, context);
    const found = all.filter((one) => findStranded(one) || writableLeaders.has(`${one.system} ${one.leader}`));
    const now = performance.now();
    seenSince = new Map(found.map(strandedClientKey).map((key) => [key, seenSince.get(key) ?? now]));
    sightings ??= createIntermittentClientDetector();
    const intermittent = sightings.add({ stranded: found, connectedToLeader }, now);
    const isConfirmed = (one: StrandedClient): boolean =>
      (now - (seenSince.get(strandedClientKey(one)) ?? now) >= minConnectedMs || intermittent.includes(one)) &&
      changes.some((change) => isAbout(change, one) && now - change.at >= graceMs);
    const present = found
      .filter((one) => findStranded(one) || isConfirmed(one))
      .map((one) => ({ ...findStranded(one), ...one }));
    for (const one of present) lastSeen.set(strandedClientKey(one), now);
    const absentMs = (one: StrandedClient): number => now - (lastSeen.get(strandedClientKey(one)) ?? now);
    // A disconnected client stays stranded until it is seen at the leader, exits, or is absent for `maxAbsenceMs`.
    const absent = strandedNow.flatMap((one) => {
      const leader = changes.find((change) => isAbout(change, one))?.to;
      if (leader === undefined || findStranded(one, present)) return [];
      const isOver =
        isConnectedToLeader({ ...one, leader }, connectedToLeader) ||
        absentMs(one) >= maxAbsenceMs ||
        hasExited(one.client);
      return isOver ? [] : [{ ...one, leader }];
    });
    const isUndecided =
      absent.some((one) => absentMs(one) >= maxAbsenceMs - rapidSamplingMs) ||
      sightings.unconfirmed().some((one) => !findStranded(one));
    if (isUndecided) rapidMs = rapidSamplingPauseMs();
    // Sort the clients, so that the reason that lists them does not change with every sample.
    setStranded([...present, ...absent].sort((a, b) => strandedClientKey(a).localeCompare(strandedClientKey(b))));
    changes = changes.filter(
      (change) => now - change.at < maxSearchMs || strandedNow.some((one) => isAbout(change, one)),
    );
    if (strandedNow.length === 0 || now - writesCheckedAt < sampleIntervalMs) return;
    // Check for writes concurrently with the next samples, because a member or its log may take seconds to respond.
    writesCheckedAt = Infinity;
    finder.withWrites(strandedNow, context).then((checked) => {
      writesCheckedAt = performance.now();
      setStranded(strandedNow.map((one) => ({ ...findStranded(one, checked), ...one })));
    }, failed);
  }

  /** Handles a leader change from before monitoring began. Any member may be the former leader, so evidence is required. */
  async function checkEarlierChange(
    candidates: readonly TimedLeaderChange[],
    finder: StrandedClientFinder,
    context: ClientLookupContext,
  ): Promise<void> {
    const first = await finder.withWrites(await finder.stranded(candidates, context), context);
    const causes = await Promise.all(first.map((one) => one.writes ?? finder.hasLed(one, context)));
    if (!causes.includes(true)) return;
    await sleep(minConnectedMs);
    const still = await finder.stranded(candidates, context);
    const found = first.filter((one, index) => causes[index] && findStranded(one, still));
    changes = [...changes, ...candidates.filter((change) => found.some((one) => isAbout(change, one)))];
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
          changes = [
            ...changes,
            { system, from: before.name, to, connections: before.connections, at: performance.now() },
          ]
            .map((change) => (change.system === system && change.to === before.name ? { ...change, to } : change))
            .filter((change) => change.from !== change.to);
          sightings = null;
          nextSample.stop();
          nextSample.schedule(graceMs - minConnectedMs);
        }
      }
    },
    /** Resolves when the sampling in progress has finished. */
    waitForSample: (): Promise<void> => sampling,
    read(): Pick<Snapshot, 'stranded' | 'clients'> {
      const { details = [], discovered } = getState();
      // Skip members and proxies: connections from them are better identified by the name that the client reports.
      const members = new Set(discovered?.topology.members.map(({ container }) => container));
      const clients = withReplicaNames(details)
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
