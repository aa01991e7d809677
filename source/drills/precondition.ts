import { list, plural } from '../base/format.ts';
import { ambiguousClusterMessage } from '../stack/clusters.ts';
import type { Reason } from '../stack/report.ts';
import { makesUnavailable } from '../systems/kit/drills/fault-kinds.ts';
import type { Drill, DrillFacts, DrillPlan, StackState } from '../systems/kit/drills/types.ts';
import { systemByName, systems, systemTitle } from '../systems/systems.ts';
import { drillSupportBySystem } from './breakables.ts';
import { isCrossHostMemberPartition } from './host-partition.ts';
import { membersOf, systemReportOf, systemsNeededForFailover } from './measured.ts';
import { findRequestFault } from './requests.ts';
import { roleOf, systemOf } from './targets.ts';

/** The number of verdict reasons quoted per system. The rest are shown in the TUI anyway. */
const maxReasons = 2;

/** Returns a message, with a remedy, for each unmet precondition. Empty if the drill can run. */
export function findUnmetPreconditions(
  drill: Drill,
  breaks: DrillPlan['breaks'],
  state: StackState,
  facts: DrillFacts,
): readonly string[] {
  const concerned = systemsOf(drill, breaks, state);
  const blockers = [
    ...engineBlockers(state),
    ...[ambiguousClusterMessage(state.report, concerned)].filter((why) => why !== null),
    ...concurrentRunBlockers(facts),
    ...journalBlockers(facts),
    ...concerned.flatMap((system) => verdictBlockers(system, state)),
    ...concerned.flatMap((system) => drillSupportBySystem.get(system)?.obstacles?.(state) ?? []),
    ...candidateBlockers(drill, state),
    ...breaks.flatMap(({ targets }, index) => (targets.length > 0 ? [] : noTargetBlockers(drill, index))),
    ...breaks.flatMap(({ fault, targets }) =>
      targets.flatMap((target) => containerBlockers(target, fault.kind, state)),
    ),
    ...toleranceBlockers(drill, breaks, state),
    ...netemBlockers(drill, facts),
    ...(isCrossHostMemberPartition(drill, state)
      ? ['on several hosts a partition takes a whole host: use host-cut:HOST']
      : []),
  ];
  return [...new Set(blockers)];
}

/** Returns the systems involved: those that get a fault, are measured, or are needed for their failover. */
function systemsOf(drill: Drill, breaks: DrillPlan['breaks'], { snapshot }: StackState): readonly string[] {
  const direct = [
    ...breaks.flatMap(({ targets }) => targets.map((target) => target.system)),
    ...Object.keys(drill.expects),
  ];
  const all = new Set(direct.flatMap(systemsNeededForFailover));
  return Object.keys(systems).filter((system) => all.has(system) && membersOf(snapshot, system).length > 0);
}

function engineBlockers({ snapshot }: StackState): readonly string[] {
  if (snapshot.engine.state === 'connected') return [];
  return ['the container engine does not answer: wait until it is connected again'];
}

function concurrentRunBlockers({ running: other }: DrillFacts): readonly string[] {
  if (other == null) return [];
  const doing = other.drill === 'action' ? 'changing the stack' : `running the drill ${other.drill}`;
  return [`process ${other.pid} is ${doing}: wait until it is done`];
}

function journalBlockers({ journal: entries }: DrillFacts): readonly string[] {
  if (entries.length === 0) return [];
  const what = list(entries.map((entry) => entry.what));
  return [
    entries.length === 1
      ? `a fault is still in the journal (${what}): run paws-top heal`
      : `${entries.length} faults are still in the journal (${what}): run paws-top heal`,
  ];
}

/** Blocks the drill if a system's verdict is not ok. One member missing the latest poll is enough for that. */
function verdictBlockers(system: string, { report }: StackState): readonly string[] {
  const level = systemReportOf(report, system)?.verdict ?? 'ok';
  if (level === 'ok') return [];
  const reasons = report.verdict.reasons.filter((reason) => concerns(reason, system)).slice(0, maxReasons);
  const why = reasons.length === 0 ? '' : ` (${reasons.map((reason) => reason.text).join('; ')})`;
  return [`${systemTitle(system)} is ${level === 'unknown' ? 'not known to be ok' : level}${why}: wait until it is ok`];
}

const concerns = (reason: Reason, system: string): boolean => reason.system === system || reason.system === 'engine';

/** A switchover needs a failover candidate. */
function candidateBlockers(drill: Drill, state: StackState): readonly string[] {
  return drill.breaks.flatMap(({ fault, target }) => {
    const system = typeof target === 'string' ? roleOf(target).system : systemOf(target.member, state);
    if (
      system === null ||
      findRequestFault(fault.kind)?.request.handsOver !== true ||
      faultToleranceOf(system, state.report) !== 0
    )
      return [];
    return [`no ${systemTitle(system)} member is there to take over: start another one`];
  });
}

/** Returns the message for a selector that matches no member. */
function noTargetBlockers(drill: Drill, index: number): readonly string[] {
  const target = drill.breaks[index]?.target;
  if (target === undefined) return [];
  if (typeof target !== 'string') return [`no member is called ${target.member}`];
  return [roleOf(target).role?.missing ?? `nobody is called ${target}`];
}

function containerBlockers(
  target: DrillPlan['breaks'][number]['targets'][number],
  fault: DrillPlan['breaks'][number]['fault']['kind'],
  { snapshot }: StackState,
): readonly string[] {
  if (target.container === '') {
    const request = findRequestFault(fault)?.request;
    return request !== undefined && request.dated !== 'engine'
      ? []
      : [`${target.name} is known by its address alone: this needs the engine that its container runs on`];
  }
  const container = snapshot.containers.find((one) => one.name === target.container);
  if (container === undefined || container.id === '') return [`the container of ${target.name} is not there: start it`];
  if (container.state !== 'running') return [`the container of ${target.name} is ${container.state}: start it`];
  return [];
}

function toleranceBlockers(drill: Drill, breaks: DrillPlan['breaks'], { report }: StackState): readonly string[] {
  if (drill.beyondTolerance) return [];
  return Object.keys(systems).flatMap((system) => {
    const names = breaks
      .filter(({ fault }) => makesUnavailable(fault))
      .flatMap(({ targets }) => targets.filter((target) => target.system === system).map((target) => target.name));
    const removedCount = new Set(names).size;
    const canLose = faultToleranceOf(system, report);
    if (canLose === null || removedCount <= canLose) return [];
    return [
      canLose === 0
        ? `${systemTitle(system)} cannot lose a member now: it needs more of them, or all of them back`
        : `${systemTitle(system)} can lose ${plural(canLose, 'member')} at once, and this takes ${removedCount}`,
    ];
  });
}

function netemBlockers(drill: Drill, { netem: has }: DrillFacts): readonly string[] {
  if (has === true || !drill.breaks.some(({ fault }) => fault.kind === 'delay')) return [];
  return has === null
    ? ['whether this kernel can delay packets has not been found out yet: try again in a moment']
    : ['this kernel cannot delay packets: load its module sch_netem, or use network-loss or network-rate'];
}

/** Returns how many members a system can lose at once, or null if the system defines no tolerance. */
export function faultToleranceOf(system: string, report: StackState['report']): number | null {
  const canLose = systemByName(system)?.canLose;
  const part = systemReportOf(report, system);
  if (canLose === undefined) return null;
  return part === null ? 0 : canLose(part as never);
}
