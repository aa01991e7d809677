import { describeStackInTheWay, listStacksInTheWay } from '../../actions/project/included/in-the-way.ts';
import { type PreparedChange, prepareChange } from '../../actions/project/prepare.ts';
import type { ProgressOutput } from '../../actions/project/progress.ts';
import { askToConfirm } from '../consent.ts';
import { stopIncludedStack } from './stop-included.ts';

type Context = { readonly stderr: ProgressOutput; readonly signal?: AbortSignal | undefined };

/** Offers to stop the included stack if it holds a needed port. After a no, the plan keeps its blocker. @throws StackError */
export async function askPlanQuestions(change: PreparedChange, { stderr, signal }: Context): Promise<PreparedChange> {
  const { engine, launch, request, plan } = change;
  const inTheWay = listStacksInTheWay(plan.blockers);
  for (const name of inTheWay) {
    stderr.write(`${describeStackInTheWay(name)}\n`);
    if (!(await askToConfirm('Stop it?', signal))) return change;
    await stopIncludedStack(engine, name, signal);
  }
  return inTheWay.length === 0 ? change : prepareChange(engine, launch.project, request);
}
