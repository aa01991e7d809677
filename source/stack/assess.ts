/**
 * Turns a snapshot into a report, in three steps: it assesses each cluster of each system, adds the findings about the
 * engine, the containers and the project, and then explains the findings with their causes and evidence.
 */

import { toErrorFields } from '../base/errors.ts';
import { sanitizeLine } from '../base/format.ts';
import { findWorstLevel } from '../base/levels.ts';
import type { SystemName as Name } from '../base/topology.ts';
import type { ProbedMember, ReportsBySystem } from '../model/by-system.ts';
import type { Finding } from '../model/finding.ts';
import { conditionOf } from '../model/finding.ts';
import { createReason, findRefusal, isSameFinding } from '../model/member-reasons.ts';
import { tunnelFailedCode } from '../model/presence.ts';
import type { ClusterReport, Report } from '../model/report.ts';
import type { Snapshot, UnhealedFault } from '../model/snapshot.ts';
import { buildRecordBySystem, splitIntoClusters, systemNames } from '../systems/by-system.ts';
import type { Cluster } from '../systems/contract/clusters.ts';
import type { DependencyAssessments, System, SystemAssessment } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';
import { withIgnoredSettings, withServerRestart, withStalledStart, withUnusualFacts } from './causes/explanations.ts';
import { linkFindings } from './causes/link.ts';
import {
  assessContainers,
  listOneOffRows,
  withUninspectedAsUnreachable,
  withUninspectedReasons,
} from './container-rules.ts';
import { withNetworkFindings } from './cut-off-members.ts';
import { addHostRows, unreachableHostReasons } from './hosts.ts';
import { orchestratorReasons } from './orchestrator.ts';
import { attributeToStop, describeProject, listOutdatedJobNotes, listProjectNotes } from './project-rules.ts';
import { withLocatedSettings, withServiceName } from './setting-advice.ts';
import { strandedClientReasons } from './stranded.ts';
import { acceptFindings, isSnapshotStale, overallVerdict } from './verdict.ts';

/** Builds a report with the table rows and all verdicts. The function is pure: it uses `snapshot.at` as the time. */
export function assessSnapshot(snapshot: Snapshot): Report {
  const containers = assessContainers(snapshot);
  // If paws-top alone cannot reach a member, the rules of its system must not take that member for down.
  const withRefusals = withRefusalsAsUnreachable(snapshot);
  const clustersBySystem = assessSystems(withUninspectedAsUnreachable(withRefusals));
  const systemReasons = [...clustersBySystem.values()].flatMap(collectReasons);
  const { engine } = snapshot;
  // The report shows the last inspection's evidence without these four parts, which become findings and rows instead.
  // The rest has an `at` only if an inspection has run.
  const {
    reasons: evidenceReasons = [],
    causes: _,
    services: _services,
    refusals: _refusals,
    ...evidence
  } = snapshot.evidence ?? {};
  const isStale = isSnapshotStale(snapshot);
  const project = describeProject(snapshot);

  // A system's own key in the report holds its first cluster. If it has several, `clusters` lists them all.
  const multiClusterSystems = [...clustersBySystem].filter(([, clusters]) => clusters.length > 1);
  const clusterReports: ClusterReport[] = [];
  for (const [system, clusters] of multiClusterSystems) {
    for (const { name, assessment } of clusters) {
      const report = withUnknownIfStale(assessment, isStale);
      if (report !== null) clusterReports.push({ system, name, ...report } as ClusterReport);
    }
  }

  const draft: Report = {
    schema: 1,
    at: new Date(snapshot.at).toISOString(),
    stack: snapshot.stack,
    profile: snapshot.profile,
    verdict: { level: 'unknown', reasons: [] }, // replaced below, because some reasons depend on the rest
    engine: { state: engine.state, version: engine.version, ...toErrorFields(engine.problem) },
    containers: containers.rows,
    ...(snapshot.oneOffs && { oneOffs: listOneOffRows(snapshot) }),
    ...(project && { project }),
    ...(snapshot.stranded === undefined ? {} : { stranded: snapshot.stranded }),
    ...(snapshot.unhealed === undefined ? {} : { unhealed: snapshot.unhealed.map(withErrorCode) }),
    ...('at' in evidence ? { evidence: { ...evidence, unchecked: listUnchecked(snapshot) } } : {}),
    ...(multiClusterSystems.length === 0 ? {} : { clusters: clusterReports }),
    ...buildRecordBySystem<ReportsBySystem>((name) =>
      withUnknownIfStale(clustersBySystem.get(name)?.[0]?.assessment, isStale),
    ),
  };

  const allReasons = [
    ...internalErrorReasons(snapshot),
    ...unreachableHostReasons(snapshot),
    ...orchestratorReasons(snapshot, draft),
    ...systemReasons.map((reason) => withOverdueRemark(reason, snapshot)),
    // The inspection's reasons about members are already among the `systemReasons`.
    ...evidenceReasons.filter(({ system }) => system === 'engine' || system === 'containers'),
    ...containers.reasons,
    ...strandedClientReasons(snapshot),
    ...unhealedReasons(snapshot),
    ...(snapshot.watch?.reasons ?? []),
    ...listProjectNotes(snapshot),
    ...listOutdatedJobNotes(containers.rows, snapshot),
  ];
  const verdict = overallVerdict(snapshot, withUninspectedReasons(allReasons, snapshot));
  const explained = explainFindings(verdict.reasons, snapshot, draft);
  return addHostRows({ ...draft, verdict: { ...verdict, reasons: explained } }, snapshot);
}

