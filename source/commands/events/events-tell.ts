import { inTime } from '../../base/event-order.ts';
import type { StackEvent } from '../../base/events.ts';
import type { Monitor } from '../../monitor/types.ts';
import type { Incident } from '../../stack/incidents.ts';
import type { Snapshot } from '../../stack/snapshot.ts';
import { requireValidFiles } from '../../stack/valid-files.ts';
import { whenAborted } from '../logs/logs-choice.ts';
import type { Output } from '../logs/logs-output.ts';
import type { Backlog } from './events-backlog.ts';
import { drilledIncidents } from './events-incidents.ts';
import type { EventFormat } from './events-text.ts';

export type TellOptions = {
  /** Not started yet. */
  readonly monitor: Monitor;
  /** What is remembered until then, epoch ms. */
  readonly readBacklog: (snapshot: Snapshot, until: number) => Promise<Backlog>;
  readonly format: EventFormat;
  readonly output: Output;
  readonly ended: AbortSignal;
};

/**
 * What is remembered, into the output. Resolves with how many lines that are, which need not be out by then: their reader may be
 * slow, or gone. @throws StackError where it cannot be asked for
 */
export async function tellPast({ monitor, readBacklog, format, output }: Omit<TellOptions, 'ended'>): Promise<number> {
  await monitor.refresh();
  const { snapshot } = viewOf(monitor);
  requireValidFiles(snapshot);
  const { told, reports } = await readBacklog(snapshot, Date.now());
  monitor.recall(told, (events) => drilledIncidents(reports, events));
  const lines = pastLines(monitor, format);
  void output.write(Buffer.from(lines.join('')));
  return lines.length;
}

/** What is remembered, then what comes, until it is ended or nobody reads any more. `say`: takes why nothing is remembered. */
export async function tellOn(options: TellOptions & { readonly say: (error: unknown) => void }): Promise<void> {
  const { monitor, readBacklog, format, output, ended, say } = options;
  const over = whenAborted(ended);
  monitor.start();
  const begun = await Promise.race([firstEvent(monitor), over]);
  if (begun === undefined) return;
  requireValidFiles(viewOf(monitor).snapshot);
  try {
    const backlog = await Promise.race([readBacklog(viewOf(monitor).snapshot, begun.at), over]);
    if (backlog === undefined) return;
    monitor.recall(backlog.told, (events) => drilledIncidents(backlog.reports, events));
  } catch (error) {
    say(error);
  }
  const pending = pastLines(monitor, format);
  let wake = Promise.withResolvers<void>();
  const news = createNews(format);
  const look = (): void => {
    const fresh = news(viewOf(monitor));
    pending.push(...fresh);
    if (pending.length > 0) wake.resolve();
  };
  const unsubscribe = monitor.store.subscribe(look);
  try {
    look();
    while (!ended.aborted) {
      await Promise.race([wake.promise, over]);
      wake = Promise.withResolvers();
      await Promise.race([output.write(Buffer.from(pending.splice(0).join(''))), over, output.failed]);
    }
  } finally {
    unsubscribe();
  }
}

/** What was before it began to watch, as others remember it. */
function pastLines(monitor: Monitor, format: EventFormat): string[] {
  const { events, incidents } = viewOf(monitor);
  const isPast = ({ id }: { readonly id: number }): boolean => id < 0;
  return inOrder(events.filter(isPast), incidents.filter(isPast), format);
}

/** That watching has begun: from then on a difference is an event. */
function firstEvent({ store }: Monitor): Promise<StackEvent> {
  return new Promise((resolve) => {
    const look = (): boolean => {
      const first = store.get()?.events[0];
      if (first === undefined) return false;
      unsubscribe();
      resolve(first);
      return true;
    };
    const unsubscribe = store.subscribe(look);
    look();
  });
}

type Seen = { readonly events: readonly StackEvent[]; readonly incidents: readonly Incident[] };

/** Each event once, and each incident when it is opened and when it is closed. */
function createNews(format: EventFormat): (view: Seen) => readonly string[] {
  let lastId = 0;
  let before: readonly Incident[] | null = null;
  const ends = new Map<number, number | null>();
  return ({ events, incidents }) => {
    const from = events.findLastIndex(({ id }) => id <= lastId) + 1;
    const lines = events.slice(from).map(format.event);
    lastId = Math.max(lastId, events.at(-1)?.id ?? 0);
    if (incidents === before) return lines;
    before = incidents;
    for (const incident of incidents) {
      if (incident.id < 0 || ends.get(incident.id) === incident.to) continue;
      ends.set(incident.id, incident.to);
      lines.push(format.incident(incident));
    }
    return lines.filter((line) => line !== '');
  };
}

/** Events in their order, each incident behind what happened until its end. */
export function inOrder(events: readonly StackEvent[], incidents: readonly Incident[], format: EventFormat): string[] {
  const closed = incidents.toSorted((a, b) => (a.to ?? Number.POSITIVE_INFINITY) - (b.to ?? Number.POSITIVE_INFINITY));
  const lines: string[] = [];
  let next = 0;
  for (const event of inTime(events)) {
    for (; (closed[next]?.to ?? Number.POSITIVE_INFINITY) < event.at; next += 1) {
      const due = closed[next];
      if (due !== undefined) lines.push(format.incident(due));
    }
    lines.push(format.event(event));
  }
  lines.push(...closed.slice(next).map(format.incident));
  return lines.filter((line) => line !== '');
}

function viewOf({ store }: Monitor) {
  const view = store.get();
  if (view === null) throw new Error('a monitor that was asked has a view');
  return view;
}
