/** The texts around a log's lines: its title, its status line, and the explanation of an empty page. */

import { formatCount, formatList, plural } from '../../base/format.ts';
import { isLogSourceSelected, logSourceName } from '../../logs/source-names.ts';
import type { EntrySelector, FieldValue } from '../../logs/types.ts';
import { isHidingSearch, type LogLevel, type LogPipeline, type LogSourceState, logLevels } from '../../logs/types.ts';
import { levelMark } from '../../systems/contract/pane.ts';
import { joinSpans, type Spans, span, spansWidth } from '../../text/spans.ts';
import { sanitizeText, truncateEnd } from '../../text/text.ts';
import type { LogDisplayOptions, LogLayer } from './log-types.ts';
import { listShownServices } from './state-logs.ts';

/** The positions of the first and last visible entry, and the total number of entries. */
export type LogPageRange = { readonly first: number; readonly last: number; readonly of: number };

const listServiceNames = (sources: readonly LogSourceState[]): readonly string[] => [
  ...new Set(sources.map(({ source }) => logSourceName(source))),
];

/** Builds the title (services and follow state) and the corner text (position) to fit in `columns` together. */
export function logTitleAndPosition(
  layer: LogLayer,
  logs: LogPipeline,
  range: LogPageRange | null,
  columns: number,
): { readonly title: Spans; readonly corner: Spans } {
  const { counts } = logs.buffer;
  const state = stateSpans(layer, logs);
  const services = describeServices(layer.services, listServiceNames(logs.follower.sources));
  const serviceWordings = layer.focus === null ? services : describeFocus(layer.focus.selector);
  const titles = serviceWordings.map(
    (text): Spans => [span('Logs', 'strong'), span(' ── ', 'faint'), span(text), span(' · '), ...state],
  );

  const evicted = counts.lost === 0 ? '' : `${formatCount(counts.lost)} evicted`;
  const suffix = evicted === '' ? '' : ` · ${evicted}`;
  const end = range === null ? '' : `${formatCount(range.last)} of ${formatCount(range.of)}`;
  const corners = range === null ? [evicted] : [`${formatCount(range.first)}–${end}${suffix}`, end + suffix, end];

  // Use the longest corner text that fits with any title, and the longest title that fits with it.
  for (const corner of [...corners, ''])
    for (const title of titles)
      if (spansWidth(title) + corner.length + 4 <= columns)
        return { title, corner: corner === '' ? [] : [span(corner, 'faint')] };
  return { title: titles.at(-1) ?? [], corner: [] };
}

/** Says whether the log follows, and how many entries are muted. */
function stateSpans({ cursor, pausedAt, focus }: LogLayer, { buffer, muted }: LogPipeline): Spans {
  // `pausedAt` is the number of lines that had been added when the log was paused.
  const newLines = buffer.counts.added - pausedAt;
  const state = [cursor === null ? span('following') : span('paused', 'strong')];
  if (cursor !== null && newLines > 0) state.push(span(` · ${formatCount(newLines)} new`, 'strong'));
  if (focus === null && muted.criterion !== null) state.push(span(` · ${formatCount(muted.count())} muted`, 'strong'));
  return state;
}

const formatEntryCount = (count: number): string => `${formatCount(count)} ${count === 1 ? 'entry' : 'entries'}`;

export const formatFieldValue = ({ name, value }: FieldValue): string =>
  truncateEnd(sanitizeText(name === null ? `"${value}"` : `${name}=${value}`), 60);

/** Returns alternative wordings, longest first. */
function describeFocus(selector: EntrySelector): readonly string[] {
  const text =
    selector.kind === 'request'
      ? `request ${sanitizeText(selector.ids[0] ?? '')}`
      : `only ${formatFieldValue(selector)}`;
  return [text, truncateEnd(text, 24)];
}

/** Says what is shown alone or muted, and how to see everything. */
function selectionSpans({ focus, filter }: LogLayer, { focused, muted }: LogPipeline): Spans {
  if (focus !== null) {
    const entries = formatEntryCount(focused.count());
    // Esc first ends a search.
    const hint = filter === '' ? [span(' (Esc goes back)', 'faint')] : [];
    return [span(focused.isComplete ? entries : `${entries} so far`), ...hint];
  }
  const mutes = muted.criterion;
  return mutes === null ? [] : [span(`a unmutes ${mutes.map(formatFieldValue).join(', ')}`, 'faint')];
}

