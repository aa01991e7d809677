/** Decides which findings need an explanation, and which containers may hold it. */

import type { SystemName } from '../../base/topology.ts';
import type { ProbedMember } from '../../model/by-system.ts';
import { conditionOf, type Finding, hasTrait, kindOf, problemsOf } from '../../model/finding.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { clusterAround, serversBehind } from '../../stack/causes/place.ts';
import { coordinatorsOf } from '../../stack/components.ts';
import { formatContainerLabel } from '../../stack/container-rules.ts';
import { isCrashLooping } from '../../systems/advice/facts-logs.ts';
import { systemNames } from '../../systems/by-system.ts';
import type { InspectionContext } from '../../systems/contract/diagnosis/inspection.ts';
import type { ReadLog } from '../observe/log-source.ts';
import type { Wording } from './wording.ts';

/** With `isReadOnly`, no container is created in order to look into an image. */
export type ExplainInput = Pick<
  InspectionContext,
  'snapshot' | 'report' | 'platform' | 'access' | 'containers' | 'allContainers' | 'inspections' | 'unchecked'
> &
  Vocabulary & { readonly readLog: ReadLog; readonly isReadOnly?: boolean };

/** The functions that interpret a log message, in addition to each system's `LogRules`. */
export type Vocabulary = {
  /** Tells from its words whether a message reports a failure, the reason for one, or only routine work. */
  readonly classifyWording: (text: string) => Wording;
  readonly findKnownFix: (text: string, source: Source, input: ExplainInput) => { readonly fix?: string };
};

/** A member or, without a system, another container. */
export type Source = {
  readonly name: string;
  readonly system: SystemName | null;
  readonly member: ProbedMember<unknown> | null;
  /** Null for a member that is known by its address only. */
  readonly details: ContainerDetails | null;
};

/** The containers whose logs and settings are examined for one finding. */
export type Scope = {
  readonly finding: Finding;
  /** The finding's member, or all that run if it is about their cluster. */
  readonly subjects: readonly Source[];
  /** The other members of that cluster. If the subjects are all that run, these are the stopped ones. */
  readonly peers: readonly Source[];
  /** The peers that run and have no problem of their own. */
  readonly healthyPeers: readonly Source[];
  /** The cluster's coordinators, or a proxy's servers. */
  readonly dependencies: readonly Source[];
  /** For an overdue election, when the last member stopped, by the engine's clock. Otherwise 0. */
  readonly lostAt: number;
};

/** A server logs errors in its first seconds, until its peers have taken it in. */
export const startupMs = 10_000;
/** Bounds the logs and settings that are read for one finding. */
const maxSources = 6;

/** Whether a finding is a mere symptom, so that a current error in the log is taken for its cause. */
export const mayBeExplainedByLog = (finding: Finding): boolean =>
  hasTrait(finding, 'election') || ['stopped', 'silent', 'detached'].includes(kindOf(finding) ?? '');

/** A member that is cut off from its network (`absent`) counts as stopped, because its errors only follow from that. */
export const isRunning = ({ details, member }: Source): boolean =>
  details === null || (details.container.state === 'running' && member?.reading.status !== 'absent');

/** Returns where to look, in order: at the finding's own member, and at those that should have replaced a leader. */
export function listScopes(finding: Finding, input: ExplainInput): readonly Scope[] {
  if (hasTrait(finding, 'self-explaining')) return [];
  const scopes =
    finding.system === 'containers'
      ? [findContainerScope(finding, input)]
      : [findMemberScope(finding, input), findClusterScope(finding, input)];
  return scopes.filter((scope) => scope !== null);
}

