import { list } from '../../base/format.ts';
import type { SystemName } from '../../base/topology.ts';
import { formatTimeLimit } from '../../drills/format-durations.ts';
import { findRequestFault } from '../../drills/requests.ts';
import { holdDownMs } from '../../systems/kit/drills/durations.ts';
import { faultName, isNetworkFault, makesUnavailable } from '../../systems/kit/drills/fault-kinds.ts';
import type { Drill, DrillPlan, DrillStage, DrillTarget, Fault } from '../../systems/kit/drills/types.ts';
import { systemByName, systemTitle } from '../../systems/systems.ts';

/** Formats a running timer in tenths of a second: `12.3 s`. */
export const formatTimer = (ms: number): string => `${(Math.max(0, ms) / 1000).toFixed(1)} s`;

/** The label shown during each stage of a drill. */
export const stageNames: Readonly<Record<DrillStage, string>> = {
  preparing: 'preparing',
  writing: 'writing before the fault',
  breaking: 'breaking it',
  recovering: 'recovering',
  healing: 'healing',
  reading: 'reading the writes back',
  done: 'done',
};

/** Returns one sentence per fault that describes exactly what it does to its targets. */
export const describeFaults = ({ breaks }: DrillPlan): readonly string[] =>
  breaks.filter(({ targets }) => targets.length > 0).map(({ fault, targets }) => faultSentence(fault, targets));

function faultSentence(fault: Fault, targets: readonly DrillTarget[]): string {
  const memberNames = list(targets.map(({ name }) => name));
  const containers = list(targets.map(({ container }) => container));
  const named =
    containers === memberNames
      ? memberNames
      : `${memberNames} (${targets.length === 1 ? 'container' : 'containers'} ${containers})`;
  switch (fault.kind) {
    case 'kill':
      return `Kills ${named} with SIGKILL.`;
    case 'stop':
      return `Stops ${named} in order, as docker stop does.`;
    case 'pause':
      return `Freezes ${named}: it runs no more, but its connections stay open.`;
    case 'restart':
      return `Restarts ${named}.`;
    case 'partition':
      return `Cuts ${named} off from ${fault.from === 'all' ? 'every other member of the stack' : `every member of ${list(fault.from.map(systemTitle))}`}; from this machine it can still be reached.`;
    case 'isolate':
      return `Takes ${named} off its networks: nobody reaches it.`;
    case 'delay':
      return `Delays what ${named} sends by ${fault.ms} ms, give or take ${fault.jitterMs} ms.`;
    case 'loss':
      return `Loses ${fault.percent} % of the packets of ${named}.`;
    case 'rate':
      return `Lets ${named} send no more than ${fault.kbit} kbit/s.`;
    default:
      return findRequestFault(fault.kind)?.request.does(named) ?? `Does ${fault.kind} to ${named}.`;
  }
}

/** Describes when the drill's faults are healed. */
export function describeHealing(drill: Drill, predictions: DrillPlan['predictions']): string {
  const { hold } = drill;
  if (hold === 'none') return 'Nothing has to be mended afterwards.';
  const when =
    hold === 'recovered'
      ? `as soon as writes go on, at the latest after ${Math.ceil(holdDownMs({ drill, predictions }) / 1000)} s`
      : `after ${formatTimeLimit(hold.ms)}`;
  return `Healed by itself ${when}, even if paws-top is killed meanwhile.`;
}

type ToleranceUsage = { readonly system: SystemName; readonly now: number; readonly taken: number };

/** For each affected system, returns how many more members it can lose now and how many the drill takes down. */
function toleranceLeft({ breaks, tolerance }: DrillPlan): readonly ToleranceUsage[] {
  const touched = new Map<SystemName, Set<string>>();
  for (const { fault, targets } of breaks) {
    for (const { system, name } of targets) {
      const taken = touched.get(system) ?? new Set();
      touched.set(system, makesUnavailable(fault) || fault.kind === 'crash' ? taken.add(name) : taken);
    }
  }
  return [...touched].flatMap(([system, { size }]) => {
    const now = tolerance[system];
    return now === undefined ? [] : [{ system, now, taken: size }];
  });
}

/** Formats the tolerance that remains during the drill, in the style of the header: `pg −0`. */
export const toleranceText = (plan: DrillPlan): string =>
  toleranceLeft(plan)
    .map(
      ({ system, now, taken }) => `${systemByName(system)?.short ?? system} ${taken > now ? '✖' : `−${now - taken}`}`,
    )
    .join('  ');

/** Describes the tolerance that remains during the drill, in one sentence per system. */
export const toleranceSentences = (plan: DrillPlan): readonly string[] =>
  toleranceLeft(plan).map(({ system, now, taken }) => {
    const before = `${systemTitle(system)} can lose ${now} more`;
    if (taken === 0) return `${before}, and this takes none`;
    if (taken <= now) return `${before}, and ${now - taken} while this lasts`;
    return `${before}, and this takes ${taken}: past that${plan.drill.beyondTolerance ? ' on purpose' : ''}`;
  });

/** Returns the system that a drill targets, or null if it targets several. */
export function drillTargetSystem({ breaks, drill }: DrillPlan): SystemName | null {
  const all = new Set([
    ...breaks.flatMap(({ targets }) => targets.map(({ system }) => system)),
    ...drill.breaks.flatMap(({ target }) => (typeof target === 'string' ? [target.split('.')[0] as SystemName] : [])),
  ]);
  const [only, ...others] = all;
  return only === undefined || others.length > 0 ? null : only;
}

/** Summarizes a plan's faults: `kill of patroni2`, `kill of etcd1, patroni2 and redis3`, `delay of 100 ms on patroni1`. */
export function summarizeFaults({ breaks }: DrillPlan): string {
  const byFault = new Map<string, string[]>();
  for (const { fault, targets } of breaks) {
    const prefix = `${faultName(fault)} ${isNetworkFault(fault) ? 'on' : 'of'}`;
    byFault.set(prefix, [...(byFault.get(prefix) ?? []), ...targets.map(({ name }) => name)]);
  }
  return [...byFault].map(([prefix, names]) => `${prefix} ${list(names)}`).join('; ');
}
