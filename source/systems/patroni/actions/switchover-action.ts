import { formatList, roleDisplayName } from '../../../base/format.ts';
import type { StackState } from '../../../model/view.ts';
import { createActionPreview, refusedPreview } from '../../contract/actions/preview.ts';
import { createSystemGoal, createTargetGoal, waitUntilReady } from '../../contract/actions/ready.ts';
import { performSwitchover } from '../../contract/actions/switchover.ts';
import { createMemberTarget } from '../../contract/actions/targets.ts';
import type { Action } from '../../contract/actions/types.ts';
import { isReplicationRestored, patroniLeadership } from '../leadership.ts';
import { describeSlotLoss } from '../logical-slots.ts';
import { formatPatroniRequest } from './rest.ts';

export const patroniSwitchoverAction: Action = {
  id: 'patroni.switchover',
  label: 'Switch over',
  description: 'Makes a member of your choice the leader, without data loss.',
  scope: 'cluster',
  system: 'patroni',
  danger: 'disrupts',
  acceptsMultiple: false,
  prompt: null,
  unavailable(_target, state) {
    if (state.report.patroni?.leader == null) return 'Patroni has no leader';
    return patroniLeadership.candidates(state, []).length > 0 ? null : 'there is no failover candidate';
  },
  changes: async () => [{ containers: [], movesLeader: true }],
  async preview({ stackState }) {
    const leader = stackState.report.patroni?.leader ?? null;
    const candidates = patroniLeadership.candidates(stackState, []);
    if (leader === null || candidates.length === 0) return refusedPreview('there is no failover candidate');

    const others = stackState.report.patroni?.syncMode === 'off' ? [] : ineligibleReplicas(candidates, stackState);
    const onlySyncStandby = `Patroni promotes only a sync standby, so ${formatList(others)} cannot be chosen.`;
    return createActionPreview({
      effects: [
        `${leader} steps down: writes stop for about 1.5 s, and clients of ${leader} are disconnected.`,
        ...(others.length === 0 ? [] : [onlySyncStandby]),
        ...describeSlotLoss(stackState).map((text) => `Warning: ${text}.`),
      ],
      commands: candidates.map((candidate) => formatPatroniRequest('POST', '/switchover', { leader, candidate })),
      choices: candidates.map((name) => ({
        id: name,
        label: `to ${name} (${roleDisplayName(roleOf(name, stackState))})`,
      })),
    });
  },
  async run(context) {
    const { choice, stackState, dependencies } = context;
    const oldLeader = (dependencies.stackState() ?? stackState).report.patroni?.leader ?? null;
    const since = Date.now();
    await performSwitchover(context, patroniLeadership, { to: choice });
    if (oldLeader !== null)
      await waitUntilReady(context, createTargetGoal(createMemberTarget('patroni', oldLeader, stackState)), {
        since,
        before: stackState,
      });
    await waitUntilReady(context, createSystemGoal('patroni', isReplicationRestored), { since, before: stackState });
    return `${choice} is now the leader, and ${oldLeader} is a replica`;
  },
};

const roleOf = (name: string, { report }: StackState): string | null =>
  report.patroni?.members.find((row) => row.name === name)?.role ?? null;

const ineligibleReplicas = (candidates: readonly string[], { report }: StackState): readonly string[] =>
  (report.patroni?.members ?? [])
    .filter(({ name, state }) => state === 'streaming' && !candidates.includes(name) && name !== report.patroni?.leader)
    .map(({ name }) => name);
