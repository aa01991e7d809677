import { frameInnerSize } from '../../text/box.ts';
import { applyFilter, createTextFilter } from '../../text/filter.ts';
import { paintLine, type Spans, span, spansWidth, titleSpans } from '../../text/spans.ts';
import { padToWidth, sanitizeText, wrapText } from '../../text/text.ts';
import { describeClient } from '../activity/clients.ts';
import { listErrors, readLiveActivity } from '../activity/error-list.ts';
import { describeError } from '../activity/errors.ts';
import { drawListWithDetails } from '../frame/list-with-details.ts';
import type { AreaSize, RenderedScreen, ScreenModel } from '../frame/screen.ts';
import { drawScrollable } from '../frame/scroll.ts';
import type { LayerOfKind } from '../layers.ts';
import { frameStyleFor } from '../overview/layout.ts';
import { sessionViews } from './feature.ts';
import type { SessionDetailLayer, SessionListLayer } from './session-types.ts';
import type { RowDetails } from './tab.ts';
import { sessionTabs } from './tabs.ts';

/** Draws client activity in all databases, one tab at a time, with the selected row's details below. */
export function drawSessionsScreen(layer: SessionListLayer, model: ScreenModel, body: AreaSize): RenderedScreen {
  const { view, onlyMatches, filter, session } = layer;
  const { sessions = null, state, theme } = model;
  const tab = sessionTabs[view];
  const response = sessions ?? { rows: [], readFailures: [] };
  const table = tab.table(response, { onlyMatches, filter, sort: state.sorts[view] });
  const selectedKey = table.keys.find((key) => key === session) ?? table.keys[0];

  const subset = view === 'sessions' && onlyMatches !== 'all' ? [`only ${onlyMatches}`] : [];
  const failureSpans = (text: string) => [span(' ── ', 'faint'), span('? ', 'warning'), span(sanitizeText(text))];
  const title = [
    ...titleSpans(tab.title, ...(sessions === null ? [] : tab.summary(response, state.isPaused)), ...subset),
    ...response.readFailures.flatMap(failureSpans),
  ];

  const noResults = response.readFailures.length > 0 ? 'no results from the members that answered' : tab.empty;
  const noRows = filter === '' && subset.length === 0 ? noResults : 'no row matches';
  const empty = sessions === null ? 'loading …' : noRows;

  const rowDetails = tab.details(response, selectedKey);
  const details = rowDetails && {
    title: titleSpans(...rowDetails.title),
    lines: ({ columns }: AreaSize) => drawFacts(rowDetails, columns),
  };
  const area = { ...body, lines: body.lines - 1 };
  const { lines, layout } = drawListWithDetails({ title, table, selectedKey, filter, empty, details }, model, area);

  const tabs = sessionViews.map((name) =>
    name === view ? span(`[${sessionTabs[name].title}]`, 'strong') : span(` ${sessionTabs[name].title} `, 'faint'),
  );
  // A narrow screen has no room for all tabs.
  const shownTabs = spansWidth(tabs) >= body.columns && view === sessionViews.at(-1) ? tabs.slice(1) : tabs;
  const mouseTargetAt = (row: number, column: number) => layout.mouseTargetAt(row - 1, column);
  return {
    lines: [paintLine([span(' '), ...shownTabs], body.columns, theme), ...lines],
    layout: { ...layout, sortable: table.sortable, mouseTargetAt },
  };
}

/** Caches the wrapped lines per width, because a query can have a million characters. */
const wrappedLinesCache = new WeakMap<
  SessionDetailLayer['fetched'],
  { readonly columns: number; readonly lines: readonly Spans[] }
>();

export function drawSessionDetails(layer: SessionDetailLayer, model: ScreenModel, body: AreaSize): RenderedScreen {
  const { view, sessionsState, key, fetched, top } = layer;
  const details = sessionTabs[view].details(sessionsState, key, fetched) ?? { title: [], facts: [] };
  const { columns } = frameInnerSize(frameStyleFor(model), body.columns, body.lines);
  const cached = wrappedLinesCache.get(fetched);
  const lines = cached?.columns === columns ? cached.lines : drawFacts(details, columns);
  wrappedLinesCache.set(fetched, { columns, lines });
  return drawScrollable(titleSpans(...details.title), lines, top, model, body);
}

/** Draws the details of a row in the pane of clients or errors. */
export function drawActivityDetails(layer: LayerOfKind<'detail'>, model: ScreenModel, body: AreaSize): RenderedScreen {
  const details =
    layer.pane === 'clients'
      ? model.view && describeClient(model.view, readLiveActivity(model), layer.key)
      : describeError(listErrors(model).find(({ key }) => key === layer.key));
  const { title, facts }: RowDetails = details ?? { title: ['Details'], facts: [['', 'no longer listed']] };
  const shown = applyFilter(createTextFilter(layer.filter), facts, (fact) => fact.join(' '));
  const { columns } = frameInnerSize(frameStyleFor(model), body.columns, body.lines);
  const { lines, layout } = drawScrollable(
    titleSpans(...title),
    drawFacts({ title, facts: shown }, columns),
    layer.top,
    model,
    body,
  );
  return { lines, layout: { ...layout, showsActivity: true } };
}

const nameColumns = 11;

export const drawFacts = ({ facts }: RowDetails, columns: number): readonly Spans[] =>
  facts.flatMap(([name, text]) => {
    const nonEmptyLines = text.match(/.+/g) ?? [];
    return nonEmptyLines
      .flatMap((line) => wrapLong(sanitizeText(line, Infinity), columns - nameColumns))
      .map((line, index) => [span(padToWidth(index === 0 ? name : '', nameColumns), 'faint'), span(line)]);
  });

/** Wraps long text in chunks, because `wrapText` measures all the remaining text for each line. */
function wrapLong(text: string, columns: number): readonly string[] {
  const lines: string[] = [];
  for (const [chunk] of text.matchAll(/.{1,200}/gu)) {
    const unfinishedLine = lines.pop() ?? '';
    lines.push(...wrapText(unfinishedLine + chunk, columns));
  }
  return lines;
}
