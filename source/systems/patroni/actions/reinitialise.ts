import { pollUntilTrue } from '../../../base/wait.ts';
import type { StackState } from '../../../model/view.ts';
import { createActionPreview } from '../../contract/actions/preview.ts';
import { createTargetGoal, waitUntilReady } from '../../contract/actions/ready.ts';
import { createMemberTarget, describeWipe } from '../../contract/actions/targets.ts';
import type { Action } from '../../contract/actions/types.ts';
import { patroniLeadership } from '../leadership.ts';
import { fetchPatroniJson, formatPatroniRequest, requirePatroniAccess, sendPatroniChange } from './rest.ts';
import { patroniUnavailableReason } from './restart.ts';

const requestTimeoutMs = 20_000;
const copyTimeoutMs = 900_000;
const path = '/reinitialize';
const body = { force: true };

/**
 * Whether a poll after `since` shows that the member streams. This reads paws-top's report, because Patroni before
 * 3.0.4 does not report the state `streaming` itself (docs/releases.rst).
 */
function isStreamingSince(member: string, { snapshot, report }: StackState, since: number): boolean {
  const polledAt = snapshot.patroni?.find(({ name }) => name === member)?.reading.at ?? 0;
  const row = report.patroni?.members.find(({ name }) => name === member);
  return polledAt >= since && row?.state === 'streaming';
}

export const reinitialiseReplicaAction: Action = {
  id: 'patroni.reinitialise',
  label: 'Reinitialise',
  description: 'Deletes the data of this replica and copies it from the leader again.',
  scope: 'member',
  system: 'patroni',
  danger: 'destroys',
  acceptsMultiple: false,
  prompt: null,
  unavailable(target, state) {
    if (state.report.patroni?.leader === (target.member ?? target.name)) return 'only for a replica, not the leader';
    if (state.report.patroni?.leader == null) return 'there is no leader to copy from';
    return patroniUnavailableReason(target, state);
  },
  changes: async ({ targets }) => [describeWipe(targets)],
  preview: async ({ targets, stackState }) => {
    const name = targets[0]?.name ?? '';
    const warnings: string[] = [];
    if (patroniLeadership.isSyncStandby?.(targets[0]?.member ?? name, stackState.report))
      warnings.push(
        'It is the sync standby: commits wait until Patroni picks another. If there is none, only the leader has them.',
      );
    if ((stackState.report.patroni?.canLose ?? 0) < 2)
      warnings.push('Redundancy is reduced until the copy is complete.');

    return createActionPreview({
      effects: [
        `The data directory of ${name} is deleted and copied from the leader, ${stackState.report.patroni?.leader}. paws-top waits until ${name} is streaming.`,
        'The copy uses the replication user. If the log shows that this user cannot log in, fix that first, or the replica is left empty.',
        ...warnings,
      ],
      commands: [`${formatPatroniRequest('POST', path, body)}   # on ${name}`],
      choices: [{ id: 'go', label: 'reinitialise' }],
    });
  },
  async run(context) {
    const { targets, dependencies, log, stackState, signal } = context;
    const name = targets[0]?.member ?? targets[0]?.name ?? '';
    const access = requirePatroniAccess(await dependencies.access(), name);
    const readStartTime = async () => (await fetchPatroniJson(access, '/patroni')).postmaster_start_time ?? null;
    const previousStartTime = await readStartTime();
    const response = await sendPatroniChange(access, { method: 'POST', path, body }, requestTimeoutMs);
    log(`${name}: ${response}`);

    // Patroni responds before it copies the data. A new start time shows that Postgres now runs on the new copy.
    const checkRestarted = async (): Promise<boolean> => {
      signal.throwIfAborted(); // aborting only stops the wait; Patroni continues the copy
      const startTime = await readStartTime();
      return startTime !== null && startTime !== previousStartTime;
    };

    const what = `${name} is streaming again`;
    await pollUntilTrue(checkRestarted, { intervalMs: 500, timeoutMs: copyTimeoutMs, what });
    const since = Date.now();
    const waitOptions = { timeoutMs: copyTimeoutMs, what, signal };
    await dependencies.waitUntil((now) => isStreamingSince(name, now, since), waitOptions);
    log(what);
    await waitUntilReady(context, createTargetGoal(createMemberTarget('patroni', name, stackState)), {
      since: Date.now(),
      before: stackState,
    });
    return `${name} has a new copy of the data and is streaming`;
  },
};
