/** Shows a request's plans as a dialog, and hands the one that the user confirms to the runner. */

import { isDeepStrictEqual } from 'node:util';
import { StackError } from '../../base/errors.ts';
import { assertUnblocked } from '../../changes/blockers.ts';
import { type Consent, identifyPlan, type JudgedPlan } from '../../changes/guard.ts';
import { listStacksInTheWay } from '../../changes/included/in-the-way.ts';
import { createActionProgress, type Line, toRunProgress } from '../../changes/progress.ts';
import { type Proposal, proposeChange } from '../../changes/propose.ts';
import type { Request } from '../../changes/request.ts';
import { runChange } from '../../changes/run.ts';
import { toSession } from '../../changes/session.ts';
import { listCommands } from '../../changes/steps/kinds.ts';
import { summariseResult } from '../../changes/summary.ts';
import {
  cancelChoice,
  cancelledMessage,
  createActionPreview,
  refusedPreview,
} from '../../systems/contract/actions/preview.ts';
import type {
  ActionChoice,
  ActionContext,
  ActionPreview,
  ActionRunContext,
} from '../../systems/contract/actions/types.ts';
import { addAnswers } from '../answers.ts';
import type { Asked } from './asked.ts';
import { listOptionChoices, orphansChoiceId } from './variants.ts';

/** A dialog is identified by its array of targets, which is the same object in its previews and in its run. */
const proposals = new WeakMap<ActionContext['targets'], Proposal>();

const stopsIncluded = (request: Request): boolean => 'options' in request && request.options.stopsIncluded === true;

async function propose({ dependencies, stackState, targets }: ActionContext, request: Request): Promise<Proposal> {
  // The screen's state may be newer than the connection's last poll.
  const session = toSession({ ...dependencies, stackState: () => stackState });
  let proposal = await proposeChange(session, request);
  // The choice's label then asks what a command asks before its plan.
  if (
    (request.kind === 'services' || request.kind === 'profile') &&
    listStacksInTheWay(proposal.plans[0].blockers).length > 0
  ) {
    const agreed = { ...request, options: { ...request.options, stopsIncluded: true } } as Request;
    proposal = await proposeChange(session, agreed, { previous: proposal.observed });
  }
  proposals.set(targets, proposal);
  return proposal;
}

function toChoice(
  { choice, demand: { need, remote } }: JudgedPlan,
  { request }: Proposal,
  label: string,
): ActionChoice {
  const own = choice?.label ?? label;
  return {
    id: choice?.id ?? 'go',
    label: stopsIncluded(request) ? `stop the included stack, and ${own}` : own,
    ...(need === 'name' && { isDestructive: true }),
    ...(need !== 'nothing' && remote !== null && { confirmation: remote }),
  };
}

/** Marks the commands that only the first plan sends. */
function listShownCommands([first, second]: Proposal['plans']): readonly string[] {
  const others = second === undefined ? null : listCommands(second.steps);
  const mark = (command: string): string =>
    others?.includes(command) === false ? `${command}   # only if switching over first` : command;
  return listCommands(first.steps).map(mark);
}

export async function previewRequest(
  context: ActionContext,
  { request, label = 'continue' }: Asked,
): Promise<ActionPreview & { readonly plan: JudgedPlan }> {
  const proposal = await propose(context, request);
  const { plans } = proposal;
  const [plan] = plans;
  const {
    effects,
    losses,
    table,
    warnings,
    blockers: [blocker],
  } = plan;
  const options = listOptionChoices(proposal.observed, context.input);
  // An orphan may be what blocks the plan, by holding a port or a volume.
  if (blocker && !options.some(({ id }) => id === orphansChoiceId)) return { ...refusedPreview(blocker.message), plan };

  const commands = listShownCommands(plans);
  if (blocker || (request.kind === 'services' && commands.length === 0)) {
    const summary = blocker ? `Cannot ${label}: ${blocker.message}` : `There is nothing to ${label}.`;
    const choices = [{ ...cancelChoice, label: 'close' }, ...options];
    return {
      ...createActionPreview({ effects: [summary, ...effects], commands: [], choices, obstacle: blocker?.message }),
      plan,
    };
  }

  const running = plans.map((own) => toChoice(own, proposal, label));
  const choices = [...(plan.isDiscouraged ? [cancelChoice] : []), ...running, ...options];
  const preview = createActionPreview({
    effects: [...effects, ...warnings],
    losses,
    ...(table && { table }),
    commands,
    choices,
  });
  const judged = addAnswers(
    preview,
    running,
    plans.map(({ judgement }) => judgement),
  );
  return { ...judged, identity: plans.map(identifyPlan).join(), plan };
}

/** Runs the plan that the last preview showed. @throws StackError */
export async function runRequest(running: ActionRunContext, ask: () => Promise<Asked>): Promise<string> {
  const { dependencies, targets, signal, log } = running;
  if (running.choice === cancelChoice.id) return cancelledMessage;
  const proposal = proposals.get(targets) ?? (await propose(running, (await ask()).request));
  const [id, ...allowed] = running.choice.split('+');
  const plan = proposal.plans.find(({ choice }) => choice?.id === id) ?? proposal.plans[0];
  assertUnblocked(plan);
  const { dangers } = plan.judgement;
  const refused = dangers.find(({ harm }) => !allowed.includes(`allow-${harm}`));
  if (refused !== undefined) throw new StackError('precondition.action-refused', refused.text);

  // Consent covers these very dangers. One that has changed in any detail since, such as in what is lost, is new.
  const consent: Consent = {
    plan,
    by: 'person',
    accepts: (danger) => dangers.some((own) => isDeepStrictEqual(own, danger)),
  };
  // A change of profiles has many steps, and most of them say nothing by themselves.
  const begin = ({ text }: Line): void => (proposal.request.kind === 'profile' ? log(text) : undefined);
  const progress = { ...toRunProgress(createActionProgress(running)), done: () => {}, begin };
  const result = await runChange(proposal, consent, { session: toSession(dependencies), progress, signal });
  return summariseResult(proposal.request, plan, result);
}
