/** Links each finding to the one that explains it, along the dependencies between containers, members and systems. */

import { formatDuration } from '../base/format.ts';
import type { Level } from '../base/levels.ts';
import { findWorstLevel, levelRanks } from '../base/levels.ts';
import { findMemberByAddress } from '../base/members.ts';
import { displayName } from '../base/replicas.ts';
import type { Container, SystemName } from '../base/topology.ts';
import type { ProbedMember } from '../model/by-system.ts';
import type { Explanation } from '../model/evidence.ts';
import { adviceOf, conditionOf, type Finding, type FindingId, fixOf, withFix, withoutFix } from '../model/finding.ts';
import type { LinkStep } from '../model/link.ts';
import { adviseOnFailure, isSameFinding } from '../model/member-reasons.ts';
import type { Report } from '../model/report.ts';
import { type Snapshot, unreachableHostsOf } from '../model/snapshot.ts';
import { splitIntoClusters, systemNames } from '../systems/by-system.ts';
import { systemByName } from '../systems/systems.ts';
import { clustersIn } from './clusters.ts';
import { coordinatorsOf } from './components.ts';
import { hasFailed } from './project-rules.ts';

// Each finding gets a kind from its code, and a place in the stack. `possibleCauses` lists rules for each kind, and the
// first other finding that satisfies one becomes the cause. For example, a stopped primary explains a replica that does
// not stream, which in turn explains that replica's lag.

/** What the findings describe, by their codes or the last part of these. Any other finding is never taken for a consequence. */
const codesByKind = {
  /** A host cannot be reached. */
  host: 'host-unreachable node-lost',
  /** The platform does not run a container. */
  platform: 'pending pod-failed oom-killed',
  /** A member has run out of something. */
  exhausted: 'limit-reached connections-exhausted',
  /** Members cannot tell each other apart. */
  misidentified: 'duplicate-id',
  /** A member's container does not run. */
  stopped: 'member-down leader-down',
  /** A member runs, but does not serve. */
  silent:
    'member-refusing member-unresponsive member-unreachable member-starting postgres-refused postgres-not-running loading shutting-down not-serving',
  /** A member could not take over, or cannot vote. */
  obstructed: 'failover-obstacle tilt',
  /** A cluster cannot choose or keep a leader. */
  leaderless:
    'no-quorum no-leader no-primary no-candidate all-down cluster-down state-unknown leader-unknown dcs-no-quorum',
  /** A leader cannot use its coordinator. */
  uncoordinated: 'in-recovery dcs-unreachable etcd-no-quorum etcd-read-only',
  /** A member does not follow its leader. */
  detached: 'not-streaming source-not-streaming stream-dropped link-down old-timeline member-no-leader',
  /** Something holds up a member's replay. */
  held: 'replication-blocked replay-paused',
  /** A member is behind its leader. */
  lagging: 'replica-lagging',
  /** A cluster has too few working members for something. */
  short:
    'no-sync-standby sync-standby-missing sync-standby-stalled too-few-replicas no-replica slot-inactive quorum-check-failed',
  /** The coordinators take another member for the leader. */
  misdirected: 'leader-disagreement',
  /** A coordinator reacts to the loss of its database's leader, through which Sentinels also find each other. */
  reacting: 'sdown odown failover-in-progress undiscovered-peer',
  /** A proxy looks for its servers at their former addresses. */
  stale: 'stale-address',
  /** A proxy has no server for a route. */
  unrouted: 'no-server',
  /** Clients fail or wait. */
  clients:
    'entry-point-failed writes-unacknowledged clients-waiting no-leader-connection writes-miss-leader service-empty unhealthy',
  /** A client fails, and the finding says why. */
  failing: 'link-failed link-idle-timeout client-errors client-waiting requests-failing proxy-failed',
  /** A service's container runs, but its program does not serve. */
  closed: 'containers.not-serving',
  /** A container that is no member does not run, or has not come up. */
  absent: 'not-running starting',
  /** The platform or the log reports a problem of a member once more. */
  repeated: 'member-unhealthy crash-loop recurring-error',
} as const;

type Kind = keyof typeof codesByKind;

const kindsByCode = new Map(
  Object.entries(codesByKind).flatMap(([kind, codes]) => codes.split(' ').map((code) => [code, kind as Kind])),
);

