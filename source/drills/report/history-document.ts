import { formatAppRecovery } from '../../application/app-result.ts';
import { formatCount, formatIsoTime, missingValue, plural } from '../../base/format.ts';
import { formatDrillDuration } from '../../model/drills/format.ts';
import type { DrillReport } from '../../model/drills/report.ts';
import { listVerdictCaveats } from './availability-view.ts';
import { compareWithEarlierRuns, type RunComparison } from './compare.ts';
import { cellsOf, columnsOf, createDocument, type Fact, type ReportDocument, type TableRow } from './document.ts';

/** `reports` must be oldest first. `notes` describe the files that could not be read. */
type SavedRuns = { readonly reports: readonly DrillReport[]; readonly notes: readonly string[] };

/** Builds the document of `drill --history`: how the newest run compares with the earlier ones, and a table of all. */
export function buildHistoryDocument(drill: string, { reports, notes }: SavedRuns): ReportDocument {
  const facts = [
    ...compareWithEarlierRuns(reports).map(describeComparison),
    ...notes.map((text) => ({ label: 'note', text })),
  ];
  const newest = reports.at(-1);
  if (newest === undefined)
    return createDocument([
      [
        { kind: 'heading', title: drill, details: ['has no saved runs on this machine'] },
        { kind: 'facts', facts },
      ],
    ]);

  const details = [...listVerdictCaveats([newest]), newest.stack, plural(reports.length, 'run'), 'oldest first'];
  const columns = [
    ...columnsOf('text', 'started (UTC)', 'verdict', 'system'),
    ...columnsOf('figure', 'writable', 'downtime', 'lost'),
    ...columnsOf('note', 'reason'),
  ];
  return createDocument([
    [
      { kind: 'headline', verdict: newest.verdict, name: drill, details },
      { kind: 'facts', facts },
    ],
    [{ kind: 'table', columns, rows: reports.flatMap(buildRows) }],
  ]);
}

function describeComparison({ system, metric, nowMs, beforeMs, description }: RunComparison): Fact {
  const name = metric === 'writableMs' ? 'writable after' : 'downtime (RTO)';
  const before = beforeMs === null ? '' : `; median of earlier runs: ${formatDrillDuration(beforeMs)}`;
  return { label: system, text: `${name} ${formatDrillDuration(nowMs)}, ${description}${before}` };
}

/** One row for each system and each application that the run measured. */
function buildRows({ startedAt, verdict, systems, apps = [], target, why, hostLoad }: DrillReport): TableRow[] {
  const run = [
    { text: formatIsoTime(startedAt) },
    { text: verdict.replace('-', ' '), mark: verdict === 'passed' ? undefined : verdict },
  ];
  const loadNote = hostLoad?.overloaded ? 'host overloaded' : '';
  const note = { text: verdict === 'passed' ? loadNote : why, mark: 'warning' } as const;
  if (systems.length === 0)
    return [{ cells: [...run, ...cellsOf(target, missingValue, missingValue, missingValue), note] }];

  const systemRows = systems.map(({ system, phases, outageMs, writes }) => {
    const figures = [formatDrillDuration(phases.writableMs), formatDrillDuration(outageMs), formatCount(writes.lost)];
    return { cells: [...run, ...cellsOf(system, ...figures), note] };
  });
  const appRows = apps.map((result) => {
    const figures = [formatAppRecovery(result), formatDrillDuration(result.outageMs), missingValue];
    return { cells: [...run, ...cellsOf('app', ...figures, result.app)] };
  });
  return [...systemRows, ...appRows];
}
