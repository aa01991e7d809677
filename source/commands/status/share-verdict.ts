/** Answers `status --line` from a running screen's verdict, over a Unix socket. The client is in ask-screen.ts. */
import { once } from 'node:events';
import { chmodSync, mkdirSync, rmSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { ignoreError } from '../../base/debug.ts';
import { setComposeFlags } from '../../config/startup.ts';
import { isCoveredByHeartbeat } from '../../monitor/heartbeat.ts';
import type { Monitor } from '../../monitor/types.ts';
import { isWaitingForAnswers } from '../../stack/late-members.ts';
import { hasMonitoredTargets } from '../../stack/verdict.ts';
import {
  answerTimeoutMs,
  describeVerdictSettings,
  screenSocketDir,
  selectingVariable,
  type VerdictAnswer,
  type VerdictFlags,
  type VerdictQuestion,
} from './ask-screen.ts';
import { formatStatusLine, verdictExitCodes } from './status-line.ts';

type Options = {
  readonly monitor: Pick<Monitor, 'store' | 'refresh'>;
  readonly flags: VerdictFlags;
  readonly env: NodeJS.ProcessEnv;
  /** Returns the stack that a command without --project would select there. */
  readonly selectStack: (env: NodeJS.ProcessEnv, folder: string) => Promise<string | null>;
};

/** If the last poll is older than this, as on an unattended screen, the screen polls again before it answers. */
const maxAgeMs = 2_000;
/** The size of `sun_path` on macOS (unix(4)). A longer path may be cut off silently. */
const maxSocketPathBytes = 103;

/** Answers `status --line` until the process exits. Rejects if the socket cannot be created. */
export async function shareVerdict(options: Options): Promise<void> {
  const folder = screenSocketDir(options.env);
  const path = join(folder, String(process.pid));
  if (Buffer.byteLength(path) > maxSocketPathBytes) return;

  mkdirSync(folder, { recursive: true, mode: 0o700 });
  chmodSync(folder, 0o700);
  rmSync(path, { force: true });
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    socket.on('error', ignoreError('send the verdict'));
    socket.setTimeout(answerTimeoutMs, () => socket.destroy());
    void serve(socket, options)
      .catch(ignoreError('answer status --line'))
      .finally(() => socket.end());
  });
  await once(server.listen(path).unref(), 'listening');
  server.on('error', ignoreError('accept a connection of status --line'));
  process.once('exit', () => rmSync(path, { force: true }));
}

async function serve(socket: Socket, options: Options): Promise<void> {
  let text = '';
  socket.setEncoding('utf8').on('data', (chunk) => {
    text += chunk;
  });
  await once(socket, 'end');
  const answer = await findAnswer(JSON.parse(text) as VerdictQuestion, options);
  if (answer !== null) socket.write(JSON.stringify(answer));
}

/** Returns null if this screen's verdict could differ from the one that the asking process would reach by itself. */
async function findAnswer(question: VerdictQuestion, options: Options): Promise<VerdictAnswer | null> {
  const { monitor, flags, env, selectStack } = options;
  if (question.settings !== describeVerdictSettings(flags, env)) return null;

  // Select the stack as the asker would: with its variables, and without this process's flags.
  const shared = Object.entries(env).filter(([name]) => !selectingVariable.test(name));
  const askerEnv = { ...Object.fromEntries(shared), ...question.composeVariables };
  setComposeFlags(askerEnv, {});
  const stack = question.project ?? (await selectStack(askerEnv, question.folder));
  const before = monitor.store.get();
  if (before === null || before.report.stack !== stack) return null;
  // `status --heartbeat` sends a test write to every leader, which the screen's heartbeat may not do.
  if (flags.heartbeat && !isCoveredByHeartbeat(before.report, flags.cluster)) return null;

  const isOld = Math.abs(Date.now() - before.snapshot.at) > maxAgeMs;
  if (isOld || before.isIdle || isWaitingForAnswers(before.snapshot)) await monitor.refresh({ membersOnly: true });

  const { report, snapshot, awaitsInspection } = monitor.store.get() ?? before;
  // Until the first inspection has ended, the verdict says nothing about the clients.
  if (report.engine.state !== 'connected' || (awaitsInspection && hasMonitoredTargets(snapshot))) return null;
  return { line: formatStatusLine(report), exitCode: verdictExitCodes[report.verdict.level] };
}
