import { describeJobQuestion, jobAnswerLabels } from '../../actions/jobs/describe.ts';
import { type PreparedChange, prepareChange } from '../../actions/project/prepare.ts';
import { StackError } from '../../base/errors.ts';
import { askYesOrNo, findTerminal } from '../../trust/terminal.ts';

/** Asks about each job that the plan would skip, and returns the plan that follows the answers. @throws StackError */
export async function askAboutJobs(change: PreparedChange, signal: AbortSignal | undefined): Promise<PreparedChange> {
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
  // A job that now runs may wait for further jobs.
  return askAboutJobs(await prepareChange(engine, launch.project, { ...request, jobs }), signal);
}
