import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { toProblem } from '../base/errors.ts';
import type { Told } from '../base/events.ts';
import { displayName } from '../base/replicas.ts';
import type { System as Name } from '../base/topology.ts';
import { withReplicaNames } from '../engine/replicas.ts';
import type { Access, Discovered } from '../engine/types.ts';
import { clustersIn } from '../stack/clusters.ts';
import type { Report } from '../stack/report.ts';
import type { Snapshot, Stranded } from '../stack/snapshot.ts';
import { strandedKey, strandedWords } from '../stack/stranded.ts';
import { systemNames } from '../systems/by-system.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';
import type { createHolding, Ground, Moved } from './clients/holding.ts';
import type { createSightings } from './clients/sightings.ts';
import type { watchEngine } from './engine-watch.ts';
import { later } from './later.ts';

/** Time allowed for a client to find the new leader: a connect_timeout of 2 s on the old one, plus a margin. */
const graceMs = 2_100;
/** A client that merely tries each member in turn stays connected to none of them for this long. */
const passingMs = 1_000;
/** Sampling intervals: `quickMs` during the first minute if sampling is cheap, otherwise `againMs`. */
const quickMs = 1_000;
const quickForMs = 60_000;
const fewContainers = 40;
const againMs = 2_000;
/** After this time, known stranded clients are still reported until they recover, but no new ones are searched for. */
const longestMs = 300_000;
/** A pool may drop its connection after each error, so a stranded client is often seen without one. */
const awayMs = 30_000;

type EngineWatch = ReturnType<typeof watchEngine>;
/** Returns the current state and the engine connection, as far as they are available. */
type Look = () => Partial<Pick<EngineWatch, 'engine' | 'details' | 'view'>> & {
  readonly snapshot: Snapshot | undefined;
  readonly discovered: Discovered | null;
};
type Move = Moved & { readonly at: number };
type Holding = ReturnType<typeof createHolding>;

const isAbout = ({ system, from }: Moved, one: Stranded): boolean => one.system === system && one.member === from;

/** Local programs have their pid in their name (clients/programs.ts) and are found only on Linux. */
function hasExited(client: string): boolean {
  const pid = / \(pid (\d+)\)$/.exec(client)?.[1];
  return pid !== undefined && !existsSync(`/proc/${pid}`);
}

