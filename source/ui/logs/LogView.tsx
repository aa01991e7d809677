import { use, useMemo } from 'react';
import { isLogSourceSelected } from '../../logs/source-names.ts';
import { isHidingSearch, type LogBuffer, type LogLineId, type LogPipeline } from '../../logs/types.ts';
import { levelMark } from '../../systems/contract/pane.ts';
import { type Spans, span } from '../../text/spans.ts';
import { sanitizeText } from '../../text/text.ts';
import { ThemeContext, useArea } from '../components/Area.tsx';
import { Frame, useFrameInside } from '../components/Frame.tsx';
import { useKeyLayout } from '../components/key-layout.ts';
import { toLayerTarget } from '../components/MouseArea.tsx';
import type { LogPageProps, LogsModel } from '../frame/screen.ts';
import { EntryView } from './EntryView.tsx';
import { createFilteredLogView, type FilteredLogView } from './filtered-log-view.ts';
import { LogDialog, logServiceNames } from './LogDialog.tsx';
import { createLogGutter, drawLogLine } from './log-line.ts';
import { type LogPage, layOutLogPage } from './log-page.ts';
import { createLogPainter } from './log-painter.ts';
import { createTimestampFormatter } from './log-timestamp.ts';
import { emptyLogMessages, logStatusLine, logStreamError, logTitleAndPosition } from './log-title.ts';
import type { LogDisplayOptions, LogLayer } from './log-types.ts';
import { createLogRepeats, type LogRepeats } from './repeats.ts';
import { findLogLayer, listShownServices } from './state-logs.ts';

export const createLogsModel = (logs: LogPipeline): LogsModel => ({ logs, Page: LogOrEntry, Dialog: LogDialog });

function LogOrEntry({ layer, ...props }: LogPageProps) {
  return layer.kind === 'log' ? <LogView layer={layer} {...props} /> : <EntryAboveLog layer={layer} {...props} />;
}

/** The keys of an opened entry move through the log below it, so that log's layout is reported too. */
function EntryAboveLog({ layer, logs, state }: LogPageProps<'log-entry'>) {
  const log = findLogLayer(state);
  useKeyLayout({ log: log && { ids: [], ...filterLog(log, state.logDisplay, logs, null).layout } });
  return <EntryView layer={layer} message={log?.message ?? null} />;
}

