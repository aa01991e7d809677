import { formatList, plural } from '../../base/format.ts';
import type { SystemName } from '../../base/topology.ts';
import { findRequestFault } from '../../drills/inject/request-faults.ts';
import { describeAsFreeze } from '../../drills/plan/offer.ts';
import { formatTimeLimit } from '../../model/drills/format.ts';
import { maxFaultHoldMs } from '../../systems/contract/drills/durations.ts';
import {
  formatFault,
  isImitation,
  isNetworkDegradation,
  makesMemberUnavailable,
  traitsOf,
} from '../../systems/contract/drills/fault-kinds.ts';
import type { DrillPlan, DrillStage, DrillTarget, Fault } from '../../systems/contract/drills/types.ts';
import { systemByName, systemTitle } from '../../systems/systems.ts';
import { type Spans, titleSpans } from '../../text/spans.ts';

export const drillStageLabels: Readonly<Record<DrillStage, string>> = {
  preparing: 'preparing',
  writing: 'starting test writes',
  breaking: 'injecting the fault',
  recovering: 'recovering',
  healing: 'healing',
  reading: 'checking for data loss',
  done: 'done',
};

/**
 * Returns one sentence per fault that describes exactly what it does to its targets. `isKillAFreeze` means that the
 * platform cannot keep a killed container down, and freezes it instead.
 */
export const describeFaults = ({ breaks, isKillAFreeze }: DrillPlan): readonly string[] =>
  breaks
    .filter(({ targets }) => targets.length > 0)
    .map(({ fault, targets }) => faultSentence(fault, targets))
    .map((sentence) => (isKillAFreeze ? describeAsFreeze(sentence) : sentence));

function faultSentence(fault: Fault, targets: readonly DrillTarget[]): string {
  const memberNames = formatList(targets.map(({ name }) => name));
  const containers = targets.map(({ container }) => container).filter(Boolean);
  const noun = containers.length === 1 ? 'container' : 'containers';
  const isNameEnough = containers.length === 0 || formatList(containers) === memberNames;
  const subject = isNameEnough ? memberNames : `${memberNames} (${noun} ${formatList(containers)})`;
  // Many kinds of fault have a fixed sentence, in which `{}` stands for the targets.
  const sentence = traitsOf(fault)?.sentence;
  if (sentence !== undefined) return sentence.replace('{}', () => subject);

  switch (fault.kind) {
    case 'partition': {
      const peers = fault.from === 'all' ? 'other' : formatList(fault.from.map(systemTitle));
      return `Partitions ${subject} from all ${peers} members; connections from this host still work.`;
    }
    case 'delay':
      return `Delays outgoing packets from ${subject} by ${fault.ms} ms, with ${fault.jitterMs} ms of jitter.`;
    case 'loss':
      return `Drops ${fault.percent} % of the packets sent by ${subject}.`;
    case 'rate':
      return `Limits outgoing traffic from ${subject} to ${fault.kbit} kbit/s.`;
    default:
      return (
        findRequestFault(fault.kind)?.request.describe(subject) ?? `Applies the fault "${fault.kind}" to ${subject}.`
      );
  }
}

export function describeHealing({ drill, predictions, maxAppWaitMs = 0 }: DrillPlan): string {
  const { hold } = drill;
  if (hold === 'none') return 'This drill leaves no fault to heal.';
  if (drill.isHeldByUser) {
    const limit = plural(maxFaultHoldMs({ drill, predictions }) / 60_000, 'minute');
    return `Press H to release it. It is also undone after ${limit}, or if paws-top quits or is killed.`;
  }

  const maxHoldMs = maxFaultHoldMs({ drill, predictions }) + maxAppWaitMs;
  const recovery = isImitation(drill) || maxAppWaitMs > 0 ? 'the application recovers' : 'writes resume';
  const when =
    hold === 'recovered'
      ? `when ${recovery} or after ${Math.ceil(maxHoldMs / 1000)} s at most`
      : `after ${formatTimeLimit(hold.ms)}`;
  return `Heals automatically ${when}, even if paws-top is killed.`;
}

type ToleranceUsage = { readonly system: SystemName; readonly canLose: number; readonly takenDown: number };

/** For each affected system, returns how many more members it can lose now and how many the drill takes down. */
function listToleranceUsage({ breaks, tolerance }: DrillPlan): readonly ToleranceUsage[] {
  const downBySystem = new Map<SystemName, Set<string>>();
  for (const { fault, targets } of breaks) {
    for (const { system, name } of targets) {
      const names = downBySystem.get(system) ?? new Set();
      if (makesMemberUnavailable(fault) || fault.kind === 'crash') names.add(name);
      downBySystem.set(system, names);
    }
  }

  const usage: ToleranceUsage[] = [];
  for (const [system, names] of downBySystem) {
    const canLose = tolerance[system];
    if (canLose !== undefined) usage.push({ system, canLose, takenDown: names.size });
  }
  return usage;
}

/** Formats the tolerance that remains during the drill, for the CAN LOSE column: `etcd 0  pg 1`. */
export function formatToleranceDuringDrill(plan: DrillPlan): string {
  const parts = listToleranceUsage(plan).map(({ system, canLose, takenDown }) => {
    const title = systemByName(system)?.shortTitle ?? system;
    const remaining = takenDown > canLose ? '✖' : canLose - takenDown;
    return `${title} ${remaining}`;
  });
  return parts.join('  ') || '–';
}

/** Describes the tolerance that remains during the drill, in one sentence per system. */
export const describeToleranceDuringDrill = (plan: DrillPlan): readonly string[] =>
  listToleranceUsage(plan).map(({ system, canLose, takenDown }) => {
    const before = `${systemTitle(system)} can lose ${plural(canLose, 'member')}`;
    if (takenDown === 0) return `${before}; this drill takes none down`;
    if (takenDown <= canLose) return `${before}; this drill takes down ${takenDown}`;
    return `${before}, but this drill ${plan.drill.beyondTolerance ? 'deliberately ' : ''}takes down ${takenDown}`;
  });

/** Returns the system that a drill targets, or null if it targets several. */
export function drillTargetSystem({ breaks, drill }: DrillPlan): SystemName | null {
  // `breaks` are the faults. Those of the plan list the members that were found, which may be none. Those of the drill
  // have selectors such as `patroni.leader`, which always name the system.
  const all = new Set([
    ...breaks.flatMap(({ targets }) => targets.map(({ system }) => system)),
    ...drill.breaks
      .map(({ target }) => target)
      .filter((target) => typeof target === 'string')
      .map((target) => target.split('.')[0] as SystemName),
  ]);
  const [only, ...others] = all;
  return only === undefined || others.length > 0 ? null : only;
}

/** Summarizes a plan's faults: `kill of patroni2`, `kill of etcd1, patroni2 and redis3`, `delay of 100 ms on patroni1`. */
export function summarizeFaults({ breaks }: DrillPlan): string {
  const byFault = new Map<string, string[]>();
  for (const { fault, targets } of breaks) {
    const prefix = `${formatFault(fault)} ${isNetworkDegradation(fault) ? 'on' : 'of'}`;
    byFault.set(prefix, [...(byFault.get(prefix) ?? []), ...targets.map(({ name }) => name)]);
  }
  return [...byFault].map(([prefix, names]) => `${prefix} ${formatList(names)}`).join('; ');
}

export const drillName = ({ drill }: DrillPlan): string => drill.title ?? drill.label;

export const drillHeading = (plan: DrillPlan): Spans => titleSpans(drillName(plan), plan.drill.id);
