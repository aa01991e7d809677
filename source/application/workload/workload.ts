/** `--workload`: the user's tests or load generator, which run while the fault is injected. */
import { type HealthCheckedApp, listAppRequests } from '../../base/app.ts';
import { createLogRedactor } from '../../base/redact/log-redactor.ts';
import { mentionsSecret } from '../../base/redact/secret-words.ts';
import { pause, waitUntil, whenAborted } from '../../base/wait.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { WorkloadResult } from '../../model/drills/app.ts';
import { formatTimeLimit } from '../../model/drills/format.ts';
import type { DrillContext } from '../../systems/contract/drills/types.ts';
import { nameCommand } from '../app.ts';
import { describeExit } from '../app-result.ts';
import type { ProgressRecorder } from '../progress.ts';
import { watchForConnection } from './connection.ts';
import { startWorkloadProcess } from './process.ts';

export type WorkloadSettings = {
  /** A shell command. */
  readonly command: string;
  readonly env: NodeJS.ProcessEnv;
  /** Stops the workload this long after the recovery, which is then its normal end. Null if it should end by itself. */
  readonly stopAfterMs: number | null;
  /** How long it runs between its first connection and the fault. */
  readonly warmUpMs?: number;
  /** How long it may take to connect. */
  readonly connectTimeoutMs: number;
  /** Secrets that are neither in `env` nor in a member's login. */
  readonly secrets: readonly string[];
};

type WorkloadOptions = {
  readonly context: Pick<DrillContext, 'platform' | 'project'>;
  readonly access: readonly MemberAccess[];
  readonly apps: readonly HealthCheckedApp[];
  readonly recorder: ProgressRecorder;
  readonly signal: AbortSignal;
  onClose(close: () => unknown): void;
};

export type Workload = {
  /** Call it right before the fault. Returns false if the workload has not connected, or has already ended. */
  expectFault(): boolean;
  /** Waits for the workload's end if it was running at the fault, and stops what is left of it. */
  finish(): Promise<void>;
  /** `faultAt` is when the fault had taken effect, in monotonic ms. */
  result(faultAt: number | null): WorkloadResult;
};

const intervalMs = 50;
/** How long a workload may go on after the recovery, without `--stop-workload`. */
const endTimeoutMs = 120_000;
const stopGraceMs = 5_000;
/** Ctrl+C must end paws-top within a second. */
const interruptGraceMs = 250;

/** Starts the workload, and resolves when it has connected to the stack, has ended, or is given up. @throws StackError */
export async function startWorkload(settings: WorkloadSettings, options: WorkloadOptions): Promise<Workload> {
  const { recorder, signal, onClose } = options;
  recorder.enter(
    'preparing',
    `the workload to connect to the stack, for at most ${formatTimeLimit(settings.connectTimeoutMs)}`,
  );

  const watch = await watchForConnection(options);
  onClose(watch.close);
  signal.throwIfAborted();

  const child = await startWorkloadProcess(settings.command, settings.env);
  const hurry = new AbortController();
  const stop = (): Promise<void> => child.stop(stopGraceMs, hurry.signal);
  onClose(stop);

  let wasStopped = false;

  function stopIfRunning(): Promise<void> {
    wasStopped ||= child.exit() === null;
    return stop();
  }

  // The workload has its own session, so the terminal's Ctrl+C does not reach it.
  void whenAborted(signal).then(() =>
    Promise.all([stopIfRunning(), pause(interruptGraceMs).then(() => hurry.abort())]),
  );

  let connectionEvidence: string | null = null;

  async function isDecided(): Promise<boolean> {
    connectionEvidence = await watch.check(child.listProcesses);
    return connectionEvidence !== null || child.exit() !== null;
  }

  await waitUntil(isDecided, { intervalMs, timeoutMs: settings.connectTimeoutMs, signal });
  watch.close();
  if (connectionEvidence !== null) {
    recorder.note('workload', connectionEvidence);
    const { warmUpMs = 0 } = settings;
    if (warmUpMs > 0) recorder.note('workload', `warms up for ${formatTimeLimit(warmUpMs)}`);
    await waitUntil(() => child.exit() !== null, { intervalMs, timeoutMs: warmUpMs, signal });
  }
  signal.throwIfAborted();

  /** When the injection began. It stays null if the workload had not connected by then, or had already ended. */
  let injectingAt: number | null = null;

  /** If paws-top had to end the workload, it is `stopped` where `--stop-workload` planned that, else `unfinished`. */
  function classifyEnding(faultAt: number | null): WorkloadResult['ending'] {
    const exit = child.exit();
    if (wasStopped || exit === null) {
      const isPlanned = settings.stopAfterMs !== null && injectingAt !== null && !signal.aborted && exit !== null;
      return isPlanned ? 'stopped' : 'unfinished';
    }

    // The fault took effect between `injectingAt` and `faultAt`. In that period, a failure counts, but a success does not.
    const since = exit.exitCode === 0 ? faultAt : injectingAt;
    return since === null || exit.endedAt < since ? 'before-fault' : 'after-fault';
  }

  const secrets = [...settings.secrets, ...listSecrets(options)];
  const redact = createLogRedactor(settings.env, secrets);

  return {
    expectFault() {
      if (connectionEvidence !== null && child.exit() === null) injectingAt = performance.now();
      return injectingAt !== null;
    },
    async finish() {
      if (injectingAt !== null && child.exit() === null) {
        const timeoutMs = settings.stopAfterMs ?? endTimeoutMs;
        const hint = settings.stopAfterMs === null ? ' (see --stop-workload)' : '';
        recorder.note('workload', `is still running, and will be stopped in ${formatTimeLimit(timeoutMs)}${hint}`);
        await waitUntil(() => child.exit() !== null, { intervalMs, timeoutMs, signal });
      }

      await stopIfRunning();
      const exit = child.exit();
      if (exit !== null) recorder.note('workload', describeExit(exit), exit.endedAt);
    },
    result: (faultAt) => ({
      command: nameCommand(settings.command, redact),
      connected: connectionEvidence !== null,
      ending: classifyEnding(faultAt),
      exitCode: child.exit()?.exitCode ?? null,
      signal: child.exit()?.signal ?? null,
      output: child.readOutput(settings.env, secrets),
    }),
  };
}

function listSecrets({ access, apps }: WorkloadOptions): readonly string[] {
  const logins = access.flatMap(({ credentials, postgres }) => [credentials, postgres?.credentials]);
  const secrets = logins.map((login) => login?.password ?? '');
  for (const request of apps.flatMap(listAppRequests)) {
    if (!('url' in request)) continue;
    const { password, searchParams } = new URL(request.url);
    const fields = [...searchParams, ...Object.entries(request.headers ?? {})].filter(([name]) => mentionsSecret(name));
    // The first word of `Bearer TOKEN` is no secret.
    secrets.push(decodeURIComponent(password), ...fields.map(([, value]) => value.replace(/^\w+ +/, '')));
  }
  return secrets;
}
