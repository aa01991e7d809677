import { formatList } from '../../base/format.ts';
import type { SystemName } from '../../base/topology.ts';
import type { SystemWithOperations } from '../../changes/operable-systems.ts';
import { problemsOf } from '../../model/finding.ts';
import type { StackState } from '../../model/view.ts';
import { cancelledMessage, refusedPreview } from '../../systems/contract/actions/preview.ts';
import { createMemberTarget } from '../../systems/contract/actions/targets.ts';
import type { Action, ActionTarget } from '../../systems/contract/actions/types.ts';
import { toWork } from './work.ts';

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

/** Restarts whole containers, as users expect: this covers both Patroni and its PostgreSQL, with any image. */
function createWork({ system, title }: SystemIdentity): Pick<Action, 'preview' | 'run'> {
  const { preview, run } = toWork(({ stackState }) => ({
    request: {
      kind: 'containers',
      verb: 'restart',
      targets: memberTargets(system, stackState),
      alwaysSwitchesOver: true,
    },
  }));
  return {
    async preview(context) {
      const why = unhealthyReason(system, context.stackState);
      return why === null ? preview(context) : refusedPreview(`${title} is not fully healthy: ${why}`);
    },
    async run(running) {
      const startedAt = performance.now();
      const result = await run(running);
      return result === cancelledMessage
        ? result
        : `${result} one by one in ${Math.round((performance.now() - startedAt) / 1_000)} s`;
    },
  };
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
  ...createWork({ system, title }),
});