export const kindOf = ({ code }: FindingId): Kind | undefined =>
  kindsByCode.get(code) ?? kindsByCode.get(conditionOf(code));

type Member = ProbedMember<unknown>;

/** A finding with its place in the stack. Members are compared by identity. */
type PlacedFinding = {
  readonly finding: Finding;
  readonly kind: Kind | undefined;
  readonly member: Member | undefined;
  readonly container: Container | undefined;
  readonly isLeader: boolean;
  readonly cluster: readonly Member[];
  /** The members that elect its leader, such as etcd or the Sentinels. */
  readonly coordinators: readonly Member[];
  /** The members to which a proxy or an application sends its queries, also through other proxies. */
  readonly servers: readonly Member[];
  readonly isOnLostHost: boolean;
  /** The services that keep its container from starting, also through others that wait. */
  readonly awaitedServices: ReadonlySet<string | null>;
};

/** A rule that tells whether one finding is the cause of another. Each is named from the effect's point of view. */
type Explains = (cause: PlacedFinding, effect: PlacedFinding) => boolean;

const overlap = (a: readonly Member[], b: readonly Member[]): boolean => a.some((member) => b.includes(member));
const isOut = ({ kind }: PlacedFinding): boolean => kind === 'stopped' || kind === 'silent';
const isDown = ({ finding }: PlacedFinding): boolean => finding.level === 'down';
const isSameContainer: Explains = (cause, effect) =>
  cause.container !== undefined && cause.container === effect.container;
const isSameMember: Explains = (cause, effect) => cause.member !== undefined && cause.member === effect.member;
const isSameCluster: Explains = (cause, effect) => overlap(cause.cluster, effect.cluster);
const hasNoLeader = (placed: PlacedFinding): boolean =>
  placed.kind === 'leaderless' || (isOut(placed) && placed.isLeader);

const hostIsLost: Explains = (cause, effect) => cause.kind === 'host' && effect.isOnLostHost;
const platformStopsMember: Explains = (cause, effect) => cause.kind === 'platform' && isSameContainer(cause, effect);
const memberIsExhausted: Explains = (cause, effect) => cause.kind === 'exhausted' && isSameMember(cause, effect);
const memberIsOut: Explains = (cause, effect) => isOut(cause) && isSameContainer(cause, effect);
const memberIsDetached: Explains = (cause, effect) => cause.kind === 'detached' && isSameMember(cause, effect);
const memberIsHeld: Explains = (cause, effect) => cause.kind === 'held' && isSameMember(cause, effect);
const memberIsDown: Explains = (cause, effect) =>
  isDown(cause) && cause.kind !== 'clients' && isSameMember(cause, effect);
const addressIsStale: Explains = (cause, effect) => cause.kind === 'stale' && isSameMember(cause, effect);
const peerIsOut: Explains = (cause, effect) => isOut(cause) && isSameCluster(cause, effect);
const peerIsObstructed: Explains = (cause, effect) => cause.kind === 'obstructed' && isSameCluster(cause, effect);
const peerIsMisidentified: Explains = (cause, effect) => cause.kind === 'misidentified' && isSameCluster(cause, effect);
const peerIsDetached: Explains = (cause, effect) => cause.kind === 'detached' && isSameCluster(cause, effect);
const leaderIsLost: Explains = (cause, effect) => hasNoLeader(cause) && isSameCluster(cause, effect);
const databaseLostLeader: Explains = (cause, effect) =>
  (hasNoLeader(cause) || cause.kind === 'misdirected') && overlap(cause.coordinators, effect.cluster);
const coordinatorIsDown: Explains = (cause, effect) => isDown(cause) && overlap(cause.cluster, effect.coordinators);
const serverIsDown: Explains = (cause, effect) => isDown(cause) && overlap(cause.cluster, effect.servers);
const serversHaveNoLeader: Explains = (cause, effect) => hasNoLeader(cause) && overlap(cause.cluster, effect.servers);
const serverIsOut: Explains = (cause, effect) => isOut(cause) && overlap(cause.cluster, effect.servers);
/** The loss of a replica or of one of several proxies explains no more than a degraded route. */
const replicaIsOut: Explains = (cause, effect) => !isDown(effect) && serverIsOut(cause, effect);
const proxyIsDown: Explains = (cause, effect) => cause.servers.length > 0 && serverIsDown(cause, effect);
const proxyIsOut: Explains = (cause, effect) => cause.servers.length > 0 && serverIsOut(cause, effect);

