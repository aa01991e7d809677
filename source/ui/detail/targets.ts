/** Finds the *target* of a row, which is the member or container that an action, a console or a log applies to. */
import type { Container, SystemName } from '../../base/topology.ts';
import type { ProbedMember } from '../../model/by-system.ts';
import { listAllContainers } from '../../model/snapshot.ts';
import type { StackView } from '../../model/view.ts';
import { systemNames } from '../../systems/by-system.ts';
import { type PaneId, parseMemberRowKey } from '../../systems/contract/pane.ts';
import type { RowTarget } from '../actions/action-types.ts';
import { eventIdFromRowKey, type ScreenLayout, selectedRowKey, type UiState } from '../layers.ts';
import { listShownServices } from '../logs/state-logs.ts';
import { containerKeyOf } from '../overview/containers.ts';

/** Returns the targets of a key press: the marked rows in marking order, or else the selected row. May be empty. */
export function markedOrSelectedTargets(state: UiState, layout: ScreenLayout, view: StackView | null): RowTarget[] {
  if (view === null) return [];
  const marked = state.layers.length === 0 ? (state.marks[state.pane] ?? []) : [];
  const subjects =
    marked.length > 0
      ? marked.map((key) => findRowTarget(view, state.pane, key))
      : [selectedTarget(state, layout, view)];
  return subjects.filter((subject) => subject !== null);
}

/** Returns the selected member or container, or null. In a log that shows a single service, returns that service. */
export function selectedTarget(state: UiState, layout: ScreenLayout, view: StackView | null): RowTarget | null {
  if (view === null) return null;

  const top = state.layers.at(-1);
  if (top?.kind === 'log') {
    const [service, ...others] = listShownServices(top) ?? [];
    return service === undefined || others.length > 0 ? null : findTargetByName(view, service);
  }

  const place = selectedPaneAndKey(state, layout);
  return place === null ? null : findRowTarget(view, place.pane, place.key);
}

/** Returns the pane and key of the selected row, even if the detail or events screen is open. Null if there is none. */
export function selectedPaneAndKey(
  state: UiState,
  layout: ScreenLayout,
): Readonly<{ pane: PaneId; key: string }> | null {
  const top = state.layers.at(-1);
  if (top?.kind === 'detail') return { pane: top.pane, key: top.key };
  const pane = top?.kind === 'events' ? 'timeline' : state.pane;
  const key = selectedRowKey({ ...state, pane }, layout.keys);
  return key === undefined ? null : { pane, key };
}

/** Returns the member or container that a row refers to, or null if it has none or no longer exists. */
export function findRowTarget(view: StackView, pane: PaneId, key: string): RowTarget | null {
  const { snapshot } = view;
  if (pane === 'timeline') {
    const event = view.events.find(({ id }) => String(id) === eventIdFromRowKey(key));
    return event?.subject == null ? null : findTargetByName(view, event.subject);
  }
  // The first line of a client's key is its name.
  if (pane === 'clients') return findTargetByName(view, key.split('\n', 1)[0] ?? '');
  if (pane === 'statements' || pane === 'errors') return null;
  if (pane === 'containers') {
    const row = listAllContainers(snapshot).find((container) => containerKeyOf(container) === key);
    return row === undefined ? null : containerTarget(view, row);
  }

  const { system, name } = parseMemberRowKey(key);
  const member = membersOf(view, system).find((member) => member.name === name);
  return member === undefined ? null : memberTarget(system, member);
}

/** Returns an action target for each container. If a member runs in the container, the target names it too. */
export const allContainerTargets = (view: StackView): readonly RowTarget[] =>
  view.snapshot.containers.map((row) => containerTarget(view, row));

/** Returns an action target for each member that is known only by address. */
export const listedMemberTargets = (view: StackView): readonly RowTarget[] =>
  systemNames
    .flatMap((system) => membersOf(view, system).map((member) => memberTarget(system, member)))
    .filter(({ container }) => container === '');

/**
 * Finds a target by member, service or container name, as used in events and logs. `likelySystem` is searched first.
 */
export function findTargetByName(view: StackView, name: string, likelySystem?: string): RowTarget | null {
  for (const system of [...systemNames.filter((candidate) => candidate === likelySystem), ...systemNames]) {
    const member = membersOf(view, system).find((member) => member.name === name);
    if (member !== undefined) return memberTarget(system, member);
  }

  const { containers } = view.snapshot;
  const row =
    containers.find((row) => row.name === name || row.replica === name) ??
    containers.find((row) => row.service === name);
  return row === undefined ? null : containerTarget(view, row);
}

function containerTarget(view: StackView, row: Container): RowTarget {
  const container = containerKeyOf(row);
  const system = systemNames.find((name) => name === row.role) ?? null;
  const member = system === null ? undefined : membersOf(view, system).find(({ container }) => container === row.name);
  if (system !== null && member !== undefined) return memberTarget(system, member);

  // Use the shortest unambiguous name: a scaled service's replica (`api-2`), the service, or else the container.
  const sameService = view.snapshot.containers.filter(({ service }) => service === row.service);
  const name = row.replica ?? (row.service !== null && sameService.length === 1 ? row.service : container);
  return { name, system, member: null, container };
}

const memberTarget = (system: SystemName, { name, container }: ProbedMember<unknown>): RowTarget => ({
  name,
  system,
  member: name,
  container,
});

const membersOf = ({ snapshot }: StackView, system: SystemName): readonly ProbedMember<unknown>[] =>
  snapshot[system] ?? [];
