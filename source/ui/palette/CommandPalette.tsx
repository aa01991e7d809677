import { use } from 'react';
import { applicableDrills } from '../../drills/plan/choose.ts';
import { keyBindings } from '../../keys/bindings.ts';
import { dailyKeys } from '../../keys/daily-keys.ts';
import { formatBindingKeys } from '../../keys/key-reference.ts';
import { isLogBinding } from '../../keys/resolve.ts';
import type { KeyBinding, KeyIntent, KeyScope } from '../../keys/types.ts';
import { membersIn } from '../../stack/clusters.ts';
import { systemNames } from '../../systems/by-system.ts';
import { memberKey } from '../../systems/contract/pane.ts';
import { searchByWords } from '../../text/filter.ts';
import { span } from '../../text/spans.ts';
import { nextSortOrder } from '../../text/table.ts';
import { padToWidth, sanitizeText, shortenSimilarNames } from '../../text/text.ts';
import { listActionTargetPairs } from '../actions/action-menu-items.ts';
import { ThemeContext } from '../components/Area.tsx';
import { useKeyLayout } from '../components/key-layout.ts';
import { Menu, type MenuItem } from '../components/Menu.tsx';
import { listProjectCommands } from '../connections/project-commands.tsx';
import { allContainerTargets, listedMemberTargets } from '../detail/targets.ts';
import type { LayerProps, MenuModel } from '../frame/screen.ts';
import { activeTableId, closeTopLayer, type LayerOfKind, type StackListing, type UiState } from '../layers.ts';
import { findLogLayer } from '../logs/state-logs.ts';
import { isBindingUnsupported, paneById } from '../overview/panes.ts';
import { sessionTabs } from '../sessions/tabs.ts';
import { isBindingAvailable, isIntentEnabled } from '../state-keys.ts';
import { listApplications, listClientCommands } from '../trace/commands.ts';
import { listCommandNames } from './command-names.ts';

/** A palette entry: the intent of a key binding, or an action on a target. `id` is that binding's or action's. */
type Command = Readonly<{ id?: string; name: string; description: string; keys?: string; intent: KeyIntent }>;

/**
 * Returns the commands that match the typed text, best first, or all if it is empty. Log commands appear only above a
 * log. Drills, members and actions appear only once something is typed, because there are so many.
 */
function paletteChoices(typed: string, model: MenuModel, isAscii: boolean): readonly Command[] {
  const { state } = model;
  const belowPalette = closeTopLayer(state);
  const logScope = belowPalette.layers.at(-1)?.kind === 'log-entry' ? 'entry' : 'log';
  const scopes: readonly KeyScope[] =
    findLogLayer(state) === null ? ['global', 'list', 'past'] : [logScope, 'global', 'list'];

  const isListed = (binding: KeyBinding): boolean => {
    if (!scopes.includes(binding.scope) || unlisted.has(binding.intent.ui)) return false;
    if (!isBindingAvailable(state, binding) || isBindingUnsupported(binding, model)) return false;
    const dependsOnScreen = isLogBinding(binding) || binding.scope === 'past';
    return !dependsOnScreen || isIntentEnabled(belowPalette, binding.intent);
  };

  const commands = keyBindings.filter(isListed).map((binding) => ({
    id: binding.id,
    name: binding.label,
    description: binding.help,
    keys: formatBindingKeys(binding, isAscii),
    intent: binding.intent,
  }));
  const projectCommands = listProjectCommands(model);
  if (typed === '') return [...projectCommands, ...commands.toSorted((a, b) => rankOf(a) - rankOf(b))];

  const all: readonly Command[] = [
    ...projectCommands,
    ...commands,
    ...drillCommands(model),
    ...memberCommands(model),
    ...actionCommands(model),
    ...clientCommands(model),
  ];
  const matches = searchByWords(typed, all, ({ id, name, description }) => ({
    name: [name, ...listCommandNames(id)].join(' '),
    description,
  }));
  const isNamed = ({ id, name }: Command): boolean => [name, ...listCommandNames(id)].includes(typed.trim());
  return matches.toSorted((a, b) => Number(isNamed(b)) - Number(isNamed(a)));
}

/** The daily commands come first. */
const rankOf = (command: Command): number => (dailyKeys.some(({ id }) => id === command.id) ? 0 : 1);

/** Intents left out of the palette. Navigation is faster with its keys, and the palette cannot open itself. */
const unlisted: ReadonlySet<KeyIntent['ui']> = new Set(['move', 'node-step', 'page', 'palette', 'back', 'quit-now']);

