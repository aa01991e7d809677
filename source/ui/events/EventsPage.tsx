import { formatTimeOfDay } from '../../base/format.ts';
import { suggestFixForReason } from '../../doctor/doctor-hints.ts';
import type { Finding } from '../../model/finding.ts';
import { textWithEvidence } from '../../stack/causes/explanations.ts';
import { formatIncident, formatIncidentBrief } from '../../stack/incident-text.ts';
import { adviceSpans } from '../../text/commands.ts';
import { applyFilter, createTextFilter, type TextFilter } from '../../text/filter.ts';
import { hangingIndentSpans, labelledLines, type Spans, span, titleSpans } from '../../text/spans.ts';
import { sanitizeText } from '../../text/text.ts';
import { useFrameInside } from '../components/Frame.tsx';
import { useKeyLayout } from '../components/key-layout.ts';
import { type LazyLines, type LineRange, ScrollView } from '../components/ScrollView.tsx';
import { listVerdictReasons, reasonMarkSpans } from '../frame/Header.tsx';
import { linkToIncidentGraphs, linkToReasonGraphs } from '../frame/links.ts';
import type { LayerProps, ModelPart } from '../frame/screen.ts';
import { incidentRowKey, selectedEventKey } from '../layers.ts';
import {
  eventLines,
  eventSearchText,
  eventSpans,
  explainEventMarks,
  incidentPrefix,
  listShownEvents,
} from '../overview/timeline.ts';

/** Draws all events and incidents, newest last and with the selected one expanded, followed by the verdict's reasons. */
export function EventsPage({ layer, ...model }: LayerProps<'help' | 'events'> & ModelPart<'now' | 'doctor'>) {
  const { view, state } = model;
  const filter = createTextFilter(layer.filter);
  const events = applyFilter(filter, listShownEvents(view?.events ?? []), eventSearchText);
  const incidents = applyFilter(filter, view?.incidents ?? [], formatIncident);

  const { columns } = useFrameInside();
  const keys = [...events.map(({ id }) => String(id)), ...incidents.map(({ id }) => incidentRowKey(id))];
  const selectedIndex = keys.indexOf(selectedEventKey(state, keys) ?? '');

  /** Draws the row `keys[index]`, which is an event or, after all events, an incident. */
  function drawRow(index: number, isExpanded: boolean): readonly Spans[] {
    const event = events[index];
    if (event !== undefined)
      return isExpanded ? eventLines(event, columns, view?.incidents) : [eventSpans(event, columns, view?.incidents)];
    const incident = incidents[index - events.length];
    if (incident === undefined) return [];
    const prefix = incidentPrefix(incident, columns);
    const whole = hangingIndentSpans(prefix, formatIncident(incident), columns);
    const brief = [...prefix, span(sanitizeText(formatIncidentBrief(incident)))];
    const drawn = isExpanded || whole.length === 1 ? whole : [brief];
    return drawn.map((line) => linkToIncidentGraphs(line, view, incident));
  }

  const emptyMessage = view?.events.length ? 'no event matches' : 'no events since paws-top started';
  // The lines between the events and the incidents.
  const divider: Spans[] = events.length === 0 ? [[span(emptyMessage, 'faint')]] : [];
  if (incidents.length > 0) divider.push([], [span('Incidents', 'strong')]);
  const linesOf = (index: number): LineRange => {
    const from = index < events.length ? index : index + divider.length;
    return { from, to: from + drawRow(index, true).length };
  };
  useKeyLayout({ keys, linesOf });

  // Each entry is one line. There can be thousands of events, so a row is stored as its index in `keys`, and is drawn
  // only when visible. All other lines, including those of the selected row, are stored already drawn.
  const entries: (number | Spans)[] = [...keys.keys(), ...reasonLines(filter, model, columns)];
  entries.splice(events.length, 0, ...divider);
  const selected = linesOf(selectedIndex);
  if (selectedIndex >= 0) entries.splice(selected.from, 1, ...drawRow(selectedIndex, true));
  const drawEntry = (entry: number | Spans) => (typeof entry === 'number' ? drawRow(entry, false) : [entry]);
  const lines: LazyLines = { length: entries.length, slice: (from, to) => entries.slice(from, to).flatMap(drawEntry) };

  const rowAt = (line: number): number => {
    if (line >= selected.from && line < selected.to) return selectedIndex;
    return typeof entries[line] === 'number' ? entries[line] : -1;
  };
  const legend = (view === null ? [] : explainEventMarks(view)).map((text) => span(` · ${text}`, 'faint'));
  const title = [...titleSpans('Events', `${view?.events.length ?? 0}, newest last`), ...legend];
  return <ScrollView title={title} lines={lines} position={layer} selected={selected} rowAt={rowAt} />;
}

/** Lists the reasons for the verdict at the displayed time, with hints for fixing them. */
function reasonLines(filter: TextFilter, model: ModelPart<'now' | 'doctor'>, columns: number): readonly Spans[] {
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

function hintLines(reason: Finding, { view, state, doctor }: ModelPart<'doctor'>, columns: number): Spans[] {
  if (view === null) return [];

  const findings = doctor?.latest.get()?.findings ?? [];
  const hint =
    reason.fix ?? suggestFixForReason(reason, { report: view.report, findings, allowsActions: state.actions });
  if (hint === null) return [];
  return labelledLines('  → ', hint.split('\n'), columns, 'faint', adviceSpans);
}
