import { waitUntilHealthy } from '../../kit/actions/health.ts';
import { memberTarget } from '../../kit/actions/targets.ts';
import { previewOf } from '../../kit/preview.ts';
import type { Action, StackState } from '../../kit/types.ts';
import { pollUntil } from '../../kit/until.ts';
import { patroniLeadership } from '../leadership.ts';
import { changePatroni, formatPatroniRequest, patroniConnectionTo, readPatroni } from './rest.ts';
import { patroniUnavailableReason } from './restart.ts';

const requestTimeoutMs = 20_000;
/** Long enough to copy the leader's data over the network. */
const copyTimeoutMs = 900_000;
const path = '/reinitialize';
const body = { force: true };

/** Reads the state from the report, because Patroni only provides `replication_state` since 3.0.4 (docs/releases.rst). */
const isStreamingSince = (member: string, { snapshot, report }: StackState, since: number): boolean =>
  (snapshot.patroni?.find(({ name }) => name === member)?.reading.at ?? 0) >= since &&
  report.patroni?.members.find(({ name }) => name === member)?.state === 'streaming';

export const patroniReinitialise: Action = {
  id: 'patroni.reinitialise',
  label: 'Reinitialise',
  does: 'Deletes the data of this replica and copies it from the leader again.',
  scope: 'member',
  system: 'patroni',
  danger: 'destroys',
  many: false,
  ask: null,
  unavailable(target, seen) {
    if (seen.report.patroni?.leader === (target.member ?? target.name)) return 'only for a replica, not the leader';
    if (seen.report.patroni?.leader == null) return 'there is no leader to copy from';
    return patroniUnavailableReason(target, seen);
  },
  preview: async ({ targets, seen }) => {
    const name = targets[0]?.name ?? '';
    const syncStandbyWarning = patroniLeadership.confirms?.(targets[0]?.member ?? name, seen.report)
      ? ['It is the sync standby: commits wait until Patroni picks another; without one, they are only on the leader.']
      : [];
    const redundancyWarning =
      (seen.report.patroni?.canLose ?? 0) < 2 ? ['Redundancy is reduced until the copy is complete.'] : [];
    return previewOf({
      effects: [
        `The data directory of ${name} is deleted and copied from the leader, ${seen.report.patroni?.leader}. paws-top waits until it is streaming.`,
        'The copy uses the replication user. If the log shows that its login fails, fix that first, or the replica is left empty.',
        ...syncStandbyWarning,
        ...redundancyWarning,
      ],
      literal: [`${formatPatroniRequest('POST', path, body)}   # on ${name}`],
      choices: [{ id: 'go', label: 'reinitialise' }],
    });
  },
  async run(running) {
    const { targets, means, say, seen, signal } = running;
    const name = targets[0]?.member ?? targets[0]?.name ?? '';
    const access = patroniConnectionTo(await means.access(), name);
    const readStartTime = async () => (await readPatroni(access, '/patroni')).postmaster_start_time ?? null;
    const before = await readStartTime();
    say(`${name}: ${await changePatroni(access, { method: 'POST', path, body }, requestTimeoutMs)}`);
    const checkRestarted = async (): Promise<true | null> => {
      signal.throwIfAborted(); // aborting only stops the wait; Patroni continues the copy
      const now = await readPatroni(access, '/patroni');
      const fresh = (now.postmaster_start_time ?? null) !== null && now.postmaster_start_time !== before;
      return fresh ? true : null;
    };
    const what = `${name} is streaming again`;
    await pollUntil(checkRestarted, { everyMs: 500, deadlineMs: copyTimeoutMs, what });
    const since = Date.now();
    await means.until((now) => isStreamingSince(name, now, since), { deadlineMs: copyTimeoutMs, what, signal });
    say(what);
    await waitUntilHealthy(running, memberTarget('patroni', name, seen), Date.now());
    return `${name} has a new copy of the data and is streaming`;
  },
};
