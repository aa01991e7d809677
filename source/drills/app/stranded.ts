import { setTimeout as sleep } from 'node:timers/promises';
import { toProblem } from '../../base/errors.ts';
import type { Engine, MemberAccess } from '../../engine/types.ts';
import {
  createIntermittentClientDetector,
  isConnectedToLeader,
  rapidSamplingMs,
  rapidSamplingPauseMs,
} from '../../monitor/clients/sightings.ts';
import { createStrandedClientFinder, type LocatedClients } from '../../monitor/clients/stranded-client-finder.ts';
import type { StrandedClient } from '../../stack/snapshot.ts';
import { describeStrandedClients, strandedClientKey } from '../../stack/stranded.ts';
import { systemNames } from '../../systems/by-system.ts';
import type { DrillReport, StackState } from '../../systems/kit/drills/types.ts';
import type { System } from '../../systems/system.ts';
import { systems } from '../../systems/systems.ts';
import { isAppFailing } from './judge.ts';

/** A client that simply tries each member in turn has found the new leader within this time. */
const graceMs = 2_500;
/** A drill ends as soon as the old leader is back. Clients that know no other member need this long to reconnect to it. */
const reconnectMs = 1_000;

type StrandedClientDependencies = {
  readonly engine: Engine;
  readonly survey: () => Promise<readonly MemberAccess[]>;
  /** The member connections from before the fault. */
  readonly connections: readonly MemberAccess[];
  readonly signal: AbortSignal;
  readonly note: (source: string, text: string) => void;
};

/** Adds to the report the clients still connected to a former leader. If they cannot be inspected, notes that instead. */
export async function addStrandedClientsToReport(
  report: DrillReport,
  after: StackState | null,
  { engine, survey, connections, signal, note }: StrandedClientDependencies,
): Promise<DrillReport> {
  const moved = report.systems.flatMap(({ system: measured, leaderBefore: from, leaderAfter: to }) => {
    const system = systemNames.find(
      (name) => name === measured && (systems[name] as System).hasLeaderChanged !== undefined,
    );
    if (system === undefined || from === null || to === null || from === to) return [];
    return [{ system, from, to, connections }];
  });
  if (after === null || moved.length === 0) return report;
  try {
    const reconnectDelay = signal.aborted ? null : sleep(reconnectMs);
    const finder = createStrandedClientFinder();
    const context = { engine, snapshot: after.snapshot, details: await engine.list(), access: await survey() };
    await reconnectDelay;
    const locate = () => finder.locate(moved, context);
    // Rapid sampling is cheap only on a local engine, and worth the wait only if an application is still failing.
    const isWorthBurst = engine.local && report.apps?.some(isAppFailing) === true;
    const [lasting, brief] = await Promise.all([
      findStillConnected(locate),
      isWorthBurst ? findReconnecting(locate, signal) : [],
    ]);
    const clients = [...new Map([...brief, ...lasting].map((client) => [strandedClientKey(client), client])).values()];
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
  const first = (await locate()).stranded.map(strandedClientKey);
  if (first.length === 0) return [];
  await sleep(graceMs);
  return (await locate()).stranded.filter((client) => first.includes(strandedClientKey(client)));
}

/** Lower than the monitor's threshold, as an application is known to be failing. Only 3 to 5 % of samples catch a `pg.Pool`. */
const minSightings = 4;

/** Returns the clients that repeatedly make short-lived connections to a former leader. */
async function findReconnecting(locate: () => Promise<LocatedClients>, signal: AbortSignal) {
  const sightings = createIntermittentClientDetector(minSightings);
  const start = performance.now();
  let found: readonly StrandedClient[] = [];
  const bursts = (): number => (sightings.unconfirmed().length > 0 ? 4 : found.length === 0 ? 2 : 1);
  const isOver = (): boolean => performance.now() - start >= bursts() * rapidSamplingMs;
  while (!signal.aborted && !isOver()) {
    const located = await locate();
    found = [...found, ...sightings.add(located, performance.now())].filter(
      (client) => !isConnectedToLeader(client, located.connectedToLeader),
    );
    await sleep(rapidSamplingPauseMs());
  }
  return found;
}
