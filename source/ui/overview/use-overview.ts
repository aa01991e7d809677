import { useMemo } from 'react';
import { containError } from '../../base/internal-errors.ts';
import type { PaneContent, PaneId } from '../../systems/contract/pane.ts';
import { type FrameStyle, frameInnerSize } from '../../text/box.ts';
import type { TableSection } from '../../text/table.ts';
import { listErrors } from '../activity/error-list.ts';
import type { AreaSize } from '../components/Area.tsx';
import { findRowTarget } from '../detail/targets.ts';
import { countTableLines } from '../frame/rows.ts';
import type { ScreenModel } from '../frame/screen.ts';
import { type ScreenLayout, selectedRowKey, type UiState } from '../layers.ts';
import type { LogPaneProps } from './LogPane.tsx';
import { frameStyleFor, type LayoutBand, layOutPanes, type PaneSlot } from './layout.ts';
import { buildPage, type Page, undrawnContent } from './page.ts';
import { selectSummary, selectVisibleRows, type TablePaneProps } from './TablePane.tsx';

export type OverviewProps = {
  readonly bands: readonly LayoutBand[];
  readonly panes: ReadonlyMap<PaneSlot, TablePaneProps>;
  readonly log: LogPaneProps;
  readonly keyLayout: Partial<ScreenLayout>;
};

/** Gives each pane its part of the report, and its room. Returns null while the overview is not shown. */
export function useOverview(model: ScreenModel, body: AreaSize, isShown: boolean): OverviewProps | null {
  const { view, state, rows } = model;
  // Before the first data, the default page has the containers and the log. Members given by address have neither.
  const page = usePage(model, isShown && (view !== null || !state.isByAddress));
  const options = page && { ...body, ...page.layoutInput, rows, zoomed: state.zoomed };
  // biome-ignore lint/correctness/useExhaustiveDependencies: each poll brings new contents, but rarely other sizes
  const bands = useMemo(() => options && layOutPanes(options), [JSON.stringify(options)]);
  // biome-ignore lint/correctness/useExhaustiveDependencies: the selection and the filters are inputs of the page
  const placed = useMemo(
    () => page && bands && placePanes(page, bands, frameStyleFor(model), state),
    [page, bands, state.marks],
  );
  if (bands === null || placed === null) return null;

  const { panes, focus } = placed;
  const has = (pane: PaneId): boolean => bands.some(({ slots }) => slots.some((slot) => slot.pane === pane));
  const container = chooseLogContainer(model, focus.keys);
  const containerRows = panes.values().find(({ id }) => id === 'containers')?.rows;
  return {
    bands,
    panes,
    log: { container, view, state, logFeed: model.logFeed },
    keyLayout: {
      ...focus,
      containers: containerRows?.map(({ key }) => key).filter((key) => key !== null) ?? null,
      showsActivity: has('statements') || has('clients') || state.pane === 'errors',
      logContainer: has('log') ? container : undefined,
    },
  };
}

/** Builds the panes' contents. They are memoized, so that a key press in a dialog does not render the tables again. */
function usePage(model: ScreenModel, isShown: boolean): Page | null {
  const { view, now, sessions, activityContents } = model;
  const { pane, filters, sorts, selected, placedIn, showStopped, zoomed, past } = model.state;
  const errors = isShown ? (containError('draw the errors pane', () => listErrors(model)) ?? []) : [];
  const errorCounts = errors.map(({ key, count }) => `${key} ${count}`).join();
  const isStarting = model.start != null;
  // Panes show ages, so they are rebuilt once a second even without new data.
  const viewAgeSeconds = Math.floor((now - (view?.snapshot.at ?? 0)) / 1_000);
  // biome-ignore lint/correctness/useExhaustiveDependencies: the model and the list of errors are new in each frame
  return useMemo(
    () => (isShown ? buildPage(model, errors) : null),
    [
      isShown,
      view,
      viewAgeSeconds,
      sessions,
      activityContents,
      errorCounts,
      pane,
      filters,
      sorts,
      selected,
      placedIn,
      showStopped,
      zoomed,
      past,
      isStarting,
    ],
  );
}

