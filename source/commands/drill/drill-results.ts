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
import { printMarkdown } from '../../drills/report/print/markdown.ts';
import { printTerminal } from '../../drills/report/print/terminal.ts';
import { combineRuns, type StepProblem } from '../../drills/report/repeat.ts';
import { buildResultsDocument, type Results } from '../../drills/report/results-document.ts';
import { buildScorecard, type SuiteSetup } from '../../drills/suite/scorecard.ts';
import type { DrillReason, DrillVerdict } from '../../model/drills/report.ts';
import type { TextOptions } from '../../text/plain-table.ts';
import type { ReportFlags } from './declaration.ts';

/** The results of all drills in one invocation. */
export type DrillRunResults = Pick<Results, 'name' | 'runs' | 'clientLanes'> & {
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
  const { name, runs, clientLanes, stepFailures, runnable, stopped } = outcome;
  if (flags.dryRun) return runnable ? 0 : drillExitCodes['not-run'];

  const doubts = listSequenceDoubts(outcome);
  const problems = [
    ...stepFailures.map((failure) => toStepProblem({ ...emptyJudgement, failures: [failure] })),
    ...doubts.map((doubt) => toStepProblem({ ...emptyJudgement, doubts: [doubt] })),
  ];
  const scorecard = outcome.suite && buildScorecard(runs, outcome.suite);
  const results = { name, runs, clientLanes, problems, scorecard };

  // Write the files first, because the reader of stdout may be slow or gone.
  const writeError = await writeReportFiles(results, flags).then(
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

  if (flags.json) {
    const result = isSingle ? firstRun : { ...combined, scorecard };
    await output.write(`${JSON.stringify(result, null, 2)}\n`);
  } else if (flags.markdown) {
    await output.write(`${printMarkdown(buildResultsDocument(results, 'markdown'))}\n`);
  } else {
    await output.write(`${printTerminal(buildResultsDocument(results, 'terminal'), output)}\n`);
  }

  if (writeError !== null) throw writeError;
  return stopped ? shellExitCodes.interrupted : drillExitCodes[verdict];
}

async function writeReportFiles(results: Results, flags: ReportFlags): Promise<void> {
  const { runs, problems = [], scorecard } = results;
  if (flags.junit !== undefined) {
    const { formatJunit } = await import('../../drills/report/report-junit.ts');
    const skipped = (scorecard?.skipped ?? []).map(
      ({ drill, why }): StepProblem => ({ verdict: 'not-run', why: `${drill}: ${why}` }),
    );
    await writeReportFile(flags.junit, formatJunit(runs, [...problems, ...skipped]));
  }
  if (flags.html !== undefined) {
    const { printHtml } = await import('../../drills/report/print/html.ts');
    await writeReportFile(flags.html, printHtml(buildResultsDocument(results, 'html')));
  }
}

async function writeReportFile(path: string, text: string): Promise<void> {
  await writeFile(path, text).catch((cause: unknown) => {
    throw new StackError('rejected.cannot-write', `cannot write the report file ${path}`, { cause });
  });
}
