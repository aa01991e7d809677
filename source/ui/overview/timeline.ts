import { type EventCode, eventAttributionSuffix, type StackEvent, sortEventsByTime } from '../../base/events.ts';
import { formatPreciseDuration, formatTimeOfDay, plural } from '../../base/format.ts';
import type { Incident } from '../../model/incident.ts';
import type { StackView } from '../../model/view.ts';
import { wasProjectStopping } from '../../stack/incident-signals.ts';
import type { Pane } from '../../systems/contract/pane.ts';
import { applyFilter } from '../../text/filter.ts';
import { hangingIndentSpans, type Spans, span, spansWidth, type TextSpan } from '../../text/spans.ts';
import type { TableSection } from '../../text/table.ts';
import { padToWidth, sanitizeText } from '../../text/text.ts';

export const timelinePane: Pane = {
  title: 'Timeline',
  present: () => true,
  content(view, { filter }) {
    const events = applyFilter(filter, listStackChanges(view.events), eventSearchText);
    const open = view.incidents.filter(({ to }) => to === null).length;
    return {
      level: 'ok',
      facts: [
        ...(open === 0 ? [] : [span(plural(open, 'open incident'), 'strong')]),
        ...explainEventMarks(view).map((text) => span(text, 'faint')),
      ],
      summaryFacts: events.slice(-1).map(summariseEvent),
      sections: [eventSection(events, view.incidents)],
      emptyMessage:
        listStackChanges(view.events).length === 0 ? 'no events since paws-top started' : 'no event matches',
    };
  },
};

const summariseEvent = (event: StackEvent): TextSpan =>
  span(`${formatTimeOfDay(event.at)} ${sanitizeText(event.text)}`, isFromBeforeStart(event) ? 'faint' : 'plain');

/** What paws-top itself did along the way. Only the list of all events has these. */
const bookkeepingCodes: readonly EventCode[] = ['monitor.started', 'action.command', 'action.step', 'action.ended'];

/** These are alarms, unless the monitor has lowered them because an ordinary start or stop explains them. */
const consequenceCodes = /\.(member-unresponsive|leader-lost|quorum-lost|link-lost|not-writable|not-streaming)$/;

/** Whether an event is paws-top's own, or says nothing that the events of containers and systems do not. */
function isBookkeeping({ code, level, text, isExpected }: StackEvent): boolean {
  if (code === 'verdict.stack-changed') return level === 'info' || !text.includes(':');
  return isExpected || bookkeepingCodes.includes(code) || (level === 'info' && consequenceCodes.test(code));
}

/** `redis ok → down: WHY` becomes `redis is down: WHY`. A reason about the `containers` names its service itself. */
function rewordVerdict(event: StackEvent): StackEvent {
  if (!event.code.startsWith('verdict.')) return event;
  const text = event.text
    .replace(/^containers (?:\w+ →|remains) (?!ok)\w+: /, '')
    .replace(/^containers \w+ → /, 'the services are ')
    .replace(/^(\S+) \w+ → /, '$1 is ')
    // The problem that has ended would read as a contradiction.
    .replace(/ ok: resolved: .*/, ' ok');
  return { ...event, text };
}

const changesCache = new WeakMap<readonly StackEvent[], readonly StackEvent[]>();
export const listStackChanges = (events: readonly StackEvent[]): readonly StackEvent[] =>
  changesCache.getOrInsertComputed(events, () =>
    listShownEvents(events)
      .filter((event) => !isBookkeeping(event))
      .map(rewordVerdict),
  );

const exitCodes = /^container\.(stopped|killed|failed|missing)$/;
const shownCache = new WeakMap<readonly StackEvent[], readonly StackEvent[]>();

/** Returns the events in time order, as the screen words and marks them. What is stored and printed stays as it is. */
export const listShownEvents = (events: readonly StackEvent[]): readonly StackEvent[] =>
  shownCache.getOrInsertComputed(events, () => {
    const projectStops = events.filter(({ code }) => code === 'monitor.project-stopped');
    const isRequested = (event: StackEvent): boolean =>
      event.isRequested || (exitCodes.test(event.code) && wasProjectStopping(projectStops, event.at));
    return sortEventsByTime(events).map((event) =>
      rewordAction(isRequested(event) ? { ...event, level: 'info' } : event),
    );
  });

/** An action's events begin with its title, such as `restart web`. Its result says the same in better words. */
function rewordAction(event: StackEvent): StackEvent {
  const { code, text, ends, by } = event;
  if (code === 'action.started') return { ...event, level: 'info', by: null, text: `requested: ${text}` };
  if (code === 'action.ended') return { ...event, text: `no longer running: ${ends}` };
  if (code === 'action.finished') return { ...event, text: text.replace(`${ends}: `, '') };
  return by === null ? event : { ...event, by: by.replace(/^action /, 'during ') };
}

