import { readFileSync } from 'node:fs';
import { availableParallelism, loadavg } from 'node:os';

/** So many for each processor, and whoever answers in a few ms usually takes a second. */
const crowded = 6;
/** A member that hangs is told in the end, however busy its machine is. */
const most = 5;
const lookEveryMs = 500;

/** A login to Postgres takes some seven round trips, and its question one: each so many ms of them is another usual deadline. */
const roundTripStepMs = 125;
/** The last few of each engine elsewhere: the shortest is the line's, the others were also the engine's. */
const roundTrips = new Map<string, readonly number[]>();

export function noteRoundTrip(address: string, ms: number): void {
  roundTrips.set(address, [...(roundTrips.get(address) ?? []).slice(-2), ms]);
}

const farthest = (): number => Math.max(0, ...[...roundTrips.values()].map((trips) => Math.min(...trips)));

/** How many times as long as here an answer may take from where the engine is. */
export const distance = (): number => Math.min(2 * most, 1 + machine.roundTripMs() / roundTripStepMs);

/** Who wants a processor, and how far away engines are; tests of what hangs have a machine of their own. */
export const machine = { running: runnable, roundTripMs: farthest };

let looked = { at: Number.NEGATIVE_INFINITY, patience: 1 };

/** How many times as long as usual an answer may take now: where many want the processor, or from far away, all that is well is late. */
export function patience(): number {
  const now = performance.now();
  if (now - looked.at > lookEveryMs)
    looked = { at: now, patience: patienceFor(machine.running(), availableParallelism()) };
  return looked.patience + distance() - 1;
}

export const patienceFor = (running: number, processors: number): number =>
  Math.min(most, Math.max(1, running / processors / crowded));

/** Of the last minute, and of now: `0.52 0.48 0.50 3/481 8285` (proc_loadavg(5)). Others than Linux tell the former only. */
function runnable(): number {
  const [minute = 0] = loadavg();
  if (process.platform !== 'linux') return minute;
  return Math.max(minute, Number(/ (\d+)\//.exec(readFileSync('/proc/loadavg', 'utf8'))?.[1] ?? 0));
}
