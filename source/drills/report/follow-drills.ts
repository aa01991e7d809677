import { ignoreError } from '../../base/debug.ts';
import type { EventInput } from '../../base/events.ts';
import { formatSeconds, sanitizeLine } from '../../base/format.ts';
import { shortenToTick } from '../../base/tick.ts';
import type { SystemName } from '../../base/topology.ts';
import { describeInitiator, type FaultTracker, type TrackedFault } from '../../journal/fault-log.ts';
import { isActionEntry, isLedgerCleanupEntry } from '../../journal/journal-entry.ts';
import { describeLostWrites } from '../../model/drills/format.ts';
import type { DrillReport } from '../../model/drills/report.ts';
import type { JournalEntry } from '../../systems/contract/drills/types.ts';
import { readDrillReportsSince } from './history.ts';

/** The journal polling interval, in ms. A new drill is reported within this time. */
const pollIntervalMs = 1_000;
/** How long to poll for a drill's report after its journal entry is gone, in ms. The disk may be slow. */
const reportTimeoutMs = 20_000;

/**
 * Emits timeline events for drills and actions of any process: their start, faults that the engine does not report, and
 * drill results. Skips the actions of this process, which emit their own events.
 */
export function startDrillEventEmitter(options: {
  readonly env: NodeJS.ProcessEnv;
  readonly project: () => string;
  readonly log: FaultTracker;
  readonly emit: (event: EventInput) => void;
  readonly systemOf: (member: string) => SystemName | null;
  readonly intervalMs?: number;
}): { close(): void } {
  const { env, project, log, emit, systemOf, intervalMs = pollIntervalMs } = options;
  const since = Date.now();
  // Each poll returns the same entries and reports again. These sets record the starts, ends and results that have been
  // handled, so that each is emitted once.
  const seenIds = new Set<string>();
  const endedIds = new Set<string>();
  const reportedKeys = new Set<string>();
  let readReportsUntil = Number.NEGATIVE_INFINITY;
  let isReading = false;
  let timer: NodeJS.Timeout;

  function schedulePoll(): void {
    timer = setTimeout(poll, shortenToTick(intervalMs)).unref();
  }

  function poll(): void {
    schedulePoll();
    for (const fault of log.poll()) emitChanges(fault);
    if (Date.now() < readReportsUntil && !isReading) void readReports();
  }

  function emitChanges({ entry, endedAt }: TrackedFault): void {
    const isCreatedSinceStart = entry.createdAt >= since;
    if (isCreatedSinceStart && !seenIds.has(entry.id)) {
      for (const event of startEvents(entry, systemOf)) emit(event);
    }
    seenIds.add(entry.id);

    if (endedAt === null || endedIds.has(entry.id)) return;
    endedIds.add(entry.id);
    if (entry.drill !== 'action') readReportsUntil = endedAt + reportTimeoutMs;
    else if (isCreatedSinceStart && !isFromThisProcess(entry)) emit(actionEndedEvent(entry, endedAt));
  }

  async function readReports(): Promise<void> {
    isReading = true;
    const reports = await readDrillReportsSince(env, project(), since).catch(ignoreError('read the drill reports', []));
    isReading = false;
    for (const report of reports) {
      const key = `${report.drill} ${report.startedAt}`;
      if (!reportedKeys.has(key)) emit(drillOutcomeEvent(report));
      reportedKeys.add(key);
    }
  }

  schedulePoll();
  return { close: () => clearTimeout(timer) };
}

/** The faults for which the engine emits its own events. */
export const engineReportedFaults: ReadonlySet<string> = new Set(['kill', 'stop', 'restart', 'pause']);

const isFromThisProcess = ({ owner }: JournalEntry): boolean => owner.pid === process.pid;

/** Returns the event that ends another process's action. The action's result is known only to that process. */
function actionEndedEvent({ what }: JournalEntry, at: number): EventInput {
  const ends = sanitizeLine(what);
  const text = `${ends} ended`;
  return { at, source: 'paws-top', system: null, subject: null, level: 'info', code: 'action.ended', text, ends };
}

function startEvents(entry: JournalEntry, systemOf: (member: string) => SystemName | null): EventInput[] {
  const what = sanitizeLine(entry.what);
  const common = { at: entry.createdAt, source: 'paws-top', subject: null } as const;
  const cause = { ...common, by: describeInitiator(entry), mark: 'cause', level: 'warning' } as const;
  if (isActionEntry(entry))
    return isFromThisProcess(entry)
      ? []
      : [{ ...cause, system: null, level: 'info', code: 'action.started', text: what }];
  // A drill first journals the removal of its test writes, so that entry marks its start.
  if (isLedgerCleanupEntry(entry)) {
    const text = `drill ${sanitizeLine(entry.drill)} started`;
    return [{ ...common, by: null, level: 'info', code: 'drill.started', text }];
  }

  // `what` names the fault and its target, such as `pause: patroni2`.
  const [fault = '', name = ''] = what.split(': ');
  if (engineReportedFaults.has(fault)) return [];

  const text = `${fault} ${fault.includes(' ') ? 'on' : 'of'} ${name}`; // "loss of 5 % on redis1", "partition of redis1"
  return [{ ...cause, subject: name, system: systemOf(name), code: 'drill.fault-injected', text }];
}

const outcomes = {
  passed: { code: 'drill.passed', level: 'good', verb: 'passed' },
  failed: { code: 'drill.failed', level: 'bad', verb: 'failed' },
  inconclusive: { code: 'drill.inconclusive', level: 'warning', verb: 'is inconclusive' },
  'not-run': { code: 'drill.not-run', level: 'info', verb: 'was not run' },
} as const;

/** Returns a drill's result event: `drill cascade passed: writable after 20.9 s, redundant after 31.2 s, no data loss`. */
export function drillOutcomeEvent({
  drill,
  verdict,
  why,
  systems,
  apps = [],
  endedAt,
  crashLosses,
}: DrillReport): EventInput {
  const metrics = systems.map(({ system, phases, writes }) => {
    const parts = [
      phases.writableMs === null ? 'writes did not resume' : `writable after ${formatSeconds(phases.writableMs)}`,
      phases.redundantMs === null ? 'redundancy not restored' : `redundant after ${formatSeconds(phases.redundantMs)}`,
      describeLostWrites(writes.lost),
    ];
    const prefix = systems.length > 1 ? `${system} ` : '';
    return prefix + parts.join(', ');
  });
  const appResults = apps.map(({ app, backMs, outageMs }) => {
    const outcome = backMs && outageMs ? `was down for ${formatSeconds(outageMs)}` : 'stayed available';
    return `${sanitizeLine(app)} ${outcome}`;
  });

  const { code, level, verb } = outcomes[verdict];
  const isPlainPass = verdict === 'passed' && metrics.length > 0 && crashLosses === undefined;
  const detail = isPlainPass ? [...metrics, ...appResults].join(' · ') : sanitizeLine(why);
  const text = `drill ${sanitizeLine(drill)} ${verb}: ${detail}`;
  return { at: Date.parse(endedAt), source: 'paws-top', subject: null, level, code, text };
}
