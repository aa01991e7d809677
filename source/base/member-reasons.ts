import type { Level, Reason } from '../stack/report.ts';
import type { Probed } from '../stack/snapshot.ts';
import { list } from './format.ts';
import { isComing, type Present, trouble } from './presence.ts';
import type { System } from './topology.ts';

/** Creates a verdict reason, optionally about a specific member. */
export const because = (system: Reason['system'], level: Level, member: string | null, text: string): Reason =>
  member === null ? { system, level, text } : { system, member, level, text };

/** Formats a member's name with its role: `patroni2 (leader)`. */
export const named = (name: string, role: string | null): string => (role === null ? name : `${name} (${role})`);

/** Options for describing a system's unresponsive members. */
export type MemberTalk<M> = {
  readonly system: System;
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
export function memberReasons<M extends Present<Probed<unknown>>>(
  members: readonly M[],
  talk: MemberTalk<M>,
): readonly Reason[] {
  let told = talk.canLose === null;
  const coming = members.filter(isComing);
  const answering = members.flatMap((member) => {
    if (coming.includes(member)) return [];
    const what = trouble(member);
    if (what === null) return [];
    const subject = named(member.name, talk.role(member));
    const special = talk.special?.(member) ?? null;
    if (special !== null)
      return [because(talk.system, special.level, member.name, `${subject} ${what}${special.ending}`)];
    const open = talk.unknown && member.presence !== 'gone';
    const says = !told && !open && member.presence !== 'current';
    told ||= says;
    const ending = says ? tolerates(talk) : '';
    return [because(talk.system, open ? 'unknown' : 'degraded', member.name, `${subject} ${what}${ending}`)];
  });
  return [...answering, ...comingReasons(talk.system, coming, talk.unknown)];
}

/** Groups members that are starting or not yet polled into one reason each, instead of one per member. */
function comingReasons(
  system: System,
  coming: readonly Present<Probed<unknown>>[],
  unknown: boolean,
): readonly Reason[] {
  return (['starting', 'pending'] as const).flatMap((presence) => {
    const names = coming.filter((member) => member.presence === presence).map((member) => member.name);
    if (names.length === 0) return [];
    const one = names.length === 1;
    const does =
      presence === 'starting' ? `${one ? 'is' : 'are'} starting` : `${one ? 'has' : 'have'} not been asked yet`;
    const level = presence === 'pending' || unknown ? 'unknown' : 'degraded';
    return [because(system, level, one ? (names[0] ?? null) : null, `${list(names)} ${does}`)];
  });
}

function tolerates({ several, canLose }: Pick<MemberTalk<unknown>, 'several' | 'canLose'>): string {
  const [who, does] = several === undefined ? ['the cluster', 'tolerates'] : [several, 'tolerate'];
  return canLose ? `; ${who} still ${does} ${canLose} more` : `; ${who} ${does} no further loss`;
}
