/** Builds the findings that all systems share, such as a member that is down. A verdict calls its findings "reasons". */

import { formatList, sanitizeLine } from '../base/format.ts';
import type { Level } from '../base/levels.ts';
import { shell } from '../base/quoting.ts';
import type { Tolerance } from '../base/tolerance.ts';
import type { SystemName } from '../base/topology.ts';
import { adviceOf, type Fix, withFix } from '../model/finding.ts';
import type { ProbedMember } from './by-system.ts';
import type { Evidence, Refusal } from './evidence.ts';
import type { Finding, FindingCode, FindingId } from './finding.ts';
import { describeCode, hasTrait } from './finding.ts';
import { diagnoseMember, isStartingOrPending, type MemberWithAvailability } from './presence.ts';
import type { Snapshot } from './snapshot.ts';

type AnyMember = MemberWithAvailability<ProbedMember<unknown>>;

/** Creates a finding. Pass `fix` if more can be said than the code's row in base/codes/ does. */
export function createReason(code: FindingCode, level: Level, member: string | null, text: string, fix?: Fix): Finding {
  const system = code.split('.', 1)[0] as Finding['system'];
  const finding = { system, ...(member === null ? {} : { member }), level, code, text };
  return withFix(finding, fix);
}

/**
 * Creates the finding that a member does not meet a precondition of a failover. `text` is worded to follow the member's
 * name. `fix` is null for a deliberate setting, which lowers the tolerance but is only a note.
 */
export function createObstacle(system: SystemName, member: string, text: string, fix: string | null): Finding {
  const code = `${system}.failover-obstacle` as const;
  const line = sanitizeLine(`${member} ${text}`);
  return fix === null
    ? createReason(code, 'ok', member, line)
    : createReason(code, 'degraded', member, line, sanitizeLine(fix));
}

export const isSameFinding = (a: FindingId, b: FindingId): boolean =>
  a.code === b.code && a.member === b.member && a.cluster === b.cluster;

export const findRefusal = (evidence: Evidence | undefined, name: string | undefined): Refusal | undefined =>
  evidence?.refusals?.find(({ member }) => member === name);

/** Whether a program failed by itself. 130, 137 and 143 come from signals, and Docker records 255 after a reboot. */
export const isErrorExit = (exitCode: number | null): boolean => ![0, 130, 137, 143, 255].includes(exitCode ?? 0);

/** For a container that has failed for an unknown reason, and would probably fail again. */
export function adviseOnFailure(name: string, startError?: string): string {
  if (startError !== undefined) return 'Correct what the engine reports; the program itself has not run.';
  return `Correct the error, and start it again. To see what came before, run: ${shell`paws-top logs ${name}`}`;
}

/** Formats a member's name with its role: `patroni2 (leader)`. */
export const nameWithRole = (name: string, role: string | null): string => (role === null ? name : `${name} (${role})`);

export type MemberReasonOptions<M> = {
  readonly system: SystemName;
  readonly role: (member: M) => string | null;
  /** True if no member of the system can be read; an unresponsive member is then `unknown` instead of `degraded`. */
  readonly isSystemUnknown: boolean;
  /** How many more members may fail. It is appended to the reason for the first failed member; null omits it. */
  readonly canLose: number | null;
  /** Collective name for members that do not form a cluster, such as `the Sentinels`. */
  readonly groupName?: string;
  /** Returns a custom level, message ending, code and fix for a member such as the leader; null to use the defaults. */
  readonly override?: (
    member: M,
  ) => (Pick<Finding, 'level' | 'fix' | 'risk'> & { ending: string; code?: FindingCode }) | null;
};

/** Returns one verdict reason for each member that does not respond normally. */
export function memberProblemReasons<M extends AnyMember>(
  members: readonly M[],
  options: MemberReasonOptions<M>,
): readonly Finding[] {
  let isToleranceShown = options.canLose === null;
  const reasons: Finding[] = [];
  for (const member of members) {
    const problem = isStartingOrPending(member) ? null : diagnoseMember(member);
    if (problem === null) continue;

    const [condition, description] = problem;
    const code: FindingCode = `${options.system}.member-${condition}`;
    const text = `${nameWithRole(member.name, options.role(member))} ${description}`;
    const custom = options.override?.(member) ?? null;
    if (custom !== null) {
      const fix = adviceOf(custom) ?? member.fixIfMissing;
      reasons.push(createReason(custom.code ?? code, custom.level, member.name, text + custom.ending, fix));
      continue;
    }

    // A member that is `gone` is certainly down. One that is `current` answers, and only fails its health check.
    const isUnknown = options.isSystemUnknown && member.presence !== 'gone';
    const showsTolerance = !isToleranceShown && !isUnknown && member.presence !== 'current';
    isToleranceShown ||= showsTolerance;
    const ending = showsTolerance ? toleranceSuffix(options.canLose, options.groupName) : '';
    const fix = member.fixIfMissing ?? adviseOnRejection(member);
    reasons.push(createReason(code, isUnknown ? 'unknown' : 'degraded', member.name, text + ending, fix));
  }
  return [...reasons, ...startupReasons(options.system, members, options.isSystemUnknown)];
}

