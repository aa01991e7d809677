/** Runs `docker compose watch`, in a process group that ends with paws-top. */
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { StackError } from '../base/errors.ts';
import type { RunSubprocess } from '../base/process/run.ts';
import {
  type ChildProcess,
  closePipes,
  deferUntilExit,
  signalProcessGroup,
  startProcess,
} from '../base/process/supervise.ts';
import { waitUntil } from '../base/wait.ts';
import {
  type ComposeInput,
  createInputRedactor,
  createInputRunner,
  type ProjectEngine,
} from '../platform/compose/project/config.ts';
import { createEngineCliRunners } from '../platform/engine-cli.ts';
import { appendSystemDirsToPath } from '../platform/programs.ts';
import { parseWatchLine, type WatchLine } from './output.ts';

export type WatchCall = {
  readonly input: ComposeInput;
  readonly profiles: readonly string[];
  readonly services: readonly string[];
};

export type WatchProcess = {
  /** @throws StackError with Compose's last words if it has ended */
  assertRunning(): void;
  /** The system queues the changes of files for a stopped process, so Compose handles them after `resume`. */
  suspend(): void;
  resume(): void;
  stop(): Promise<void>;
};

/** Without `--no-up`, Compose would first run an `up` that the guard has not seen (cmd/compose/watch.go). */
export const listWatchArguments = ({ services }: WatchCall): readonly string[] => ['watch', '--no-up', ...services];

/** Compose reads a large tree, and makes the first sync of `initial_sync`, before it is ready. */
const startTimeoutMs = 120_000;
const graceMs = 500;
/** One pipe keeps a build's output and Compose's messages in order. */
const mergeOutput = ['/bin/sh', '-c', 'exec "$@" 2>&1', 'sh'];
/** Only SIGKILL ends a suspended process. `kill` need not exist as a program. */
const killGroup = ['/bin/sh', '-c', 'kill -s KILL -- "-$1"', 'sh'];

/** Resolves once Compose is watching. The lines are redacted. @throws StackError */
export async function startWatchProcess(
  engine: ProjectEngine,
  call: WatchCall,
  { onLine, signal }: { readonly onLine: (line: WatchLine) => void; readonly signal: AbortSignal },
): Promise<WatchProcess> {
  const child = await spawnCompose(engine, call);
  const killer = deferUntilExit([...killGroup, String(child.pid)], engine.env);
  const redact = createInputRedactor(call.input);
  let isEnabled = false;
  let hasEnded = false;
  let lastWords = 'it printed no reason';

  child.on('close', () => {
    hasEnded = true;
  });
  createInterface({ input: child.stdout as NodeJS.ReadableStream }).on('line', (text) => {
    const parsed = parseWatchLine(text);
    const line = 'text' in parsed ? { ...parsed, text: redact(parsed.text) } : parsed;
    if (line.kind === 'enabled') isEnabled = true;
    if (line.kind === 'output' && line.text !== '') lastWords = line.text;
    else if (line.kind !== 'output' && line.kind !== 'warning') lastWords = 'it printed no reason';
    onLine(line);
  });

  // Signal 0 only tests whether the group still exists. A suspended process handles SIGTERM only after SIGCONT.
  const send = (name: NodeJS.Signals | 0): boolean => signalProcessGroup(child.pid, name);
  const watch: WatchProcess = {
    assertRunning() {
      if (!hasEnded) return;
      const status = child.signalCode ?? `exit code ${child.exitCode}`;
      throw new StackError('rejected.command-failed', `\`docker compose watch\` ended with ${status}: ${lastWords}`);
    },
    suspend: () => void send('SIGSTOP'),
    resume: () => void send('SIGCONT'),
    async stop() {
      // Compose's lock is free only when its process is gone.
      for (const name of ['SIGTERM', 'SIGKILL'] as const) {
        send(name);
        send('SIGCONT');
        if (await waitUntil(() => !send(0), { timeoutMs: graceMs, intervalMs: 10 })) break;
      }
      killer.cancel();
      closePipes(child);
    },
  };

  try {
    await waitUntil(() => isEnabled || hasEnded, { timeoutMs: startTimeoutMs, intervalMs: 20, signal });
    signal.throwIfAborted();
    watch.assertRunning();
    if (isEnabled) return watch;
    throw new StackError('timeout.condition', '`docker compose watch` did not become ready; run it by hand to see why');
  } catch (error) {
    await watch.stop();
    throw error;
  }
}

/** Builds the command line with the usual Compose runner, but substitutes a `run` that only spawns the process. */
async function spawnCompose(engine: ProjectEngine, call: WatchCall): Promise<ChildProcess> {
  const spawned = Promise.withResolvers<ChildProcess>();
  const spawn: RunSubprocess = async (argv, { cwd, env } = {}) => {
    const child = startProcess([...mergeOutput, ...argv], {
      cwd,
      env: { ...appendSystemDirsToPath(engine.env), ...env },
      detached: true,
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    await once(child, 'spawn').catch((cause: Error) => {
      throw new StackError('rejected.command-failed', `cannot run Compose in ${cwd}: ${cause.message}`, { cause });
    });
    spawned.resolve(child);
    return { exitCode: 0, stdout: '', stderr: '' };
  };

  const { run } = createEngineCliRunners(engine.platform, { env: engine.env, run: spawn });
  const compose = createInputRunner({ ...engine, run }, call.input, call.profiles);
  await compose(listWatchArguments(call));
  return spawned.promise;
}
