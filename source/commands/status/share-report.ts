/** Answers `status` in a process that already watches the stack. The client is in ask-screen.ts. */
import { once } from 'node:events';
import { chmodSync, mkdirSync, rmSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { screenSocketDir } from '../../base/cache-dir.ts';
import { debug, ignoreError } from '../../base/debug.ts';
import { setComposeFlags } from '../../config/startup.ts';
import { hasJournalEntries } from '../../journal/leftovers.ts';
import type { Report } from '../../model/report.ts';
import type { Monitor } from '../../monitor/types.ts';
import { shareTypedPasswords } from '../../systems/find/typed-passwords.ts';
import { describeReportSettings, type ReportFlags, type ReportQuestion, signOfLifeMs } from './ask-screen.ts';
import type { FormattedReport } from './status.ts';

type Options = {
  readonly monitor: Pick<Monitor, 'store' | 'readPlatform' | 'makeFreshReport'>;
  readonly flags: ReportFlags & { readonly readOnly: boolean };
  readonly env: NodeJS.ProcessEnv;
  /** Returns the stack that a command without --project would select there. */
  readonly selectStack: (env: NodeJS.ProcessEnv, folder: string) => Promise<string | null>;
};

/** The size of `sun_path` on macOS (unix(4)). A longer path may be cut off silently. */
const maxSocketPathBytes = 103;
/** That of an unattended screen. A longer `--interval` is the screen's choice, and must not age another command's answer. */
const maxIntervalMs = 5_000;
/** The time that a poll may take on top of the interval. */
const pollDurationMs = 500;
const absenceCodes: readonly string[] = ['engine.nothing-to-watch', 'containers.project-stopped'];

/** Answers `status` until the process exits. Rejects if the socket cannot be created. */
export async function shareReports(options: Options): Promise<void> {
  const folder = screenSocketDir(options.env);
  const path = join(folder, String(process.pid));
  if (Buffer.byteLength(path) > maxSocketPathBytes) return;

  mkdirSync(folder, { recursive: true, mode: 0o700 });
  chmodSync(folder, 0o700);
  rmSync(path, { force: true });
  const server = createServer((socket) => {
    const lines = createInterface({ input: socket });
    lines.on('error', ignoreError('talk to status'));
    socket.on('error', ignoreError('talk to status'));
    lines.once('line', (line) => void serve(socket, line, options).catch(ignoreError('answer status')));
  });
  await once(server.listen(path).unref(), 'listening');
  server.on('error', ignoreError('accept a connection of status'));
  process.once('exit', () => rmSync(path, { force: true }));
}

async function serve(socket: Socket, line: string, options: Options): Promise<void> {
  const signOfLife = setInterval(() => socket.write(' '), signOfLifeMs);
  try {
    // This fails if the asker has given up, as it has while this process was suspended.
    await new Promise<void>((resolve, reject) => socket.write(' ', (error) => (error ? reject(error) : resolve())));
    const question = JSON.parse(line) as ReportQuestion;
    const obstacle = await findObstacle(question, options);
    if (obstacle !== null) return debug?.write('run', `status has to check the stack itself: ${obstacle}`);

    const answer = await makeAnswer(question, options);
    if (answer !== null) socket.write(JSON.stringify(answer));
  } finally {
    clearInterval(signOfLife);
    socket.end();
  }
}

/** Says why this process's report could differ from the one that the asker would make; null if it cannot. */
async function findObstacle(question: ReportQuestion, { monitor, flags, env, selectStack }: Options) {
  if (question.settings !== describeReportSettings(flags)) return 'it has other flags, or is another build';
  if (flags.readOnly && !question.isReadOnly) return 'it sends test writes, and this process is read-only';
  if (Object.keys(shareTypedPasswords()).length > 0) return 'it lacks the passwords that were typed here';

  const askerEnv = { ...question.env };
  setComposeFlags(askerEnv, {});
  const stack = question.project ?? (await selectStack(askerEnv, question.folder));
  const view = monitor.store.get();
  if (view === null || view.report.stack !== stack) return 'it means another stack';
  if (question.needsOk && view.report.verdict.level !== 'ok') return 'it has to wait';
  // `status` then prints hints, which depend on its folder and on the journal.
  const isAbsent = view.report.verdict.reasons.some(({ code }) => absenceCodes.includes(code));
  if (isAbsent || hasJournalEntries(env, stack)) return 'the stack is stopped, or has entries in the journal';

  const ids = new Set(view.snapshot.containers.map(({ id }) => id));
  const containers = monitor.readPlatform()?.details.filter(({ container }) => ids.has(container.id)) ?? [];
  // It needs the YAML parser, which most screens never load.
  const { findDifferentInput } = await import('./same-input.ts');
  return findDifferentInput(containers, { env, folder: process.cwd() }, question);
}

/** Returns the report that the screen shows, unless its polls have stalled, or it has yet to inspect the stack. */
function readShownReport({ store, readPlatform }: Options['monitor']): Report | null {
  const view = store.get();
  // A monitor that has stopped keeps its last view.
  if (view === null || view.awaitsInspection || readPlatform() === null) return null;
  const ageMs = Date.now() - view.snapshot.at;
  const isCurrent = ageMs >= 0 && ageMs <= Math.min(view.snapshot.intervalMs, maxIntervalMs) + pollDurationMs;
  return isCurrent ? view.report : null;
}

async function makeAnswer(question: ReportQuestion, { monitor }: Options): Promise<FormattedReport | null> {
  // A prompt or a status bar asks every few seconds, which must cost the stack nothing.
  const shown = question.format.isOneLine && !question.needsOk ? readShownReport(monitor) : null;
  if (shown !== null) debug?.write('run', 'status gets the verdict that is shown');
  const report = shown ?? (await monitor.makeFreshReport({ isReadOnly: question.isReadOnly }));
  // For a fresh report, `status` gives a slow member or engine more time than a screen does.
  if (report === null || (shown === null && report.verdict.level === 'unknown')) return null;
  if (question.needsOk && (report.verdict.level !== 'ok' || report.verdict.reasons.length > 0)) return null;

  const { formatReport } = await import('./status.ts');
  return formatReport(report, question.format);
}
