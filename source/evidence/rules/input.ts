/** Builds what a rule sees of the stack. */
import type { SystemName } from '../../base/topology.ts';
import type { ProbedMember } from '../../model/by-system.ts';
import type { Report } from '../../model/report.ts';
import type { StackState } from '../../model/view.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { clustersIn } from '../../stack/clusters.ts';
import { findDetails, hasAnswered, isRunning } from '../../systems/contract/diagnosis/examined-members.ts';
import type { ReadFact } from '../../systems/contract/diagnosis/facts.ts';
import type { InspectionContext } from '../../systems/contract/diagnosis/inspection.ts';
import type { RuleInput, Subject } from '../../systems/contract/diagnosis/rule.ts';

type Stack = StackState & { readonly containers: readonly ContainerDetails[] };

/**
 * Returns a test for whether polling has already found a problem of a member, which is then not probed. A member that
 * answers the poll with an error is probed all the same, to show what that error means for clients.
 */
export function createKnownProblemCheck({ verdict, clusters }: Report): InspectionContext['hasKnownProblem'] {
  return (system, member) =>
    verdict.reasons.some((reason) => {
      if (reason.system !== system || reason.level === 'ok') return false;
      if (reason.member === member) return reason.code !== `${system}.member-error`;

      const cluster = clusters?.find((other) => other.system === system && other.name === reason.cluster);
      if (cluster !== undefined && !cluster.members.some(({ name }) => name === member)) return false;

      // A problem of the whole cluster counts for every member, unless the cluster is only degraded.
      const isClusterWide = !reason.member;
      return isClusterWide && reason.level !== 'degraded';
    });
}

export function listSubjects<S extends SystemName>(system: S, { snapshot, report, containers }: Stack): Subject<S>[] {
  const hasKnownProblem = createKnownProblemCheck(report);
  const members: readonly ProbedMember<unknown>[] = snapshot[system] ?? [];
  return members.map((polled) => {
    const { name, reading } = polled;
    const details = findDetails(polled, containers);
    const isResponding = isRunning(polled, details) && hasAnswered(polled);
    return {
      system,
      name,
      details,
      polled,
      status: reading.status === 'ok' || reading.status === 'stale' ? reading.value : null,
      isRunning: isRunning(polled, details),
      isResponding,
      isHealthy: isResponding && !hasKnownProblem(system, name),
    } as Subject<S>;
  });
}

export function toRuleInput<S extends SystemName>(
  system: S,
  stack: Stack & Pick<RuleInput, 'platform'>,
  read: ReadFact,
): RuleInput<S> {
  const { snapshot, report, platform } = stack;
  return {
    snapshot,
    report,
    platform,
    members: listSubjects(system, stack),
    coordinators: [],
    problems: [],
    membersOf: (name) => listSubjects(name, stack),
    clustersOf: (name) => clustersIn(report, name).map((cluster) => cluster.report),
    read,
    readEach: (fact, members) =>
      members.flatMap((member) => {
        const value = member.isResponding ? read(fact, member) : null;
        return value == null ? [] : [{ ...member, value }];
      }),
  };
}
