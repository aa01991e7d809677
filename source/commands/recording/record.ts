import { StackError } from '../../base/errors.ts';
import { bytes, clip } from '../../base/format.ts';
import { holdYoungGeneration } from '../../base/young-generation.ts';
import { startRecorder } from '../../monitor/recording/recorder.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { checkNewRecording } from '../recording-path.ts';
import { formatElapsed } from '../stack/progress.ts';
import { watchDrillReports } from './recording-drills.ts';

const progressIntervalMs = 1_000;

/**
 * `paws-top record FILE`: records the stack's state to a new file until interrupted, even while the engine is
 * unreachable. Exits 0. @throws StackError `usage` if the file exists, `precondition` if writing to the disk fails
 */
export async function record({
  flags,
  words,
  env,
  version,
  openMonitor,
  stderr,
  ended,
}: CommandDependencies): Promise<number> {
  const [path] = words;
  if (path === undefined || path === '')
    throw new StackError('usage', 'record takes a FILE to write, which is not there yet');
  checkNewRecording(path);
  const interrupted = ended();
  const monitor = await openMonitor(true);
  const { store } = monitor;
  const finished = Promise.withResolvers<void>();
  const failures: StackError[] = [];
  const recorder = startRecorder({
    path,
    store,
    now: Date.now,
    version: version(),
    drillReports: watchDrillReports(env, () => flags.project ?? store.get()?.snapshot.stack ?? ''),
    onEnd(error) {
      failures.push(error);
      finished.resolve();
    },
  });
  interrupted.addEventListener('abort', () => finished.resolve(), { once: true });
  if (interrupted.aborted) finished.resolve();
  holdYoungGeneration(); // long-running process, like the TUI
  monitor.start();

  const isInPlace = stderr.isTTY === true && env.TERM !== 'dumb';
  let printedLevel: string | null = null;
  const printProgress = (): void => {
    const level = store.get()?.report.verdict.level ?? 'unknown';
    const text = `${formatElapsed(Date.now() - recorder.since)} in ${path}, ${bytes(recorder.bytes)}: ${level}`;
    if (isInPlace) stderr.write(`\r\x1b[K${clip(`recording ${text}; Ctrl+C ends it`, (stderr.columns || 80) - 1)}`);
    else if (printedLevel === null) stderr.write(`recording into ${path}; Ctrl+C ends it\n`);
    else if (printedLevel !== level) stderr.write(`${text}\n`);
    printedLevel = level;
  };
  printProgress();
  const timer = setInterval(printProgress, progressIntervalMs);
  await finished.promise;
  clearInterval(timer);
  await Promise.all([recorder.stop(), monitor.stop()]);
  if (isInPlace) stderr.write('\r\x1b[K');
  // The final flush may have failed too.
  const [failure] = failures;
  if (failure !== undefined) throw failure;
  stderr.write(`recorded ${formatElapsed(Date.now() - recorder.since)} into ${path}: ${bytes(recorder.bytes)}\n`);
  return 0;
}
