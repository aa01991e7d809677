import { StackError } from '../../base/errors.ts';
import { bytes, clip } from '../../base/format.ts';
import { holdYoungGeneration } from '../../base/young-generation.ts';
import { startRecorder } from '../../monitor/recording/recorder.ts';
import type { CommandMeans } from '../command-means.ts';
import { checkNewRecording } from '../recording-path.ts';
import { seconds } from '../stack/progress.ts';
import { watchDrillReports } from './recording-drills.ts';

const tellEveryMs = 1_000;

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
}: CommandMeans): Promise<number> {
  const [path] = words;
  if (path === undefined || path === '')
    throw new StackError('usage', 'record takes a FILE to write, which is not there yet');
  checkNewRecording(path);
  const interrupted = ended();
  const monitor = await openMonitor(true);
  const { store } = monitor;
  const over = Promise.withResolvers<void>();
  const failures: StackError[] = [];
  const recorder = startRecorder({
    path,
    store,
    now: Date.now,
    version: version(),
    drillReports: watchDrillReports(env, () => flags.project ?? store.get()?.snapshot.stack ?? ''),
    onEnd(error) {
      failures.push(error);
      over.resolve();
    },
  });
  interrupted.addEventListener('abort', () => over.resolve(), { once: true });
  if (interrupted.aborted) over.resolve();
  holdYoungGeneration(); // long-running process, like the TUI
  monitor.start();

  const place = stderr.isTTY === true && env.TERM !== 'dumb';
  let told: string | null = null;
  const tell = (): void => {
    const level = store.get()?.report.verdict.level ?? 'unknown';
    const text = `${seconds(Date.now() - recorder.since)} in ${path}, ${bytes(recorder.bytes)}: ${level}`;
    if (place) stderr.write(`\r\x1b[K${clip(`recording ${text}; Ctrl+C ends it`, (stderr.columns || 80) - 1)}`);
    else if (told === null) stderr.write(`recording into ${path}; Ctrl+C ends it\n`);
    else if (told !== level) stderr.write(`${text}\n`);
    told = level;
  };
  tell();
  const timer = setInterval(tell, tellEveryMs);
  await over.promise;
  clearInterval(timer);
  await Promise.all([recorder.stop(), monitor.stop()]);
  if (place) stderr.write('\r\x1b[K');
  // The final flush may have failed too.
  const [failure] = failures;
  if (failure !== undefined) throw failure;
  stderr.write(`recorded ${seconds(Date.now() - recorder.since)} into ${path}: ${bytes(recorder.bytes)}\n`);
  return 0;
}