/** Detects stranded clients, which stay connected to a former leader. It samples only after a leader change. */
export function createStranded(look: Look, tell: (told: Told) => void) {
  /** Each cluster's leader, with the endpoints from the last time that the cluster accepted writes. */
  const leaders = new Map<string, { readonly name: string; readonly ways: readonly Access[] }>();
  /** The leaders that accept writes right now. While there is none, a client is right to try the other members. */
  const leading = new Set<string>();
  let moved: readonly Move[] = [];
  let held: readonly Stranded[] = [];
  let seenSince: ReadonlyMap<string, number> = new Map();
  /** When each stranded client was last seen at its former leader. */
  const lastSeen = new Map<string, number>();
  let sightings: ReturnType<typeof createSightings> | null = null;
  /** The short delay before the next sample while a briefly connecting client is about to be confirmed or dismissed. */
  let rapidMs: number | null = null;
  let askedAt = -Infinity;
  let holding: Holding | null = null;
  let looked = Promise.resolve();
  const again = later(() => inTurn(sample));

  const say = (text: string, one?: Stranded): void =>
    tell({
      at: Date.now(),
      source: 'paws-top',
      ...(one && { system: one.system as Name }),
      subject: one?.client ?? null,
      level: 'info',
      text,
    });
  const failed = (error: unknown): void =>
    say(`whom clients are connected to is not known: ${toProblem(error).message}`);
  const heldAs = (one: Stranded, among = held) => among.find((other) => strandedKey(other) === strandedKey(one));

  function hold(now: readonly Stranded[]): void {
    const before = held;
    held = now;
    for (const one of now) {
      const was = heldAs(one, before);
      if (was === undefined) lastSeen.set(strandedKey(one), performance.now());
      if (was === undefined || was.writes !== one.writes) say(strandedWords([one])[0] ?? '', one);
    }
    for (const one of before.filter((was) => !heldAs(was))) {
      lastSeen.delete(strandedKey(one));
      say(`${one.client} no longer holds on to ${one.member}`, one);
    }
  }

  function inTurn(work: (by: Holding, ground: Ground) => Promise<void>): void {
    looked = looked
      .then(async () => {
        holding ??= (await import('./clients/holding.ts')).createHolding();
        const { engine, details = [], view, snapshot, discovered } = look();
        if (view === undefined) return; // the monitor has stopped
        rapidMs = null;
        // Sampling needs the engine; without it, keep the previous result.
        if (engine != null && snapshot !== undefined && view.state === 'connected') {
          await work(holding, { engine, snapshot, details, access: discovered?.access ?? [] });
        }
        const isCheap = engine?.local === true && (snapshot?.containers.length ?? 0) <= fewContainers;
        const isQuick = isCheap && moved.some(({ at }) => performance.now() - at < quickForMs);
        if (moved.length > 0) again.within((isCheap ? rapidMs : null) ?? (isQuick ? quickMs : againMs));
      })
      .catch(failed);
  }

  async function sample(by: Holding, ground: Ground): Promise<void> {
    const { burstMs, burstPauseMs, createSightings, isFollowing } = await import('./clients/sightings.ts');
    const { stranded: all, following } = await by.locate(moved, ground);
    const found = all.filter((one) => heldAs(one) || leading.has(`${one.system} ${one.leader}`));
    const now = performance.now();
    seenSince = new Map(found.map(strandedKey).map((key) => [key, seenSince.get(key) ?? now]));
    sightings ??= createSightings();
    const redialling = sightings.add({ stranded: found, following }, now);
    const isSure = (one: Stranded): boolean =>
      (now - (seenSince.get(strandedKey(one)) ?? now) >= passingMs || redialling.includes(one)) &&
      moved.some((move) => isAbout(move, one) && now - move.at >= graceMs);
    const present = found.filter((one) => heldAs(one) || isSure(one)).map((one) => ({ ...heldAs(one), ...one }));
    for (const one of present) lastSeen.set(strandedKey(one), now);
    const absentMs = (one: Stranded): number => now - (lastSeen.get(strandedKey(one)) ?? now);
    // A disconnected client stays stranded until it is seen at the leader, exits, or is absent for `awayMs`.
    const absent = held.flatMap((one) => {
      const leader = moved.find((move) => isAbout(move, one))?.to;
      if (leader === undefined || heldAs(one, present)) return [];
      const isOver = isFollowing({ ...one, leader }, following) || absentMs(one) >= awayMs || hasExited(one.client);
      return isOver ? [] : [{ ...one, leader }];
    });
    const isUndecided =
      absent.some((one) => absentMs(one) >= awayMs - burstMs) || sightings.unconfirmed().some((one) => !heldAs(one));
    if (isUndecided) rapidMs = burstPauseMs();
    // Sort the clients, so that the reason that lists them does not change with every sample.
    hold([...present, ...absent].sort((a, b) => strandedKey(a).localeCompare(strandedKey(b))));
    moved = moved.filter((move) => now - move.at < longestMs || held.some((one) => isAbout(move, one)));
    if (held.length === 0 || now - askedAt < againMs) return;
    // Check for writes concurrently with the next samples, because a member or its log may take seconds to respond.
    askedAt = Infinity;
    by.withWrites(held, ground).then((asked) => {
      askedAt = performance.now();
      hold(held.map((one) => ({ ...heldAs(one, asked), ...one })));
    }, failed);
  }

  /** Handles a leader change from before monitoring began. Any member may be the former leader, so evidence is required. */
  async function recall(maybe: readonly Move[], by: Holding, ground: Ground): Promise<void> {
    const first = await by.withWrites(await by.stranded(maybe, ground), ground);
    const causes = await Promise.all(first.map((one) => one.writes ?? by.hasLed(one, ground)));
    if (!causes.includes(true)) return;
    await sleep(passingMs);
    const still = await by.stranded(maybe, ground);
    const found = first.filter((one, index) => causes[index] && heldAs(one, still));
    moved = [...moved, ...maybe.filter((move) => found.some((one) => isAbout(move, one)))];
    hold([...held, ...found]);
  }

  return {
    /** Tracks which member of each cluster accepts writes, and starts sampling when that changes. */
    follow(report: Report, snapshot: Snapshot): void {
      const ways = look().discovered?.access ?? [];
      leading.clear();
      for (const system of systemNames) {
        const { leader, hasMoved }: System = systems[system];
        if (hasMoved === undefined) continue;
        for (const { name, report: part } of clustersIn(report, system)) {
          const to = leader?.(part) ?? null;
          if (to === null || ('writable' in part && part.writable === false)) continue;
          if (part.verdict !== 'down') leading.add(`${system} ${to}`);
          const before = leaders.get(`${system} ${name}`);
          leaders.set(`${system} ${name}`, { name: to, ways });
          if (before?.name === to) continue;
          if (before === undefined) {
            const others = hasMoved(snapshot) ? part.members.filter((member) => member.name !== to) : [];
            const maybe = others.map(({ name: from }) => ({ system, from, to, ways, at: -Infinity }));
            if (maybe.length > 0) inTurn((by, ground) => recall(maybe, by, ground));
            continue;
          }
          // A client that missed the previous change is still stranded, unless its member has become the leader again.
          moved = [...moved, { system, from: before.name, to, ways: before.ways, at: performance.now() }]
            .map((move) => (move.system === system && move.to === before.name ? { ...move, to } : move))
            .filter((move) => move.from !== move.to);
          sightings = null;
          again.stop();
          again.within(graceMs - passingMs);
        }
      }
    },
    /** Resolves when the sampling in progress has finished. */
    looked: (): Promise<void> => looked,
    read(): Pick<Snapshot, 'stranded' | 'clients'> {
      const { details = [], discovered } = look();
      // Skip members and proxies: connections from them are better identified by the name that the client reports.
      const members = new Set(discovered?.topology.members.map(({ container }) => container));
      const clients = withReplicaNames(details)
        .filter(({ container }) => container.project === discovered?.topology.stack && !members.has(container.name))
        .flatMap(({ container, networks }) =>
          networks.flatMap(({ address }) => (address === null ? [] : [[address, displayName(container)]])),
        );
      return {
        ...(held.length === 0 ? {} : { stranded: held }),
        ...(clients.length === 0 ? {} : { clients: Object.fromEntries(clients) }),
      };
    },
    stop: again.stop,
  };
}
