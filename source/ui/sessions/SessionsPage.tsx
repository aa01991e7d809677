import { use, useMemo } from 'react';
import type { SessionsState } from '../../systems/contract/sessions.ts';
import { adviceSpans } from '../../text/commands.ts';
import { applyFilter, createTextFilter } from '../../text/filter.ts';
import { labelledLines, paintLine, type Spans, span, spansWidth, titleSpans } from '../../text/spans.ts';
import { padToWidth, sanitizeText, wrapText } from '../../text/text.ts';
import { describeClient } from '../activity/clients.ts';
import { listErrors, readLiveActivity } from '../activity/error-list.ts';
import { describeError } from '../activity/errors.ts';
import { Area, type AreaSize, ThemeContext, useArea } from '../components/Area.tsx';
import { useFrameInside } from '../components/Frame.tsx';
import { useKeyLayout } from '../components/key-layout.ts';
import { ListWithDetails } from '../components/ListWithDetails.tsx';
import { Rows } from '../components/Rows.tsx';
import { ScrollView } from '../components/ScrollView.tsx';
import type { LayerProps, ModelPart } from '../frame/screen.ts';
import type { UiState } from '../layers.ts';
import { sessionViews } from './feature.ts';
import type { SessionDetailLayer, SessionListLayer } from './session-types.ts';
import type { RowDetails } from './tab.ts';
import { sessionTabs } from './tabs.ts';

type SessionsProps = Readonly<{ layer: SessionListLayer; sessions: SessionsState | null; state: UiState }>;

/** Draws client activity in all databases, one tab at a time, with the selected row's details below. */
export function SessionsPage({ layer, sessions, state: { sorts, isPaused } }: SessionsProps) {
  const { view, onlyMatches, filter, session } = layer;
  const body = useArea();
  const tab = sessionTabs[view];
  const response = sessions ?? { rows: [], readFailures: [] };
  const sort = sorts[view];
  const table = useMemo(
    () => tab.table(response, { onlyMatches, filter, sort }),
    [tab, response, onlyMatches, filter, sort],
  );
  const selectedKey = table.keys.find((key) => key === session) ?? table.keys[0];

  const subset = view === 'sessions' && onlyMatches !== 'all' ? [`only ${onlyMatches}`] : [];
  const failureSpans = (text: string) => [span(' ── ', 'faint'), span('? ', 'warning'), span(sanitizeText(text))];
  const title = [
    ...titleSpans(tab.title, ...(sessions === null ? [] : tab.summary(response, isPaused)), ...subset),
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
  const list = { title, table, selectedKey, filter, empty, details };

  const tabs = sessionViews.map((name) =>
    name === view ? span(`[${sessionTabs[name].title}]`, 'strong') : span(` ${sessionTabs[name].title} `, 'faint'),
  );
  // On a narrow screen, drop the first tab while the last tab is open, so that the open one is visible.
  const shownTabs = spansWidth(tabs) >= body.columns && view === sessionViews.at(-1) ? tabs.slice(1) : tabs;
  return (
    <>
      <Rows lines={[paintLine([span(' '), ...shownTabs], body.columns, use(ThemeContext))]} />
      <Area columns={body.columns} lines={body.lines - 1}>
        <ListWithDetails {...list} />
      </Area>
    </>
  );
}

/** Shows a row's details. The wrapped lines are memoized, because a query can have a million characters. */
export function FactsView({ details, position }: { readonly details: RowDetails; readonly position: { top: number } }) {
  const { columns } = useFrameInside();
  const lines = useMemo(() => drawFacts(details, columns), [details, columns]);
  return <ScrollView title={titleSpans(...details.title)} lines={lines} position={position} />;
}

export function SessionDetails({ layer }: { readonly layer: SessionDetailLayer }) {
  const { view, sessionsState: polled, key, fetched } = layer;
  const details = useMemo(() => sessionTabs[view].details(polled, key, fetched), [view, polled, key, fetched]);
  return <FactsView details={details ?? { title: [], facts: [] }} position={layer} />;
}

/** Draws the details of a row in the pane of clients or errors. */
export function ActivityDetails({ layer, ...model }: LayerProps<'detail'> & ModelPart<'sessions' | 'logFeed'>) {
  const details =
    layer.pane === 'clients'
      ? model.view && describeClient(model.view, readLiveActivity(model), layer.key)
      : describeError(listErrors(model).find(({ key }) => key === layer.key));
  const { title, facts }: RowDetails = details ?? { title: ['Details'], facts: [['', 'no longer listed']] };
  const shown = applyFilter(createTextFilter(layer.filter), facts, (fact) => fact.join(' '));
  useKeyLayout({ showsActivity: true });
  return <FactsView details={{ title, facts: shown }} position={layer} />;
}

const nameColumns = 11;

const drawFacts = ({ facts }: RowDetails, columns: number): readonly Spans[] =>
  facts.flatMap(([name, text]) => {
    const nonEmptyLines = text.match(/.+/g) ?? [];
    if (name === 'fix') return labelledLines(name.padEnd(nameColumns), nonEmptyLines, columns, 'plain', adviceSpans);
    return nonEmptyLines
      .flatMap((line) => wrapText(sanitizeText(line, Infinity), columns - nameColumns))
      .map((line, index) => [span(padToWidth(index === 0 ? name : '', nameColumns), 'faint'), span(line)]);
  });
