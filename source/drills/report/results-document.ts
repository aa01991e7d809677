/** Builds the document of everything that one command ran: a drill, repeated runs, a drill file or the suite. */
import { isAppFailing } from '../../application/app-result.ts';
import { formatCount, missingValue, plural } from '../../base/format.ts';
import { median } from '../../base/median.ts';
import { describeLostWrites, formatDrillDuration, formatTimeLimit } from '../../model/drills/format.ts';
import type { AppDrillResult, DrillReport } from '../../model/drills/report.ts';
import type { DrillProgress } from '../../systems/contract/drills/types.ts';
import { type Scorecard, scorecardNotes, summarizeScorecard } from '../suite/scorecard.ts';
import { listAppSections } from './app-view.ts';
import { listVerdictCaveats } from './availability-view.ts';
import {
  type Block,
  cellsOf,
  columnsOf,
  createDocument,
  type Fact,
  type Headline,
  type ReportDocument,
  type ReportFormat,
  type Section,
  type Table,
  type TableRow,
} from './document.ts';
import { buildAppSection, buildDrillDocument } from './drill-document.ts';
import { buildRehearsalDocument } from './rehearsal-document.ts';
import {
  drillMetricGetters,
  drillMetricLabels,
  type RunsSummary,
  type StepProblem,
  summarizeRuns,
  worstVerdict,
} from './repeat.ts';

export type Results = {
  readonly name: string;
  readonly runs: readonly DrillReport[];
  /** The clients' writes over time, in the order of `runs`. */
  readonly clientLanes?: readonly DrillProgress['clientLanes'][] | undefined;
  readonly problems?: readonly StepProblem[];
  readonly scorecard?: Scorecard | undefined;
};

export function buildResultsDocument(results: Results, format: ReportFormat): ReportDocument {
  const { name, runs, clientLanes = [], problems = [], scorecard } = results;
  const details = runs.flatMap((run, index) =>
    run.rehearsal === undefined
      ? buildDrillDocument(run, format, { clientLanes: clientLanes[index] ?? [] })
      : buildRehearsalDocument(run, run.rehearsal, format),
  );
  if (runs.length === 1 && problems.length === 0 && scorecard === undefined) return details;

  const headline: Headline = { kind: 'headline', verdict: worstVerdict([...runs, ...problems]), name, details: [] };
  const reasons = problems.map(({ why }): Block => ({ kind: 'paragraph', text: why }));
  const summary = scorecard
    ? [...buildScorecard(headline, runs, scorecard), reasons]
    : buildRunsSummary(headline, reasons, runs, format);
  // A page is read from its top, but a terminal shows the end of the output.
  if (format === 'html') return createDocument([...summary, ...details]);
  return createDocument(scorecard ? [...summary, ...buildSuiteAppSections(runs, format)] : [...details, ...summary]);
}

function buildScorecard(headline: Headline, runs: readonly DrillReport[], scorecard: Scorecard): Section[] {
  const hasBaseline = scorecard.rows.some(({ baselineMs }) => baselineMs !== null);
  const columns = [
    ...columnsOf('text', 'drill', 'system'),
    ...columnsOf('figure', 'downtime', 'lost', 'limit', ...(hasBaseline ? ['baseline'] : [])),
    ...columnsOf('note', 'verdict'),
  ];
  const rows = scorecard.rows.map(({ drill, system, verdict, downtimeMs, limitMs, baselineMs, lost }): TableRow => {
    const figures = cellsOf(
      formatDrillDuration(downtimeMs),
      lost === null && system !== null ? 'unknown' : formatCount(lost),
      limitMs === null ? missingValue : formatTimeLimit(limitMs),
      ...(hasBaseline ? [formatDrillDuration(baselineMs)] : []),
    );
    return {
      mark: verdict,
      run: runs.findIndex((run) => run.drill === drill) + 1,
      cells: [...cellsOf(drill, system ?? missingValue), ...figures, { text: verdict, mark: verdict }],
    };
  });
  return [
    [{ ...headline, name: 'suite', title: 'Failure drills', details: [summarizeScorecard(runs, scorecard)] }],
    [{ kind: 'table', columns, rows }],
    [{ kind: 'list', items: scorecardNotes(runs, scorecard) }],
  ];
}

function buildSuiteAppSections(runs: readonly DrillReport[], format: ReportFormat): Section[] {
  return runs.flatMap((run) => {
    // A workload has a `code` only if it failed the drill or made it inconclusive.
    const showsOutput = format !== 'terminal' || run.workload?.code !== undefined;
    return listAppSections(run).map(({ subject, output, ...section }) =>
      buildAppSection({ ...section, subject: `${run.drill} · ${subject}`, output: showsOutput ? output : [] }, format),
    );
  });
}

