import { StackError } from '../../../base/errors.ts';
import { list } from '../../../base/format.ts';
import type { Access } from '../../../engine/types.ts';
import { healthyTimeoutMs, untilSettled, waitUntilHealthy } from '../../kit/actions/health.ts';
import { memberTarget, namesOf, sortForShutdown } from '../../kit/actions/targets.ts';
import { previewOf } from '../../kit/preview.ts';
import type { Action, ActionRunContext, StackState, Target } from '../../kit/types.ts';
import { isReplicationRestored, patroniLeadership } from '../leadership.ts';
import { changePatroni, formatPatroniRequest, patroniConnectionTo, readPatroni } from './rest.ts';

const requestTimeoutMs = 10_000;
/** Patroni responds only once Postgres is up again (patroni/api.py, do_POST_restart). */
const restartTimeoutMs = 120_000;
const pendingOnly = { restart_pending: true };

const memberOf = (target: Target): string => target.member ?? target.name;

export function patroniUnavailableReason(target: Target, { report }: StackState): string | null {
  const row = report.patroni?.members.find(({ name }) => name === memberOf(target));
  return row?.reading === 'ok' ? null : 'no answer from Patroni';
}

const pendingMembers = ({ report }: StackState): readonly string[] =>
  (report.patroni?.members ?? []).filter(({ pendingRestart }) => pendingRestart).map(({ name }) => name);

/** Restarts a member's Postgres through Patroni, which keeps the leader lock during the restart. */
async function restartOne(running: ActionRunContext, name: string, body: object): Promise<Access> {
  const { means, say } = running;
  const connection = patroniConnectionTo(await means.access(), name);
  const before = means.seen() ?? running.seen;
  await changePatroni(connection, { method: 'POST', path: '/restart', body }, restartTimeoutMs);
  const since = Date.now();
  await waitUntilHealthy(running, memberTarget('patroni', name, before), since);
  await untilSettled(running, 'patroni', { before, since, settled: isReplicationRestored });
  say(`Postgres on ${name} restarted`);
  return connection;
}

const leaderRestartWarning = (names: readonly string[], { report }: StackState): readonly string[] =>
  names.includes(report.patroni?.leader ?? '')
    ? [`${report.patroni?.leader} is the leader: writes stop for about 2 s while Postgres restarts; no failover.`]
    : [];

const syncStandbyWarnings = (names: readonly string[], { report }: StackState): readonly string[] =>
  (report.patroni?.members ?? [])
    .filter(({ name, role }) => names.includes(name) && role === 'sync_standby')
    .map(({ name }) => `${name} is the sync standby: commits wait briefly until it is back or Patroni picks another.`);

export const patroniRestartActions: readonly Action[] = [
  {
    id: 'patroni.reload',
    label: 'Reload',
    does: 'Makes Patroni on this member reload its configuration file.',
    scope: 'member',
    system: 'patroni',
    danger: 'safe',
    many: true,
    ask: null,
    unavailable: patroniUnavailableReason,
    preview: async ({ targets }) =>
      previewOf({
        effects: ['Clients are not affected. Settings that require a restart stay pending.'],
        literal: targets.map((target) => `${formatPatroniRequest('POST', '/reload', {})}   # on ${target.name}`),
        choices: [{ id: 'go', label: 'reload' }],
      }),
    async run({ targets, means, say }) {
      const access = await means.access();
      for (const target of targets) {
        const connection = patroniConnectionTo(access, memberOf(target));
        const answer = await changePatroni(connection, { method: 'POST', path: '/reload', body: {} }, requestTimeoutMs);
        say(`${target.name}: ${answer}`);
      }
      return `configuration reload requested on ${namesOf(targets)}`;
    },
  },
  {
    id: 'patroni.restart',
    label: 'Restart Postgres',
    does: 'Restarts Postgres on this member through Patroni; the container keeps running.',
    scope: 'member',
    system: 'patroni',
    danger: 'disrupts',
    many: true,
    ask: null,
    unavailable: patroniUnavailableReason,
    preview: async ({ targets, seen }) => {
      const names = targets.map(memberOf);
      const warnings = [...leaderRestartWarning(names, seen), ...syncStandbyWarnings(names, seen)];
      return previewOf({
        effects: [
          ...(warnings.length === 0 ? [`Restarting ${list(names)} does not interrupt writes.`] : warnings),
          `paws-top waits up to ${healthyTimeoutMs / 1_000} s for each member to be healthy.`,
        ],
        literal: sortForShutdown(targets, seen, () => patroniLeadership).map(
          (target) => `${formatPatroniRequest('POST', '/restart', {})}   # on ${target.name}`,
        ),
        choices: [{ id: 'go', label: 'restart' }],
      });
    },
    async run(running) {
      const ordered = sortForShutdown(running.targets, running.seen, () => patroniLeadership);
      for (const target of ordered) {
        running.signal.throwIfAborted();
        await restartOne(running, memberOf(target), {});
      }
      return `Postgres on ${namesOf(ordered)} restarted`;
    },
  },
  {
    id: 'patroni.restart-pending',
    label: 'Restart pending',
    does: 'Restarts Postgres on the members with a pending restart: replicas first, the leader last.',
    scope: 'cluster',
    system: 'patroni',
    danger: 'disrupts',
    many: false,
    ask: null,
    unavailable: (_target, seen) => (pendingMembers(seen).length > 0 ? null : 'no restart is pending'),
    preview: async ({ seen }) => {
      const names = pendingMembers(seen);
      return previewOf({
        effects: [
          `A restart is pending on ${list(names)}.`,
          ...leaderRestartWarning(names, seen),
          ...syncStandbyWarnings(names, seen),
        ],
        literal: orderedPending(seen).map(
          (name) => `${formatPatroniRequest('POST', '/restart', pendingOnly)}   # on ${name}`,
        ),
        choices: [{ id: 'go', label: 'restart' }],
      });
    },
    run: restartPending,
  },
];

const orderedPending = (seen: StackState): readonly string[] =>
  sortForShutdown(
    pendingMembers(seen).map((name) => memberTarget('patroni', name, seen)),
    seen,
    () => patroniLeadership,
  ).map(memberOf);

/**
 * Some settings, such as max_connections, must not be lower on a standby than on the leader. A replica that restarts
 * before the leader lowers one still has a restart pending. In that case the leader goes next, then the replicas again.
 */
async function restartPending(running: ActionRunContext): Promise<string> {
  const { means, seen, signal } = running;
  const done: string[] = [];
  let waiting = orderedPending(means.seen() ?? seen);
  for (let attemptsLeft = 2 * waiting.length + 1; waiting.length > 0; attemptsLeft -= 1) {
    const pending = `a restart is still pending on ${list(waiting)}`;
    if (signal.aborted) throw new StackError('precondition.interrupted', `interrupted: ${pending}`);
    if (attemptsLeft === 0) throw new StackError('rejected.restart-pending', `${pending} after restarting`);
    const [name = ''] = waiting;
    const connection = await restartOne(running, name, pendingOnly);
    const isStillPending = (await readPatroni(connection, '/patroni')).pending_restart === true;
    if (!isStillPending) done.push(name);
    const rest = waiting.slice(1);
    waiting = isStillPending ? [...rest.toReversed(), name] : rest;
  }
  return `Postgres on ${list(done)} restarted; no restart is pending any more`;
}
