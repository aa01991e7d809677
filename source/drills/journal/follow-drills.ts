import type { EventInput } from '../../base/events.ts';
import { sanitizeLine } from '../../base/format.ts';
import type { SystemName } from '../../base/topology.ts';
import type { DrillReport, DrillVerdict, JournalEntry } from '../../systems/kit/drills/types.ts';
import { readReportsSince } from '../report/history.ts';
import { describeInitiator, type FaultLog } from './fault-log.ts';

/** The journal polling interval, in ms. A new drill is reported within this time. */
const pollIntervalMs = 500;
/** How long to poll for a drill's report after its journal entry is gone, in ms. The disk may be slow. */
const reportTimeoutMs = 20_000;

/**
 * Emits timeline events for drills and actions of any process: their start, faults that the engine does not report, and
 * drill results. Skips the actions of this process, which emit their own events.
 */
export function followDrills(options: {
  readonly env: NodeJS.ProcessEnv;
  readonly project: () => string;
  readonly log: FaultLog;
  readonly tell: (event: EventInput) => void;
  /** Returns the system that a member belongs to. */
  readonly systemOf: (member: string) => SystemName | null;
  readonly everyMs?: number;
}): { close(): void } {
  const { env, project, log, tell, systemOf, everyMs = pollIntervalMs } = options;
  const since = Date.now();
  const known = new Set<string>();
  const ended = new Set<string>();
  const reported = new Set<string>();
  let reportsUntil = Number.NEGATIVE_INFINITY;
  let reading = false;

  function poll(): void {
    for (const { entry, goneAt } of log.look()) {
      const shown = entry.createdAt >= since;
      if (shown && !known.has(entry.id)) for (const event of startEventsOf(entry, systemOf)) tell(event);
      known.add(entry.id);
      if (goneAt === null || ended.has(entry.id)) continue;
      ended.add(entry.id);
      if (entry.drill !== 'action') reportsUntil = goneAt + reportTimeoutMs;
      else if (shown && !isOwn(entry)) tell(actionEndedEvent(entry, goneAt));
    }
    if (Date.now() < reportsUntil && !reading) void readReports();
  }

  async function readReports(): Promise<void> {
    reading = true;
    // Treat a read error as no reports.
    const reports = await readReportsSince(env, project(), since).catch(() => []);
    reading = false;
    for (const report of reports) {
      const key = `${report.drill} ${report.startedAt}`;
      if (!reported.has(key)) tell(drillOutcomeEvent(report));
      reported.add(key);
    }
  }

  const timer = setInterval(poll, everyMs);
  timer.unref();
  return { close: () => clearInterval(timer) };
}

/** The faults for which the engine emits its own events. */
export const engineReportedFaults: ReadonlySet<string> = new Set(['kill', 'stop', 'restart', 'pause']);

const isOwn = ({ owner }: JournalEntry): boolean => owner.pid === process.pid;

/** Marks the end of an action, so later events are not attributed to it. Only its own process knows the result. */
const actionEndedEvent = ({ what }: JournalEntry, at: number): EventInput => ({
  at,
  source: 'paws-top',
  system: null,
  subject: null,
  level: 'info',
  text: `${sanitizeLine(what)} is over`,
});

/** Returns the timeline events for a new journal entry. */
function startEventsOf(entry: JournalEntry, systemOf: (member: string) => SystemName | null): EventInput[] {
  const { drill, createdAt, undo } = entry;
  const what = sanitizeLine(entry.what);
  const common = { at: createdAt, source: 'paws-top', by: describeInitiator(entry) } as const;
  if (drill === 'action') {
    const change = { ...common, subject: null, system: null, mark: 'cause', level: 'warning', text: what } as const;
    return isOwn(entry) ? [] : [change];
  }
  if (undo.every(({ op }) => op === 'clean-ledger')) {
    return [{ ...common, by: null, subject: null, level: 'info', text: `drill ${sanitizeLine(drill)} begins` }];
  }
  const [fault = '', name = ''] = what.split(': ');
  if (engineReportedFaults.has(fault)) return [];
  const text = `${fault} of ${name}`;
  return [{ ...common, subject: name, system: systemOf(name), mark: 'cause', level: 'warning', text }];
}

const levelByVerdict: Readonly<Record<DrillVerdict, EventInput['level']>> = {
  passed: 'good',
  failed: 'bad',
  inconclusive: 'warning',
  'not-run': 'info',
};

/** Returns a drill's result event: `drill patroni-leader-kill passed: writable after 20.9 s, redundant after 31.2 s, 0 lost`. */
export function drillOutcomeEvent({ drill, verdict, why, systems, apps = [], endedAt }: DrillReport): EventInput {
  const several = systems.length > 1;
  const metrics = systems.map(({ system, phases, writes }) => {
    const shown = [
      ...(phases.writableMs === null ? ['not writable again'] : [`writable after ${seconds(phases.writableMs)}`]),
      ...(phases.redundantMs === null ? ['not redundant'] : [`redundant after ${seconds(phases.redundantMs)}`]),
      writes.lost === null ? 'losses unknown' : `${writes.lost} lost`,
    ];
    return `${several ? `${system} ` : ''}${shown.join(', ')}`;
  });
  const appResults = apps.map(
    ({ app, backMs }) =>
      `${sanitizeLine(app)} ${backMs ? `answered again after ${seconds(backMs)}` : 'went on answering'}`,
  );
  const outcome = { passed: 'passed', failed: 'failed', inconclusive: 'is inconclusive', 'not-run': 'was not run' };
  const text = verdict === 'passed' && metrics.length > 0 ? [...metrics, ...appResults].join(' · ') : sanitizeLine(why);
  return {
    at: Date.parse(endedAt),
    source: 'paws-top',
    subject: null,
    level: levelByVerdict[verdict],
    text: `drill ${sanitizeLine(drill)} ${outcome[verdict]}: ${text}`,
  };
}

const seconds = (ms: number): string => `${Math.round(ms / 100) / 10} s`;
