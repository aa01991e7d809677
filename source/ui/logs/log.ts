import { isLogSourceSelected } from '../../logs/source-names.ts';
import type { LogBuffer, LogLineId, LogPipeline } from '../../logs/types.ts';
import { levelMark } from '../../systems/kit/pane.ts';
import { drawFrame, frameInnerSize } from '../../text/box.ts';
import { paintLine, span } from '../../text/spans.ts';
import { sanitizeText } from '../../text/text.ts';
import type { AreaSize, LogsModel, RenderedScreen, ScreenModel } from '../frame/screen.ts';
import { emptyLayout } from '../layers.ts';
import { frameStyleFor } from '../overview/layout.ts';
import { createFilteredLogView, type FilteredLogView } from './filtered-log-view.ts';
import { createLogGutter, drawLogLine } from './log-line.ts';
import { drawLogFilterMenu, logServiceNames } from './log-menus.ts';
import { type LogPage, layOutLogPage } from './log-page.ts';
import { createLogPainter } from './log-painter.ts';
import { createTimestampFormatter } from './log-timestamp.ts';
import { emptyLogMessages, logStatusLine, logStreamError, logTitleAndPosition } from './log-title.ts';
import type { LogLayer } from './log-types.ts';

export const createLogsModel = (logs: LogPipeline): LogsModel => ({
  logs,
  screen: (layer, model, body) => logScreen(layer, logs, model, body),
  menu: (layer, model, maxLines) => drawLogFilterMenu(layer, logs, model, maxLines),
});

/** Draws the full-screen log, with the newest line at the bottom or starting from the chosen top line. */
function logScreen(layer: LogLayer, logs: LogPipeline, model: ScreenModel, body: AreaSize): RenderedScreen {
  const { theme } = model;
  const display = model.state.logDisplay;
  const frame = frameStyleFor(model);
  const inside = frameInnerSize(frame, body.columns, body.lines);
  const { buffer, finder, follower } = logs;
  const view = filterLog(layer, display.context, logs);

  // The hint about a hidden match can be left out here, because a search has a status line with or without it.
  const hasStatus = logStatusLine(layer, display, logs, null).length > 0;
  const rows = Math.max(1, inside.lines - (hasStatus ? 1 : 0));

  // A slot is a line's place in the ring buffer. Relative times count from the cursor's line, if it is still there.
  const cursorMs = layer.cursor !== null && buffer.contains(layer.cursor) ? buffer.ms(layer.cursor.slot) : null;
  const stamps = createTimestampFormatter(display.timestamps, buffer, {
    narrow: body.columns < 76,
    from: cursorMs ?? model.now,
    exact: cursorMs !== null,
  });
  const shownSources = follower.sources
    .map(({ source }) => source)
    .filter((source) => isLogSourceSelected(source, layer.services));

  const gutter = createLogGutter(shownSources, stamps, body.columns);
  const columns = Math.max(1, inside.columns - gutter.columns);
  const shift = display.wrap ? 0 : layer.scrollX;
  const maskSecrets = (source: number, line: string): string =>
    model.logFeed?.maskSecrets(shownSources.find(({ index }) => index === source)?.container ?? '', line) ?? line;
  const painter = createLogPainter(buffer, finder, { display, theme, columns, rows, shift, maskSecrets });
  const heightOf = (slot: number) => (buffer.kind(slot) === 'note' ? 1 : painter.height(slot));
  const page = layOutLogPage(layer, buffer, view, rows, heightOf);

  const marked = new Set(layer.marked.filter((line) => buffer.contains(line)).map((line) => line.slot));
  const isSearching = finder.state !== null && finder.state.error === null;
  /** For each row, the index of the log line that it belongs to. */
  const lineIndexByRow: number[] = [];
  const painted = page.slots.flatMap((slot, index) => {
    const hit = isSearching && finder.matches(slot);
    const context = isSearching && layer.onlyMatches && !hit;
    const flags = { marked: marked.has(slot), hit, cursor: slot === page.cursor, context };
    const drawn = drawLogLine(slot, flags, { buffer, gutter, painter, theme, columns: inside.columns });
    for (const _ of drawn) lineIndexByRow.push(index);
    return drawn;
  });

  // `page.above` counts the rows of a wrapped first line that are scrolled off the top.
  const content = painted.slice(page.above, page.above + rows);
  const streamError = page.slots.length === 0 ? logStreamError(layer, logs) : null;
  if (streamError !== null) {
    content.push(paintLine([levelMark('degraded'), span(` ${sanitizeText(streamError)}`)], inside.columns, theme));
  } else if (page.slots.length === 0) {
    content.push(
      ...emptyLogMessages(layer, logs).map((text) => paintLine([span(text, 'faint')], inside.columns, theme)),
    );
  }
  // The status line would repeat a stream error that is shown above, so it is then drawn only for a message.
  if (hasStatus && (streamError === null || layer.message !== null)) {
    const isCursorOnMatch = page.cursor !== null && isSearching && finder.matches(page.cursor);
    const status = logStatusLine(
      layer,
      display,
      logs,
      isCursorOnMatch ? painter.hiddenMatchPosition(page.cursor) : null,
    );
    const blank = ' '.repeat(inside.columns);
    while (content.length < rows) content.push(blank);
    content.splice(rows, Infinity, paintLine(status, inside.columns, theme));
  }

  const { title, corner } = logTitleAndPosition(layer, logs, findPageRange(page, buffer), body.columns - 2);
  return {
    lines: drawFrame({ frame, columns: body.columns, lines: body.lines, focused: true, title, corner }, content, theme),
    layout: {
      ...emptyLayout,
      lines: buffer.size,
      page: Math.max(1, page.slots.length - 1),
      log: { ids: idsOf(page, buffer), ...view.layout },
      services: logServiceNames(logs),
      mouseTargetAt: (row) => ({
        pane: null,
        index: row > 0 && row <= rows ? (lineIndexByRow[page.above + row - 1] ?? null) : null,
      }),
    },
  };
}

/** Filters the buffer by the layer's services and levels, and by the search if it is valid and matches-only mode is on. */
function filterLog(layer: LogLayer, context: number, { buffer, finder, follower }: LogPipeline): FilteredLogView {
  const { services, levels, onlyMatches } = layer;
  const selected = follower.sources.filter(({ source }) => isLogSourceSelected(source, services));
  const sources = services === null ? null : new Set(selected.map(({ source }) => source.index));
  const search = finder.state;
  const matches = search !== null && search.error === null ? (slot: number) => finder.matches(slot) : null;
  return createFilteredLogView(buffer, { sources, levels, matches, context: onlyMatches ? context : null });
}

const idsOf = ({ slots }: LogPage, buffer: LogBuffer): readonly LogLineId[] => slots.map((slot) => buffer.idOf(slot));

function findPageRange({ slots }: LogPage, buffer: LogBuffer) {
  const first = slots[0];
  const last = slots.at(-1);
  if (first === undefined || last === undefined) return null;
  const position = (slot: number) => (buffer.positionOf(buffer.idOf(slot)) ?? 0) + 1;
  return { first: position(first), last: position(last), of: buffer.size };
}