/** Returns alternative wordings for the selected services, longest first: `redis1, redis2`, `all 13 services`. */
function describeServices(chosen: readonly string[] | null, available: readonly string[]): readonly string[] {
  if (chosen === null)
    return available.length === 1 ? [sanitizeText(available[0] ?? '')] : [`all ${plural(available.length, 'service')}`];

  const names = chosen.map((name) => sanitizeText(name));
  if (names.length < 2) return [names[0] ?? 'no service'];

  const hidden = available.filter((name) => !chosen.includes(name));
  const hasFewHidden = hidden.length > 0 && hidden.length < 3 && hidden.length < names.length;
  const count = plural(names.length, 'service');
  if (hasFewHidden) return [`all but ${formatList(hidden.map((name) => sanitizeText(name)))}`, count];
  return [names.join(', '), formatList(names), count];
}

/** Describes a level filter: `warning and above`, `only error`, `all levels but debug`. */
function levelsText(shown: readonly LogLevel[]): string {
  const lowestIndex = logLevels.findIndex((level) => shown.includes(level));
  const hidden = logLevels.filter((level) => !shown.includes(level));
  if (shown.length === 0) return 'no levels';
  if (shown.length === 1) return `only ${shown[0]}`;

  const hidesOnlyLowerLevels = hidden.length === lowestIndex;
  if (hidesOnlyLowerLevels) return `${logLevels[lowestIndex]} and above`;
  if (hidden.length <= 2) return `all levels but ${formatList(hidden)}`;
  return `only ${formatList(logLevels.filter((level) => shown.includes(level)))}`;
}

/**
 * Builds the status line of messages, errors and active filters, most important first. Empty if there are none.
 * `hiddenMatch` says where the match in the cursor's line is, if it is out of sight.
 */
export function logStatusLine(
  layer: LogLayer,
  display: LogDisplayOptions,
  logs: LogPipeline,
  hiddenMatch: 'left' | 'right' | 'inside' | null,
): Spans {
  const message: Spans = layer.message === null ? [] : [span(sanitizeText(layer.message), 'strong')];
  const { follower } = logs;
  const streamError: Spans =
    follower.error === null ? [] : [levelMark('degraded'), span(` ${sanitizeText(follower.error)}`, 'strong')];
  const filters: Spans[] = [];
  if (layer.levels !== null && layer.focus === null) filters.push([span(levelsText(layer.levels))]);
  if (layer.marked.length > 0) filters.push([span(`${formatCount(layer.marked.length)} marked`)]);
  const search = [...searchSpans(layer, display, logs), hiddenMatchSpans(hiddenMatch, display)];
  return joinSpans(
    [
      message,
      streamError,
      ...search,
      ...filters,
      streamSpans(listShownServices(layer), logs),
      selectionSpans(layer, logs),
    ],
    ' · ',
  );
}

/** The displayed pattern is truncated to this length, so that the hit count after it stays visible. */
const maxPatternColumns = 32;

function searchSpans(layer: LogLayer, display: LogDisplayOptions, { finder }: LogPipeline): Spans[] {
  if (layer.filter === '') return [];

  const search = finder.state;
  const pattern = span(`/${truncateEnd(sanitizeText(layer.filter), maxPatternColumns)}`, 'strong');
  if (search === null || search.pattern !== layer.filter) return [[pattern]];
  if (search.error !== null)
    return [[pattern, span(' '), levelMark('degraded'), span(` ${sanitizeText(search.error)}`, 'strong')]];

  if (isHidingSearch(layer.filter)) return [[pattern, span(` hides ${formatEntryCount(search.tested - search.hits)}`)]];

  const hits = ` ${formatCount(search.hits)} ${search.hits === 1 ? 'match' : 'matches'}`;
  const parts: Spans[] = [[pattern, span(search.caughtUp ? hits : `${hits} so far`)]];
  if (layer.onlyMatches)
    parts.push([span(display.context === 0 ? 'only matches' : `only matches ±${display.context}`)]);
  return parts;
}

/** Explains where the match is when the cursor's line matches but the match is not visible. */
function hiddenMatchSpans(hidden: 'left' | 'right' | 'inside' | null, { wrap }: LogDisplayOptions): Spans {
  if (hidden === null) return [];
  if (hidden === 'inside') return [span('the match is inside the entry (press Enter or u)')];
  if (hidden === 'left') return [span('the match is further left (press ←)')];
  return [span(`the match is further right${wrap ? '' : ' (press → or w)'}`)];
}

