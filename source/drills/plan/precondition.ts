/** Finds the "blockers" of a drill: the reasons why it cannot run now, such as an unhealthy system or an earlier fault. */
import { formatList, plural } from '../../base/format.ts';
import { isActionEntry } from '../../journal/journal-entry.ts';
import { membersOf, systemReportOf, systemsNeededForFailover } from '../../ledger/measured-systems.ts';
import type { DrillReason } from '../../model/drills/report.ts';
import { problemsOf, serverProblemsOf } from '../../model/finding.ts';
import { platformTitleOf } from '../../model/snapshot.ts';
import type { StackState } from '../../model/view.ts';
import { ambiguousClusterMessage } from '../../stack/clusters.ts';
import { makesMemberUnavailable } from '../../systems/contract/drills/fault-kinds.ts';
import type {
  Drill,
  DrillFacts,
  DrillPlan,
  DrillTarget,
  Fault,
  TargetSelector,
} from '../../systems/contract/drills/types.ts';
import { systemByName, systems, systemTitle } from '../../systems/systems.ts';
import { drillSupportBySystem } from '../drill-support.ts';
import { asPlatformFault, findRequestFault, needsContainer } from '../inject/request-faults.ts';
import { reasonIf } from '../judge/reasons.ts';
import { measureHint } from './applicability.ts';
import { faultOfferOf, isInjectedByCommand } from './offer.ts';
import { findRoleDefinition, systemOfMemberName } from './targets.ts';

/** The number of verdict reasons quoted per system. The rest are shown in the TUI anyway. */
const maxReasons = 2;

/**
 * Returns a reason, with a fix, for each unmet precondition. Empty if the drill can run. `breaks` are the faults of
 * `drill.breaks`, in the same order, with each target resolved to members.
 */
export function findUnmetPreconditions(
  drill: Drill,
  breaks: DrillPlan['breaks'],
  state: StackState,
  facts: DrillFacts,
): readonly DrillReason[] {
  if (facts.refusal) return [facts.refusal];

  const involved = involvedSystems(drill, breaks, state);
  const ambiguity = ambiguousClusterMessage(state.report, involved);
  const obstacles = involved.flatMap((system) => drillSupportBySystem.get(system)?.blockers?.(state) ?? []);
  const blockers = [
    ...reasonIf(
      state.snapshot.engine.state !== 'connected',
      'no-engine',
      `${platformTitleOf(state.snapshot.engine)} ${noEngineText}`,
    ),
    ...reasonIf(ambiguity !== null, 'precondition.ambiguous-cluster', ambiguity ?? ''),
    ...drill.breaks.flatMap(({ fault }) => permissionBlockers(fault, facts)),
    ...concurrentRunBlockers(facts),
    ...journalBlockers(facts),
    ...involved.flatMap((system) => verdictBlockers(system, state)),
    ...obstacles.map((text) => ({ code: 'precondition.failover-blocked', text })),
    ...candidateBlockers(drill, state),
    ...drill.breaks
      .filter((_, index) => breaks[index]?.targets.length === 0)
      .map(({ target }) => noTargetBlocker(target, state)),
    ...breaks.flatMap(({ fault, targets }) => targets.flatMap((target) => containerBlockers(target, fault, state))),
    ...toleranceBlockers(drill, breaks, state),
    ...(faultOfferOf(state).kinds.includes('delay') ? netemBlockers(drill, facts) : []),
  ];

  const blockersByText = new Map(blockers.map((blocker) => [blocker.text, blocker]));
  return [...blockersByText.values()];
}

const noEngineText = 'did not answer; wait until paws-top has reconnected';

/** Returns the systems that the drill targets or measures, and the systems that those need for a failover. */
export function involvedSystems(
  drill: Drill,
  breaks: DrillPlan['breaks'],
  { snapshot }: StackState,
): readonly string[] {
  const targeted = breaks.flatMap(({ targets }) => targets.map((target) => target.system));
  const needed = new Set(
    [...targeted, ...Object.keys(drill.expects)].flatMap((name) => systemsNeededForFailover(name, snapshot)),
  );
  return Object.keys(systems).filter((system) => needed.has(system) && membersOf(snapshot, system).length > 0);
}

function permissionBlockers(fault: Fault, { forbidden = {} }: DrillFacts): readonly DrillReason[] {
  const missing = forbidden[fault.kind];
  return reasonIf(missing !== undefined, 'precondition.not-permitted', missing ?? '');
}

function concurrentRunBlockers({ running: other }: DrillFacts): readonly DrillReason[] {
  if (other == null) return [];
  const activity = isActionEntry(other) ? 'changing the stack' : `running the drill ${other.drill}`;
  return [{ code: 'precondition.busy', text: `process ${other.pid} is ${activity}; wait for it to finish` }];
}