const clientIsFailing: Explains = (cause, effect) => cause.kind === 'failing' && isSameContainer(cause, effect);

const serviceIsClosed: Explains = (cause, effect) => cause.kind === 'closed' && isSameContainer(cause, effect);
/** A gateway passes on the failures of the services that it depends on, or that its error names. */
const upstreamIsOut: Explains = (cause, effect) => {
  const service = cause.container?.service;
  if (!/requests-failing|client-waiting/.test(effect.finding.code) || service == null) return false;
  if (!['closed', 'absent', 'failing'].includes(cause.kind ?? '') || isSameContainer(cause, effect)) return false;
  const isNamed = effect.finding.evidence?.some((line) => line.includes(`//${service}:`));
  return isNamed === true || effect.container?.dependencies?.includes(service) === true;
};
const hasOwnDiagnosis: Explains = (cause, effect) =>
  clientIsFailing(cause, effect) && cause.finding.code !== 'containers.requests-failing';
const answersAreOld: Explains = (cause, effect) =>
  effect.finding.code === 'containers.requests-failing' && serviceIsClosed(cause, effect);

/** What makes clients fail or wait, although their server is only degraded. A risk, such as a skewed clock, does not. */
const hindersClients = (placed: PlacedFinding): boolean =>
  isOut(placed) ||
  /\.(?:entry-point-failed|limit-reached|connections-\w+|lock-wait|pool-exhausted|clients-waiting|no-server|writes-[\w-]+|stale-\w+|database-disabled|all-servers-disabled|no-leader-connection|certificate-expired|member-error|link-down)$/.test(
    placed.finding.code,
  );
const dependencyIsDown: Explains = ({ finding: cause }, { finding: { dependsOn } }) =>
  cause.level === 'down' &&
  dependsOn !== undefined &&
  (cause.code === 'containers.proxy-failed' || dependsOn.systems.some((system) => system === cause.system));
const dependencyHinders: Explains = (cause, { finding: { dependsOn } }) =>
  dependsOn?.systems.some((system) => system === cause.finding.system) === true &&
  hindersClients(cause) &&
  (dependsOn.member === null ||
    (cause.finding.member ?? dependsOn.member) === dependsOn.member ||
    (cause.servers.length > 0 && !isOut(cause)));
const linkIsCut: Explains = (cause, effect) =>
  cause.finding.code === 'containers.link-idle-timeout' &&
  effect.finding.dependsOn !== undefined &&
  isSameContainer(cause, effect);
/** The server's log has the error that a client's finding quotes and repairs. */
const clientHasSameError: Explains = ({ kind, finding }, effect) =>
  kind === 'failing' && finding.fix !== undefined && isLoggedAbout(effect.finding, finding);
const isAwaited: Explains = ({ container }, { awaitedServices }) =>
  container !== undefined && container.waitsFor === undefined && awaitedServices.has(container.service);
const awaitedHasFailed: Explains = (cause, effect) =>
  cause.container !== undefined && hasFailed(cause.container) && isAwaited(cause, effect);
/** Compose starts no container that depends on one that has failed. Without the files, any failure may be that one. */
const dependencyHasFailed: Explains = ({ container }, effect) =>
  effect.container?.state === 'created' &&
  effect.awaitedServices.size === 0 &&
  container !== undefined &&
  (container.health === 'unhealthy' || container.state === 'restarting' || Boolean(container.exitCode));

