import { StackError } from '../../base/errors.ts';
import { clip, formatBytes } from '../../base/format.ts';
import { keepHeapSmall } from '../../base/low-memory.ts';
import { whenAborted } from '../../base/wait.ts';
import { formatStepDuration } from '../../changes/progress.ts';
import { startRecorder } from '../../monitor/recording/recorder.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { validateNewRecordingName } from '../recording-path.ts';
import { rejectAmbiguousStack } from '../target/select.ts';
import { createDrillReportWatcher } from './recording-drills.ts';

const progressIntervalMs = 1_000;
const eraseLine = '\r\x1b[K';

/**
 * `paws-top record FILE`: records the stack's state to a new file until interrupted, even while the engine is
 * unreachable. Exits 0. @throws StackError `usage` if the file exists, `precondition` if writing to the disk fails
 */
export async function recordCommand(dependencies: CommandDependencies): Promise<number> {
  const { flags, args, env, version, openMonitor, stderr, createInterruptSignal } = dependencies;
  const [path] = args;
  if (!path) throw new StackError('usage.missing-argument', 'record requires the name of a new FILE to write');

  validateNewRecordingName(path);
  const interrupted = createInterruptSignal();
  await Promise.race([rejectAmbiguousStack(dependencies), whenAborted(interrupted)]);
  const monitor = await openMonitor(true);
  const { store } = monitor;
  const failed = Promise.withResolvers<void>();
  const failures: StackError[] = [];
  const recorder = startRecorder({
    path,
    store,
    now: Date.now,
    version: version(),
    drillReports: createDrillReportWatcher(env, () => flags.project ?? store.get()?.snapshot.stack ?? ''),
    onEnd(error) {
      failures.push(error);
      failed.resolve();
    },
  });
  keepHeapSmall(); // keeps memory use low, because this process may run for days
  monitor.start();

  const isInPlace = stderr.isTTY === true && env.TERM !== 'dumb';
  const summary = () =>
    `recorded ${formatStepDuration(Date.now() - recorder.since)} to ${path} (${formatBytes(recorder.bytes)})`;
  let printedLevel: string | null = null;

  const printProgress = (): void => {
    const level = store.get()?.report.verdict.level ?? 'unknown';
    const text = `${summary()}; the stack is ${level}`;
    const width = (stderr.columns || 80) - 1;
    if (isInPlace) stderr.write(eraseLine + clip(`${text}; Ctrl+C to stop`, width));
    else if (printedLevel === null) stderr.write(`recording to ${path}; press Ctrl+C to stop\n`);
    else if (printedLevel !== level) stderr.write(`${text}\n`);
    printedLevel = level;
  };

  printProgress();
  const timer = setInterval(printProgress, progressIntervalMs);
  await Promise.race([failed.promise, whenAborted(interrupted)]);
  clearInterval(timer);
  await Promise.all([recorder.stop(), monitor.stop()]);
  if (isInPlace) stderr.write(eraseLine);

  // The final flush may have failed too.
  const [failure] = failures;
  if (failure !== undefined) throw failure;

  stderr.write(`${summary()}\n`);
  return 0;
}
