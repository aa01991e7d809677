/** The step of an ordered start that waits for the first members, before the others may follow. */
import { StackError } from '../../../base/errors.ts';
import { createObstacleReporter, repeatUntil } from '../../../base/wait.ts';
import { extendWait, limitWait } from './patience.ts';
import { type StartTask, startTaskTimeoutMs, type TaskContext } from './start-order.ts';

type Step = {
  /** Completes "waiting until". */
  readonly what: string;
  /** Follows a poll of the stack, and is repeated until it returns null. It may act to remove the obstacle. */
  readonly findObstacle: (context: TaskContext) => Promise<string | null>;
  /** What to do after a timeout. */
  readonly fix: string;
};

export function createStartTask({ what, findObstacle, fix }: Step): StartTask {
  async function run(context: TaskContext): Promise<void> {
    const { dependencies, log, signal, patience } = context;
    const report = createObstacleReporter(log);
    async function check(): Promise<string | null> {
      await dependencies.refresh();
      const obstacle = await findObstacle(context);
      if (obstacle !== null) report(obstacle);
      return obstacle;
    }

    let obstacle: string | null = null;
    let waitedMs = 0;
    for (
      let timeoutMs = limitWait(startTaskTimeoutMs, patience);
      timeoutMs > 0;
      timeoutMs = await extendWait(waitedMs, patience)
    ) {
      obstacle = await repeatUntil(check, (found) => found === null, { intervalMs: 250, timeoutMs, signal });
      if (obstacle === null) return;
      signal.throwIfAborted();
      waitedMs += timeoutMs;
    }
    const problem = `timed out after ${waitedMs / 1_000} s waiting until ${what}: ${obstacle}`;
    throw new StackError('timeout.condition', `${problem}; ${fix}`);
  }
  return { what, run };
}
