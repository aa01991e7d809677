import type { SystemName } from '../../base/topology.ts';
import { ambiguousClusterMessage } from '../../stack/clusters.ts';
import type { Action, ActionScope, StackState, Target } from '../../systems/kit/types.ts';
import { fuzzySearch } from '../../text/filter.ts';
import type { ActionOffer, RowSubject } from './action-types.ts';

/** The order of the groups in the action menu. */
const scopes: readonly ActionScope[] = ['container', 'member', 'cluster', 'stack'];

/** Lists the actions that apply to all subjects, grouped by scope. Unavailable actions come last in each group. */
export const offersOn = (
  actions: readonly Action[],
  subjects: readonly RowSubject[],
  seen: StackState,
): readonly ActionOffer[] => scopes.flatMap((scope) => offersOf(scope, actions, subjects, seen));

/** Lists the profiles in order, followed by the actions on the whole stack. */
export const profileOffers = (actions: readonly Action[], seen: StackState): readonly ActionOffer[] => [
  ...actions.filter(({ scope }) => scope === 'profile').flatMap((action) => offerOf(action, [], seen) ?? []),
  ...offersOf('stack', actions, [], seen),
];

function offersOf(
  scope: ActionScope,
  actions: readonly Action[],
  subjects: readonly RowSubject[],
  seen: StackState,
): readonly ActionOffer[] {
  const offers = actions
    .filter((action) => action.scope === scope)
    .flatMap((action) => offerOf(action, subjects, seen) ?? []);
  return [...offers.filter(({ why }) => why === null), ...offers.filter(({ why }) => why !== null)];
}

/** Returns the reason why all actions are unavailable if the container engine is not responding; otherwise null. */
export const engineUnavailableReason = ({ report }: Pick<StackState, 'report'>): string | null =>
  report.engine.state === 'connected' ? null : 'the container engine did not answer';

/** Whether the action neither changes nor queries any cluster. */
const isClusterIndependent = ({ scope, danger }: Action): boolean => scope === 'container' && danger === 'safe';

/** Builds the menu entry for an action on these subjects. Returns null if the action does not apply to them. */
export function offerOf(action: Action, subjects: readonly RowSubject[], seen: StackState): ActionOffer | null {
  const targets = targetsFor(action, subjects, seen);
  if (targets.length === 0) return null;
  const changed = ['stack', 'profile'].includes(action.scope) ? undefined : targets.map(({ system }) => system);
  const blockReason =
    engineUnavailableReason(seen) ??
    (isClusterIndependent(action) ? null : ambiguousClusterMessage(seen.report, changed));
  const checked = targets.map((target) => ({ target, why: blockReason ?? action.unavailable(target, seen) }));
  const available = checked.filter(({ why }) => why === null).map(({ target }) => target);
  const without = checked.flatMap(({ target, why }) => (why === null ? [] : [{ target, why }]));
  return available.length === 0
    ? { action, targets, why: without[0]?.why ?? null, without: [] }
    : { action, targets: available, why: null, without };
}

/** Returns the action's targets for the selected subjects, or an empty list unless it applies to all of them. */
function targetsFor(
  { scope, system, many }: Action,
  subjects: readonly RowSubject[],
  seen: StackState,
): readonly Target[] {
  switch (scope) {
    case 'stack':
    case 'profile':
      return [{ name: seen.report.stack, system: null, member: null, container: null }];
    case 'cluster': {
      const clusters = new Set(subjects.map((subject) => subject.system));
      const [only] = clusters;
      return clusters.size !== 1 || only == null || (system ?? only) !== only ? [] : [clusterOf(only)];
    }
    case 'container':
    case 'member': {
      const fit = subjects.every(
        (subject) => subject[scope] !== null && (system === null || subject.system === system),
      );
      return fit && (many || subjects.length === 1) ? subjects : [];
    }
    default:
      return scope satisfies never;
  }
}

/** A cluster target is named after its system. */
const clusterOf = (system: SystemName): Target => ({ name: system, system, member: null, container: null });

/** Lists every pair of an action and a single target. The command palette offers these in addition to key bindings. */
export function listActionTargetPairs(
  actions: readonly Action[],
  subjects: readonly RowSubject[],
  seen: StackState,
): readonly { readonly action: Action; readonly target: Target }[] {
  const known = new Set<string>();
  return actions.flatMap((action) =>
    (action.scope === 'stack' || action.scope === 'profile' ? [null] : subjects).flatMap((subject) => {
      const [target] = targetsFor(action, subject === null ? [] : [subject], seen);
      // Deduplicate, because all members of a cluster yield the same cluster target.
      const key = `${action.id} ${target?.system} ${target?.name}`;
      if (target === undefined || known.has(key)) return [];
      known.add(key);
      return [{ action, target }];
    }),
  );
}

/** Returns the offers that match the typed text, best first. Empty text returns all offers in their original order. */
export const filterOffers = (offers: readonly ActionOffer[], typed: string): readonly ActionOffer[] =>
  typed === '' ? offers : fuzzySearch(typed, offers, ({ action }) => `${action.label} ${action.scope}`);