/**
 * Returns the reasons for the proxies that do not respond normally. A proxy that is stopped or listens on no port is an
 * outage, unless another can stand in for it. `listRoutes` names what a proxy served when it last answered.
 */
export function proxyProblemReasons<M extends AnyMember>(
  system: SystemName,
  proxies: readonly M[],
  { evidence }: Snapshot,
  listRoutes: (proxy: M) => readonly string[],
): readonly Finding[] {
  const isOut = ({ name, presence }: M): boolean =>
    presence === 'gone' || (presence === 'refusing' && findRefusal(evidence, name)?.listens === 'nowhere');
  const remaining = proxies.filter((proxy) => !isOut(proxy));
  const servedRoutes = remaining.flatMap(listRoutes);

  function isIndispensable(proxy: M): boolean {
    if (remaining.length === 0 || listRoutes(proxy).some((route) => !servedRoutes.includes(route))) return true;
    const links = evidence?.links ?? [];
    return links.some((link) => link.system === system && link.member === proxy.name && link.state === 'failing');
  }

  return memberProblemReasons(proxies, {
    system,
    role: () => null,
    isSystemUnknown: false,
    canLose: null,
    override: (proxy) =>
      isOut(proxy) && isIndispensable(proxy) ? { level: 'down', ending: '; its clients cannot connect' } : null,
  });
}

/** Returns a fix for the rejections to which the general fixes, about a wrong password or port, do not apply. */
function adviseOnRejection({ name, reading: { problem } }: AnyMember): string | undefined {
  if (problem?.code === 'rejected.protected-mode')
    return `Start ${name} with --requirepass PASSWORD and give that to its clients.`;
  if (problem?.code === 'precondition.tls-not-accepted') return describeCode('engine.untrusted-certificate').fix;
  if (problem?.kind === 'unauthorized' && problem.cause?.includes('pg_hba.conf'))
    return `Allow this address and user in the pg_hba.conf of ${name}, and reload. Other clients may be unaffected.`;
  return undefined;
}

/** Returns one reason for all members that are starting, and one for all members that have not been polled yet. */
function startupReasons(system: SystemName, members: readonly AnyMember[], isUnknown: boolean): readonly Finding[] {
  return (['starting', 'pending'] as const).flatMap((presence) => {
    const names = members.filter((member) => member.presence === presence).map((member) => member.name);
    if (names.length === 0) return [];

    const isSingle = names.length === 1;
    const member = isSingle ? (names[0] ?? null) : null;
    const level = isUnknown ? 'unknown' : 'degraded';
    const list = formatList(names);

    if (presence === 'starting') {
      const code = `${system}.member-starting` as const;
      const reason = createReason(code, level, member, `${list} ${isSingle ? 'is' : 'are'} starting`);
      return isSingle ? reason : { ...reason, members: names };
    }

    const text = `${list} ${isSingle ? 'has' : 'have'} not been polled yet`;
    return createReason(`${system}.member-not-polled`, 'unknown', member, text);
  });
}

/** Says why no tolerance is shown. */
export function unreadToleranceReasons(system: SystemName, { unread }: Tolerance): readonly Finding[] {
  if (unread === undefined) return [];
  const text = `it is unknown whether the cluster can lose a member, because ${unread} is not read`;
  return [createReason(`${system}.tolerance-unknown`, 'ok', null, text)];
}

const toleranceSuffix = (canLose: number | null, group = 'the cluster'): string =>
  canLose ? `; ${group} can lose ${canLose} more` : `; ${group} cannot lose another member`;

/**
 * Reports a cluster whose failover manager may promote none of its replicas. `exclusions` has an entry for each replica: the
 * setting that rules it out, or null. A single member has nothing to fail over to, which is no problem.
 */
export function noCandidateReasons(
  system: SystemName,
  exclusions: readonly Readonly<{ name: string; setting: string | null }>[],
  fix: string,
): readonly Finding[] {
  if (exclusions.length === 0 || exclusions.some(({ setting }) => setting === null)) return [];

  const causes = [...Map.groupBy(exclusions, ({ setting }) => setting)].map(
    ([setting, replicas]) => `${setting} on ${formatList(replicas.map(({ name }) => name))}`,
  );
  const text = `no replica can be promoted: ${causes.join('; ')}`;
  return [createReason(`${system}.failover-obstacle`, 'degraded', null, text, fix)];
}

/** Whether the last inspection found a failover obstacle, an expired certificate or a recurring error in a member. */
export const hasFailoverObstacle = ({ evidence }: Snapshot, system: SystemName, name: string): boolean =>
  evidence?.reasons.some(
    (reason) => reason.system === system && reason.member === name && hasTrait(reason, 'obstacle'),
  ) ?? false;
