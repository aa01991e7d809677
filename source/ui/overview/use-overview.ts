import { useMemo } from 'react';
import type { PaneContent, PaneId } from '../../systems/contract/pane.ts';
import { frameInnerSize } from '../../text/box.ts';
import type { TableSection } from '../../text/table.ts';
import { listErrors } from '../activity/error-list.ts';
import type { AreaSize } from '../components/Area.tsx';
import { findRowTarget } from '../detail/targets.ts';
import { countTableLines } from '../frame/rows.ts';
import type { ScreenModel } from '../frame/screen.ts';
import { type ScreenLayout, selectedRowKey } from '../layers.ts';
import type { LogPaneProps } from './LogPane.tsx';
import { type LayoutBand, layOutPanes, type PaneLayout } from './layout.ts';
import { buildPage, type Page } from './page.ts';
import { isActivityPane, paneById } from './panes.ts';
import type { TablePaneProps } from './TablePane.tsx';

export type OverviewProps = {
  readonly bands: readonly LayoutBand[];
  readonly pane: (id: PaneId) => TablePaneProps;
  readonly log: LogPaneProps;
  readonly keyLayout: Partial<ScreenLayout>;
};

/** Gives each pane its part of the report, and its room. Returns null while the overview is not shown. */
export function useOverview(model: ScreenModel, body: AreaSize, isShown: boolean): OverviewProps | null {
  const { view, state, rows } = model;
  // Members that are given by address have neither containers nor logs.
  const page = usePage(model, isShown && (view !== null || !state.isByAddress));
  const options = page && { ...body, ...page.claims, rows, zoomed: state.zoomed };
  // biome-ignore lint/correctness/useExhaustiveDependencies: each poll brings new contents, but rarely other needs
  const layout = useMemo(() => options && layOutPanes(options), [JSON.stringify(options)]);
  const placed = useMemo(() => page && layout && placePanes(page, layout), [page, layout]);
  if (page === null || layout === null || placed === null) return null;

  const { focused } = page.claims;
  const { content, lines = 0 } = placed.get(focused) ?? {};
  const keys = content?.sections.flatMap((section) => section.keys) ?? [];
  const container = chooseLogContainer(model, keys);
  return {
    bands: layout.bands,
    pane(id) {
      const { label, title } = page.panes.get(id)?.pane ?? paneById(id);
      const { content = null, isCollapsed = false } = placed.get(id) ?? {};
      const focus = id === focused && { isFocused: true, selectedKey: selectedRowKey(state, keys) };
      return { id, label, title, content, isCollapsed, marks: state.marks[id], filter: state.filters[id], ...focus };
    },
    log: { container, view, state, logFeed: model.logFeed },
    keyLayout: {
      keys,
      sortable: listSortableColumns(content),
      page: Math.max(1, lines - 1),
      showsActivity: isActivityPane(focused) || layout.open.includes('statements'),
      logContainer: placed.has('log') ? container : undefined,
    },
  };
}

/** A frame that changes none of the contents' inputs, as a key in a dialog does, renders no table again. */
function usePage(model: ScreenModel, isShown: boolean): Page | null {
  const { view, now, sessions, activityContents } = model;
  const { pane, filters, sorts, selected, showStopped, past } = model.state;
  const errors = isShown ? listErrors(model) : [];
  const errorCounts = errors.map(({ key, count }) => `${key} ${count}`).join();
  const second = Math.floor((now - (view?.snapshot.at ?? 0)) / 1_000);
  // biome-ignore lint/correctness/useExhaustiveDependencies: the model and the list of errors are new in each frame
  return useMemo(
    () => (isShown ? buildPage(model, errors) : null),
    [isShown, view, second, sessions, activityContents, errorCounts, pane, filters, sorts, selected, showStopped, past],
  );
}

/** Returns the container of the selected row, once the user has chosen one. Null stands for all. */
function chooseLogContainer(model: ScreenModel, keys: readonly string[]): string | null {
  const { view, state } = model;
  const hasChosen = state.hasChosenRow || state.pane !== 'containers' || Boolean(state.filters.containers);
  const key = selectedRowKey(state, keys);
  if (view === null || key === undefined || !hasChosen) return null;
  if (state.pane === 'errors') return listErrors(model).find((error) => error.key === key)?.log?.container ?? null;
  return findRowTarget(view, state.pane, key)?.container || null;
}

type PlacedPane = Readonly<{ content: PaneContent | null; lines: number; isCollapsed: boolean }>;

/** A pane that did not get enough lines switches to its compact form. */
function placePanes({ panes }: Page, { bands, frame }: PaneLayout): ReadonlyMap<PaneId, PlacedPane> {
  const placed = new Map<PaneId, PlacedPane>();
  for (const slot of bands.flatMap(({ columns }) => columns.flatMap(({ slots }) => slots))) {
    const { lines } = frameInnerSize(frame, 0, slot.lines);
    let content = panes.get(slot.pane)?.content ?? null;
    if (content?.compactSections && countTableLines(content.sections) > lines)
      content = { ...content, sections: content.compactSections() };
    placed.set(slot.pane, { content, lines, isCollapsed: slot.form === 'summary' });
  }
  return placed;
}

/** Returns the distinct columns that the pane can be sorted by. */
function listSortableColumns(content: PaneContent | null | undefined): TableSection['sortable'] {
  const all = content?.sections.flatMap((section) => section.sortable) ?? [];
  return all.filter((sortable, index) => all.findIndex(({ column }) => column === sortable.column) === index);
}
