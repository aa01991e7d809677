/** What a change of profiles starts and removes, and the sentences that say so. `profile.ts` has its order. Pure. */

import { formatFullList } from '../../base/format.ts';
import { inferActiveProfile } from '../../platform/compose/active-profile.ts';
import type { ProfileObservation } from '../observe/profile.ts';
import { describeProfileEffects, describeUnknownEffects, estimateMemory } from '../profile/effects.ts';
import { isMember } from '../profile/input.ts';
import { type Handover, hasCluster, hasMember, planHandover } from '../profile/members.ts';
import type { ProfileChoice } from '../profile/selection.ts';
import type { ProfileSequel } from '../request.ts';
import { createPlan, type Plan } from './plan.ts';
import { describeStart } from './services.ts';

/** What the steps and the sentences both depend on. */
export type Draft = ProfileObservation & {
  readonly profiles: ProfileSequel;
  /** The profile's name, or the names of all active profiles. */
  readonly wanted: string;
  readonly starting: readonly string[];
  readonly handover: Handover;
  /** A database or a proxy starts or goes. Otherwise their health neither blocks the change nor is waited for. */
  readonly changesMembers: boolean;
  readonly changesCluster: boolean;
};

export function createDraft(observed: ProfileObservation): Draft {
  const {
    request: { profile },
    selection,
    start,
    departures,
    policy,
  } = observed;
  const { changes = [], possibleChanges = [] } = start?.change.plan ?? {};
  const starting = [...new Set([...changes, ...possibleChanges].map(({ service }) => service))];
  // Profiles that exclude each other are sizes of one cluster.
  const changesMembers = policy.hasOneProfile || hasMember(observed, starting) || departures.some(isMember);
  return {
    ...observed,
    profiles: {
      before: observed.activeProfiles,
      after: selection.profiles,
      staying: observed.staying.map(({ name }) => name),
    },
    wanted: typeof profile === 'string' ? profile : selection.profiles.join(','),
    starting,
    handover: planHandover(observed, starting),
    changesMembers,
    changesCluster: policy.hasOneProfile || (changesMembers && hasCluster(observed)),
  };
}

export function describeProfile(draft: Draft): Plan {
  const { request, project, start, starting, handover, selection, profiles, wanted, changesMembers } = draft;
  const { moves, departures: departing } = handover;
  const started = start && describeStart(start, request.options);
  const { effects, losses, table } = describeProfileEffects({ input: draft, starting, departing, moves });
  // A member that starts may be the repair. What then still blocks the removal is found when that is planned again.
  const mayRepair =
    hasMember(draft, starting) && !departing.some((departure) => departure.makesWay && isMember(departure));
  const blockers = [...draft.blockers, ...(started?.blockers ?? []), ...(mayRepair ? [] : handover.blockers)];
  return createPlan({
    title: `change of profile to ${wanted}`,
    steps: [],
    blockers: [...new Map(blockers.map((blocker) => [blocker.message, blocker])).values()],
    isSettled: mayRepair || handover.isSettled,
    effects: [
      ...(started?.effects ?? []),
      ...effects,
      ...selection.effects,
      ...draft.portChoices.flatMap(({ note }) => note ?? []),
    ],
    losses: [...(started?.losses ?? []), ...losses, ...selection.effects],
    risks: [...(started?.risks ?? []), ...moves.map(({ effect }) => effect)],
    needsAttention: started?.needsAttention === true,
    table,
    summary: summarise(request.profile),
    profile: {
      from: inferActiveProfile(
        project.file,
        draft.containers.map(({ service }) => service),
      ).profile,
      to: wanted,
      profiles: { before: profiles.before, after: profiles.after, configuredButOff: selection.profilesOff },
      services: profiles.staying,
      starts: start?.change.plan.changes ?? [],
      changesMembers,
      memory: estimateMemory({ input: draft, starting, departing }),
      moves: moves.map(({ system, from, to }) => ({ system, from, to })),
      unknown: describeUnknownEffects(draft, departing),
    },
  });
}

function summarise(choice: ProfileChoice): string {
  if (typeof choice === 'string') return `switched to profile ${choice}`;
  const say = (names: readonly string[], state: string): readonly string[] =>
    names.length === 0 ? [] : [`switched ${formatFullList(names)} ${state}`];
  return [...say(choice.add, 'on'), ...say(choice.remove, 'off')].join('; ');
}