function drillCommands({ drills, view }: MenuModel): readonly Command[] {
  if (drills === null || view === null) return [];
  return applicableDrills(view).map(({ id, label, does }) => ({
    name: sanitizeText(id),
    description: sanitizeText(`${label}: ${does}`),
    intent: { ui: 'break', drill: id },
  }));
}

function memberCommands({ view }: MenuModel): readonly Command[] {
  if (view === null) return [];
  const members = systemNames.flatMap((system) =>
    membersIn(view.report, system).map(({ name }) => ({ name, pane: system, key: memberKey(system, name, undefined) })),
  );

  const others: { name: string; pane: string; key: string }[] = [];
  for (const { name, member, container } of allContainerTargets(view)) {
    if (member === null && container !== null) others.push({ name, pane: 'containers', key: container });
  }

  return [...members, ...others].map(({ name, pane, key }) => ({
    name: sanitizeText(name),
    description: 'Show its details',
    intent: { ui: 'show', pane, key },
  }));
}

function actionCommands({ actions, view }: MenuModel): readonly Command[] {
  if (actions === null || view === null) return [];
  const subjects = [...allContainerTargets(view), ...listedMemberTargets(view)];
  return listActionTargetPairs(actions.list(), subjects, view).map(({ action, target }) => ({
    id: action.id,
    name: sanitizeText(`${action.label.toLowerCase()} ${target.name}`),
    description: sanitizeText(action.description),
    intent: { ui: 'act', actions: [action.id], on: [target] },
  }));
}

function clientCommands({ state, view, trace }: MenuModel): readonly Command[] {
  if (!state.canAttach || view === null) return [];
  return listApplications(view).flatMap((client) =>
    listClientCommands(client, trace?.attachedClient === client).map((command) => ({
      ...command,
      name: sanitizeText(`${command.name} ${client}`),
    })),
  );
}

function stackChoices(typed: string, stacks: StackListing): readonly Command[] {
  const all = (stacks.state === 'listed' ? stacks.choices : []).map(
    ({ label, flags }): Command => ({ name: sanitizeText(label), description: '', intent: { ui: 'switch', flags } }),
  );
  return searchByWords(typed, all, ({ name }) => ({ name }));
}

/** The searchable list of all commands. If the layer has `stacks`, it lists the stacks to switch to instead. */
export function CommandPalette({ layer, ...model }: LayerProps<'palette'> & MenuModel) {
  const { filter, stacks } = layer;
  const choices =
    stacks === undefined ? paletteChoices(filter, model, use(ThemeContext).ascii) : stackChoices(filter, stacks);
  const names = choices.map(({ name }) => name);
  const maxWidth = stacks === undefined ? 32 : 72;
  const width = Math.min(maxWidth, Math.max(20, ...names.slice(0, 40).map(({ length }) => length + 2)));
  const shortNames = shortenSimilarNames(names, width - 1);
  const rows = choices.map(({ name, description, keys = '' }): MenuItem => {
    return [[span(padToWidth(shortNames.get(name) ?? name, width)), span(description, 'faint')], [span(keys, 'faint')]];
  });

  const title = [span(stacks === undefined ? ': ' : 'Switch to ', 'strong')];
  let empty = stacks === undefined ? 'no command matches' : 'no other stack matches';
  if (stacks?.state === 'loading') empty = 'loading …';
  if (stacks?.state === 'failed') empty = stacks.message;
  useKeyLayout({ commands: choices.map(({ intent }) => intent) });
  return <Menu title={title} typed={filter} items={rows} index={layer.index} maxLines={12} empty={empty} />;
}

/** Lists the columns of the current table, each with the order that choosing it would give. */
export function SortMenu({ layer, state }: { readonly layer: LayerOfKind<'sort'>; readonly state: UiState }) {
  const sessionList = state.layers.find((below) => below.kind === 'sessions');
  const current = state.sorts[activeTableId(state)];
  const rows = layer.columns.map((sortable): MenuItem => {
    const next = nextSortOrder(sortable, current).descending ? 'descending ↓' : 'ascending ↑';
    const currentMark =
      current?.column === sortable.column ? [span(current.descending ? 'current ↓' : 'current ↑', 'faint')] : [];
    return [[span(padToWidth(sortable.title, 14)), span(next, 'faint')], currentMark];
  });
  const table = sessionList ? sessionTabs[sessionList.view] : paneById(state.pane);
  const title = [span('Sort ', 'strong'), span(`${table.title} by`)];
  return <Menu title={title} items={rows} index={layer.index} />;
}
