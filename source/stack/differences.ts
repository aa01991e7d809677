/** Compares two consecutive reports, and returns the timeline events for what has changed. */
import type { ChangeEvent, EventInput } from '../base/events.ts';
import { sanitizeLine } from '../base/format.ts';
import type { Report } from '../model/report.ts';
import { platformTitleOf } from '../model/snapshot.ts';
import { describeStackSize } from './clusters.ts';
import { containerDifferences } from './container-differences.ts';
import { connectionEvent, hostDifferences } from './hosts.ts';
import { type LastKnownReports, systemDifferences, updateLastKnownReports } from './system-differences.ts';
import {
  eventLevelByVerdict,
  type KnownLevels,
  restatedVerdicts,
  updateKnownLevels,
  verdictDifferences,
} from './verdict-differences.ts';

/** The previous report, plus the last known values for anything that it could not determine. */
export type DiffBaseline = {
  readonly report: Report;
  readonly systems: LastKnownReports;
  readonly levels: KnownLevels;
};

/**
 * Returns the events between two reports in reading order: engine and containers, systems, then the verdict. The first
 * report yields only a "watching" event. All events get the time `at` (epoch ms). Pass `known` to the next call.
 */
export function eventsBetween(
  before: DiffBaseline | null,
  next: Report,
  at: number,
  { awaitsInspection = false }: Readonly<{ awaitsInspection?: boolean }> = {},
): { readonly events: readonly EventInput[]; readonly known: DiffBaseline } {
  const differences = before === null ? [watchingEvent(next, awaitsInspection)] : differencesBetween(before, next);
  const systems = updateLastKnownReports(next, before?.systems);
  const levels = updateKnownLevels(next, before?.levels);
  return { events: differences.map((difference) => ({ ...difference, at })), known: { report: next, systems, levels } };
}

function differencesBetween({ report: previous, systems, levels }: DiffBaseline, next: Report): ChangeEvent[] {
  const verdicts = [...restatedVerdicts(previous, next), ...verdictDifferences(previous, next, levels)];
  const connectionEvents =
    previous.engine.state === next.engine.state
      ? hostDifferences(previous, next)
      : [connectionEvent('engine', platformTitleOf(next.engine), next.engine)];

  // Merge a lost or restored engine connection and the resulting verdict change into one event.
  const [first, ...otherConnectionEvents] = connectionEvents;
  const engineVerdict = first === undefined ? undefined : verdicts.find(({ system }) => system === 'engine');
  const merged = first === undefined ? [] : [{ ...engineVerdict, ...first }];

  return [
    ...merged,
    ...otherConnectionEvents,
    ...containerDifferences(previous.containers, next.containers),
    ...systemDifferences(previous, next, systems),
    ...verdicts.filter((event) => event !== engineVerdict),
  ];
}

function watchingEvent(report: Report, awaitsInspection: boolean): ChangeEvent {
  const { stack, verdict } = report;
  // Polling alone can show a problem, but not that the services work.
  const state = awaitsInspection && verdict.level === 'ok' ? '' : `${verdict.level}, `;
  const text = `watching ${sanitizeLine(stack) || 'nothing yet'}: ${state}${describeStackSize(report)}`;
  const level = verdict.level === 'ok' ? 'info' : eventLevelByVerdict[verdict.level];
  return { source: 'paws-top', subject: null, level, code: 'monitor.started', text };
}