function journalBlockers({ journal: entries }: DrillFacts): readonly DrillReason[] {
  const subject = entries.length === 1 ? 'an earlier fault has' : `${entries.length} earlier faults have`;
  const text = `${subject} not been undone (${formatList(entries.map(({ what }) => what))}); run paws-top heal`;
  return reasonIf(entries.length > 0, 'precondition.unhealed-fault', text);
}

/** Blocks the drill if a system's verdict is not ok, even if one member merely failed to answer the latest poll. */
function verdictBlockers(system: string, { report }: StackState): readonly DrillReason[] {
  const level = systemReportOf(report, system)?.verdict ?? 'ok';
  const relevant = problemsOf(report.verdict).filter((reason) => [system, 'engine'].includes(reason.system));
  const serverProblems = serverProblemsOf(report.verdict);
  const areOnlyClientsFailing = relevant.length > 0 && !relevant.some((reason) => serverProblems.includes(reason));
  if (areOnlyClientsFailing) return [];

  const reasons = relevant.slice(0, maxReasons);
  const detail = reasons.length === 0 ? '' : ` (${reasons.map(({ text }) => text).join('; ')})`;
  const text = `${systemTitle(system)} is ${level === 'unknown' ? 'in an unknown state' : level}${detail}`;
  return reasonIf(level !== 'ok', 'precondition.unhealthy', `${text}; wait until it is healthy`);
}

/** Blocks a requested change of leader if the system can lose no member, since none could then take over. */
function candidateBlockers(drill: Drill, state: StackState): readonly DrillReason[] {
  return drill.breaks.flatMap(({ fault, target }) => {
    const system =
      typeof target === 'string' ? findRoleDefinition(target).system : systemOfMemberName(target.member, state);
    if (system === null || findRequestFault(fault.kind)?.request.movesLeader !== true) return [];
    const text = `${systemTitle(system)} has no failover candidate; start another member`;
    return reasonIf(computeFaultTolerance(system, state.report) === 0, 'precondition.no-candidate', text);
  });
}

function noTargetBlocker(target: TargetSelector, { report }: StackState): DrillReason {
  const code = 'precondition.no-target';
  if (typeof target !== 'string') return { code, text: `unknown member "${target.member}"` };
  const { role } = findRoleDefinition(target);
  return { code, text: role?.explainMissing?.(report) ?? role?.missingMessage ?? `unknown role "${target}"` };
}

function containerBlockers(target: DrillTarget, fault: Fault, state: StackState): readonly DrillReason[] {
  const { snapshot } = state;
  if (target.container === '') {
    const text = `${target.name} is known only by its address, and this fault requires its container engine; ${measureHint}`;
    return reasonIf(needsContainer(fault) && !isInjectedByCommand(fault, state), 'precondition.engine-required', text);
  }

  const container = snapshot.containers.find(({ name }) => name === target.container);
  const status = container === undefined || container.id === '' ? 'missing' : container.state;
  const text = `the container of ${target.name} is not running (${status}); start it`;
  return reasonIf(status !== 'running', 'precondition.container-not-running', text);
}

function toleranceBlockers(drill: Drill, breaks: DrillPlan['breaks'], { report }: StackState): readonly DrillReason[] {
  if (drill.beyondTolerance) return [];
  const removed = breaks
    .filter(({ fault }) => makesMemberUnavailable(asPlatformFault(fault)))
    .flatMap(({ targets }) => targets);

  const blockers: DrillReason[] = [];
  for (const system of Object.keys(systems)) {
    const { size } = new Set(removed.filter((target) => target.system === system).map(({ name }) => name));
    const canLose = computeFaultTolerance(system, report);
    if (canLose === null || size <= canLose) continue;

    const text =
      canLose === 0
        ? 'cannot tolerate losing a member now; add members, or bring back those that are down'
        : `can lose ${plural(canLose, 'member')} at once, but this drill takes down ${size}`;
    blockers.push({ code: 'precondition.beyond-tolerance', text: `${systemTitle(system)} ${text}` });
  }
  return blockers;
}

/** A delay fault needs the kernel's netem module. `netem` is null while the check for it is still running. */
function netemBlockers(drill: Drill, { netem }: DrillFacts): readonly DrillReason[] {
  if (netem === true || !drill.breaks.some(({ fault }) => fault.kind === 'delay')) return [];
  const unchecked = 'still checking whether the kernel can delay packets; try again in a moment';
  const absent = 'the kernel cannot delay packets; load the sch_netem module, or use network-loss or network-rate';
  if (netem === null) return [{ code: 'precondition.not-ready', text: unchecked }];
  return [{ code: 'precondition.no-netem', text: absent }];
}

/** Returns how many members a system can lose at once, or null if the system defines no tolerance. */
export function computeFaultTolerance(system: string, report: StackState['report']): number | null {
  const { canLose, canLoseAtBest } = systemByName(system) ?? {};
  const systemReport = systemReportOf(report, system);
  if (canLose === undefined) return null;
  return systemReport === null ? 0 : (canLoseAtBest?.(systemReport as never) ?? canLose(systemReport as never) ?? 0);
}
