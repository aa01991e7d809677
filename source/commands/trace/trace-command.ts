import { errorCodeOf, type Problem, StackError, shellExitCodes, toProblem } from '../../base/errors.ts';
import { formatList, plural, sanitizeLine } from '../../base/format.ts';
import { keepHeapSmall } from '../../base/low-memory.ts';
import { whenAborted } from '../../base/wait.ts';
import { startLiveTrace } from '../../rehearsal/attach/live-trace.ts';
import { type AttachContext, type AttachTarget, planAttachment } from '../../rehearsal/attach/plan.ts';
import type { TraceListener } from '../../rehearsal/attach/types.ts';
import { openAttachContext, planAndConfirm } from '../attach-context.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { limitHealingAfterInterrupt } from '../drill/drill-safety.ts';
import { withStackToChange } from '../target/select.ts';
import type { TraceFlags } from './declaration.ts';
import { createStatementQueue, formatJsonLines, formatTextLines } from './trace-output.ts';

/** How long statements wait for the end of their transaction before they are printed. */
const holdMs = 1_000;

/** Implements `paws-top trace`. Returns the exit code. */
export async function traceCommand(dependencies: CommandDependencies<TraceFlags>): Promise<number> {
  const [service] = dependencies.args;
  if (service === undefined)
    throw new StackError('usage.missing-argument', 'trace requires a SERVICE, as in: paws-top trace web');
  const signal = dependencies.createMutationSignal();
  const context = await openAttachContext(await withStackToChange(dependencies));
  const cancelLimit = limitHealingAfterInterrupt(signal);
  try {
    const [target] = await planAndConfirm(
      dependencies,
      context,
      async () => [await planAttachment(context, service, 'trace')],
      signal,
    );
    await printTrace(dependencies, context, target, signal);
  } catch (error) {
    if (!signal.aborted || error !== signal.reason) throw error;
  } finally {
    cancelLimit();
    context.platform.close();
  }
  return signal.aborted ? shellExitCodes.interrupted : 0;
}

async function printTrace(
  { flags, stdout, stderr }: CommandDependencies<TraceFlags>,
  context: AttachContext,
  target: AttachTarget,
  signal: AbortSignal,
): Promise<void> {
  const { client, members } = target.plan;
  const queue = createStatementQueue();
  const ended = Promise.withResolvers<Problem | undefined>();
  const onStep = (text: string): void => void stderr.write(`${sanitizeLine(text)}\n`);

  async function printDue(minWaitMs: number): Promise<void> {
    const due = queue.take(performance.now() - minWaitMs);
    if (due.length > 0)
      await stdout.write(flags.json ? formatJsonLines(due) : formatTextLines(due, members, stdout.ascii));
  }

  const listener: TraceListener = {
    onStep,
    onBatch({ statements, skipped }) {
      if (skipped > 0) onStep(`left out ${plural(skipped, 'statement')}, because the output was not read in time`);
      queue.add(statements, performance.now());
      return printDue(holdMs);
    },
    onDetached: ended.resolve,
  };
  const trace = await startLiveTrace(context, target, listener, signal);
  keepHeapSmall();
  onStep(`tracing ${client} to ${formatList(members)}; press Ctrl+C to detach`);

  stdout.stream.on('error', (error: NodeJS.ErrnoException) =>
    ended.resolve(error.code === 'EPIPE' ? undefined : toOutputProblem(error)),
  );
  const timer = setInterval(() => printDue(holdMs), holdMs);
  const reason = await Promise.race([ended.promise, whenAborted(signal)]);
  clearInterval(timer);
  await trace.detach();
  await printDue(0);
  if (reason) throw new StackError(errorCodeOf(reason), reason.message);
}

const toOutputProblem = ({ message }: Error): Problem =>
  toProblem(new StackError('closed', `cannot write the output: ${message}`));
