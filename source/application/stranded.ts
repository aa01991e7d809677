/**
 * Checks after a drill for *stranded* clients: those that still use the former leader, although another member leads
 * now.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { toProblem } from '../base/errors.ts';
import type { MemberAccess } from '../model/access.ts';
import type { DrillReport } from '../model/drills/report.ts';
import type { StrandedClient } from '../model/snapshot.ts';
import type { StackState } from '../model/view.ts';
import {
  createIntermittentClientDetector,
  isConnectedToLeader,
  rapidSamplingDurationMs,
  rapidSamplingPauseMs,
} from '../monitor/clients/sightings.ts';
import { createStrandedClientFinder, type LocatedClients } from '../monitor/clients/stranded-client-finder.ts';
import type { Platform } from '../platform/platform.ts';
import { describeStrandedClients, strandedClientKey } from '../stack/stranded.ts';
import { systemNames } from '../systems/by-system.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';
import { isAppFailing } from './app-result.ts';

/** The time that a client is given to find the new leader. It is enough to try each member in turn. */
const graceMs = 2_500;
/** The time allowed for clients that know only the old leader to reconnect to it. A drill ends as soon as it is back. */
const reconnectMs = 1_000;

type StrandedClientDependencies = {
  readonly platform: Platform;
  readonly discoverMembers: () => Promise<readonly MemberAccess[]>;
  /** The member connections from before the fault. */
  readonly connections: readonly MemberAccess[];
  readonly signal: AbortSignal;
  readonly note: (source: string, text: string) => void;
};

/** Adds the clients that are still connected to a former leader to the report. If the check fails, adds a timeline note. */
export async function addStrandedClientsToReport(
  report: DrillReport,
  after: StackState | null,
  { platform, discoverMembers, connections, signal, note }: StrandedClientDependencies,
): Promise<DrillReport> {
  const leaderChanges = report.systems.flatMap(({ system: measured, leaderBefore: from, leaderAfter: to }) => {
    const system = systemNames.find(
      (name) => name === measured && (systems[name] as System).hasLeaderChanged !== undefined,
    );
    if (system === undefined || from === null || to === null || from === to) return [];
    return [{ system, from, to, connections }];
  });
  if (after === null || leaderChanges.length === 0) return report;
  try {
    const reconnectDelay = signal.aborted ? null : sleep(reconnectMs);
    const finder = createStrandedClientFinder();
    const context = {
      platform,
      snapshot: after.snapshot,
      details: await platform.list(after.snapshot.stack),
      access: await discoverMembers(),
    };
    await reconnectDelay;

    const locate = () => finder.locate(leaderChanges, context);
    // Rapid sampling is cheap only on a local engine, and worth the wait only if an application is still failing.
    const shouldSampleRapidly = platform.local && report.apps?.some(isAppFailing) === true;
    const [stillConnected, reconnecting] = await Promise.all([
      findStillConnected(locate),
      shouldSampleRapidly ? findReconnecting(locate, signal) : [],
    ]);
    const clientsByKey = new Map(
      [...reconnecting, ...stillConnected].map((client) => [strandedClientKey(client), client]),
    );
    const clients = [...clientsByKey.values()];
    if (clients.length === 0) return report;

    const stranded = await finder.withWrites(clients, context);
    return { ...report, stranded, why: `${report.why} ${describeStrandedClients(stranded).join('. ')}.` };
  } catch (error) {
    note('paws-top', `cannot check for stranded clients: ${toProblem(error).message}`);
    return report;
  }
}

/** Returns the clients that are connected to a former leader both now and after the grace period. */
async function findStillConnected(locate: () => Promise<LocatedClients>): Promise<readonly StrandedClient[]> {
  const before = await locate();
  const keysBefore = before.stranded.map(strandedClientKey);
  if (keysBefore.length === 0) return [];

  await sleep(graceMs);
  const after = await locate();
  return after.stranded.filter((client) => keysBefore.includes(strandedClientKey(client)));
}

/**
 * How often a client must be seen at the former leader before it is reported. This is below the monitor's threshold,
 * because an application is known to be failing, and only 3 to 5 % of samples see a `pg.Pool`'s short connections.
 */
const minSightings = 4;

/** Returns the clients that repeatedly make short-lived connections to a former leader. */
async function findReconnecting(locate: () => Promise<LocatedClients>, signal: AbortSignal) {
  const sightings = createIntermittentClientDetector(minSightings);
  const start = performance.now();
  let clients: readonly StrandedClient[] = [];

  // Sample for longer while no client has been found, and longest while a suspected one is unconfirmed.
  const countSamplingPeriods = (): number => {
    if (sightings.unconfirmed().length > 0) return 4;
    return clients.length === 0 ? 2 : 1;
  };

  const isOver = (): boolean => performance.now() - start >= countSamplingPeriods() * rapidSamplingDurationMs;
  while (!signal.aborted && !isOver()) {
    const located = await locate();
    clients = [...clients, ...sightings.add(located, performance.now())].filter(
      (client) => !isConnectedToLeader(client, located.connectedToLeader),
    );
    await sleep(rapidSamplingPauseMs());
  }
  return clients;
}
