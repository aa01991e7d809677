import { StackError } from '../../../base/errors.ts';
import { formatList } from '../../../base/format.ts';
import { pollUntil } from '../../../base/wait.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { StackState } from '../../../model/view.ts';
import { createActionPreview } from '../../contract/actions/preview.ts';
import { createSystemGoal, createTargetGoal, healthyTimeoutMs, waitUntilReady } from '../../contract/actions/ready.ts';
import { createMemberTarget, formatTargetNames, sortForShutdown } from '../../contract/actions/targets.ts';
import type { Action, ActionRunContext, ActionTarget } from '../../contract/actions/types.ts';
import { isReplicationRestored, patroniLeadership } from '../leadership.ts';
import { fetchPatroniJson, formatPatroniRequest, requirePatroniAccess, sendPatroniChange } from './rest.ts';

const requestTimeoutMs = 10_000;
/** Patroni responds only once Postgres is up again (patroni/api.py, do_POST_restart). */
const restartTimeoutMs = 120_000;
/** With this request body, Patroni restarts Postgres only if a restart is pending. */
const pendingOnly = { restart_pending: true };

const memberOf = (target: ActionTarget): string => target.member ?? target.name;

export function patroniUnavailableReason(target: ActionTarget, { report }: StackState): string | null {
  const row = report.patroni?.members.find(({ name }) => name === memberOf(target));
  return row?.reading === 'ok' ? null : 'no answer from Patroni';
}

const pendingMembers = ({ report }: StackState): readonly string[] =>
  (report.patroni?.members ?? []).filter(({ pendingRestart }) => pendingRestart).map(({ name }) => name);

/** Restarts a member's Postgres through Patroni, which keeps the leader key meanwhile, and waits until it has recovered. */
async function restartOne(context: ActionRunContext, name: string, body: object): Promise<MemberAccess> {
  const { dependencies, log } = context;
  const connection = requirePatroniAccess(await dependencies.access(), name);
  const before = dependencies.stackState() ?? context.stackState;
  await sendPatroniChange(connection, { method: 'POST', path: '/restart', body }, restartTimeoutMs);

  const since = Date.now();
  await waitUntilReady(context, createTargetGoal(createMemberTarget('patroni', name, before)), { since, before });
  await waitUntilReady(context, createSystemGoal('patroni', isReplicationRestored), { since, before });
  log(`Postgres on ${name} restarted`);
  return connection;
}

function restartWarnings(names: readonly string[], { report }: StackState): readonly string[] {
  const warnings: string[] = [];
  const leader = report.patroni?.leader;
  if (names.includes(leader ?? ''))
    warnings.push(`${leader} is the leader: writes stop for about 2 s while Postgres restarts, without a failover.`);

  for (const { name, role } of report.patroni?.members ?? []) {
    if (names.includes(name) && role === 'sync_standby')
      warnings.push(`${name} is the sync standby: commits wait briefly until it is back or Patroni picks another.`);
  }
  return warnings;
}

