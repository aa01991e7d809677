import { buildHistoryDocument } from '../../drills/report/history-document.ts';
import { printTerminal } from '../../drills/report/print/terminal.ts';
import { openRecording } from '../../monitor/recording/recording.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import type { DrillFlags } from '../drill/declaration.ts';
import { printDrillResults } from '../drill/drill-results.ts';
import { resolveRecordingPath } from '../recording-path.ts';

const exit = { done: 0, notRun: 2 } as const;

/**
 * `drill [ID] --from FILE`: prints the reports of the drills that ended during the recording, with the original output
 * and exit code. `--history` uses the `drill --history` format. With no reports, exits 2 (0 with `--history`).
 * @throws StackError `usage`, or `precondition` if the file cannot be read
 */
export async function printRecordedDrills(
  path: string,
  dependencies: CommandDependencies<DrillFlags>,
): Promise<number> {
  const { flags, args, stdout, stderr } = dependencies;
  const [drill] = args;
  const recording = openRecording(resolveRecordingPath(path));
  recording.close();
  for (const note of recording.notes) stderr.write(`paws-top: ${note}\n`);
  const runs = recording.drills.filter((report) => drill === undefined || report.drill === drill);
  if (runs.length === 0) {
    const wanted = drill === undefined ? 'drill' : `run of ${drill}`;
    stderr.write(`paws-top: the recording contains no completed ${wanted}\n`);
    return flags.history ? exit.done : exit.notRun;
  }
  if (!flags.history) {
    const name = drill ?? runs[0]?.drill ?? '';
    return printDrillResults({ name, runs, stepFailures: [], runnable: true, stopped: false }, flags, stdout);
  }

  const sorted = runs.toSorted((a, b) => a.startedAt.localeCompare(b.startedAt));
  const runsByDrill = Map.groupBy(sorted, (report) => report.drill);
  const document = [...runsByDrill].flatMap(([id, reports]) => buildHistoryDocument(id, { reports, notes: [] }));
  await stdout.write(`${printTerminal(document, stdout)}\n`);
  return exit.done;
}