/** What can explain each kind of finding, the most direct first. */
const possibleCauses: Readonly<Partial<Record<Kind, readonly Explains[]>>> = {
  stopped: [hostIsLost, platformStopsMember, memberIsExhausted, awaitedHasFailed, isAwaited],
  silent: [hostIsLost, platformStopsMember, memberIsExhausted, coordinatorIsDown],
  leaderless: [coordinatorIsDown, peerIsOut, peerIsObstructed, peerIsMisidentified],
  uncoordinated: [coordinatorIsDown],
  detached: [memberIsExhausted, memberIsOut, leaderIsLost, coordinatorIsDown, peerIsMisidentified],
  lagging: [memberIsHeld, memberIsDetached],
  short: [peerIsOut, peerIsDetached],
  reacting: [databaseLostLeader],
  unrouted: [addressIsStale, serverIsDown, serversHaveNoLeader, replicaIsOut],
  clients: [memberIsExhausted, memberIsDown, proxyIsDown, serverIsDown, proxyIsOut, clientIsFailing, serviceIsClosed],
  failing: [dependencyIsDown, dependencyHinders, linkIsCut, answersAreOld, upstreamIsOut],
  closed: [hasOwnDiagnosis],
  absent: [clientIsFailing, awaitedHasFailed, isAwaited, dependencyHasFailed],
  repeated: [memberIsOut, memberIsDetached, leaderIsLost, coordinatorIsDown, clientIsFailing, clientHasSameError],
};

/** Adds to each finding what an inspection has quoted for it, and its cause. A finding with a quote explains itself. */
export function linkFindings(findings: readonly Finding[], snapshot: Snapshot, report: Report): readonly Finding[] {
  const explained = findings.map((finding) => withLinkCause(withExplanation(finding, snapshot), snapshot));
  const problems = explained.filter(({ level }) => level !== 'ok');
  if (problems.length < 2) return explained;

  const placed = problems.map((finding) => placeFinding(finding, snapshot, report));
  const causes = new Map<Finding, Finding>();
  const leadsTo = (from: Finding | undefined, to: Finding): boolean =>
    from !== undefined && (isSameFinding(from, to) || leadsTo(causes.get(from), to));

  for (const effect of placed) {
    const { finding, kind } = effect;
    const hasQuote = !findings.includes(finding); // `withExplanation` copies only the findings that it adds a quote to
    if (kind === undefined || finding.cause !== undefined) continue;

    // A finding's own consequences are left out, so that the links form no cycle.
    const candidates = placed.filter((other) => !leadsTo(other.finding, finding));
    // A client's exit is still an effect of its failing link, which says more than the quote.
    const rules = (possibleCauses[kind] ?? []).filter(
      (rule) => !hasQuote || [clientIsFailing, hasOwnDiagnosis, serviceIsClosed, upstreamIsOut].includes(rule),
    );
    const named = findExplanation(finding, snapshot)?.cause;
    const isNamedInError: Explains = (other) => named !== undefined && isSameFinding(other.finding, named);
    const cause = findMostDirectCause(effect, [...rules, isNamedInError], candidates);
    if (cause !== undefined) causes.set(finding, cause.finding);
  }

  return explained.map((finding) => {
    const cause = causes.get(finding);
    return withoutOwnFix(cause === undefined ? finding : { ...finding, cause: idOf(cause) }, problems);
  });
}

/** A consequence gives no fix: that of its cause repairs both, and its own could do harm. */
function withoutOwnFix(finding: Finding, problems: readonly Finding[]): Finding {
  return problems.some((other) => finding.cause && isSameFinding(other, finding.cause)) ? withoutFix(finding) : finding;
}

/** The findings about a server that show paws-top failing at the same step as one of its clients. */
const conditionsByStep: Readonly<Partial<Record<LinkStep, readonly string[]>>> = {
  listener: ['member-refusing', 'member-error', 'leader-down', 'state-unknown', 'entry-point-failed'],
  pg_hba: ['member-unauthorized', 'state-unknown', 'entry-point-failed'],
  login: ['member-unauthorized', 'state-unknown', 'entry-point-failed'],
  database: ['entry-point-failed'],
  privileges: ['entry-point-failed'],
};

/** A failing link says more than paws-top's own failure at the same server. */
function withLinkCause(finding: Finding, { evidence }: Snapshot): Finding {
  const link = evidence?.links?.find(({ system, member, state, problem }) => {
    const isSameServer = system === finding.system && member === (finding.member ?? member);
    return (
      isSameServer &&
      state === 'failing' &&
      problem !== null &&
      conditionsByStep[problem.step]?.includes(conditionOf(finding.code))
    );
  });
  return link === undefined ? finding : { ...finding, cause: { code: 'containers.link-failed', member: link.client } };
}

function findMostDirectCause(
  effect: PlacedFinding,
  rules: readonly Explains[],
  candidates: readonly PlacedFinding[],
): PlacedFinding | undefined {
  for (const explains of rules) {
    const cause = candidates.find((candidate) => explains(candidate, effect));
    if (cause !== undefined) return cause;
  }
  return undefined;
}