/** Returns the container whose log is shown: that of the row the user has selected, or null for all containers. */
function chooseLogContainer(model: ScreenModel, keys: readonly string[]): string | null {
  const { view, state } = model;
  const hasChosen = state.hasChosenRow || state.pane !== 'containers' || Boolean(state.filters.containers);
  const key = selectedRowKey(state, keys);
  if (view === null || key === undefined || !hasChosen) return null;
  if (state.pane === 'errors') return listErrors(model).find((error) => error.key === key)?.log?.container ?? null;
  return findRowTarget(view, state.pane, key)?.container || null;
}

/** Returns what each pane shows in its slot, and what the keys need to know about the focused one. */
function placePanes(page: Page, bands: readonly LayoutBand[], frame: FrameStyle, state: UiState) {
  const panes = new Map<PaneSlot, TablePaneProps>();
  let focus: ReturnType<typeof describeFocus> = { keys: [], failingKeys: [], sortable: [], page: 1 };
  const nameColumns = measureNames(page, bands);
  for (const band of bands) {
    for (const slot of band.slots) {
      const entry = page.panes.get(slot.pane);
      if (entry === undefined) continue; // the log pane has no entry, because it is not a table

      const { lines } = frameInnerSize(frame, 0, band.lines);
      const { pane } = entry;
      const task = `draw the ${pane.id} pane`;
      const content = entry.content && (containError(task, () => fitContent(entry.content, lines)) ?? undrawnContent);
      const isFocused = pane.id === page.layoutInput.focused;
      if (isFocused) focus = describeFocus(content?.sections ?? [], lines);

      const shown = {
        pane,
        content: content && selectHalf(content, slot.half),
        isFocused,
        selectedKey: isFocused ? selectedRowKey(state, focus.keys) : undefined,
        marks: state.marks[pane.id],
        filter: state.filters[pane.id],
      };
      const select = (paneState: typeof shown): TablePaneProps =>
        slot.form === 'line'
          ? selectSummary(paneState, slot.columns, band.slots.length === 1 ? nameColumns : 0)
          : selectVisibleRows(paneState, { columns: slot.columns, lines: band.lines }, frame);
      panes.set(slot, containError(task, () => select(shown)) ?? select({ ...shown, content: undrawnContent }));
    }
  }
  return { panes, focus };
}

/** Returns the longest name among the panes that are one whole line, so that their facts can begin in one column. */
function measureNames({ panes }: Page, bands: readonly LayoutBand[]): number {
  const lines = bands.flatMap(({ slots }) => slots.filter(({ form }) => form === 'line' && slots.length === 1));
  const entries = lines.map(({ pane }) => panes.get(pane));
  return Math.max(0, ...entries.map((entry) => (entry?.content?.title ?? entry?.pane.title ?? '').length));
}

function selectHalf(content: PaneContent, half: PaneSlot['half']): PaneContent {
  if (half === undefined) return content;
  const sections = content.sections.filter(({ caption }) => (caption === undefined) === (half === 0));
  return { ...content, ...content.halves?.[half], sections };
}

/** Uses the pane's compact form, with its most important rows first, if not all rows fit. */
function fitContent(content: PaneContent | null, lines: number): PaneContent | null {
  if (content?.compact === undefined || countTableLines(content.sections) <= lines) return content;
  return { ...content, sections: content.compact() };
}

/** Returns the focused pane's row keys, its distinct sortable columns, and the rows that a page key moves by. */
function describeFocus(sections: readonly TableSection[], lines: number) {
  const all = sections.flatMap((section) => section.sortable);
  const sortable = all.filter((entry, index) => all.findIndex(({ column }) => column === entry.column) === index);
  const failingKeys = sections.flatMap((section) => section.failingKeys ?? []);
  return { keys: sections.flatMap(({ keys }) => keys), failingKeys, sortable, page: Math.max(1, lines - 1) };
}
