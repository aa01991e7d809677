/** `up` and `down` on a platform that deploys the included stack by itself. */
import { StackError } from '../../base/errors.ts';
import { waitUntil } from '../../base/wait.ts';
import { connectPlatform } from '../../platform/connect.ts';
import type { Orchestrator } from '../../platform/orchestrator.ts';
import { invalidValueError } from '../flags.ts';
import { createProgressReporter, type ProgressReporter } from './progress.ts';
import type { UpOptions } from './up.ts';

type Options = Pick<UpOptions, 'host' | 'env' | 'stderr' | 'color' | 'signal' | 'project'>;
type Context = {
  readonly orchestrator: Orchestrator;
  readonly progress: ProgressReporter;
  readonly signal: AbortSignal;
};

const healthTimeoutMs = 180_000;

async function withOrchestrator(options: Options, run: (context: Context) => Promise<void>): Promise<number> {
  const { host, env, stderr, color, signal = new AbortController().signal } = options;
  const engine = await connectPlatform({ host, env });
  const progress = createProgressReporter({ output: stderr, env, color });
  try {
    if (engine.orchestrator === undefined) throw new StackError('internal', `${engine.address} has no orchestrator`);
    progress.note(`context ${engine.machine.name}, namespace ${options.project}, ${await engine.version()}`);
    await run({ orchestrator: engine.orchestrator, progress, signal });
    progress.close('done');
    return 0;
  } catch (error) {
    progress.close('failed');
    if (!signal.aborted) throw error;
    stderr.write('interrupted; run the command again to continue\n');
    return 130;
  } finally {
    engine.close();
  }
}

export async function up(options: UpOptions): Promise<number> {
  if ((options.profile ?? 'full') !== 'full') throw invalidValueError('Kubernetes supports only the profile "full"');
  return withOrchestrator(options, async ({ orchestrator, progress, signal }) => {
    progress.step('deploy');
    progress.done(await orchestrator.deploy({ signal, onProgress: progress.detail }));
    progress.step('health');
    let reasons: readonly string[] = [];
    async function isReady(): Promise<boolean> {
      const { done = true, lines = [] } = (await options.ready?.()) ?? {};
      reasons = lines;
      progress.detail(lines[0] ?? '');
      return done;
    }
    const isHealthy = await waitUntil(isReady, { intervalMs: 400, timeoutMs: healthTimeoutMs, signal });
    signal.throwIfAborted();
    if (!isHealthy)
      throw new StackError(
        'timeout.condition',
        `the stack is not healthy after ${healthTimeoutMs / 1_000} s: ${reasons.join('; ')}`,
      );
    progress.done('the stack is ok');
  });
}

export const down = (options: Options & { readonly volumes: boolean }): Promise<number> =>
  withOrchestrator(options, async ({ orchestrator, progress, signal }) => {
    progress.step('down');
    progress.done(await orchestrator.remove({ signal, volumes: options.volumes }));
  });