export const patroniRestartActions: readonly Action[] = [
  {
    id: 'patroni.reload',
    label: 'Reload',
    description: 'Makes Patroni on this member reload its configuration file.',
    scope: 'member',
    system: 'patroni',
    danger: 'safe',
    acceptsMultiple: true,
    prompt: null,
    unavailable: patroniUnavailableReason,
    preview: async ({ targets }) =>
      createActionPreview({
        effects: ['Clients are not affected. Settings that require a restart stay pending.'],
        commands: targets.map((target) => `${formatPatroniRequest('POST', '/reload', {})}   # on ${target.name}`),
        choices: [{ id: 'go', label: 'reload' }],
      }),
    async run({ targets, dependencies, log }) {
      const access = await dependencies.access();
      for (const target of targets) {
        const connection = requirePatroniAccess(access, memberOf(target));
        const request = { method: 'POST', path: '/reload', body: {} } as const;
        const response = await sendPatroniChange(connection, request, requestTimeoutMs);
        log(`${target.name}: ${response}`);
      }
      return `configuration reload requested on ${formatTargetNames(targets)}`;
    },
  },
  {
    id: 'patroni.restart',
    label: 'Restart Postgres',
    description: 'Restarts Postgres on this member through Patroni; the container keeps running.',
    scope: 'member',
    system: 'patroni',
    danger: 'disrupts',
    acceptsMultiple: true,
    prompt: null,
    unavailable: patroniUnavailableReason,
    preview: async ({ targets, stackState }) => {
      const names = targets.map(memberOf);
      const warnings = restartWarnings(names, stackState);
      return createActionPreview({
        effects: [
          ...(warnings.length === 0 ? [`Restarting ${formatList(names)} does not interrupt writes.`] : warnings),
          `paws-top waits up to ${healthyTimeoutMs / 1_000} s for each member to be healthy.`,
        ],
        commands: sortForShutdown(targets, stackState, () => patroniLeadership).map(
          (target) => `${formatPatroniRequest('POST', '/restart', {})}   # on ${target.name}`,
        ),
        choices: [{ id: 'go', label: 'restart' }],
      });
    },
    async run(context) {
      const ordered = sortForShutdown(context.targets, context.stackState, () => patroniLeadership);
      for (const target of ordered) {
        context.signal.throwIfAborted();
        await restartOne(context, memberOf(target), {});
      }
      return `Postgres on ${formatTargetNames(ordered)} restarted`;
    },
  },
  {
    id: 'patroni.restart-pending',
    label: 'Restart pending',
    description: 'Restarts Postgres on the members with a pending restart: replicas first, the leader last.',
    scope: 'cluster',
    system: 'patroni',
    danger: 'disrupts',
    acceptsMultiple: false,
    prompt: null,
    unavailable: (_target, state) => (pendingMembers(state).length > 0 ? null : 'no restart is pending'),
    preview: async ({ stackState }) => {
      const names = pendingMembers(stackState);
      return createActionPreview({
        effects: [`A restart is pending on ${formatList(names)}.`, ...restartWarnings(names, stackState)],
        commands: orderedPending(stackState).map(
          (name) => `${formatPatroniRequest('POST', '/restart', pendingOnly)}   # on ${name}`,
        ),
        choices: [{ id: 'go', label: 'restart' }],
      });
    },
    run: restartPending,
  },
];

function orderedPending(state: StackState): readonly string[] {
  const targets = pendingMembers(state).map((name) => createMemberTarget('patroni', name, state));
  return sortForShutdown(targets, state, () => patroniLeadership).map(memberOf);
}

/**
 * Restarts the members with a pending restart, replicas first. Some settings, such as max_connections, must not be
 * lower on a standby than on the leader. If such a setting was lowered, a replica's restart stays pending until the
 * leader has restarted. In that case the leader is restarted next, and the replicas after it.
 */
async function restartPending(context: ActionRunContext): Promise<string> {
  const { dependencies, stackState, signal } = context;
  const done: string[] = [];
  let waiting = orderedPending(dependencies.stackState() ?? stackState);
  // The limit allows for each member to be restarted twice.
  for (let attemptsLeft = 2 * waiting.length + 1; waiting.length > 0; attemptsLeft -= 1) {
    const pending = `a restart is still pending on ${formatList(waiting)}`;
    if (signal.aborted) throw new StackError('precondition.interrupted', `interrupted: ${pending}`);
    if (attemptsLeft === 0) throw new StackError('rejected.restart-pending', `${pending} after restarting`);

    const [name = ''] = waiting;
    const connection = await restartOne(context, name, pendingOnly);
    // `pollUntil` returns the first answer, true or false. It is used to retry a request that fails or times out.
    const isStillPending = await pollUntil(
      async () => (await fetchPatroniJson(connection, '/patroni')).pending_restart === true,
      { intervalMs: 300, timeoutMs: healthyTimeoutMs, what: `${name} reports whether a restart is still pending` },
    );
    if (!isStillPending) done.push(name);

    // If the restart is still pending, reverse the queue so that the leader, its last entry, comes next.
    const rest = waiting.slice(1);
    waiting = isStillPending ? [...rest.toReversed(), name] : rest;
  }
  return `Postgres on ${formatList(done)} restarted; no restart is pending any more`;
}
