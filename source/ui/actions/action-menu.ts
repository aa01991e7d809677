import { formatBytes, formatList, plural } from '../../base/format.ts';
import { listMemberDrills } from '../../drills/plan/member-drills.ts';
import { describeAsInjected } from '../../drills/plan/offer.ts';
import { systemTitle } from '../../systems/systems.ts';
import { searchByWords } from '../../text/filter.ts';
import { paintLine, type Spans, span, spansWidth, titleSpans } from '../../text/spans.ts';
import { padToWidth, sanitizeText, truncateEnd, wrapText } from '../../text/text.ts';
import { drawMenu } from '../frame/menu.ts';
import type { Menu, ScreenModel } from '../frame/screen.ts';
import type { LayerOfKind, ScreenLayout } from '../layers.ts';
import { listSelectionCommands } from '../trace/commands.ts';
import { actionMenuItemsFor, filterActionMenuItems, profileAndStackMenuItems } from './action-menu-items.ts';
import type { ActionMenuItem, MenuCommand } from './action-types.ts';
import { loadingProfilesText } from './state-actions.ts';

type MenuLayer = LayerOfKind<'actions'>;

/** Returns the current menu entries in order. This is the only place where the menu evaluates availability. */
function visibleActionMenuItems(layer: MenuLayer, { actions, view }: ScreenModel): readonly ActionMenuItem[] {
  if (actions === null || view === null || layer.of === 'commands' || layer.note === loadingProfilesText) return [];
  const all =
    layer.of === 'profiles'
      ? profileAndStackMenuItems(actions.list(), view)
      : actionMenuItemsFor(actions.list(), layer.subjects, view);
  return filterActionMenuItems(all, layer.filter);
}

type PlainEntry = Omit<MenuCommand, 'intent'>;
type MenuDrill = PlainEntry & { readonly id: string };
type MenuEntries = Pick<ScreenLayout, 'commands' | 'actionMenuItems' | 'memberDrillIds'>;

const filterEntries = <Entry extends PlainEntry>(entries: readonly Entry[], typed: string): readonly Entry[] =>
  typed === '' ? entries : searchByWords(typed, entries, ({ name, group }) => ({ name, description: group }));

/** Returns the drills of the selected member, which follow the actions. They are planned only in the drill menu. */
function visibleMemberDrills({ subjects, filter }: MenuLayer, { drills, view }: ScreenModel): readonly MenuDrill[] {
  const member = subjects.length === 1 ? subjects[0]?.member : null;
  if (drills === null || view === null || member == null) return [];

  const all = listMemberDrills(member, view).map((drill) => ({
    id: drill.id,
    group: 'drill',
    name: drill.title ?? drill.label,
    description: describeAsInjected(drill, view),
  }));
  return filterEntries(all, filter);
}

/** Renders the action menu, grouped by scope. Unavailable actions show the reason. */
export function drawActionMenu(layer: MenuLayer, model: ScreenModel, room: number): Menu & { entries: MenuEntries } {
  const commands = filterEntries(layer.commands ?? listSelectionCommands(layer.subjects, model), layer.filter);
  const items = visibleActionMenuItems(layer, model);
  const drills = visibleMemberDrills(layer, model);
  const all = [...commands, ...items, ...drills];

  const innerWidth = model.columns - 4;
  const hasRoomForDetails = model.rows >= 20 || layer.of === 'commands' || all.length + 2 + detailLineCount <= room;
  const selected = all[layer.index];
  const selectedText = selected && 'action' in selected ? describeItem(selected) : (selected?.description ?? '');
  const selectedDetails = hasRoomForDetails ? detailLines(selectedText, innerWidth) : [];
  const names = all.map((entry) => ('action' in entry ? shortenLabel(entry.action) : entry.name));
  const nameWidth = Math.min(24, Math.max(12, ...names.map((name) => name.length)));

  const actionRows = items.map((item, index): [Spans, Spans] => {
    const group = formatGroupName(item);
    const isSameGroup = index > 0 && formatGroupName(items[index - 1] ?? item) === group;
    const badge = drawBadge(item, model);
    const isAvailable = item.unavailableReason === null;
    const label: Spans = [
      span(padToWidth(isSameGroup ? '' : group, 11), 'faint'),
      span(`${padToWidth(sanitizeText(shortenLabel(item.action)), nameWidth)}  `, isAvailable ? 'plain' : 'faint'),
    ];

    const summary = profileSummary(item, model);
    // An unavailable entry shows the reason instead of its description, except for the profile that is running.
    const isDescribed = isAvailable || (summary !== null && isRunningProfile(item, model));
    const reason = `${model.columns < 76 ? '✖' : 'unavailable:'} ${item.unavailableReason}`;
    const description = sanitizeText(isDescribed ? (summary ?? item.action.description) : reason);
    const descriptionWidth = innerWidth - spansWidth([...label, ...badge]) - 1;
    return [[...label, span(truncateEnd(description, descriptionWidth), 'faint')], badge];
  });
  const rows = [
    ...drawPlainRows(commands, nameWidth, innerWidth),
    ...actionRows,
    ...drawPlainRows(drills, nameWidth, innerWidth),
  ];

  const menuLines = room - selectedDetails.length - (layer.note === null ? 0 : 1);
  const menu = drawMenu(drawTitle(layer, model), rows, layer.index, model, menuLines, 'no action matches');
  const note =
    layer.note === null ? [] : [`  ${paintLine([span(sanitizeText(layer.note), 'faint')], innerWidth, model.theme)}  `];
  const details = selectedDetails.map((text) => `  ${model.theme.paint.faint(padToWidth(text, innerWidth))}  `);
  const entries = {
    commands: commands.map(({ intent }) => intent),
    actionMenuItems: items,
    memberDrillIds: drills.map(({ id }) => id),
  };
  return { ...menu, entries, lines: [...menu.lines, ...note, ...details] };
}

