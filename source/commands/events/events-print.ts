import { type StackEvent, sortEventsByTime } from '../../base/events.ts';
import { whenAborted } from '../../base/wait.ts';
import type { Incident } from '../../model/incident.ts';
import { assertValidProjectFiles, type Snapshot } from '../../model/snapshot.ts';
import type { Monitor } from '../../monitor/types.ts';
import type { PipeWriter } from '../logs/logs-output.ts';
import type { PastEventsAndReports } from './events-backlog.ts';
import { incidentsFromDrills } from './events-incidents.ts';
import type { EventFormat } from './events-text.ts';

export type PrintEventsOptions = {
  /** A monitor that has not been started yet. */
  readonly monitor: Monitor;
  /** Loads the past events up to `until` (epoch ms). */
  readonly loadPastEvents: (snapshot: Snapshot, until: number) => Promise<PastEventsAndReports>;
  readonly format: EventFormat;
  readonly output: PipeWriter;
  readonly signal: AbortSignal;
};

/**
 * Prints the past events and resolves with the number of lines. It does not wait for them to be flushed, because the
 * reader may be slow or gone. @throws StackError if the events cannot be loaded
 */
export async function printPastEvents(options: Omit<PrintEventsOptions, 'signal'>): Promise<number> {
  const { monitor, loadPastEvents, format, output } = options;
  await monitor.refresh();
  const { snapshot } = requireView(monitor);
  assertValidProjectFiles(snapshot);

  const { events: pastEvents, reports } = await loadPastEvents(snapshot, Date.now());
  monitor.addPastEvents(pastEvents, (events) => incidentsFromDrills(reports, events));
  const lines = formatPastLines(monitor, format);
  void output.write(Buffer.from(lines.join('')));
  return lines.length;
}

/** Prints past events, then live ones until `signal` aborts. If past events cannot be loaded, calls `onError` and continues. */
export async function followEvents(
  options: PrintEventsOptions & { readonly onError: (error: unknown) => void },
): Promise<void> {
  const { monitor, loadPastEvents, format, output, signal, onError } = options;
  const aborted = whenAborted(signal);
  monitor.start();

  const start = await Promise.race([waitForFirstEvent(monitor), aborted]);
  if (start === undefined) return;

  assertValidProjectFiles(requireView(monitor).snapshot);
  try {
    const backlog = await Promise.race([loadPastEvents(requireView(monitor).snapshot, start.at), aborted]);
    if (backlog === undefined) return;
    monitor.addPastEvents(backlog.events, (events) => incidentsFromDrills(backlog.reports, events));
  } catch (error) {
    onError(error);
  }

  // The subscription queues lines and resolves `wake`. The loop below writes them, as fast as the reader takes them.
  const pending = formatPastLines(monitor, format);
  let wake = Promise.withResolvers<void>();
  const formatNew = createIncrementalFormatter(format);

  const onChange = (): void => {
    pending.push(...formatNew(requireView(monitor)));
    if (pending.length > 0) wake.resolve();
  };

  const unsubscribe = monitor.store.subscribe(onChange);
  try {
    onChange();
    while (!signal.aborted) {
      await Promise.race([wake.promise, aborted]);
      wake = Promise.withResolvers();
      const text = pending.splice(0).join('');
      await Promise.race([output.write(Buffer.from(text)), aborted, output.failed]);
    }
  } finally {
    unsubscribe();
  }
}

/** Events and incidents from before monitoring began have negative ids. */
const isPast = ({ id }: { readonly id: number }): boolean => id < 0;

/** Formats the events and incidents from before monitoring began. */
function formatPastLines(monitor: Monitor, format: EventFormat): string[] {
  const { events, incidents } = requireView(monitor);
  return formatTimelineLines(events.filter(isPast), incidents.filter(isPast), format);
}

/** Resolves with the monitor's first event, which marks the boundary between past events and live events. */
function waitForFirstEvent({ store }: Monitor): Promise<StackEvent> {
  return new Promise((resolve) => {
    const onChange = (): void => {
      const first = store.get()?.events[0];
      if (first === undefined) return;
      unsubscribe();
      resolve(first);
    };
    const unsubscribe = store.subscribe(onChange);
    onChange();
  });
}

type TimelineView = { readonly events: readonly StackEvent[]; readonly incidents: readonly Incident[] };

/** Returns a function that formats only what is new: each event once, each incident when it opens and closes. */
function createIncrementalFormatter(format: EventFormat): (view: TimelineView) => readonly string[] {
  let lastId = 0;
  let previousIncidents: readonly Incident[] | null = null;
  // The end time last printed for each incident id. It is null while the incident is open, so closing changes it.
  const printedEndTimes = new Map<number, number | null>();

  return ({ events, incidents }) => {
    const firstNewIndex = events.findLastIndex(({ id }) => id <= lastId) + 1;
    const lines = events.slice(firstNewIndex).map(format.event);
    lastId = Math.max(lastId, events.at(-1)?.id ?? 0);
    if (incidents === previousIncidents) return lines;

    // Stopping a project removes its open incidents from the list. Their start was printed, so print an end too.
    const withdrawn = (previousIncidents ?? [])
      .filter(({ id, to }) => to === null && !incidents.some((incident) => incident.id === id))
      .map(
        (incident): Incident => ({
          ...incident,
          hasEndedWithProject: true,
          to: events.at(-1)?.at ?? incident.from,
          open: [],
          outageSince: null,
        }),
      );
    previousIncidents = incidents;
    for (const incident of [...withdrawn, ...incidents]) {
      if (isPast(incident) || printedEndTimes.get(incident.id) === incident.to) continue;
      printedEndTimes.set(incident.id, incident.to);
      lines.push(format.incident(incident));
    }
    return lines.filter((line) => line !== '');
  };
}

/** Formats events by time, placing each incident after the events that happened up to its end. */
export function formatTimelineLines(
  events: readonly StackEvent[],
  incidents: readonly Incident[],
  format: EventFormat,
): string[] {
  const endOf = (incident: Incident): number => incident.to ?? Number.POSITIVE_INFINITY;
  const unprinted = incidents.toSorted((a, b) => endOf(a) - endOf(b));

  const lines: string[] = [];
  for (const event of sortEventsByTime(events)) {
    while (unprinted[0] !== undefined && endOf(unprinted[0]) < event.at) {
      lines.push(format.incident(unprinted[0]));
      unprinted.shift();
    }
    lines.push(format.event(event));
  }

  lines.push(...unprinted.map(format.incident));
  return lines.filter((line) => line !== '');
}

function requireView({ store }: Monitor) {
  const view = store.get();
  if (view === null) throw new Error('the monitor has no state after its first poll');
  return view;
}