export const idOf = ({ code, member, cluster }: FindingId): FindingId => ({
  code,
  ...(member !== undefined && { member }),
  ...(cluster !== undefined && { cluster }),
});

/** Adds the log line that an inspection has quoted for this finding. Returns the same object if there is none. */
function withExplanation(finding: Finding, snapshot: Snapshot): Finding {
  const explanation = findExplanation(finding, snapshot);
  if (explanation === undefined) return finding;

  const { quote, otherQuotes = [], diagnosis, member } = explanation;
  const separator = member === finding.member ? ':' : `; ${member}:`;
  // One line of a service's log is enough.
  const earlier = (finding.evidence ?? []).filter(
    (line) => finding.system !== 'containers' || !line.startsWith(`${member} logs: `),
  );
  const text = diagnosis === undefined ? finding.text : extendFirstClause(finding.text, `${separator} ${diagnosis}`);
  return withFix({ ...finding, text, evidence: [quote, ...otherQuotes, ...earlier] }, adviceOf(explanation));
}

export function findExplanation(finding: Finding, snapshot: Snapshot): Explanation | undefined {
  return snapshot.evidence?.explanations?.find((candidate) => {
    if (candidate.code === finding.code && finding.members?.includes(candidate.member ?? '')) return true;
    if (candidate.exitCode === undefined) return isSameFinding(candidate, finding);

    const isAboutMember = candidate.member === finding.member && candidate.code.startsWith(`${finding.system}.`);
    return isAboutMember && isExplainedByExit(finding, candidate.exitCode, snapshot);
  });
}

/**
 * In a crash loop, a member's finding alternates between stopped and silent, so the quote for an exit applies to both,
 * unless the container has since ended with another exit code, as after a kill.
 */
function isExplainedByExit(finding: Finding, quotedExitCode: number | null, snapshot: Snapshot): boolean {
  const kind = kindOf(finding);
  if (kind === 'silent') return true;
  if (kind !== 'stopped') return false;

  const latestExitCode = findContainer(finding, snapshot)?.exitCode ?? null;
  return latestExitCode === null || latestExitCode === quotedExitCode;
}

const membersOf = (snapshot: Snapshot, system: string): readonly Member[] => snapshot[system as SystemName] ?? [];

/** A finding of the platform names a container in place of a member. */
export function findContainer({ system, member }: Finding, snapshot: Snapshot): Container | undefined {
  if (member === undefined) return undefined;

  const probed = systemByName(system) ? membersOf(snapshot, system).find(({ name }) => name === member) : undefined;
  const containerName = probed?.container ?? member;
  return snapshot.containers.find(
    (container) => container.name === containerName || (system === 'containers' && displayName(container) === member),
  );
}

/** Returns the members of a finding's cluster, and those that elect its leader. */
export function clusterAround(
  { system, cluster }: Finding,
  snapshot: Snapshot,
): Readonly<Record<'cluster' | 'coordinators', readonly (readonly [SystemName, Member])[]>> {
  const name = systemNames.find((candidate) => candidate === system);
  if (name === undefined) return { cluster: [], coordinators: [] };

  const narrowed =
    splitIntoClusters(snapshot, name).find((candidate) => candidate.name === cluster)?.snapshot ?? snapshot;

  /** Takes the members from the whole snapshot, because they are later compared by identity. */
  const membersIn = (systemName: SystemName) =>
    membersOf(snapshot, systemName)
      .filter((member) => membersOf(narrowed, systemName).some((kept) => kept.name === member.name))
      .map((member) => [systemName, member] as const);

  // `store` is set only if a member keeps its cluster's state somewhere that is not monitored.
  const hasOtherStore = membersOf(narrowed, name).some(({ store }) => store !== undefined);
  const coordinators = hasOtherStore ? [] : coordinatorsOf(name);
  return { cluster: membersIn(name), coordinators: coordinators.flatMap(membersIn) };
}

