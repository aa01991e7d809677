import { Box } from 'ink';
import { formatBytes, formatList, plural } from '../../base/format.ts';
import { systemTitle } from '../../systems/systems.ts';
import { searchByWords } from '../../text/filter.ts';
import { type Spans, span, spansWidth, titleSpans } from '../../text/spans.ts';
import { padToWidth, sanitizeText, truncateEnd } from '../../text/text.ts';
import { useKeyLayout } from '../components/key-layout.ts';
import { Line } from '../components/Line.tsx';
import { Menu, type MenuItem, useMenuInside } from '../components/Menu.tsx';
import { Paragraphs } from '../components/Paragraphs.tsx';
import { listOneOffShell, listProjectCommands } from '../connections/project-commands.tsx';
import type { LayerProps, MenuModel } from '../frame/screen.ts';
import type { LayerOfKind } from '../layers.ts';
import { suggestActions } from '../overview/suggestions.ts';
import { listSelectionCommands } from '../trace/commands.ts';
import { actionMenuItemsFor, engineUnavailableReason, profileAndStackMenuItems } from './action-menu-items.ts';
import type { ActionMenuItem, MenuCommand, MenuEntry } from './action-types.ts';
import { loadingProfilesText } from './state-actions.ts';

/**
 * The menu has two kinds of entries: actions, and commands, which stand for an intent. The layer's `of` says what it
 * lists: the entries for the selected rows (its `subjects`), the Compose profiles, or a given list of commands.
 */
type MenuLayer = LayerOfKind<'actions'>;

/**
 * Returns the actions that fit the menu now. A search also finds those of the whole stack, and the unavailable ones with
 * their reasons. This is the only place where the menu evaluates availability.
 */
function listActions(layer: MenuLayer, { actions, view }: MenuModel): readonly ActionMenuItem[] {
  const { of, subjects, filter, note } = layer;
  if (actions === null || view === null || of === 'commands' || note === loadingProfilesText) return [];

  const all =
    of === 'profiles'
      ? profileAndStackMenuItems(actions.list(), view)
      : actionMenuItemsFor(actions.list(), subjects, view);
  if (filter !== '') {
    const availableFirst = all.toSorted((a, b) => Number(isAvailable(b)) - Number(isAvailable(a)));
    return searchByWords(filter, availableFirst, ({ action }) => ({ name: action.label, description: action.scope }));
  }
  // The running profile is unavailable, but shows where the stack is.
  if (of === 'profiles') return all.filter((item) => isAvailable(item) || item.action.scope === 'profile');
  return all.filter((item) => isAvailable(item) && item.action.scope !== 'stack');
}

const isAvailable = ({ unavailableReason }: ActionMenuItem): boolean => unavailableReason === null;

const filterCommands = (commands: readonly MenuCommand[], typed: string): readonly MenuCommand[] =>
  searchByWords(typed, commands, ({ name, group }) => ({ name, description: group }));

/**
 * Lists the entries. For a single row, the actions that it needs now come first. A search, several rows and the clients
 * pane keep the plain order.
 */
function listEntries(layer: MenuLayer, model: MenuModel): readonly MenuEntry[] {
  const { subjects, filter, of } = layer;
  const { view, state } = model;
  const row = of === 'selection' && subjects.length === 1 ? subjects[0] : undefined;
  const projectCommands =
    row === undefined
      ? []
      : filterCommands([...listOneOffShell(model, row), ...listProjectCommands(model, row)], filter);
  const commands = filterCommands(layer.commands ?? listSelectionCommands(subjects, model), filter);
  const items = listActions(layer, model);
  if (filter !== '' || row === undefined || view === null || state.pane === 'clients')
    return [...projectCommands, ...commands, ...items];

  const suggested = suggestActions(view.report, row.container).flatMap((suggestion) =>
    items.filter(({ action }) => action.id === suggestion.action),
  );
  const others = items.filter((item) => !suggested.includes(item));
  return [...suggested, ...projectCommands, ...others, ...commands];
}

/** Leads to the result of an action that has failed while its panel was hidden. */
function listUnreadFailure({ of, filter, note }: MenuLayer, { actions }: MenuModel): readonly MenuCommand[] {
  const progress = actions?.progress;
  if (progress?.stage !== 'failed' || of === 'commands' || filter !== '' || note === loadingProfilesText) return [];
  const description = `${progress.action.label}: ${progress.result ?? 'failed'}`;
  return [{ group: 'failed', name: 'Show why', description, intent: { ui: 'action-result' } }];
}

function describeEmptyMenu({ filter, note }: MenuLayer, { view }: MenuModel): string {
  if (note === loadingProfilesText) return '';
  if (filter !== '') return 'no action matches';
  const reason = view === null ? null : engineUnavailableReason(view);
  return reason ?? 'no action can run here now; type to search all actions';
}

/** Limits the menu's height, so that the overview stays visible above it. */
const maxLines = 20;
/** The selected entry's description always has this height, so that the menu does not shift. */
const detailLineCount = 2;
/** With fewer lines, the description is left out if it would hide entries. A list of commands always keeps it. */
const minLinesForDetails = 13;