function buildRunsSummary(
  headline: Headline,
  reasons: readonly Block[],
  runs: readonly DrillReport[],
  format: ReportFormat,
): Section[] {
  const table = buildRunsTable(runs);
  const tables = format === 'html' ? [[table]] : [];
  if (runs.length <= 1) return [[headline, ...reasons], ...tables];

  const summary = summarizeRuns(runs);
  const drills = new Set(runs.map(({ drill }) => drill));
  // Different drills have no comparable metrics.
  if (drills.size > 1) {
    // A recording's results are named after its first drill.
    const name = drills.has(headline.name) ? 'drills' : headline.name;
    return [
      [{ ...headline, name, details: [`${summary.verdicts.passed} of ${runs.length} passed`] }, ...reasons],
      [table],
    ];
  }

  const verdictCounts = Object.entries(summary.verdicts)
    .filter(([, times]) => times !== 0)
    .map(([verdict, times]) => `${times} ${verdict.replace('-', ' ')}`);
  const details = [...listVerdictCaveats(runs), plural(runs.length, 'run'), verdictCounts.join(', ')];
  const notPassed: Fact[] = [];
  for (const [index, { verdict, why }] of runs.entries())
    if (verdict !== 'passed') notPassed.push({ label: `run ${index + 1}`, text: why });

  const appResults = runs.flatMap(({ apps = [] }) => apps);
  return [
    [{ ...headline, details }, { kind: 'facts', facts: notPassed }, ...reasons],
    [{ kind: 'facts', facts: [...Map.groupBy(appResults, ({ app }) => app)].map(summarizeApp) }],
    ...summary.systems.map((system) => buildSpreads(system, runs)),
    ...tables,
  ];
}

function buildRunsTable(runs: readonly DrillReport[]): Table {
  const rows = runs.map((run, index): TableRow => {
    const { drill, verdict, systems, crashLosses } = run;
    const figures = systems.map(
      ({ system, phases, writes }) =>
        `${system} ${formatDrillDuration(phases.writableMs)}, ${describeLostWrites(writes.lost, crashLosses)}`,
    );
    const cells = [
      { text: `${index + 1}  ${drill}` },
      { text: [verdict, ...listVerdictCaveats([run])].join(' · '), mark: verdict },
      { text: figures.join('; ') },
    ];
    return { cells, run: index + 1 };
  });
  const columns = [...columnsOf('text', 'run', 'verdict'), ...columnsOf('note', 'writable after, data loss (RPO)')];
  return { kind: 'table', columns, rows };
}

function summarizeApp([app, results]: readonly [string, readonly AppDrillResult[]]): Fact {
  const outages = results.map(({ outageMs }) => outageMs).filter((ms) => ms !== null);
  const min = formatDrillDuration(Math.min(...outages));
  const max = formatDrillDuration(Math.max(...outages));
  const middle = formatDrillDuration(median(outages));
  const downtime = outages.length > 0 ? `, downtime ${min} to ${max}, median ${middle}` : '';

  const recoveries = results.filter((result) => !isAppFailing(result)).length;
  return { label: 'app', text: `${app}: recovered in ${recoveries} of ${plural(results.length, 'run')}${downtime}` };
}

/** Builds the minimum, median and maximum of each of a system's metrics. */
function buildSpreads(summary: RunsSummary['systems'][number], runs: readonly DrillReport[]): Section {
  const results = runs.flatMap(({ systems }) => systems.filter(({ system }) => system === summary.system));
  const predicted = {
    minMs: Math.min(...results.map((result) => result.predicted.minMs)),
    maxMs: Math.max(...results.map((result) => result.predicted.maxMs)),
  };
  const times = drillMetricLabels.filter(([metric]) => metric !== 'lost').map(([metric]) => summary[metric]?.max ?? 0);
  const scaleMs = Math.max(1, predicted.maxMs, ...times);

  const rows: TableRow[] = [];
  for (const [metric, name] of drillMetricLabels) {
    const spread = summary[metric];
    // The time with two primaries gets a row only if there ever were two.
    if (spread === null || (metric === 'twoPrimariesMs' && spread.max === 0)) continue;

    const figures = [spread.min, spread.median, spread.max].map(metric === 'lost' ? formatCount : formatDrillDuration);
    const valuesMs = results.map(drillMetricGetters[metric]).filter((value) => value !== null);
    const plot = { valuesMs, scaleMs, predicted: metric === 'writableMs' ? predicted : undefined };
    const cells = cellsOf(name, ...figures, `${spread.of} of ${runs.length}`);
    rows.push({ cells, plot: metric === 'lost' ? undefined : plot });
  }
  const columns = [...columnsOf('text', ''), ...columnsOf('figure', 'min', 'median', 'max', 'measured in')];
  return [
    { kind: 'heading', title: summary.system, details: [plural(runs.length, 'run')] },
    { kind: 'table', columns, rows },
  ];
}
