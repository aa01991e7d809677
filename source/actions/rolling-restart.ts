import { formatList } from '../base/format.ts';
import type { SystemName } from '../base/topology.ts';
import { problemsOf } from '../model/finding.ts';
import type { StackState } from '../model/view.ts';
import { refusedPreview } from '../systems/contract/actions/preview.ts';
import { createMemberTarget } from '../systems/contract/actions/targets.ts';
import type { Action, ActionContext, ActionRunContext, ActionTarget } from '../systems/contract/actions/types.ts';
import { restartOperation, toSingleContainerGroups } from './container-actions.ts';
import {
  type ContainerOperation,
  describeContainerChanges,
  previewContainerOperation,
  runContainerOperation,
} from './container-operation.ts';
import type { SystemWithOperations } from './operable-systems.ts';

/** Restarts whole containers, as users expect: this covers both Patroni and its PostgreSQL, with any image. */
const rollingOperation: ContainerOperation = { ...restartOperation, alwaysSwitchesOver: true };

const memberTargets = (system: SystemName, state: StackState): readonly ActionTarget[] =>
  (state.report[system]?.members ?? []).map(({ name }) => createMemberTarget(system, name, state));

/** Explains why the cluster is not fully healthy, or returns null. While one member restarts, all others must be up. */
function unhealthyReason(system: SystemName, state: StackState): string | null {
  const cluster = state.report[system] ?? null;
  if (cluster === null) return 'the stack does not run this system';

  const withoutContainer = cluster.members.filter(({ container }) => container === '').map(({ name }) => name);
  if (withoutContainer.length > 0) return `${formatList(withoutContainer)} cannot be restarted from here`;

  const unresponsive = cluster.members.filter(({ reading }) => reading !== 'ok').map(({ name }) => name);
  if (unresponsive.length > 0) return `${formatList(unresponsive)} did not answer; every member must be up`;

  const problems = problemsOf(state.report.verdict).filter((reason) => reason.system === system);
  return (problems.find(({ member }) => member === undefined) ?? problems[0])?.text ?? null;
}

async function preview({ system, title }: SystemIdentity, context: ActionContext): ReturnType<Action['preview']> {
  const why = unhealthyReason(system, context.stackState);
  if (why !== null) return refusedPreview(`${title} is not fully healthy: ${why}`);

  const targets = memberTargets(system, context.stackState);
  const restartPreview = await previewContainerOperation(rollingOperation, { ...context, targets });
  // Offer one choice: `handover`, which switches over first, or `go` if that is impossible, as with a single member.
  const choiceId = restartPreview.choices.some(({ id }) => id === 'handover') ? 'handover' : 'go';
  return { ...restartPreview, choices: [{ id: choiceId, label: 'restart one by one' }] };
}

async function run(system: SystemName, running: ActionRunContext): Promise<string> {
  const startedAt = performance.now();
  const targets = memberTargets(system, running.dependencies.stackState() ?? running.stackState);
  await runContainerOperation(rollingOperation, { ...running, targets });
  const seconds = Math.round((performance.now() - startedAt) / 1_000);
  return `${formatList(targets.map(({ name }) => name))} restarted one by one in ${seconds} s`;
}

type SystemIdentity = Pick<SystemWithOperations, 'system' | 'title'>;

export const rollingRestartAction = ({ system, title }: SystemIdentity): Action => ({
  id: `${system}.rolling-restart`,
  label: 'Rolling restart',
  description: `Restarts the ${title} containers one at a time, waiting until each is healthy. The leader restarts last, after a switchover.`,
  scope: 'cluster',
  system,
  danger: 'disrupts',
  acceptsMultiple: false,
  prompt: null,
  needs: 'control',
  unavailable: (_target, state) => unhealthyReason(system, state),
  changes: async ({ stackState }, choice) =>
    describeContainerChanges(rollingOperation, toSingleContainerGroups(memberTargets(system, stackState)), choice),
  preview: (context) => preview({ system, title }, context),
  run: (running) => run(system, running),
});