/** Returns the scope of a finding about a container that is no member: that container, and those that it depends on. */
function findContainerScope(finding: Finding, { report, snapshot, containers }: ExplainInput): Scope | null {
  // Containers that share a finding of a known kind mostly share its cause, so the first stands for all.
  const name = finding.member ?? (kindOf(finding) && finding.members?.[0]);
  const row = report.containers.find((container) => formatContainerLabel(container) === name);
  const details = containers.find(({ container }) => container.id === row?.id);
  // A container that waits for another has no log yet.
  if (!row || !details || row.waitsFor !== undefined) return null;

  const subject = { name: formatContainerLabel(row), system: null, member: null, details };
  if (isRunning(subject) && finding.cause !== undefined) return null;

  const needed = snapshot.containers.find(({ id }) => id === row.id)?.dependencies ?? [];
  const dependencies = containers
    .filter(({ container }) => needed.includes(container.service ?? ''))
    .map((other) => ({ name: formatContainerLabel(other.container), system: null, member: null, details: other }));
  return { finding, subjects: [subject], peers: [], healthyPeers: [], dependencies, lostAt: 0 };
}

function findMemberScope(finding: Finding, input: ExplainInput): Scope | null {
  const { snapshot, report } = input;
  if (finding.cause !== undefined || finding.member === undefined) return null;

  const { cluster, coordinators } = listSourcesAround(finding, input);
  const subject = cluster.find(({ name }) => name === finding.member);
  if (subject === undefined || isStillStarting(finding, subject, snapshot.at)) return null;

  const peers = cluster.filter((source) => source !== subject).slice(0, maxSources);
  const troubled = problemsOf(report.verdict).filter(({ system, cause }) => system === finding.system && !cause);
  const healthyPeers = peers.filter((peer) => isRunning(peer) && !troubled.some(({ member }) => member === peer.name));
  const servers = toSources(serversBehind(finding.system, subject.member ?? undefined, snapshot), input);
  const dependencies = [...coordinators, ...servers].slice(0, maxSources);
  return { finding, subjects: [subject], peers, healthyPeers, dependencies, lostAt: 0 };
}

function isStillStarting({ code }: Finding, { details }: Source, now: number): boolean {
  if (details === null || conditionOf(code) !== 'member-starting') return false;
  return now - (details.container.startedAt ?? 0) < startupMs && !isCrashLooping(details.container, now);
}

/** Returns all running members as the scope, for a root cause that names no member or for an overdue election. */
function findClusterScope(finding: Finding, input: ExplainInput): Scope | null {
  const { snapshot, inspections } = input;
  const { cluster, coordinators } = listSourcesAround(finding, input);
  const stopped = cluster.filter((source) => !isRunning(source));
  const subjects = cluster.filter(isRunning).slice(0, maxSources);
  const dependencies = coordinators.slice(0, maxSources);
  const scope = { finding, subjects, peers: stopped, healthyPeers: [], dependencies, lostAt: 0 };
  const system = systemNames.find((name) => name === finding.system);
  if (system === undefined) return null;

  if (!hasTrait(finding, 'election')) {
    const isAboutOneMember = snapshot[system]?.some(({ name }) => name === finding.member);
    return isAboutOneMember || finding.cause !== undefined ? null : scope;
  }

  // A failed coordinator, such as etcd, already explains why no member takes over. The loss of a member does not.
  if (coordinatorsOf(system).some((name) => finding.cause?.code.startsWith(`${name}.`))) return null;

  const lostAt = Math.max(0, ...stopped.map(({ details }) => details?.container.finishedAt ?? 0));
  // A system may give a passing state, such as an election, a deadline. Until then, there is nothing to explain.
  const step = inspections.get(system)?.steps?.(snapshot)[finding.code];
  return step !== undefined && snapshot.at - lostAt < step.deadlineMs ? null : { ...scope, lostAt };
}

function listSourcesAround(finding: Finding, input: ExplainInput) {
  const around = clusterAround(finding, input.snapshot);
  const cluster = around.cluster.map(([, member]) => member);
  const coordinators = around.coordinators.map(([, member]) => member);
  return { cluster: toSources(cluster, input), coordinators: toSources(coordinators, input) };
}

/** Leaves out the members whose containers are missing. */
function toSources(members: readonly ProbedMember<unknown>[], { snapshot, containers }: ExplainInput): Source[] {
  const sources = members.map((member) => ({
    name: member.name,
    system: systemNames.find((system) => snapshot[system]?.some((other) => other === member)) ?? null,
    member,
    details: containers.find(({ container }) => container.name === member.container) ?? null,
  }));
  return sources.filter(({ member, details }) => details !== null || member.container === '');
}