export function ActionMenu({ layer, ...model }: LayerProps<'actions'> & MenuModel) {
  const all = [...listUnreadFailure(layer, model), ...listEntries(layer, model)];
  useKeyLayout({ menuEntries: all });
  const { columns: innerWidth, lines } = useMenuInside();
  const showsDetails = lines >= minLinesForDetails || layer.of === 'commands' || all.length + detailLineCount <= lines;
  const selected = all[layer.index];
  const selectedText = selected && 'action' in selected ? describeItem(selected) : (selected?.description ?? '');
  const names = all.map((entry) => ('action' in entry ? shortenLabel(entry.action) : entry.name));
  const nameWidth = Math.min(24, Math.max(12, ...names.map((name) => name.length)));

  const groups = all.map((entry) => ('action' in entry ? formatGroupName(entry) : entry.group));
  const rows = all.map((entry, index): MenuItem => {
    const isAction = 'action' in entry;
    const badge = isAction ? drawBadge(entry, model) : [];
    const canRun = !isAction || isAvailable(entry);
    const startsGroup = groups[index] !== groups[index - 1];
    const label: Spans = [
      span(padToWidth(startsGroup ? (groups[index] ?? '') : '', 11), 'faint'),
      span(`${padToWidth(sanitizeText(names[index] ?? ''), nameWidth)}  `, canRun ? 'plain' : 'faint'),
    ];
    const description = sanitizeText(isAction ? summarizeItem(entry, model, innerWidth) : entry.description);
    const descriptionWidth = innerWidth - spansWidth([...label, ...badge]) - 1;
    return [[...label, span(truncateEnd(description, descriptionWidth), 'faint')], badge];
  });

  const title = drawTitle(layer, model.view?.report.stack ?? '', innerWidth);
  return (
    <Menu
      title={title}
      typed={layer.filter}
      items={rows}
      index={layer.index}
      maxLines={maxLines}
      empty={describeEmptyMenu(layer, model)}
    >
      {layer.note !== null && <Line style="faint">{layer.note}</Line>}
      <Box height={showsDetails ? detailLineCount : 0} overflowY="hidden">
        <Paragraphs style="faint">{selectedText.trim()}</Paragraphs>
      </Box>
    </Menu>
  );
}

/** An unavailable entry shows the reason instead of its description, except for the profile that is running. */
function summarizeItem(item: ActionMenuItem, model: MenuModel, columns: number): string {
  const summary = profileSummary(item, model);
  if (item.unavailableReason === null) return summary ?? item.action.description;
  if (summary !== null && isRunningProfile(item, model)) return summary;
  return `${columns < 72 ? '✖' : 'unavailable:'} ${item.unavailableReason}`;
}

function describeItem({ action, unavailableReason, skipped }: ActionMenuItem): string {
  const unavailable = unavailableReason === null ? '' : `Unavailable: ${unavailableReason}.`;
  const skips = skipped.map((skip) => `Skips ${skip.target.name}: ${skip.unavailableReason}.`);
  return [action.description, unavailable, ...skips].join(' ');
}

function formatGroupName({ action, targets }: ActionMenuItem): string {
  const system = targets[0]?.system ?? null;
  return action.scope === 'cluster' && system !== null ? systemTitle(system) : action.scope;
}

/** Describes a profile: its number of containers, and their memory use if all are running. Null for other entries. */
function profileSummary({ action }: ActionMenuItem, { view }: MenuModel): string | null {
  const { services } = action;
  if (services === undefined || view === null) return null;

  const running = view.report.containers.filter(
    ({ service, state }) => state === 'running' && service !== null && services.includes(service),
  );
  const missing = services.filter((name) => !running.some(({ service }) => service === name)).length;
  const used = running.reduce((sum, row) => sum + (row.memoryBytes ?? 0), 0);
  const amount = plural(services.length, 'container');
  if (missing === 0) return `${amount}, using ${formatBytes(used)}`;
  return `${amount}, ${missing === services.length ? 'all' : missing} to start`;
}

/** The badge at the end of an entry, which marks the running profile or an available destructive action. */
function drawBadge(item: ActionMenuItem, model: MenuModel): Spans {
  if (isRunningProfile(item, model)) return [span('●', 'good'), span(' active')];
  return item.action.danger === 'destroys' && item.unavailableReason === null ? [span('destructive', 'strong')] : [];
}

const isRunningProfile = ({ action }: ActionMenuItem, { view }: MenuModel): boolean =>
  [view?.report.profile, ...(view?.report.project?.profiles ?? [])].some((name) => action.id === `profile.${name}`);

/** Strips the scope from the start of the label, because the group name already shows it. */
const shortenLabel = ({ label, scope }: ActionMenuItem['action']): string =>
  label.startsWith(`${scope} `) ? label.slice(scope.length + 1) : label;

function drawTitle({ of, subjects, filter }: MenuLayer, stack: string, columns: number): Spans {
  const names = of === 'profiles' ? [] : subjects.map(({ name }) => name);
  const subjectLabel = names.length > 1 ? `${names.length} marked: ${formatList(names)}` : (names[0] ?? stack);
  // A long subject must leave room for the typed text and the visible range.
  const fittedLabel = truncateEnd(sanitizeText(subjectLabel), Math.max(12, columns - 28 - filter.length));
  return [...titleSpans(of === 'profiles' ? 'Profiles' : 'Actions', fittedLabel), span('  : ', 'strong')];
}
