/** Asks the open questions of a plan on the terminal: about jobs, variables, and a port that the included stack holds. */

import { describeJobQuestion, jobAnswerLabels } from '../../actions/jobs/describe.ts';
import { describeUnclearValue } from '../../actions/project/describe.ts';
import { describeStackInTheWay, listStacksInTheWay } from '../../actions/project/included/in-the-way.ts';
import { type PreparedChange, prepareChange } from '../../actions/project/prepare.ts';
import type { ProgressOutput } from '../../actions/project/progress.ts';
import { StackError } from '../../base/errors.ts';
import { askYesOrNo, findTerminal } from '../../trust/terminal.ts';
import { askToConfirm } from '../consent.ts';
import { stopIncludedStack } from './stop-included.ts';

type Context = { readonly stderr: ProgressOutput; readonly signal?: AbortSignal | undefined };

/** Returns the plan that follows the answers, which is the given one if there was no question. @throws StackError */
export async function askPlanQuestions(change: PreparedChange, context: Context): Promise<PreparedChange> {
  const answered = await askAboutValues(await askAboutJobs(change, context.signal), context);
  return offerToStopIncludedStack(answered, context);
}

/** After a no, the plan keeps its blocker, which says how to use another port instead. */
async function offerToStopIncludedStack(change: PreparedChange, { stderr, signal }: Context): Promise<PreparedChange> {
  const { engine, launch, request, plan } = change;
  const inTheWay = listStacksInTheWay(plan.blockers);
  for (const name of inTheWay) {
    stderr.write(`${describeStackInTheWay(name)}\n`);
    if (!(await askToConfirm('Stop it?', signal))) return change;
    await stopIncludedStack(engine, name, signal);
  }
  return inTheWay.length === 0 ? change : prepareChange(engine, launch.project, request);
}

/** Asks about each job that the plan would skip. */
async function askAboutJobs(change: PreparedChange, signal: AbortSignal | undefined): Promise<PreparedChange> {
  const { engine, launch, request, plan } = change;
  const terminal = findTerminal(engine.env);
  if (terminal === null || plan.unansweredJobs.length === 0) return change;

  const jobs = { ...request.jobs };
  for (const name of plan.unansweredJobs) {
    signal?.throwIfAborted();
    const question = `Run it ${jobAnswerLabels.always}? (n: ${jobAnswerLabels.manual})`;
    const isAlways = await askYesOrNo(terminal, describeJobQuestion(name), question, { byDefault: true, signal });
    signal?.throwIfAborted();
    if (isAlways === null) throw new StackError('precondition.not-confirmed', 'cancelled; nothing was changed');
    jobs[name] = isAlways ? 'always' : 'manual';
  }
  // Plan and ask again, because a job that now runs may depend on further jobs.
  return askAboutJobs(await prepareChange(engine, launch.project, { ...request, jobs }), signal);
}

async function askAboutValues(change: PreparedChange, { stderr, signal }: Context): Promise<PreparedChange> {
  const { engine, launch, facts, request, plan } = change;
  if (plan.unclearVariables.length === 0) return change;

  const origins = { ...request.origins };
  for (const name of plan.unclearVariables) {
    stderr.write(`${describeUnclearValue(facts, name)}\n`);
    const isEdit = await askToConfirm(`Use the files' value of ${name}?`, signal);
    signal?.throwIfAborted();
    origins[name] = isEdit ? 'file' : 'shell';
  }
  return prepareChange(engine, launch.project, { ...request, origins });
}
