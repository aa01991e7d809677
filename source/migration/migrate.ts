/**
 * Turns the snapshots, events and drill reports that any release has stored into today's types, when their file is
 * opened. No other code knows an earlier form, and no file is rewritten.
 *
 * To rename a stored field, or to add one that is required, append a step to its list. A step recognises the earlier
 * form by its fields, and not by a version, so a field whose meaning changes needs a new name.
 */

import type { StackEvent } from '../base/events.ts';
import { arrayOrEmpty, isUnknownRecord, recordOrEmpty, stringOrEmpty, type UnknownRecord } from '../base/fields.ts';
import { listOf, objectWith, validate } from '../base/validators.ts';
import type { DrillReport } from '../model/drills/report.ts';
import type { Quote } from '../model/quotes.ts';
import type { Snapshot } from '../model/snapshot.ts';
import { addEventCodes } from './event-codes.ts';
import { addField, at, inOrder, renameField, type Step } from './steps.ts';

/** Applies a step to the status of each PostgreSQL server, with and without Patroni. */
const inPostgresStatus = (step: Step): Step =>
  inOrder(at('patroni.*.postgres.value', step), at('postgres.*.reading.value', step));

const addSessionKind = addField('kind', ({ application }) => (application === 'pg_dump' ? 'backup' : 'client'));

/** Earlier releases stored a quote only as the line that is shown. */
function parseQuotes(lines: readonly unknown[]): readonly Quote[] | undefined {
  const matches = lines
    .map((line) => /^(\S+) (?:logs|logged|answers): (.*)/.exec(stringOrEmpty(line)))
    .filter((match) => match !== null);
  return matches.length === 0 ? undefined : matches.map(([, author = '', text = '']) => ({ author, text }));
}

const snapshotSteps = inOrder(
  at(
    'etcd|patroni|postgres|redis|sentinel|haproxy|pgbouncer.*.reading|postgres.problem',
    addField('code', ({ kind, message }) => {
      const lacksPassword = kind === 'unauthorized' && stringOrEmpty(message).endsWith('and none was found');
      return lacksPassword ? 'unauthorized.no-password' : undefined;
    }),
    addField('hint', ({ message }) => /none was found; (.+)/.exec(stringOrEmpty(message))?.[1]),
  ),
  at(
    'evidence.reasons|explanations|causes.*',
    addField('quotes', ({ evidence, quote, otherQuotes }) =>
      parseQuotes([quote, ...arrayOrEmpty(otherQuotes ?? evidence)]),
    ),
  ),
  at(
    'evidence.contexts.*.facts.*',
    addField('quote', ({ text }) => parseQuotes([text])?.[0]),
  ),
  at('evidence.reasons|overdue.*', renameField('mend', 'fix')),
  at(
    'evidence',
    renameField('servingOthers', 'refusals', (names) =>
      arrayOrEmpty(names).map((member) => ({ member, listens: 'for-others' })),
    ),
  ),
  // `isLongRunning` stood for any sign of a server, so it becomes the weakest.
  at(
    'containers.*',
    renameField('isLongRunning', 'sign', () => 'health-check'),
  ),
  at(
    'evidence.services.*.listeners',
    addField('confined', ({ loopback }) =>
      arrayOrEmpty(loopback).map((port) => ({ port, address: '127.0.0.1', scope: 'loopback' })),
    ),
    addField('stalls', () => []),
  ),
  inPostgresStatus(
    inOrder(
      at('held.old', addSessionKind),
      at('held.locks|replication|expected.by|head', addSessionKind),
      at('held.stalled.*', at('session', addSessionKind), at('waits.by|head', addSessionKind)),
      addField('login', ({ lacksMonitorRole }) => (lacksMonitorRole ? 'ROLE' : undefined)),
    ),
  ),
  at(
    'redis.*.reading.value',
    addField('replicationIds', () => []),
  ),
  // The listed replicas are all of them, unless some are unannounced.
  at(
    'sentinel.*.reading.value.masters.*',
    addField('replicaCount', ({ replicas }) => arrayOrEmpty(replicas).length),
  ),
  at(
    'haproxy.*.reading.value',
    addField('frontends', () => []),
  ),
);

/** Stands for a problem that a report has only as text. */
const unknownCode = 'drill.recorded';
const addCodes = (name: string, texts: string): Step =>
  addField(name, (stored) => (Array.isArray(stored[texts]) ? stored[texts].map(() => unknownCode) : undefined));

const reportSteps = inOrder(
  addField('codes', ({ verdict }) => (verdict === 'passed' ? [] : [unknownCode])),
  at('systems|services.*', addCodes('failureCodes', 'failures')),
  at('apps.*', addCodes('brokenLimitCodes', 'brokenLimits')),
  addSystemVerdicts,
);

/** A system shares the drill's verdict, unless only other systems failed. */
function addSystemVerdicts(report: unknown): unknown {
  const { verdict, systems } = recordOrEmpty(report);
  const hasFailed = (system: unknown): boolean => arrayOrEmpty(recordOrEmpty(system).failures).length > 0;
  function judge(system: UnknownRecord): unknown {
    if (hasFailed(system) || !arrayOrEmpty(systems).some(hasFailed)) return verdict;
    return recordOrEmpty(system.writes).lost === null ? 'inconclusive' : 'passed';
  }
  return at('systems.*', addField('verdict', judge))(report);
}

/** Checks the fields that comparing and printing a report rely on. */
const isDrillReport = objectWith({
  schema: (value) => value === 1,
  drill: validate.string,
  verdict: validate.string,
  why: validate.string,
  startedAt: validate.string,
  endedAt: validate.string,
  timeline: Array.isArray,
  systems: listOf(
    objectWith({ phases: isUnknownRecord, writes: isUnknownRecord, predicted: isUnknownRecord, lane: isUnknownRecord }),
  ),
});

const eventSteps = inOrder(addEventCodes);

export const migrateSnapshot = (stored: unknown): Snapshot => snapshotSteps(stored) as Snapshot;

/** Takes all events of a recording, in the order they were logged. */
export const migrateEvents = (stored: readonly unknown[]): readonly StackEvent[] =>
  eventSteps(stored) as readonly StackEvent[];

/** Returns null if the value is not a drill's report. */
export function migrateDrillReport(stored: unknown): DrillReport | null {
  const report = reportSteps(stored);
  return isDrillReport(report) ? (report as DrillReport) : null;
}