function placeFinding(finding: Finding, snapshot: Snapshot, report: Report): PlacedFinding {
  const around = clusterAround(finding, snapshot);
  const cluster = around.cluster.map(([, member]) => member);
  const member = cluster.find(({ name }) => name === finding.member);
  const container = findContainer(finding, snapshot);
  const lostHosts = (snapshot.engine.hosts ?? []).filter(({ problem }) => problem !== null).map(({ name }) => name);

  return {
    finding,
    kind: kindOf(finding),
    member,
    container,
    isLeader: isAboutLeader(finding, report),
    cluster,
    coordinators: around.coordinators.map(([, coordinator]) => coordinator),
    servers: serversBehind(finding.system, member, snapshot),
    isOnLostHost: [...lostHosts, ...unreachableHostsOf(snapshot.engine)].includes(container?.host ?? ''),
    awaitedServices: listAwaitedServices(finding, snapshot),
  };
}

function listAwaitedServices(finding: Finding, snapshot: Snapshot): ReadonlySet<string> {
  // The containers of a shared finding all wait for the same.
  const member = finding.member ?? finding.members?.[0] ?? '';
  const waiting = findContainer({ ...finding, member }, snapshot);
  const awaited = new Set(waiting?.waitsFor?.map(({ service }) => service));
  // The loop also visits the services that it adds.
  for (const name of awaited) {
    const next = snapshot.containers.find(({ service }) => service === name);
    for (const { service } of next?.waitsFor ?? []) awaited.add(service);
  }
  return awaited;
}

function isAboutLeader({ code, system, member }: Finding, report: Report): boolean {
  if (code.endsWith('.leader-down')) return true;

  const name = systemNames.find((candidate) => candidate === system);
  if (name === undefined) return false;
  return clustersIn(report, name).some((cluster) => systemByName(name)?.leader?.(cluster.report) === member);
}

/** Returns the members that a proxy leads to. A container that is not a member may use any database or proxy. */
export function serversBehind(
  system: Finding['system'],
  proxy: Member | undefined,
  snapshot: Snapshot,
): readonly Member[] {
  const systemOf = new Map(systemNames.flatMap((name) => membersOf(snapshot, name).map((member) => [member, name])));
  const all = [...systemOf.keys()];
  if (system === 'containers') return all.filter((member) => systemByName(systemOf.get(member) ?? '')?.writes);

  // The loop also visits the members that it adds, and so follows a chain of proxies.
  const reached = new Set(proxy === undefined ? [] : [proxy]);
  for (const member of reached) {
    const memberSystem = systemByName(systemOf.get(member) ?? '');
    for (const address of memberSystem?.writes?.serversOf?.(snapshot, member.name) ?? []) {
      const server = findMemberByAddress(all, address);
      if (server != null) reached.add(server);
    }
  }
  return [...reached].filter((member) => member !== proxy);
}

/** Root causes of one kind, such as two stopped voters, with all that follows from them. `level` is the worst of all. */
export type CauseGroup = {
  readonly level: Level;
  readonly roots: readonly Finding[];
  /** The direct consequences come first. */
  readonly consequences: readonly Finding[];
};

/** Follows a finding's causes to their end. `depth` is the number of links; a cycle ends the chain. */
function traceRootCause(finding: Finding, findings: readonly Finding[]): { root: Finding; depth: number } {
  const visited = new Set([finding]);
  let root = finding;
  for (;;) {
    const { cause } = root;
    const next = findings.find((other) => cause && isSameFinding(other, cause));
    if (next === undefined || visited.has(next)) return { root, depth: visited.size - 1 };

    visited.add(next);
    root = next;
  }
}

/** Groups findings by their root cause, the worst group first. Among equals, one with evidence comes first. */
export function groupByCause(findings: readonly Finding[]): readonly CauseGroup[] {
  const chains = findings.map((finding) => ({ finding, ...traceRootCause(finding, findings) }));

  const byRoot = Map.groupBy(chains, ({ root }) => JSON.stringify([root.code, root.cluster, root.level]));
  const groups = [...byRoot.values()].map((groupChains): CauseGroup => {
    const ordered = groupChains.toSorted((a, b) => a.depth - b.depth);
    const roots = ordered.filter(({ depth }) => depth === 0).map(({ finding }) => finding);
    return {
      level: findWorstLevel(ordered.map(({ finding }) => finding)),
      roots: roots.toSorted((a, b) => Number(hasEvidence(b)) - Number(hasEvidence(a))),
      consequences: ordered.slice(roots.length).map(({ finding }) => finding),
    };
  });

  const rankOf = ({ level, roots }: CauseGroup): number => 2 * levelRanks[level] + Number(roots.some(hasEvidence));
  return groups.toSorted((a, b) => rankOf(b) - rankOf(a));
}

