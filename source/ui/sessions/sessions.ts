import { frameInnerSize } from '../../text/box.ts';
import { paintLine, type Spans, span, titleSpans } from '../../text/spans.ts';
import { padToWidth, sanitizeText, wrap } from '../../text/text.ts';
import { drawListWithDetails } from '../frame/chooser.ts';
import type { RenderedScreen, ScreenArea, ScreenModel } from '../frame/screen.ts';
import { drawScrollable } from '../frame/scroll.ts';
import { frameFor } from '../overview/layout.ts';
import { type SessionDetailLayer, type SessionListLayer, sessionViews } from './feature.ts';
import type { RowDetails } from './listing.ts';
import { sessionListings } from './listings.ts';

/** Draws client activity in all databases, one tab at a time, with the selected row's details below. */
export function sessionsScreen(
  { view, only, filter, session }: SessionListLayer,
  model: ScreenModel,
  body: ScreenArea,
): RenderedScreen {
  const { sessions = null, state, theme } = model;
  const listing = sessionListings[view];
  const seen = sessions ?? { rows: [], unread: [] };
  const table = listing.table(seen, { only, filter, sort: state.sorts[view] });
  const picked = table.keys.find((key) => key === session) ?? table.keys[0];
  const subset = view === 'sessions' && only !== 'all' ? [`only ${only}`] : [];
  const title = [
    ...titleSpans(listing.title, ...(sessions === null ? [] : listing.told(seen, state.holding)), ...subset),
    ...seen.unread.flatMap((text) => [span(' ── ', 'faint'), span('? ', 'warning'), span(sanitizeText(text))]),
  ];
  const none = seen.unread.length > 0 ? 'no results from the members that answered' : listing.empty;
  const empty = sessions === null ? 'loading …' : filter === '' && subset.length === 0 ? none : 'no row matches';
  const known = listing.about(seen, picked);
  const about = known && {
    title: titleSpans(...known.title),
    lines: ({ columns }: ScreenArea) => linesOf(known, columns),
  };
  const { lines, shown } = drawListWithDetails({ title, table, picked, filter, empty, about }, model, {
    ...body,
    lines: body.lines - 1,
  });
  const tabs = sessionViews.map((each) =>
    each === view
      ? span(`[${sessionListings[each].title}]`, 'strong')
      : span(` ${sessionListings[each].title} `, 'faint'),
  );
  return {
    lines: [paintLine([span(' '), ...tabs], body.columns, theme), ...lines],
    shown: { ...shown, sortable: table.sortable, spotAt: (row, column) => shown.spotAt(row - 1, column) },
  };
}

/** Caches the wrapped lines per width, because a query can have a million characters. */
const wrappedLinesCache = new WeakMap<
  SessionDetailLayer['more'],
  { readonly columns: number; readonly lines: readonly Spans[] }
>();

/** Draws the details of one row on the full screen. */
export function sessionScreen(
  { view, seen, key, more, top }: SessionDetailLayer,
  model: ScreenModel,
  body: ScreenArea,
): RenderedScreen {
  const about = sessionListings[view].about(seen, key, more) ?? { title: [], facts: [] };
  const { columns } = frameInnerSize(frameFor(model), body.columns, body.lines);
  const known = wrappedLinesCache.get(more);
  const lines = known?.columns === columns ? known.lines : linesOf(about, columns);
  wrappedLinesCache.set(more, { columns, lines });
  return drawScrollable(titleSpans(...about.title), lines, top, model, body);
}

const nameColumns = 11;

const linesOf = ({ facts }: RowDetails, columns: number): readonly Spans[] =>
  facts.flatMap(([name, text]) =>
    (text.match(/.+/g) ?? [])
      .flatMap((line) => wrapLong(sanitizeText(line, Infinity), columns - nameColumns))
      .map((line, index) => [span(padToWidth(index === 0 ? name : '', nameColumns), 'faint'), span(line)]),
  );

/** Wraps long text in chunks, because `wrap` measures all the remaining text for each line. */
function wrapLong(text: string, columns: number): readonly string[] {
  const lines: string[] = [];
  for (const [piece] of text.matchAll(/.{1,200}/gu)) lines.push(...wrap((lines.pop() ?? '') + piece, columns));
  return lines;
}
