import { StackError } from '../../base/errors.ts';
import { openRecording } from '../../monitor/recording/recording.ts';
import { isSnapshotTooOldAt } from '../../monitor/time-steps.ts';
import { assessSnapshot } from '../../stack/assess.ts';
import { conflictingFlagsError } from '../flags.ts';
import { resolveRecordingPath } from '../recording-path.ts';
import type { StatusFlags } from '../status/declaration.ts';
import { type PrintReportOptions, printReport } from '../status/status.ts';
import { parseRecordingTime } from './recording-at.ts';

/**
 * `status --from FILE [--at T]`: prints the recorded status at time T (default: the end), with the same output and exit
 * code as for a live stack. @throws StackError `usage`, or `precondition` if the recording has nothing to show
 */
export async function printRecordedStatus(
  path: string,
  flags: Pick<StatusFlags, 'at' | 'wait'>,
  options: PrintReportOptions & { readonly print: (line: string) => void },
): Promise<number> {
  if (flags.wait) throw conflictingFlagsError('cannot use --wait with --from: a recording does not change');
  const { past, notes, close } = openRecording(resolveRecordingPath(path));
  try {
    for (const note of notes) options.print(note);
    const { range } = past;
    const end = range?.to ?? 0;
    const at = range !== null && flags.at !== undefined ? parseRecordingTime(flags.at, range) : end;
    const snapshot = past.snapshotAt(at);
    if (snapshot === null) throw new StackError('precondition.empty-recording', `${path} contains no snapshots`);

    if (isSnapshotTooOldAt(snapshot, at)) options.print(formatGapNotice(snapshot.at, past.adjacentTime(at, 1)));
    return await printReport(assessSnapshot(snapshot), options);
  } finally {
    close();
  }
}

function formatGapNotice(from: number, to: number | null): string {
  // The Swedish locale gives YYYY-MM-DD HH:MM:SS.
  const before = new Date(from).toLocaleString('sv');
  const after = new Date(to ?? from).toLocaleString('sv');
  return `nothing was recorded from ${before} to ${after}; showing the last state before that gap`;
}