const hasEvidence = ({ evidence = [] }: Finding): boolean => evidence.length > 0;

/** Returns the same findings, each root cause before its consequences. */
export const orderByCause = (findings: readonly Finding[]): readonly Finding[] =>
  groupByCause(findings).flatMap(({ roots, consequences }) => [...roots, ...consequences]);

/** Gives each consequence the fix of its root cause, for scripts that read one finding at a time. */
export const withFixesOfCauses = (findings: readonly Finding[]): readonly Finding[] =>
  findings.map((finding) => {
    const { root } = traceRootCause(finding, findings);
    if (root === finding || finding.fix !== undefined) return finding;

    // A fix such as "start it" must not seem to be about the consequence's member.
    return { ...finding, ...adviceOf(root), fix: `The cause: ${root.text}\n${fixOf(root)}` };
  });

/** Whether a recurring line, which the doctor lists even if the verdict does not, belongs to a problem that has a quote. */
export function isLoggedAbout(line: Finding, problem: Finding): boolean {
  if (conditionOf(line.code) !== 'recurring-error' || problem.level === 'ok' || !hasEvidence(problem)) return false;
  const error = findQuotedError(problem);
  return error === undefined ? line.member === problem.member : line.text.includes(error);
}

const findQuotedError = ({ code, evidence }: Finding): string | undefined =>
  code === 'containers.client-errors' ? evidence?.[0]?.replace(/^\S+ (?:logs|answers): /, '') : undefined;

/** Puts a finding's first evidence after what is wrong, and before any remark such as the remaining tolerance. */
export function textWithEvidence(finding: Finding): string {
  const { text, member, evidence = [] } = finding;
  // Where the line is cut off, a client's error says more than our description of it.
  const error = findQuotedError(finding);
  if (error !== undefined && !finding.isAccepted) return `${member}: ${error}; ${text}`;

  const [quote] = evidence;
  return quote === undefined ? text : extendFirstClause(text, `: ${quote}`);
}

/** Says that a client's failure began with a restart of its server, which has no finding once it is back. */
export function withRestart(finding: Finding, snapshot: Snapshot): Finding {
  if (finding.system !== 'containers' || finding.level === 'ok' || finding.cause !== undefined) return finding;
  const restart = snapshot.evidence?.restartEffects?.find(({ client }) => client === finding.member);
  if (restart === undefined) return finding;

  const ago = formatDuration(Math.max(1_000, snapshot.at - restart.at));
  const text = `${finding.text}; this began when ${restart.member} ${restart.isCrash ? 'crashed' : 'restarted'} ${ago} ago`;
  const fix = `Restart ${restart.client}. To prevent this, make it handle a lost connection to ${restart.member}, and connect again.`;
  const hasOwnFix = finding.fix !== undefined && finding.fix !== adviseOnFailure(restart.client);
  return hasOwnFix ? { ...finding, text } : { ...finding, text, fix };
}

const extendFirstClause = (text: string, addition: string): string => text.replace(/(?=; )|$/, () => addition);

/** Adds what an inspection has noticed around a finding. It changes no level, cause or fix. */
export function withContext(finding: Finding, { evidence, at: now }: Snapshot): Finding {
  const facts = evidence?.contexts?.find((candidate) => isSameFinding(candidate, finding))?.facts;
  if (facts === undefined || finding.level === 'ok') return finding;

  const shown = [finding.text, ...(finding.evidence ?? [])].join('\n');
  const newFacts = facts.filter(({ text }) => !shown.includes(text.replace(/^\S+ log(?:s|ged): /, '')));
  const context = newFacts.map(({ text, at }) =>
    at === undefined ? text : `${formatDuration(Math.max(1_000, now - at))} ago, ${text}`,
  );
  return context.length === 0 ? finding : { ...finding, context };
}

/** Lists the context of several findings, each line once. */
export const listContext = (findings: readonly Finding[]): readonly string[] => [
  ...new Set(findings.flatMap(({ context = [] }) => context)),
];