const isFromBeforeStart = ({ id }: StackEvent): boolean => id < 0;

/** Returns a legend of the marks that the view's events have. */
export function explainEventMarks({ events, incidents }: StackView): readonly string[] {
  const legend: string[] = [];
  if (incidents.length > 0) legend.push('│ incident');
  if (events.some(isFromBeforeStart)) legend.push('‹ before start');
  return legend;
}

export const eventSearchText = (event: StackEvent): string =>
  `${event.source} ${event.subject ?? ''} ${event.text} ${event.by ?? ''}`;

const marks: Record<StackEvent['level'], TextSpan> = {
  good: span('●', 'good'),
  info: span('·', 'faint'),
  warning: span('▲', 'warning'),
  bad: span('✖', 'bad'),
};

/**
 * Formats an event: `│21:03:58.412 ✖ docker patroni1 killed · resolved after 31 s · drill patroni-leader-kill`. Events of
 * an incident have a leading bar. The incident's duration (on its first event) and the initiator are added if they fit.
 * Events from before startup are dimmed and marked `‹`. Narrow screens omit the milliseconds and the source.
 */
export function eventSpans(event: StackEvent, columns: number, incidents: readonly Incident[] = []): Spans {
  const text = span(sanitizeText(event.text), isFromBeforeStart(event) ? 'faint' : 'plain');
  const line = [...eventPrefix(event, columns, incidents), text];

  const duration = durationSpans(event, incidents);
  const initiator = initiatorSpans(event);
  const suffixes = [[...duration, ...initiator], duration, initiator];
  const suffix = suffixes.find((candidate) => spansWidth([...line, ...candidate]) <= columns) ?? [];
  return [...line, ...suffix];
}

/** Formats an event in full, wrapped over several lines if necessary. */
export function eventLines(event: StackEvent, columns: number, incidents: readonly Incident[] = []): readonly Spans[] {
  const more = [...durationSpans(event, incidents), ...initiatorSpans(event)].map(({ text }) => text);
  return hangingIndentSpans(eventPrefix(event, columns, incidents), [event.text, ...more].join(''), columns);
}

function eventPrefix(event: StackEvent, columns: number, incidents: readonly Incident[]): Spans {
  const isOld = isFromBeforeStart(event);
  return [
    ...drawIncidentBar(event, incidents),
    span(formatTimeOfDay(event.at, columns >= 70), 'faint'),
    span(isOld ? '‹' : ' ', 'faint'),
    isOld ? span(marks[event.level].text, 'faint') : marks[event.level],
    ...sourceSpans(event.source, columns),
  ];
}

const sourceSpans = (source: string, columns: number): Spans =>
  columns >= 56 ? [span(` ${padToWidth(sanitizeText(source), 8)} `, 'faint')] : [span(' ')];

/** Only the first event of a resolved incident gets a duration. An incident has the ID of its first event. */
function durationSpans({ id }: StackEvent, incidents: readonly Incident[]): Spans {
  const incident = incidents.find((incident) => incident.id === id);
  return incident?.to == null || incident.hasGap
    ? []
    : [span(` · resolved after ${formatPreciseDuration(incident.to - incident.from)}`, 'strong')];
}

function initiatorSpans(event: StackEvent): Spans {
  const initiator = eventAttributionSuffix(event);
  return initiator === '' ? [] : [span(sanitizeText(initiator), 'faint')];
}

/** Returns the bar that marks an event as part of an incident, highlighted while the incident is open. */
function drawIncidentBar({ id }: StackEvent, incidents: readonly Incident[]): Spans {
  if (incidents.length === 0) return [];

  const incident = incidents.findLast(({ events }) => events.includes(id));
  return [incident === undefined ? span(' ') : span('│', incident.to === null ? 'bad' : 'faint')];
}

export const incidentPrefix = ({ from, to, system }: Incident, columns: number): Spans => [
  span(' '),
  span(formatTimeOfDay(from, columns >= 70), 'faint'),
  span(' '),
  to === null ? marks.bad : marks.good,
  ...sourceSpans(system, columns),
];

/** Builds the events table. It has no sortable columns, because events are always in time order. */
function eventSection(events: readonly StackEvent[], incidents: readonly Incident[]): TableSection {
  return {
    keys: events.map(({ id }) => String(id)),
    hasHeader: false,
    sortable: [],
    header: () => [],
    row: (index, columns) => {
      const event = events[index];
      return event === undefined ? [] : eventSpans(event, columns, incidents);
    },
  };
}
