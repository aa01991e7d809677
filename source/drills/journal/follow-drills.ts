import type { Told } from '../../base/events.ts';
import { plain } from '../../base/format.ts';
import type { System } from '../../base/topology.ts';
import type { DrillReport, DrillVerdict, JournalEntry } from '../../systems/kit/drills/types.ts';
import { readReportsSince } from '../report/history.ts';
import { type FaultLog, whoOf } from './fault-log.ts';

/** How often the journal is looked at: a drill is told of within that, ms. */
const lookEveryMs = 500;
/** A report is written when everything has been put back, which the journal tells; the disk may be slow, ms. */
const reportWithinMs = 20_000;

/**
 * Tells the timeline of drills and changes that run on the stack, whichever process runs them: that they begin, what they
 * break where the engine does not tell, and what came of a drill. Of a change by this process nothing: who makes it tells.
 */
export function followDrills(options: {
  readonly env: NodeJS.ProcessEnv;
  readonly project: () => string;
  readonly log: FaultLog;
  readonly tell: (event: Told) => void;
  /** Whose member that is. */
  readonly systemOf: (member: string) => System | null;
  readonly everyMs?: number;
}): { close(): void } {
  const { env, project, log, tell, systemOf, everyMs = lookEveryMs } = options;
  const since = Date.now();
  const known = new Set<string>();
  const over = new Set<string>();
  const reported = new Set<string>();
  let reportsUntil = Number.NEGATIVE_INFINITY;
  let reading = false;

  function look(): void {
    for (const { entry, goneAt } of log.look()) {
      const told = entry.createdAt >= since;
      if (told && !known.has(entry.id)) for (const event of begun(entry, systemOf)) tell(event);
      known.add(entry.id);
      if (goneAt === null || over.has(entry.id)) continue;
      over.add(entry.id);
      if (entry.drill !== 'action') reportsUntil = goneAt + reportWithinMs;
      else if (told && !isOwn(entry)) tell(changeOver(entry, goneAt));
    }
    if (Date.now() < reportsUntil && !reading) void readReports();
  }

  async function readReports(): Promise<void> {
    reading = true;
    // Where nothing can be read there are none to tell.
    const reports = await readReportsSince(env, project(), since).catch(() => []);
    reading = false;
    for (const report of reports) {
      const key = `${report.drill} ${report.startedAt}`;
      if (!reported.has(key)) tell(outcomeOf(report));
      reported.add(key);
    }
  }

  const timer = setInterval(look, everyMs);
  timer.unref();
  return { close: () => clearInterval(timer) };
}

/** Faults that the engine tells of by itself when they come about. */
export const engineTells: ReadonlySet<string> = new Set(['kill', 'stop', 'restart', 'pause']);

const isOwn = ({ owner }: JournalEntry): boolean => owner.pid === process.pid;

/** Whoever does something to the stack from then on is somebody else. How it went only they know who made the change. */
const changeOver = ({ what }: JournalEntry, at: number): Told => ({
  at,
  source: 'paws-top',
  system: null,
  subject: null,
  level: 'info',
  text: `${plain(what)} is over`,
});

/** What somebody is about to do, as the journal has it. */
function begun(entry: JournalEntry, systemOf: (member: string) => System | null): Told[] {
  const { drill, createdAt, undo } = entry;
  const what = plain(entry.what);
  const common = { at: createdAt, source: 'paws-top', by: whoOf(entry) } as const;
  if (drill === 'action') {
    const change = { ...common, subject: null, system: null, mark: 'cause', level: 'warning', text: what } as const;
    return isOwn(entry) ? [] : [change];
  }
  if (undo.every(({ op }) => op === 'clean-ledger')) {
    return [{ ...common, by: null, subject: null, level: 'info', text: `drill ${plain(drill)} begins` }];
  }
  const [fault = '', name = ''] = what.split(': ');
  if (engineTells.has(fault)) return [];
  const text = `${fault} of ${name}`;
  return [{ ...common, subject: name, system: systemOf(name), mark: 'cause', level: 'warning', text }];
}

const moods: Readonly<Record<DrillVerdict, Told['level']>> = {
  passed: 'good',
  failed: 'bad',
  inconclusive: 'warning',
  'not-run': 'info',
};

/** `drill patroni-leader-kill passed: writable after 20.9 s, redundant after 31.2 s, 0 lost`. */
export function outcomeOf({ drill, verdict, why, systems, apps = [], endedAt }: DrillReport): Told {
  const several = systems.length > 1;
  const figures = systems.map(({ system, phases, writes }) => {
    const told = [
      ...(phases.writableMs === null ? ['not writable again'] : [`writable after ${seconds(phases.writableMs)}`]),
      ...(phases.redundantMs === null ? ['not redundant'] : [`redundant after ${seconds(phases.redundantMs)}`]),
      writes.lost === null ? 'losses unknown' : `${writes.lost} lost`,
    ];
    return `${several ? `${system} ` : ''}${told.join(', ')}`;
  });
  const answers = apps.map(
    ({ app, backMs }) => `${plain(app)} ${backMs ? `answered again after ${seconds(backMs)}` : 'went on answering'}`,
  );
  const outcome = { passed: 'passed', failed: 'failed', inconclusive: 'is inconclusive', 'not-run': 'was not run' };
  const text = verdict === 'passed' && figures.length > 0 ? [...figures, ...answers].join(' · ') : plain(why);
  return {
    at: Date.parse(endedAt),
    source: 'paws-top',
    subject: null,
    level: moods[verdict],
    text: `drill ${plain(drill)} ${outcome[verdict]}: ${text}`,
  };
}

const seconds = (ms: number): string => `${Math.round(ms / 100) / 10} s`;
