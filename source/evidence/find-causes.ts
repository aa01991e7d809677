/** Asks the doctor of each system that is in trouble for the cause. For a healthy stack, it loads and reads nothing. */

import { sanitizeLine } from '../base/format.ts';
import type { SystemName } from '../base/topology.ts';
import type { FoundCause } from '../model/evidence.ts';
import { type Finding, problemsOf } from '../model/finding.ts';
import { clusterAround } from '../stack/causes/place.ts';
import type { CauseContext, CauseSearch } from '../systems/contract/diagnosis/cause-search.ts';
import { isResponding, listRunningMembers } from '../systems/contract/diagnosis/examined-members.ts';
import { probeTimeoutMs } from '../systems/contract/diagnosis/inspection.ts';
import { systemByName } from '../systems/systems.ts';
import { createNetworkSearch } from './lost-networks.ts';

type Context = Omit<CauseContext, 'problems' | 'memberNames' | 'running' | 'coordinators'>;

/** A search that fails is listed in `context.unchecked`, and does not affect the others. */
export async function findCauses(context: Context): Promise<readonly FoundCause[]> {
  const causes = await Promise.all([...context.inspections.keys()].map((system) => searchSystem(system, context)));
  return causes.flat();
}

async function searchSystem(system: SystemName, context: Context): Promise<readonly FoundCause[]> {
  const unexplained = problemsOf(context.report.verdict).filter(
    (finding) => finding.system === system && finding.cause === undefined,
  );
  if (unexplained.length === 0) return [];

  const { causeSearches = [] } = (await systemByName(system)?.doctor?.()) ?? {};
  const problemsByCluster = [...Map.groupBy(unexplained, ({ cluster }) => cluster).values()];
  const searches = problemsByCluster.flatMap((problems) =>
    [createNetworkSearch(system), ...causeSearches].map((search) => searchCluster(system, search, problems, context)),
  );
  return (await Promise.all(searches)).flat();
}

async function searchCluster(
  system: SystemName,
  { what, explains, find }: CauseSearch,
  unexplained: readonly Finding[],
  context: Context,
): Promise<readonly FoundCause[]> {
  const problems = unexplained.filter(({ code }) => explains.includes(code));
  const [first] = problems;
  if (first === undefined) return [];

  const around = clusterAround(first, context.snapshot);
  const listRunning = (members: typeof around.cluster) =>
    members.flatMap(([memberSystem, { name }]) =>
      listRunningMembers(memberSystem, context).filter(({ access }) => access.member.name === name),
    );
  const clusterContext = {
    ...context,
    problems,
    memberNames: around.cluster.map(([, { name }]) => name),
    running: listRunning(around.cluster),
    coordinators: listRunning(around.coordinators).filter((member) => isResponding(member, context)),
  };

  const causes = await context.unchecked.attempt(what, () => find(clusterContext), probeTimeoutMs);
  return (causes ?? []).map(({ text, evidence = [], fix, ...cause }) => ({
    ...cause,
    system,
    ...(first.cluster !== undefined && { cluster: first.cluster }),
    explains,
    text: sanitizeLine(text),
    evidence: evidence.map((line) => sanitizeLine(line)),
    ...(fix !== undefined && { fix: fix.replace(/[^\n]+/g, (line) => sanitizeLine(line)) }),
  }));
}
