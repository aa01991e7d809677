import { writeFile } from 'node:fs/promises';
import { StackError } from '../../base/errors.ts';
import { reasonCodes, reasonTexts } from '../../drills/judge.ts';
import { combineRuns, type StepProblem } from '../../drills/repeat.ts';
import type { DrillReason, DrillReport, DrillVerdict } from '../../systems/kit/drills/types.ts';
import type { TextOptions } from '../../text/plain-table.ts';
import type { Flags } from '../flags.ts';
import { formatRepeatedRuns } from './drill-runs-text.ts';
import { formatDrillReport, formatDrillVerdictLine } from './drill-text.ts';

/** The results of all drills in one invocation. */
export type DrillRunResults = {
  readonly name: string;
  readonly runs: readonly DrillReport[];
  /** Failures of the chain itself, such as an unmet `until` condition, as opposed to failures of its drills. */
  readonly stepFailures: readonly DrillReason[];
  /** For a dry run: whether every drill could be run. */
  readonly runnable: boolean;
  readonly stopped: boolean;
  /** The run was interrupted before its last step ended. */
  readonly unfinished?: boolean;
};

export const drillExitCodes: Record<DrillVerdict, number> = { passed: 0, failed: 1, 'not-run': 2, inconclusive: 3 };
const interruptedExit = 130;

/** Writes the requested report files, prints the results and returns the exit code. */
export async function printDrillResults(
  outcome: DrillRunResults,
  flags: Flags,
  output: TextOptions & { readonly write: (text: string) => Promise<void> },
): Promise<number> {
  const { name, runs, stepFailures: broken, runnable, stopped, unfinished } = outcome;
  if (flags.dryRun) return runnable ? 0 : drillExitCodes['not-run'];
  const problems = broken.map(({ text }): StepProblem => ({ verdict: 'failed', why: text }));
  if (unfinished && runs.length > 0) problems.push({ verdict: 'inconclusive', why: 'stopped before the last step' });
  // Write the files first, because the reader of stdout may be slow or gone.
  const writeError = await writeReportFiles(runs, problems, flags).then(
    () => null,
    (error: unknown) => error,
  );
  const [only] = runs;
  const stepFailures = broken.length === 0 ? {} : { broken: reasonTexts(broken), brokenCodes: reasonCodes(broken) };
  const all = { ...combineRuns(name, runs, problems), ...stepFailures };
  const { verdict } = all.summary;
  const isSingle = runs.length === 1 && broken.length === 0 && only?.verdict === verdict;
  if (flags.json) await output.write(`${JSON.stringify(isSingle ? only : all, null, 2)}\n`);
  else {
    for (const report of runs) await output.write(`${formatDrillReport(report, output)}\n\n`);
    if (runs.length > 1) await output.write(`${sameDrill(runs) ? formatRepeatedRuns(all, output) : tallyText(runs)}\n`);
    if (problems.length > 0) await output.write(`${formatDrillVerdictLine(verdict, [name], output)}\n`);
    for (const { why } of problems) await output.write(`${why}\n`);
  }
  if (writeError !== null) throw writeError;
  return stopped ? interruptedExit : drillExitCodes[verdict];
}

async function writeReportFiles(runs: readonly DrillReport[], problems: readonly StepProblem[], flags: Flags) {
  if (flags.junit !== undefined) {
    const { formatJunit } = await import('../../drills/report/report-junit.ts');
    await writeReportFile(flags.junit, formatJunit(runs, problems));
  }
  if (flags.html !== undefined) {
    const { renderHtmlReport } = await import('../../drills/report/report-html.ts');
    await writeReportFile(flags.html, renderHtmlReport(runs, problems));
  }
}

const sameDrill = (runs: readonly DrillReport[]): boolean => runs.every(({ drill }) => drill === runs[0]?.drill);

/** Lists only the verdicts, since different drills have no comparable metrics. */
function tallyText(runs: readonly DrillReport[]): string {
  const width = Math.max(...runs.map(({ drill }) => drill.length));
  const rows = runs.map(
    ({ drill, verdict }, index) => `${`${index + 1}`.padStart(3)}  ${drill.padEnd(width)}  ${verdict}\n`,
  );
  const passed = runs.filter(({ verdict }) => verdict === 'passed').length;
  return `${rows.join('')}${passed} of ${runs.length} passed`;
}

async function writeReportFile(path: string, text: string): Promise<void> {
  await writeFile(path, text).catch((cause: unknown) => {
    throw new StackError('rejected.cannot-write', `cannot write the report file ${path}`, { cause });
  });
}
