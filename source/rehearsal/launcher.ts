import { describeExit } from '../application/app-result.ts';
import { startWorkloadProcess } from '../application/workload/process.ts';
import { quoteForScript } from '../base/quoting.ts';

const stopGraceMs = 2_000;
const shownOutputLines = 20;

/** Runs the application's server behind the relays. */
export type AppLauncher = {
  /** Starts the application, without waiting until it is ready. Each further call restarts it. @throws StackError */
  start(): Promise<void>;
  /** Called once, at the end. */
  stop(): Promise<void>;
  /** Returns a text such as "exited with 1", or null while it runs. */
  describeExit(): string | null;
  /** Returns the last lines of the application's output, with secrets redacted. */
  readOutput(): readonly string[];
};

export function createProcessLauncher(
  argv: readonly string[],
  env: NodeJS.ProcessEnv,
  signal: AbortSignal,
): AppLauncher {
  let running: Awaited<ReturnType<typeof startWorkloadProcess>> | null = null;

  async function stop(): Promise<void> {
    await running?.stop(stopGraceMs, signal);
  }

  return {
    async start() {
      await stop();
      signal.throwIfAborted();
      running = await startWorkloadProcess(argv.map(quoteForScript).join(' '), env);
    },
    stop,
    describeExit() {
      const exit = running?.exit() ?? null;
      return exit === null ? null : describeExit(exit);
    },
    readOutput: () => running?.readOutput(env, [], shownOutputLines) ?? [],
  };
}
