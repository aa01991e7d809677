import type { PaneContent, PaneId } from '../../systems/kit/pane.ts';
import { type FrameStyle, frameInnerSize } from '../../text/box.ts';
import type { TableSection } from '../../text/table.ts';
import { listErrors } from '../activity/error-list.ts';
import { findRowTarget } from '../detail/targets.ts';
import { countTableLines } from '../frame/rows.ts';
import type { AreaSize, RenderedScreen, ScreenModel } from '../frame/screen.ts';
import { emptyLayout, type ScreenLayout, selectedRowKey } from '../layers.ts';
import { drawPane, drawSummaryLine } from './draw-pane.ts';
import { type LayoutOptions, layOutPanes, type PaneLayout, type PaneSlot } from './layout.ts';
import { buildPage, type Page } from './page.ts';
import { isActivityPane } from './panes.ts';

/** Draws the stack's panes. */
export function drawOverview(model: ScreenModel, body: AreaSize): RenderedScreen {
  const { view, state } = model;
  // Members that are given by address have neither containers nor logs.
  if (view === null && state.isByAddress)
    return { lines: Array<string>(body.lines).fill(' '.repeat(body.columns)), layout: emptyLayout };

  const page = buildPage(model);
  const { needs, focused, filler } = page;
  const layout = layOutCached({ ...body, rows: model.rows, needs, focused, filler, zoomed: state.zoomed });
  const { frame } = layout;
  const positions = listPositions(layout);
  compactShortPanes(positions, frame, page);

  const content = page.panes.get(focused)?.content;
  const keys = content?.sections.flatMap((section) => section.keys) ?? [];
  const logContainer = chooseLogContainer(model, keys);

  function drawSlot({ slot, width }: PanePosition): DrawnPane {
    const shown = page.panes.get(slot.pane);
    if (shown === undefined)
      return {
        lines: model.drawLogPane?.(logContainer, { frame, columns: width, lines: slot.lines }, model) ?? [],
        keys: [],
      };

    const { pane, content } = shown;
    if (slot.form === 'summary') return { lines: [drawSummaryLine(pane, content, width, model)], keys: [] };
    return drawPane(slot, content, { width, frame, focused: slot.pane === focused, model, pane });
  }

  const drawn = positions.map((position) => ({ ...position, ...drawSlot(position) }));
  const lines = Array<string>(body.lines).fill('');
  for (const { slot, top, width, lines: paneLines } of drawn) {
    for (let row = 0; row < slot.lines; row += 1) lines[top + row] += paneLines[row] ?? ' '.repeat(width);
  }

  const findOpen = (pane: PaneId) => drawn.find(({ slot }) => slot.pane === pane && slot.form === 'pane');
  return {
    lines,
    layout: {
      ...emptyLayout,
      keys,
      sortable: listSortableColumns(content),
      page: Math.max(1, frameInnerSize(frame, body.columns, findOpen(focused)?.slot.lines ?? 0).lines - 1),
      containers: findOpen('containers')?.keys.filter((key) => key !== null) ?? null,
      showsActivity: isActivityPane(focused) || layout.open.includes('statements'),
      logContainer: findOpen('log') && logContainer,
      mouseTargetAt: mouseTargetLookup(drawn),
    },
  };
}

let lastLayout: { readonly key: string; readonly layout: PaneLayout } | undefined;

/** The needs rarely change from one frame to the next. */
function layOutCached(options: LayoutOptions): PaneLayout {
  const key = JSON.stringify(options);
  if (lastLayout?.key !== key) lastLayout = { key, layout: layOutPanes(options) };
  return lastLayout.layout;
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

type PanePosition = Readonly<{ slot: PaneSlot; top: number; left: number; width: number }>;

/** `keys` are the row keys of the lines below the title. */
type DrawnPane = { readonly lines: readonly string[]; readonly keys: readonly (string | null)[] };

/** Lists the panes band by band, and a band's columns from the left. */
function listPositions({ bands }: PaneLayout): readonly PanePosition[] {
  const positions: PanePosition[] = [];
  let top = 0;
  for (const { columns } of bands) {
    const bandTop = top;
    let left = 0;
    for (const { width, slots } of columns) {
      top = bandTop;
      for (const slot of slots) {
        positions.push({ slot, top, left, width });
        top += slot.lines;
      }
      left += width;
    }
  }
  return positions;
}

/** A pane that did not get enough lines switches to its compact form. */
function compactShortPanes(positions: readonly PanePosition[], frame: FrameStyle, { panes }: Page): void {
  for (const { slot, width } of positions) {
    const { pane, content } = panes.get(slot.pane) ?? {};
    if (pane === undefined || content?.compactSections === undefined) continue;
    if (countTableLines(content.sections) > frameInnerSize(frame, width, slot.lines).lines)
      panes.set(slot.pane, { pane, content: { ...content, sections: content.compactSections() } });
  }
}

const mouseTargetLookup =
  (positions: readonly (PanePosition & DrawnPane)[]): ScreenLayout['mouseTargetAt'] =>
  (row, column) => {
    const position = positions.findLast(
      ({ top, left, width }) => row >= top && column >= left && column < left + width,
    );
    if (position === undefined || position.slot.pane === 'log') return null;
    const { slot, top, keys } = position;
    return { pane: slot.pane, key: keys[row - top - 1] ?? null, summary: slot.form === 'summary' };
  };

/** Returns the distinct columns that the pane can be sorted by. */
function listSortableColumns(content: PaneContent | null | undefined): TableSection['sortable'] {
  const all = content?.sections.flatMap((section) => section.sortable) ?? [];
  return all.filter((sortable, index) => all.findIndex(({ column }) => column === sortable.column) === index);
}
