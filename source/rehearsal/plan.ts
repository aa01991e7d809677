/**
 * Lists the cuts, faults and races that `--only` selects. A cut or a race acts at a *point*, which is a moment at one
 * of the request's statements (points.ts). A fault acts on all connections of one relay.
 */
import { relayFaults } from '../model/drills/rehearsal.ts';
import { type CutContext, runCutTrial } from './cut-trial.ts';
import { runFaultTrial } from './fault-trial.ts';
import { type CutPoint, isPointNamed, listRacePoints, selectPoints } from './points.ts';
import { runRaceTrial } from './race-trial.ts';
import type { PlannedTrial, Rehearsal } from './state.ts';

const isNamed = ({ subject, point }: PlannedTrial, name: string): boolean =>
  point === undefined ? name === subject.id || name === subject.kind : isPointNamed(point, name);

export function planTrials(rehearsal: Rehearsal) {
  const { path, only, hasRaces } = rehearsal;
  const points = path?.points ?? [];
  const cuts = planAtPoints(rehearsal, points, runCutTrial);
  const races = hasRaces ? planAtPoints(rehearsal, listRacePoints(points), runRaceTrial) : [];
  const faults = planFaults(rehearsal).filter(
    (trial) => only.length === 0 || only.some((name) => isNamed(trial, name)),
  );
  const all = [...cuts, ...faults, ...races];
  return { cuts, faults, races, all, unmatched: only.filter((name) => !all.some((trial) => isNamed(trial, name))) };
}

/** Returns null if there is no write to cut, or until its statements (`path`) have been learned. */
export function findCutContext(rehearsal: Rehearsal): CutContext | null {
  const { path, writes } = rehearsal;
  return path === null || writes === null ? null : { ...rehearsal, writes, expectation: path.expectation };
}

function planAtPoints(rehearsal: Rehearsal, points: readonly CutPoint[], run: typeof runCutTrial): PlannedTrial[] {
  const context = findCutContext(rehearsal);
  if (context === null) return [];
  return selectPoints(points, rehearsal.only).map((point) => ({
    subject: point.subject,
    point,
    run: () => run(context, point.trigger),
  }));
}

/** Servers fail over separately, so each relay that the application uses gets each fault in a trial of its own. */
function planFaults(rehearsal: Rehearsal): PlannedTrial[] {
  const { relays, unused, launcher } = rehearsal;
  const planned: PlannedTrial[] = [];
  // Without a launcher, the write is a command that connects by itself, and keeps no connection open for a fault.
  if (launcher === null) return planned;
  for (const relay of relays.filter((candidate) => !unused.includes(candidate))) {
    const { system } = relay;
    const position = relays.filter((other) => other.system === system).indexOf(relay) + 1;
    const name = position === 1 ? system : `${system}-${position}`;
    for (const kind of relayFaults)
      planned.push({
        subject: { id: `${name}:${kind}`, system, kind },
        run: () => runFaultTrial(rehearsal, relay, kind),
      });
  }
  return planned;
}
