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

/** Returns an "unavailable" reason if Patroni does not answer on the target member, and null if it does. */
export function patroniUnavailableReason(target: Target, { report }: StackState): string | null {
  const row = report.patroni?.members.find(({ name }) => name === memberOf(target));
  return row?.reading === 'ok' ? null : 'Patroni does not answer there';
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
  say(`Postgres of ${name} restarted`);
  return connection;
}

const leaderRestartWarning = (names: readonly string[], { report }: StackState): readonly string[] =>
  names.includes(report.patroni?.leader ?? '')
    ? [`${report.patroni?.leader} leads: writes stop for about 2 s while its Postgres restarts; it stays leader.`]
    : [];

const syncStandbyWarnings = (names: readonly string[], { report }: StackState): readonly string[] =>
  (report.patroni?.members ?? [])
    .filter(({ name, role }) => names.includes(name) && role === 'sync_standby')
    .map(({ name }) => `${name} is the sync standby: commits wait a moment until it is back or another is named.`);

export const patroniRestartActions: readonly Action[] = [
  {
    id: 'patroni.reload',
    label: 'Reload',
    does: 'Has Patroni at this member read its configuration file again.',
    scope: 'member',
    system: 'patroni',
    danger: 'safe',
    many: true,
    ask: null,
    unavailable: patroniUnavailableReason,
    preview: async ({ targets }) =>
      previewOf({
        effects: ['Nobody notices; settings that need a restart wait for one.'],
        literal: targets.map((target) => `${formatPatroniRequest('POST', '/reload', {})}   # at ${target.name}`),
        choices: [{ id: 'go', label: 'reload' }],
      }),
    async run({ targets, means, say }) {
      const access = await means.access();
      for (const target of targets) {
        const connection = patroniConnectionTo(access, memberOf(target));
        say(
          `${target.name}: ${await changePatroni(connection, { method: 'POST', path: '/reload', body: {} }, requestTimeoutMs)}`,
        );
      }
      return `${namesOf(targets)} ${targets.length > 1 ? 'read their' : 'reads its'} configuration again`;
    },
  },
  {
    id: 'patroni.restart',
    label: 'Restart Postgres',
    does: 'Has Patroni restart Postgres of this member, without its container.',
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
          ...(warnings.length === 0 ? [`${list(names)}: a replica, writes go on.`] : warnings),
          `Awaited until healthy, ${healthyTimeoutMs / 1_000} s at most.`,
        ],
        literal: sortForShutdown(targets, seen, () => patroniLeadership).map(
          (target) => `${formatPatroniRequest('POST', '/restart', {})}   # at ${target.name}`,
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
      return `Postgres of ${namesOf(ordered)} restarted`;
    },
  },
  {
    id: 'patroni.restart-pending',
    label: 'Restart pending',
    does: 'Has Patroni restart Postgres of those members that wait for it, replicas first, the leader last.',
    scope: 'cluster',
    system: 'patroni',
    danger: 'disrupts',
    many: false,
    ask: null,
    unavailable: (_target, seen) => (pendingMembers(seen).length > 0 ? null : 'no member waits for a restart'),
    preview: async ({ seen }) => {
      const names = pendingMembers(seen);
      return previewOf({
        effects: [
          `${list(names)} ${names.length === 1 ? 'waits' : 'wait'} for a restart.`,
          ...leaderRestartWarning(names, seen),
          ...syncStandbyWarnings(names, seen),
        ],
        literal: orderedPending(seen).map(
          (name) => `${formatPatroniRequest('POST', '/restart', pendingOnly)}   # at ${name}`,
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
    if (signal.aborted) throw new StackError('precondition', `stopped: ${list(waiting)} still wait for a restart`);
    if (attemptsLeft === 0) throw new StackError('rejected', `${list(waiting)} still wait for a restart after one`);
    const [name = ''] = waiting;
    const connection = await restartOne(running, name, pendingOnly);
    const isStillPending = (await readPatroni(connection, '/patroni')).pending_restart === true;
    if (!isStillPending) done.push(name);
    const rest = waiting.slice(1);
    waiting = isStillPending ? [...rest.toReversed(), name] : rest;
  }
  return `Postgres of ${list(done)} restarted; nobody waits for a restart`;
}
