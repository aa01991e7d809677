import { sortEventsByTime } from '../../base/events.ts';
import { suggestFixForReason } from '../../doctor/doctor-hints.ts';
import type { Finding } from '../../model/finding.ts';
import { textWithEvidence } from '../../stack/causes.ts';
import { formatIncident } from '../../stack/incident-text.ts';
import { applyFilter, createTextFilter, type TextFilter } from '../../text/filter.ts';
import { hangingIndentSpans, type Spans, span, titleSpans } from '../../text/spans.ts';
import { useFrameInside } from '../components/Frame.tsx';
import { useKeyLayout } from '../components/key-layout.ts';
import { type LazyLines, type LineRange, ScrollView } from '../components/ScrollView.tsx';
import { listVerdictReasons, reasonMarkSpans } from '../frame/Header.tsx';
import { linkToIncidentGraphs, linkToReasonGraphs } from '../frame/links.ts';
import type { LayerProps, ScreenModel } from '../frame/screen.ts';
import { incidentRowKey, type LayerOfKind, selectedEventKey } from '../layers.ts';
import { eventLines, eventSearchText, eventSpans, explainEventMarks, formatTimeOfDay } from '../overview/timeline.ts';
import { incidentLines, incidentSpans } from './incident-lines.ts';

/** Draws all events and incidents, newest last and with the selected one expanded, followed by the verdict's reasons. */
export function EventsPage({ layer, model }: LayerProps<LayerOfKind<'help' | 'events'>>) {
  const { view, state } = model;
  const filter = createTextFilter(layer.filter);
  const events = applyFilter(filter, sortEventsByTime(view?.events ?? []), eventSearchText);
  const incidents = applyFilter(filter, view?.incidents ?? [], formatIncident);

  const emptyMessage = view?.events.length ? 'no event matches' : 'no events since paws-top started';
  const emptyLines = events.length === 0 ? [[span(emptyMessage, 'faint')]] : [];
  const heading = incidents.length === 0 ? [] : [[], [span('Incidents', 'strong')]];
  const divider: Spans[] = [...emptyLines, ...heading];
  const { columns } = useFrameInside();
  const reasons = reasonLines(filter, model, columns);
  // The lines are the events, the divider, the incidents and the reasons, in that order. Only events and incidents are
  // selectable rows, so an incident's line index is its row index plus the length of the divider.
  const firstIncident = events.length + divider.length;
  const firstReason = firstIncident + incidents.length;

  // There can be thousands of events, so only the visible ones are formatted.
  const sliceSection = <T,>(rows: readonly T[], first: number, from: number, to: number): readonly T[] =>
    rows.slice(Math.max(0, from - first), Math.max(0, to - first));
  const lines: LazyLines = {
    length: firstReason + reasons.length,
    slice: (from, to) => [
      ...events.slice(from, to).map((event) => eventSpans(event, columns, view?.incidents)),
      ...sliceSection(divider, events.length, from, to),
      ...sliceSection(incidents, firstIncident, from, to).map((incident) =>
        linkToIncidentGraphs(incidentSpans(incident, columns), view, incident),
      ),
      ...sliceSection(reasons, firstReason, from, to),
    ],
  };

  const legend = (view === null ? [] : explainEventMarks(view)).map((text) => span(` · ${text}`, 'faint'));
  const title = [...titleSpans('Events', `${view?.events.length ?? 0}, newest last`), ...legend];
  const keys = [...events.map(({ id }) => String(id)), ...incidents.map(({ id }) => incidentRowKey(id))];

  const drawExpandedRow = (index: number): readonly Spans[] => {
    const event = events[index];
    const incident = incidents[index - events.length];
    if (event !== undefined) return eventLines(event, columns, view?.incidents);
    return incident === undefined
      ? []
      : incidentLines(incident, columns).map((line) => linkToIncidentGraphs(line, view, incident));
  };

  const linesOf = (index: number): LineRange => {
    const from = index < events.length ? index : index + divider.length;
    return { from, to: from + drawExpandedRow(index).length };
  };

  const selectedIndex = keys.indexOf(selectedEventKey(state, keys) ?? '');
  const expanded = selectedIndex < 0 ? { from: 0, to: 0 } : linesOf(selectedIndex);
  const content = selectedIndex < 0 ? lines : withExpandedLine(lines, expanded.from, drawExpandedRow(selectedIndex));
  useKeyLayout({ keys, linesOf });

  const rowAt = (shownLine: number): number => {
    const line = toCollapsedLine(shownLine, expanded);
    if (line < events.length) return line;
    return line >= firstIncident && line < firstReason ? line - divider.length : -1;
  };
  return <ScrollView title={title} lines={content} position={layer} selected={expanded} rowAt={rowAt} />;
}

/** Returns the index that a line would have if the expanded row took only one line. */
function toCollapsedLine(line: number, expanded: LineRange): number {
  if (line < expanded.to) return Math.min(line, expanded.from);
  const addedLines = Math.max(0, expanded.to - expanded.from - 1);
  return line - addedLines;
}

/** Replaces the line at index `at` with its multi-line expanded form. */
function withExpandedLine(lines: LazyLines, at: number, expanded: readonly Spans[]): LazyLines {
  const addedLines = expanded.length - 1;
  return {
    length: lines.length + addedLines,
    slice: (from, to) => [
      ...lines.slice(Math.min(from, at), Math.min(to, at)),
      ...expanded.slice(Math.max(0, from - at), Math.max(0, to - at)),
      ...lines.slice(Math.max(at + 1, from - addedLines), Math.max(at + 1, to - addedLines)),
    ],
  };
}

/** Lists the reasons for the verdict at the displayed time, with hints for fixing them. */
function reasonLines(filter: TextFilter, model: ScreenModel, columns: number): readonly Spans[] {
  const { view, now, state } = model;
  const isLive = state.past === null && !state.replay;
  const when = isLive ? 'Now' : `At ${formatTimeOfDay(now)}`;
  const reasons = applyFilter(filter, view === null ? [] : listVerdictReasons(view, now), ({ text }) => text);

  return [
    [],
    [span(reasons.length === 0 ? `${when}: no problems` : when, 'strong')],
    ...reasons.flatMap((reason) => [
      ...hangingIndentSpans(reasonMarkSpans(reason), textWithEvidence(reason), columns).map((line) =>
        linkToReasonGraphs(line, view, reason),
      ),
      // A reason with a `cause` is the consequence of another one, which gets the hint.
      ...(isLive && reason.cause === undefined ? hintLines(reason, model, columns) : []),
    ]),
  ];
}

function hintLines(reason: Finding, { view, state, doctor }: ScreenModel, columns: number): Spans[] {
  if (view === null) return [];

  const findings = doctor?.latest.get()?.findings ?? [];
  const hint =
    reason.fix?.replaceAll('\n', ' ') ??
    suggestFixForReason(reason, { report: view.report, findings, allowsActions: state.actions });
  if (hint === null) return [];
  return hangingIndentSpans([span('  → ', 'faint')], hint, columns, 'faint');
}
