/** Prints the results of `drill`, `measure` and `rehearse` in the requested format, and chooses the exit code. */

import { writeFile } from 'node:fs/promises';
import { StackError, shellExitCodes } from '../../base/errors.ts';
import {
  type Doubt,
  decideVerdict,
  doubtIf,
  doubtToReason,
  emptyJudgement,
  type Judgement,
  listReasons,
} from '../../drills/judge/judgement.ts';
import { reasonCodes, reasonTexts } from '../../drills/judge/reasons.ts';
import { listVerdictCaveats } from '../../drills/report/availability-view.ts';
import { formatRehearsalMarkdown } from '../../drills/report/rehearsal-markup.ts';
import { combineRuns, type StepProblem } from '../../drills/report/repeat.ts';
import { formatMeasurementMarkdown } from '../../drills/report/report-markdown.ts';
import { formatScorecardMarkdown } from '../../drills/suite/markup.ts';
import { buildScorecard, type Scorecard, type SuiteSetup } from '../../drills/suite/scorecard.ts';
import type { DrillReason, DrillReport, DrillVerdict } from '../../model/drills/report.ts';
import type { TextOptions } from '../../text/plain-table.ts';
import type { ReportFlags } from './declaration.ts';
import { formatRepeatedRuns } from './drill-runs-text.ts';
import { type ClientLanes, formatDrillReport, formatDrillVerdictLine } from './drill-text.ts';
import { formatRehearsalText } from './rehearsal-text.ts';
import { formatScorecard } from './suite.ts';

/** The results of all drills in one invocation. */
export type DrillRunResults = {
  readonly name: string;
  readonly runs: readonly DrillReport[];
  /** The clients' writes over time, for the charts, in the order of `runs`. */
  readonly clientLanes?: readonly ClientLanes[];
  /** Failures of the sequence itself, such as an unmet `until` condition, as opposed to failures of its drills. */
  readonly stepFailures: readonly DrillReason[];
  /** Doubts of the sequence itself, such as the drills that a suite skipped. */
  readonly doubts?: readonly Doubt[];
  /** For a dry run: whether every drill could be run. */
  readonly runnable: boolean;
  /** The user interrupted the command, at any point. */
  readonly stopped: boolean;
  /** The run was interrupted before its last step ended. */
  readonly unfinished?: boolean;
  readonly suite?: SuiteSetup;
};

type Output = TextOptions & { readonly write: (text: string) => Promise<void> };

export const drillExitCodes: Record<DrillVerdict, number> = { passed: 0, failed: 1, 'not-run': 2, inconclusive: 3 };

function listSequenceDoubts({ doubts = [], unfinished = false, runs }: DrillRunResults): readonly Doubt[] {
  const problem = 'interrupted before all steps ended';
  return [...doubts, ...doubtIf(unfinished && runs.length > 0, 'drill.stopped', problem, 'let them run to their end')];
}

const toStepProblem = (judgement: Judgement): StepProblem => ({
  verdict: decideVerdict(judgement),
  why: reasonTexts(listReasons(judgement)).join(' '),
});