/** Links the findings to their causes, and adds evidence and more exact fixes. The verdict's level stays the same. */
function explainFindings(findings: readonly Finding[], snapshot: Snapshot, report: Report): readonly Finding[] {
  const linked = linkFindings(findings, snapshot, report).map((finding) => {
    const withRestart = withServerRestart(withStalledStart(finding, snapshot), snapshot);
    const withAdaptedFix = withLocatedSettings(withServiceName(withRestart, snapshot), snapshot);
    return withUnusualFacts(withAdaptedFix, snapshot);
  });
  const withSettingFixes = withIgnoredSettings(linked, snapshot);
  return attributeToStop(withSettingFixes, snapshot);
}

/** Lists what could not be checked: by the test writes, by the inspection, and in the project's files. */
function listUnchecked({ evidence, project, forbiddenWrites = [] }: Snapshot): readonly string[] {
  const writes = forbiddenWrites.map(({ member, why }) => sanitizeLine(`whether ${member} accepts writes: ${why}`));
  return [...writes.sort(), ...(evidence?.unchecked ?? []), ...(project?.unchecked ? [project.unchecked] : [])];
}

/** Marks a member as unreachable, and not as down, if it refuses paws-top's connections while it serves its clients. */
function withRefusalsAsUnreachable(snapshot: Snapshot): Snapshot {
  if (snapshot.evidence?.refusals === undefined) return snapshot;

  function reinterpret(member: ProbedMember<unknown>): ProbedMember<unknown> {
    const { problem } = member.reading;
    if (problem?.kind !== 'refused' || findRefusal(snapshot.evidence, member.name)?.listens !== 'for-others')
      return member;
    const message = `${problem.message}, although its clients are connected`;
    const unreachable = { ...problem, kind: 'unreachable', code: 'unreachable', message } as const;
    return { ...member, reading: { ...member.reading, problem: unreachable } };
  }

  const present = systemNames.filter((name) => snapshot[name]);
  return { ...snapshot, ...Object.fromEntries(present.map((name) => [name, snapshot[name]?.map(reinterpret)])) };
}

const tunnelFix = 'Check the engine or the API server, and any proxy in front of it; paws-top keeps trying.';

/** Gives a member whose tunnel fails the level `unknown`, because that says nothing about the member. */
function withTunnelFindings(assessment: SystemAssessment): SystemAssessment {
  const { report } = assessment;
  const affected = report.members.filter(({ code }) => code === tunnelFailedCode);
  if (affected.length === 0) return assessment;

  function reinterpret(finding: Finding): Finding {
    const row = affected.find(({ name }) => name === finding.member);
    if (row === undefined || conditionOf(finding.code) !== 'member-unreachable') return finding;
    const text = sanitizeLine(`${row.name} cannot be checked: ${row.error}`);
    return createReason(finding.code, 'unknown', row.name, text, tunnelFix);
  }

  const reasons = assessment.reasons.map(reinterpret);
  const verdict = report.verdict === 'degraded' ? findWorstLevel(reasons) : report.verdict;
  return { ...assessment, reasons, report: { ...report, verdict } };
}

function collectReasons(clusters: readonly AssessedCluster[]): readonly Finding[] {
  if (clusters.length < 2) return clusters[0]?.assessment?.reasons ?? [];
  return clusters.flatMap(({ name, assessment }) => tagReasonsWithCluster(name, assessment));
}

const internalErrorReasons = ({ internalErrors = [] }: Snapshot): readonly Finding[] =>
  internalErrors.map((text) => createReason('engine.internal-error', 'unknown', null, text));

const unhealedReasons = ({ unhealed = [] }: Snapshot): readonly Finding[] =>
  unhealed.map(({ what, error }) => {
    const cause = error === undefined ? '' : ` (${error})`;
    const text = `not undone: ${what}${cause}; run paws-top heal`;
    return createReason('containers.unhealed', 'degraded', null, sanitizeLine(text));
  });

/** Gives a general code to a failed undo that has none, so that each error in the JSON output has a code. */
const withErrorCode = (fault: UnhealedFault): UnhealedFault =>
  fault.error === undefined ? fault : { ...fault, code: fault.code ?? 'precondition.undo-failed' };

type AssessedCluster = { readonly name: string; readonly assessment: SystemAssessment | null };