function drawPlainRows(entries: readonly PlainEntry[], nameWidth: number, columns: number): [Spans, Spans][] {
  return entries.map(({ group, name, description }, index) => {
    const label = [
      span(padToWidth(entries[index - 1]?.group === group ? '' : group, 11), 'faint'),
      span(`${padToWidth(sanitizeText(name), nameWidth)}  `),
    ];
    const text = truncateEnd(sanitizeText(description), columns - spansWidth(label) - 1);
    return [[...label, span(text, 'faint')], []];
  });
}

const detailLineCount = 2;

function describeItem({ action, unavailableReason, skipped }: ActionMenuItem): string {
  const unavailable = unavailableReason === null ? '' : `Unavailable: ${unavailableReason}.`;
  const skips = skipped.map((skip) => `Skips ${skip.target.name}: ${skip.unavailableReason}.`);
  return [action.description, unavailable, ...skips].join(' ');
}

/** The full description of the selected entry, always with the same number of lines so that the layout does not shift. */
function detailLines(text: string, columns: number): readonly string[] {
  const lines = wrapText(sanitizeText(text, 1_000).trim(), columns);
  return Array.from({ length: detailLineCount }, (_, index) => lines[index] ?? '');
}

function formatGroupName({ action, targets }: ActionMenuItem): string {
  const system = targets[0]?.system ?? null;
  return action.scope === 'cluster' && system !== null ? systemTitle(system) : action.scope;
}

/** Describes a profile: its number of containers, and their memory use if all are running. Null for other entries. */
function profileSummary({ action }: ActionMenuItem, { view }: ScreenModel): string | null {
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
function drawBadge(item: ActionMenuItem, model: ScreenModel): Spans {
  if (isRunningProfile(item, model)) return [span('●', 'good'), span(' active')];
  return item.action.danger === 'destroys' && item.unavailableReason === null ? [span('destructive', 'strong')] : [];
}

const isRunningProfile = ({ action }: ActionMenuItem, { view }: ScreenModel): boolean =>
  [view?.report.profile, ...(view?.report.project?.profiles ?? [])].some((name) => action.id === `profile.${name}`);

/** Strips the scope from the start of the label, because the group name already shows it. */
const shortenLabel = ({ label, scope }: ActionMenuItem['action']): string =>
  label.startsWith(`${scope} `) ? label.slice(scope.length + 1) : label;

function drawTitle({ of, subjects, filter }: MenuLayer, { view, columns }: ScreenModel): Spans {
  const stack = view?.report.stack ?? '';
  const names = subjects.map(({ name }) => name);
  const subjectLabel = names.length > 1 ? `${names.length} marked: ${formatList(names)}` : (names[0] ?? stack);
  // A long subject must leave room for the typed text and the visible range.
  const fittedLabel = truncateEnd(sanitizeText(subjectLabel), columns - 31 - filter.length);
  const title = of === 'profiles' ? titleSpans('Profiles', stack) : titleSpans('Actions', fittedLabel);
  return [...title, span('  : ', 'strong'), span(sanitizeText(filter)), span('▏')];
}