/** Writes the requested report files, prints the results and returns the exit code. */
export async function printDrillResults(
  outcome: DrillRunResults,
  flags: ReportFlags & { readonly dryRun?: boolean },
  output: Output,
): Promise<number> {
  const { name, runs, stepFailures, runnable, stopped } = outcome;
  if (flags.dryRun) return runnable ? 0 : drillExitCodes['not-run'];

  const doubts = listSequenceDoubts(outcome);
  const problems = [
    ...stepFailures.map((failure) => toStepProblem({ ...emptyJudgement, failures: [failure] })),
    ...doubts.map((doubt) => toStepProblem({ ...emptyJudgement, doubts: [doubt] })),
  ];
  const scorecard = outcome.suite && buildScorecard(runs, outcome.suite);

  // Write the files first, because the reader of stdout may be slow or gone.
  const writeError = await writeReportFiles(runs, problems, flags, scorecard).then(
    () => null,
    (error: unknown) => error,
  );

  const [firstRun] = runs;
  // In the JSON output, the failures of the sequence itself are called `broken`.
  const failureFields = { broken: reasonTexts(stepFailures), brokenCodes: reasonCodes(stepFailures) };
  const doubtReasons = doubts.map(doubtToReason);
  const combined = {
    ...combineRuns(name, runs, problems),
    ...(stepFailures.length > 0 && failureFields),
    ...(doubts.length > 0 && { doubts: reasonTexts(doubtReasons), doubtCodes: reasonCodes(doubtReasons) }),
  };
  const { verdict } = combined.summary;
  // A single run is printed as a plain report in JSON, without the wrapper for several runs.
  const isSingle = !scorecard && runs.length === 1 && stepFailures.length === 0 && firstRun?.verdict === verdict;

  const formats = flags.markdown
    ? { scorecard: formatScorecardMarkdown, rehearsal: formatRehearsalMarkdown }
    : { scorecard: formatScorecard, rehearsal: formatRehearsalText };
  if (flags.json) {
    const result = isSingle ? firstRun : { ...combined, scorecard };
    await output.write(`${JSON.stringify(result, null, 2)}\n`);
  } else if (scorecard !== undefined) {
    await output.write(formats.scorecard(runs, scorecard, verdict, output));
    for (const { why } of problems) await output.write(`${why}\n`);
  } else if (firstRun?.rehearsal !== undefined) {
    await output.write(`${formats.rehearsal(firstRun, firstRun.rehearsal, output)}\n`);
  } else if (flags.markdown) {
    await output.write(runs.map(formatMeasurementMarkdown).join('\n'));
  } else {
    await printTextReports(outcome, combined, problems, output);
  }

  if (writeError !== null) throw writeError;
  return stopped ? shellExitCodes.interrupted : drillExitCodes[verdict];
}

async function printTextReports(
  { name, runs, clientLanes }: DrillRunResults,
  combined: ReturnType<typeof combineRuns>,
  problems: readonly StepProblem[],
  output: Output,
): Promise<void> {
  for (const [index, report] of runs.entries())
    await output.write(`${formatDrillReport(report, output, clientLanes?.[index])}\n\n`);

  const isRepeat = runs.every(({ drill }) => drill === runs[0]?.drill);
  if (runs.length > 1) {
    const summary = isRepeat ? formatRepeatedRuns(combined, output) : listVerdicts(runs);
    await output.write(`${summary}\n`);
  }
  if (problems.length > 0) await output.write(`${formatDrillVerdictLine(combined.summary.verdict, [name], output)}\n`);
  for (const { why } of problems) await output.write(`${why}\n`);
}

async function writeReportFiles(
  runs: readonly DrillReport[],
  problems: readonly StepProblem[],
  flags: ReportFlags,
  scorecard: Scorecard | undefined,
) {
  if (flags.junit !== undefined) {
    const { formatJunit } = await import('../../drills/report/report-junit.ts');
    const skipped = (scorecard?.skipped ?? []).map(
      ({ drill, why }): StepProblem => ({ verdict: 'not-run', why: `${drill}: ${why}` }),
    );
    await writeReportFile(flags.junit, formatJunit(runs, [...problems, ...skipped]));
  }
  if (flags.html !== undefined) {
    const { renderHtmlReport } = await import('../../drills/report/report-html.ts');
    await writeReportFile(flags.html, renderHtmlReport(runs, problems, scorecard));
  }
}

/** Lists only the verdicts, since different drills have no comparable metrics. */
function listVerdicts(runs: readonly DrillReport[]): string {
  const width = Math.max(...runs.map(({ drill }) => drill.length));
  const rows = runs.map(
    (run, index) =>
      `${String(index + 1).padStart(3)}  ${run.drill.padEnd(width)}  ${[run.verdict, ...listVerdictCaveats([run])].join(' · ')}\n`,
  );
  const passed = runs.filter(({ verdict }) => verdict === 'passed').length;
  return `${rows.join('')}${passed} of ${runs.length} passed`;
}

async function writeReportFile(path: string, text: string): Promise<void> {
  await writeFile(path, text).catch((cause: unknown) => {
    throw new StackError('rejected.cannot-write', `cannot write the report file ${path}`, { cause });
  });
}