/** Draws the full-screen log, with the newest line at the bottom or starting from the chosen top line. */
function LogView({ layer, logs, view: stackView, state, now }: LogPageProps<'log'>) {
  const theme = use(ThemeContext);
  const display = state.logDisplay;
  const body = useArea();
  const inside = useFrameInside();
  const { buffer, finder, follower } = logs;
  // The pattern to highlight, or null if there is no valid one.
  const pattern = finder.state?.error === null && !isHidingSearch(finder.state.pattern) ? finder.state.pattern : null;
  // A search must be able to stop at every match, and raw mode shows the log as it is.
  const allRepeats = useMemo(() => createLogRepeats(buffer), [buffer]);
  const repeats = pattern === null && !display.raw && layer.focus === null ? allRepeats : null;
  const filtered = filterLog(layer, display, logs, repeats);

  // The page's height depends on whether there is a status line. That line's hint about a match that is out of sight
  // is not known yet, but it appears only during a search, which has a status line anyway.
  const hasStatus = logStatusLine(layer, display, logs, null).length > 0;
  const rows = Math.max(1, inside.lines - (hasStatus ? 1 : 0));

  // A slot is a line's place in the ring buffer. Relative times count from the cursor's line, if it is still there.
  const cursorMs = layer.cursor !== null && buffer.contains(layer.cursor) ? buffer.ms(layer.cursor.slot) : null;
  const stamps = createTimestampFormatter(display.timestamps, buffer, {
    narrow: body.columns < 76,
    from: cursorMs ?? now, // the real time, even if the log was opened at a past moment
    exact: cursorMs !== null,
  });
  const shownSources = follower.sources
    .map(({ source }) => source)
    .filter((source) => isLogSourceSelected(source, listShownServices(layer)));

  const gutter = createLogGutter(shownSources, stamps, body.columns, stackView);
  const columns = Math.max(1, inside.columns - gutter.columns);
  const shift = display.wrap ? 0 : layer.scrollX;
  const { mask } = follower;
  const countRepeats = repeats?.count;
  const painter = useMemo(
    () => createLogPainter(buffer, finder, { display, theme, columns, rows, shift, pattern, mask, countRepeats }),
    [buffer, finder, mask, display, theme, columns, rows, shift, pattern, countRepeats],
  );
  // A note is a line that paws-top has added, such as "restarted". It never wraps.
  const heightOf = (slot: number) => (buffer.kind(slot) === 'note' ? 1 : painter.height(slot));
  const page = layOutLogPage(layer, buffer, filtered, rows, heightOf);

  const marked = new Set(layer.marked.filter((line) => buffer.contains(line)).map((line) => buffer.head(line.slot)));
  const isSearching = pattern !== null;
  /** For each row, the index of the log line that it belongs to. */
  const lineIndexByRow: number[] = [];
  const painted = page.slots.flatMap((slot, index) => {
    const hit = isSearching && finder.matches(buffer.head(slot));
    const context = isSearching && layer.onlyMatches && !hit;
    const flags = { marked: marked.has(buffer.head(slot)), hit, cursor: slot === page.cursor, context };
    const drawn = drawLogLine(slot, flags, { buffer, gutter, painter, theme, columns: inside.columns });
    for (const _ of drawn) lineIndexByRow.push(index);
    return drawn;
  });

  // `page.above` counts the rows of a wrapped first line that are scrolled off the top.
  const content: (Spans | string)[] = painted.slice(page.above, page.above + rows);
  const streamError = page.slots.length === 0 ? logStreamError(layer, logs) : null;
  if (streamError !== null) {
    content.push([levelMark('degraded'), span(` ${sanitizeText(streamError)}`)]);
  } else if (page.slots.length === 0) {
    content.push(...emptyLogMessages(layer, logs).map((text) => [span(text, 'faint')]));
  }
  // The status line would repeat a stream error that is shown above, so it is then drawn only for a message.
  if (hasStatus && (streamError === null || layer.message !== null)) {
    const isCursorOnMatch = page.cursor !== null && isSearching && finder.matches(page.cursor);
    const hiddenMatch = isCursorOnMatch ? painter.hiddenMatchPosition(page.cursor) : null;
    while (content.length < rows) content.push([]);
    content.splice(rows, Infinity, logStatusLine(layer, display, logs, hiddenMatch));
  }

  const { title, corner } = logTitleAndPosition(layer, logs, findPageRange(page, buffer), body.columns - 2);
  const log = { ids: idsOf(page, buffer), ...filtered.layout };
  useKeyLayout({ log, lines: buffer.size, page: Math.max(1, page.slots.length - 1), services: logServiceNames(logs) });
  const targetAt = (row: number) => toLayerTarget(row >= 0 && row < rows ? lineIndexByRow[page.above + row] : -1);
  return <Frame title={title} corner={corner} rows={content} targetAt={targetAt} />;
}

/** Filters the buffer by the layer's focus, or else by its services, its levels and the mutes, and by the search if it is valid and matches-only mode is on. */
function filterLog(
  layer: LogLayer,
  { context, raw }: LogDisplayOptions,
  logs: LogPipeline,
  repeats: LogRepeats | null,
): FilteredLogView {
  const { buffer, finder, follower, focused, muted } = logs;
  const { levels, onlyMatches, focus } = layer;
  const services = listShownServices(layer);
  const selected = follower.sources.filter(({ source }) => isLogSourceSelected(source, services));
  const sources = services === null ? null : new Set(selected.map(({ source }) => source.index));
  const search = finder.state;
  const matches = search !== null && search.error === null ? (slot: number) => finder.matches(slot) : null;
  if (focus !== null)
    return createFilteredLogView(buffer, {
      sources,
      levels: null,
      includes: focused.passes,
      isUnfolded: raw,
      matches,
      context: null,
    });

  const searchContext = onlyMatches ? context : null;
  // The lines of a paused page stay, even if they are repeated meanwhile.
  const pausedAt = layer.cursor === null ? Infinity : layer.pausedAt;
  return createFilteredLogView(buffer, {
    sources,
    levels,
    includes: (head) => !muted.passes(head),
    isUnfolded: raw,
    matches,
    context: isHidingSearch(layer.filter) ? 0 : searchContext,
    isRepeated: (position) => repeats?.isRepeated(position, pausedAt) === true,
  });
}

const idsOf = ({ slots }: LogPage, buffer: LogBuffer): readonly LogLineId[] => slots.map((slot) => buffer.idOf(slot));

function findPageRange({ slots }: LogPage, buffer: LogBuffer) {
  const first = slots[0];
  const last = slots.at(-1);
  if (first === undefined || last === undefined) return null;
  const position = (slot: number) => (buffer.positionOf(buffer.idOf(slot)) ?? 0) + 1;
  const toFirst = buffer.countEntries(0, position(first));
  const toLast = toFirst + buffer.countEntries(position(first), position(last));
  return { first: toFirst, last: toLast, of: toLast + buffer.countEntries(position(last), buffer.size) };
}