/** Assesses the systems in list order. A system's dependencies are assessed first, from the same cluster's snapshot. */
function assessSystems(snapshot: Snapshot): ReadonlyMap<Name, readonly AssessedCluster[]> {
  // Each cluster has a snapshot that is narrowed to its members. That snapshot is the key of this cache, so that a
  // system on which several others depend is assessed only once.
  const assessed = new Map<Snapshot, Map<Name, SystemAssessment | null>>();
  const clustersOf = (name: Name): readonly Cluster[] => splitIntoClusters(snapshot, name);

  const assess = (name: Name, clusterSnapshot: Snapshot): SystemAssessment | null => {
    const assessments = assessed.get(clusterSnapshot) ?? new Map<Name, SystemAssessment | null>();
    assessed.set(clusterSnapshot, assessments);
    const cached = assessments.get(name);
    if (cached !== undefined) return cached;

    const system: System = systems[name];
    // A system without clusters of its own, such as a proxy, may depend on all clusters of another system.
    const assessDependency = (other: Name) =>
      system.clusters === undefined ? assessAllClusters(other) : assess(other, clusterSnapshot);
    const dependencies = Object.fromEntries((system.dependsOn ?? []).map((other) => [other, assessDependency(other)]));
    const polled = system.assess(clusterSnapshot, dependencies as DependencyAssessments, snapshot);
    const assessment = polled && completeAssessment(name, polled, clusterSnapshot, snapshot);
    assessments.set(name, assessment);
    return assessment;
  };

  /** Returns the first cluster's assessment, with the reports of the remaining clusters in `others`. */
  const assessAllClusters = (name: Name): SystemAssessment | null => {
    const [first = null, ...others] = clustersOf(name).map((cluster) => assess(name, cluster.snapshot));
    if (first === null || others.length === 0) return first;
    return { ...first, others: others.flatMap((assessment) => assessment?.report ?? []) };
  };

  const assessEachCluster = (name: Name): readonly AssessedCluster[] =>
    clustersOf(name).map((cluster) => ({ name: cluster.name, assessment: assess(name, cluster.snapshot) }));
  return new Map(systemNames.map((name) => [name, assessEachCluster(name)]));
}

/** Adds to a system's own assessment what applies to every system: tunnels, networks, evidence and accepted codes. */
function completeAssessment(
  name: Name,
  polled: SystemAssessment,
  clusterSnapshot: Snapshot,
  snapshot: Snapshot,
): SystemAssessment {
  const withTunnels = withTunnelFindings(polled);
  const withNetworks = withNetworkFindings(name, withTunnels, snapshot);
  const inspected = withEvidence(name, withNetworks, clusterSnapshot);
  return withAcceptedAsNotes(inspected, snapshot);
}

/** Adds the last inspection's reasons about a cluster's running members. If clients cannot write, the tolerance is 0. */
function withEvidence(name: Name, assessment: SystemAssessment, { evidence }: Snapshot): SystemAssessment {
  const { report } = assessment;
  const added = (evidence?.reasons ?? []).filter(
    ({ system, member }) =>
      system === name && report.members.some((row) => row.name === member && row.reading !== 'absent'),
  );
  if (added.length === 0) return assessment;

  const isDown = findWorstLevel(added) === 'down';
  return {
    ...assessment,
    reasons: [...assessment.reasons, ...added],
    report: {
      ...report,
      verdict: findWorstLevel([{ level: report.verdict }, ...added]),
      ...(isDown && 'writable' in report && { writable: false }),
      ...(isDown && 'canLose' in report && { canLose: 0 }),
    },
  };
}

/** Turns the findings that the project file accepts into notes, which no longer lower the system's verdict. */
function withAcceptedAsNotes(assessment: SystemAssessment, snapshot: Snapshot): SystemAssessment {
  const reasons = acceptFindings(assessment.reasons, snapshot);
  if (!reasons.some(({ isAccepted }) => isAccepted)) return assessment;
  return { ...assessment, reasons, report: { ...assessment.report, verdict: findWorstLevel(reasons) } };
}

/** Adds a remark to a finding about a passing state, such as an election, if that state has lasted too long. */
function withOverdueRemark(reason: Finding, { evidence }: Snapshot): Finding {
  const overdue = evidence?.overdue?.find((step) => isSameFinding(step, reason));
  return overdue === undefined ? reason : { ...reason, text: `${reason.text}; ${overdue.text}` };
}

/** Tags reasons with their cluster. The cluster's name is prepended to any reason that is not about a member. */
const tagReasonsWithCluster = (cluster: string, assessment: SystemAssessment | null): readonly Finding[] =>
  (assessment?.reasons ?? []).map((reason) => ({
    ...reason,
    cluster,
    // A cause in the same system is in the same cluster, unless it names another one.
    ...(reason.cause?.code.startsWith(`${reason.system}.`) && { cause: { cluster, ...reason.cause } }),
    text: reason.member === undefined ? `${sanitizeLine(cluster)}: ${reason.text}` : reason.text,
  }));

/** Returns a cluster's report. Its verdict is unknown if the engine is lost and the readings are too old. */
function withUnknownIfStale(assessment: SystemAssessment | null | undefined, isStale: boolean) {
  const report = assessment?.report ?? null;
  return (report !== null && isStale ? { ...report, verdict: 'unknown' } : report) as ReportsBySystem[Name] | null;
}
