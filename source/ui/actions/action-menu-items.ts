import type { SystemName } from '../../base/topology.ts';
import type { StackState } from '../../model/view.ts';
import { ambiguousClusterMessage } from '../../stack/clusters.ts';
import { relatedSystemNames } from '../../systems/by-system.ts';
import type { Action, ActionScope, ActionTarget } from '../../systems/contract/actions/types.ts';
import { systemByName } from '../../systems/systems.ts';
import type { ActionMenuItem, RowTarget } from './action-types.ts';

const scopes: readonly ActionScope[] = ['container', 'cluster', 'member', 'stack'];
/** These are needed less often than the actions on a member or its cluster. */
const rareActionIds = ['container.pause', 'container.rebuild', 'container.recreate', 'container.remove'];

/** Lists the actions that apply to every selected row, the most common first. */
export function actionMenuItemsFor(
  actions: readonly Action[],
  subjects: readonly RowTarget[],
  stackState: StackState,
): readonly ActionMenuItem[] {
  const isRare = ({ action }: ActionMenuItem): boolean => rareActionIds.includes(action.id);
  return scopes
    .flatMap((scope) => itemsInScope(scope, actions, subjects, stackState))
    .toSorted((a, b) => Number(isRare(a)) - Number(isRare(b)));
}

/** Lists the profiles in order, followed by the actions on the whole stack. */
export const profileAndStackMenuItems = (
  actions: readonly Action[],
  stackState: StackState,
): readonly ActionMenuItem[] => [
  ...itemsInScope('profile', actions, [], stackState),
  ...itemsInScope('stack', actions, [], stackState),
];

function itemsInScope(
  scope: ActionScope,
  actions: readonly Action[],
  subjects: readonly RowTarget[],
  stackState: StackState,
): readonly ActionMenuItem[] {
  return actions
    .filter((action) => action.scope === scope)
    .map((action) => toActionMenuItem(action, subjects, stackState))
    .filter((item) => item !== null);
}

/** Returns the reason why all actions are unavailable if the container engine is not responding; otherwise null. */
export const engineUnavailableReason = ({ report }: Pick<StackState, 'report'>): string | null =>
  report.engine.state === 'connected' ? null : 'the container engine did not answer';

/** Whether the action neither changes nor queries any cluster. */
const isClusterIndependent = ({ scope, danger, ignoresClusters }: Action): boolean =>
  ignoresClusters ?? (scope === 'container' && danger === 'safe');

/** Lists the systems that have a cluster of several members, whose leader an action on the whole stack may move. */
const listReplicatedSystems = ({ report }: StackState): readonly SystemName[] =>
  relatedSystemNames.filter((name) =>
    report.clusters?.some(({ system, members }) => system === name && members.length > 1),
  );

/** Builds the menu entry for an action on these subjects. Returns null if the action does not apply to them. */
export function toActionMenuItem(
  action: Action,
  subjects: readonly RowTarget[],
  stackState: StackState,
): ActionMenuItem | null {
  const targets = targetsFor(action, subjects, stackState);
  if (targets.length === 0) return null;

  // An action is blocked if a system that it changes has several clusters and none is selected. A system that often has
  // nothing to do with the rest of the stack, such as plain PostgreSQL, counts only for an action on a cluster.
  const involvedSystems = targets
    .map(({ system }) => system)
    .filter((system) => action.scope === 'cluster' || !systemByName(system ?? '')?.mayBeUnrelated);
  const changedSystems = ['stack', 'profile'].includes(action.scope)
    ? listReplicatedSystems(stackState)
    : involvedSystems;
  const blockReason =
    engineUnavailableReason(stackState) ??
    (isClusterIndependent(action) ? null : ambiguousClusterMessage(stackState.report, changedSystems));

  const available: ActionTarget[] = [];
  const skipped: { target: ActionTarget; unavailableReason: string }[] = [];
  for (const target of targets) {
    const unavailableReason = blockReason ?? action.unavailable(target, stackState);
    if (unavailableReason === null) available.push(target);
    else skipped.push({ target, unavailableReason });
  }

  return available.length === 0
    ? { action, targets, unavailableReason: skipped[0]?.unavailableReason ?? null, skipped: [] }
    : { action, targets: available, unavailableReason: null, skipped };
}

/** Returns the action's targets for the selected rows. The list is empty if the action does not apply to every row. */
function targetsFor(
  { scope, system, acceptsMultiple }: Action,
  subjects: readonly RowTarget[],
  stackState: StackState,
): readonly ActionTarget[] {
  switch (scope) {
    case 'stack':
    case 'profile':
      return [{ name: stackState.report.stack, system: null, member: null, container: null }];
    case 'cluster': {
      const selectedSystems = new Set(subjects.map((subject) => subject.system));
      const [selectedSystem] = selectedSystems;
      if (selectedSystems.size !== 1 || selectedSystem == null) return [];
      return system === null || system === selectedSystem ? [toClusterTarget(selectedSystem)] : [];
    }
    case 'container':
    case 'member': {
      // Every row must have a `container` or a `member`, whichever the scope names. The container of a member that is
      // known only by address is ''. An action whose `system` is null applies to any system.
      const appliesToAll = subjects.every(
        (subject) => Boolean(subject[scope]) && (system === null || subject.system === system),
      );
      return appliesToAll && (acceptsMultiple || subjects.length === 1) ? subjects : [];
    }
    default:
      return scope satisfies never;
  }
}

const toClusterTarget = (system: SystemName): ActionTarget => ({ name: system, system, member: null, container: null });

/** Lists every pair of an action and a single target. The command palette offers these in addition to key bindings. */
export function listActionTargetPairs(
  actions: readonly Action[],
  subjects: readonly RowTarget[],
  stackState: StackState,
): readonly { readonly action: Action; readonly target: ActionTarget }[] {
  const pairs = new Map<string, { action: Action; target: ActionTarget }>();
  for (const action of actions) {
    const needsNoRow = action.scope === 'stack' || action.scope === 'profile';
    const selections = needsNoRow ? [[]] : subjects.map((subject) => [subject]);
    for (const selection of selections) {
      const [target] = targetsFor(action, selection, stackState);
      if (target === undefined) continue;

      // Deduplicate, because all members of a cluster yield the same cluster target.
      const key = `${action.id} ${target.system} ${target.name}`;
      if (!pairs.has(key)) pairs.set(key, { action, target });
    }
  }
  return [...pairs.values()];
}