/** Names the selected services whose log streams are lost, not started or still loading. */
function streamSpans(services: readonly string[] | null, { follower }: LogPipeline): Spans {
  const chosen = selectSources(services, follower.sources);
  const namesInState = (state: LogSourceState['state']) =>
    listServiceNames(chosen.filter((entry) => entry.state === state)).map((name) => sanitizeText(name));
  const lost = namesInState('lost');
  const reading = namesInState('reading');

  // If only some services are stopped, a note among the log lines already reports that.
  const waiting = chosen.every(({ state }) => state === 'waiting') ? namesInState('waiting') : [];

  const parts: Spans[] = [];
  if (lost.length > 0)
    parts.push([levelMark('degraded'), span(` lost the log stream of ${formatList(lost)}`, 'strong')]);
  if (waiting.length > 0) parts.push([span(`waiting for ${formatList(waiting)}`, 'faint')]);
  if (reading.length > 0) {
    const subject = reading.length > 3 ? `${reading.length} logs` : formatList(reading);
    parts.push([span(`loading ${subject}`, 'faint')]);
  }
  return joinSpans(parts, ' · ');
}

const selectSources = (
  services: readonly string[] | null,
  sources: readonly LogSourceState[],
): readonly LogSourceState[] => sources.filter(({ source }) => isLogSourceSelected(source, services));

/** Explains why the selected services have no lines although others do. */
function noLinesReason(names: readonly string[], hasEvicted: boolean): string {
  if (names.length === 0) return 'no service is selected';
  return `no lines from ${sanitizeText(formatList(names))}${hasEvicted ? ' remain in the buffer' : ''}`;
}

/** Returns the error if the streams of all selected services are lost. Null if lines may still arrive. */
export function logStreamError(layer: LogLayer, { follower }: LogPipeline): string | null {
  const chosen = selectSources(layer.services, follower.sources);
  return chosen.length > 0 && chosen.every(({ state }) => state === 'lost') ? follower.error : null;
}

function describeFilters(layer: LogLayer, { buffer, finder, muted }: LogPipeline): readonly string[] {
  if (layer.focus !== null) return ['no such entry remains in the buffer; press Esc to go back'];
  const search = finder.state;
  const isHiding = isHidingSearch(layer.filter);
  const isSearching = (layer.onlyMatches || isHiding) && search !== null && search.error === null && !search.caughtUp;
  if (isSearching) return ['searching …'];

  const { services, levels, onlyMatches } = layer;

  // The choice of services is named as the cause only if no other filter is active.
  const describeServiceFilter = (names: readonly string[]) =>
    onlyMatches || isHiding || levels !== null
      ? `showing ${sanitizeText(formatList(names))}`
      : noLinesReason(names, buffer.counts.lost > 0);

  return [
    buffer.size === 1 ? 'the filters hide the only line' : `the filters hide all ${formatCount(buffer.size)} lines`,
    ...(isHiding ? [`hiding matches of /${sanitizeText(layer.filter.slice(1))}; press Esc to show all`] : []),
    ...(onlyMatches && !isHiding
      ? [`showing only matches of /${sanitizeText(layer.filter)}; press F to show all`]
      : []),
    ...(muted.criterion === null ? [] : ['some entries are muted; press a to show them']),
    ...(levels === null ? [] : [`showing ${levelsText(levels)}; press L to choose levels`]),
    ...(services === null ? [] : [`${describeServiceFilter(services)}; press s to choose services`]),
  ];
}

/** Returns the messages for an empty page: why no line is shown and how to see some. */
export function emptyLogMessages(layer: LogLayer, logs: LogPipeline): readonly string[] {
  const { buffer, follower } = logs;
  const chosen = selectSources(layer.services, follower.sources);
  if (buffer.size > 0) return describeFilters(layer, logs);
  if (follower.error !== null) return ['cannot read the logs'];
  if (chosen.length === 0) return [follower.isListed ? 'no containers to read logs from' : 'loading …'];
  if (chosen.every(({ state }) => state === 'waiting')) {
    const names = listServiceNames(chosen).map((name) => sanitizeText(name));
    return [`${formatList(names)} ${names.length === 1 ? 'is' : 'are'} not running`, 'waiting for new log lines'];
  }
  return [chosen.some(({ state }) => state === 'reading') ? 'loading …' : 'no log lines yet'];
}
