import type { Level, Reason, ReasonCode } from '../stack/report.ts';
import type { ProbedMember } from '../stack/snapshot.ts';
import { list } from './format.ts';
import { describeMemberProblem, isStartingOrPending, type MemberWithPresence } from './presence.ts';
import type { SystemName } from './topology.ts';

/** Creates a verdict reason, optionally about a specific member. */
export function createReason(
  id: ReasonCode | Reason['system'],
  level: Level,
  member: string | null,
  text: string,
): Reason {
  const [system, code] = [id.split('.', 1)[0] as Reason['system'], id as ReasonCode];
  return { system, ...(member === null ? {} : { member }), level, code, text };
}

/** Formats a member's name with its role: `patroni2 (leader)`. */
export const nameWithRole = (name: string, role: string | null): string => (role === null ? name : `${name} (${role})`);

/** Options for describing a system's unresponsive members. */
export type MemberReasonOptions<M> = {
  readonly system: SystemName;
  readonly role: (member: M) => string | null;
  /** True if no member of the system can be read; an unresponsive member is then `unknown` instead of `degraded`. */
  readonly unknown: boolean;
  /** The tolerance, appended to the reason for the first failed member; null to omit it. */
  readonly canLose: number | null;
  /** Collective name for members that do not form a cluster, such as `the Sentinels`. */
  readonly several?: string;
  /** Returns a custom level and message ending for a member such as the leader; null to use the defaults. */
  readonly special?: (member: M) => { readonly level: Level; readonly ending: string } | null;
};

/** Returns one verdict reason for each member that does not respond normally. */
export function memberReasons<M extends MemberWithPresence<ProbedMember<unknown>>>(
  members: readonly M[],
  options: MemberReasonOptions<M>,
): readonly Reason[] {
  let isToleranceShown = options.canLose === null;
  const coming = members.filter(isStartingOrPending);
  const answering = members.flatMap((member) => {
    if (coming.includes(member)) return [];
    const what = describeMemberProblem(member);
    if (what === null) return [];
    const subject = nameWithRole(member.name, options.role(member));
    const special = options.special?.(member) ?? null;
    if (special !== null)
      return [createReason(options.system, special.level, member.name, `${subject} ${what}${special.ending}`)];
    const isUnknown = options.unknown && member.presence !== 'gone';
    const showsTolerance = !isToleranceShown && !isUnknown && member.presence !== 'current';
    isToleranceShown ||= showsTolerance;
    const ending = showsTolerance ? toleranceSuffix(options) : '';
    return [
      createReason(options.system, isUnknown ? 'unknown' : 'degraded', member.name, `${subject} ${what}${ending}`),
    ];
  });
  return [...answering, ...startupReasons(options.system, coming, options.unknown)];
}

/** Groups members that are starting or not yet polled into one reason each, instead of one per member. */
function startupReasons(
  system: SystemName,
  coming: readonly MemberWithPresence<ProbedMember<unknown>>[],
  unknown: boolean,
): readonly Reason[] {
  return (['starting', 'pending'] as const).flatMap((presence) => {
    const names = coming.filter((member) => member.presence === presence).map((member) => member.name);
    if (names.length === 0) return [];
    const one = names.length === 1;
    const does =
      presence === 'starting' ? `${one ? 'is' : 'are'} starting` : `${one ? 'has' : 'have'} not been asked yet`;
    const level = presence === 'pending' || unknown ? 'unknown' : 'degraded';
    return [createReason(system, level, one ? (names[0] ?? null) : null, `${list(names)} ${does}`)];
  });
}

function toleranceSuffix({ several, canLose }: Pick<MemberReasonOptions<unknown>, 'several' | 'canLose'>): string {
  const [subjectText, does] = several === undefined ? ['the cluster', 'tolerates'] : [several, 'tolerate'];
  return canLose ? `; ${subjectText} still ${does} ${canLose} more` : `; ${subjectText} ${does} no further loss`;
}
