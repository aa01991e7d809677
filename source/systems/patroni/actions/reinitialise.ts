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
  does: 'Throws the data of this replica away and copies it anew from the leader.',
  scope: 'member',
  system: 'patroni',
  danger: 'destroys',
  many: false,
  ask: null,
  unavailable(target, seen) {
    if (seen.report.patroni?.leader === (target.member ?? target.name)) return 'it leads: only a replica can';
    if (seen.report.patroni?.leader == null) return 'nobody leads, so there is nothing to copy';
    return patroniUnavailableReason(target, seen);
  },
  preview: async ({ targets, seen }) => {
    const name = targets[0]?.name ?? '';
    const syncStandbyWarning = patroniLeadership.confirms?.(targets[0]?.member ?? name, seen.report)
      ? ['It is the sync standby: commits wait until Patroni names another, and none is redundant while none is.']
      : [];
    const redundancyWarning =
      (seen.report.patroni?.canLose ?? 0) < 2 ? ['Until the copy is done there is less to spare.'] : [];
    return previewOf({
      effects: [
        `${name} loses its data directory and copies the leader's, ${seen.report.patroni?.leader}; awaited until it streams.`,
        'It copies as the replication user: where its log says that this one is refused, mend that first, or nothing is left.',
        ...syncStandbyWarning,
        ...redundancyWarning,
      ],
      literal: [`${formatPatroniRequest('POST', path, body)}   # at ${name}`],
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
    const what = `${name} streams again`;
    await pollUntil(checkRestarted, { everyMs: 500, deadlineMs: copyTimeoutMs, what });
    const since = Date.now();
    await means.until((now) => isStreamingSince(name, now, since), { deadlineMs: copyTimeoutMs, what, signal });
    say(`${name} streams again`);
    await waitUntilHealthy(running, memberTarget('patroni', name, seen), Date.now());
    return `${name} has a new copy of the data and streams`;
  },
};
