/** What must have happened to the first members of a Patroni cluster before the others may start. */
import { fallbackOnStackError } from '../../../base/errors.ts';
import { formatList } from '../../../base/format.ts';
import { shell } from '../../../base/quoting.ts';
import type { StackState } from '../../../model/view.ts';
import type { StartContext, StartTask, StoredMember } from '../../contract/actions/start-order.ts';
import { createStartTask } from '../../contract/actions/start-task.ts';
import { sendPatroniChange } from '../actions/rest.ts';
import type { PatroniProbeResult } from '../types.ts';

type Members = readonly StoredMember[];

const requestTimeoutMs = 5_000;
const leaderRoles = ['primary', 'master', 'standby_leader'];

const listStatuses = (members: Members, state: StackState | null): readonly PatroniProbeResult[] =>
  (state?.snapshot.patroni ?? [])
    .filter(({ container, reading }) => reading.status === 'ok' && members.some((one) => one.container === container))
    .map(({ reading }) => reading.value)
    .filter((status) => status != null);

const isRunning = ({ state }: PatroniProbeResult): boolean => state === 'running' || state === 'streaming';
const isLeading = (status: PatroniProbeResult): boolean =>
  isRunning(status) && leaderRoles.includes(status.role) && !status.clusterUnlocked;

/** `isDone` gets the statuses of those members that answer, and is called until it returns true. */
function createTask(
  what: string,
  members: Members,
  isDone: (statuses: readonly PatroniProbeResult[], context: StartContext) => boolean | Promise<boolean>,
): StartTask {
  async function findObstacle(context: StartContext): Promise<string | null> {
    const statuses = listStatuses(members, context.dependencies.stackState());
    if (await isDone(statuses, context)) return null;
    return statuses.map(({ name, state }) => `${name} is ${state}`).join(', ') || 'Patroni does not answer';
  }
  const logs = shell`paws-top logs ${members.map(({ name }) => name)}`;
  return createStartTask({ what, findObstacle, fix: `look for the cause with ${logs}` });
}

const formatAlternatives = (members: Members): string => members.map(({ name }) => name).join(' or ');

/** In maintenance mode, Patroni starts no server and holds no election, so there is nothing to wait for. */
export const waitForLeader = (members: Members): StartTask =>
  createTask(`${formatAlternatives(members)} leads Patroni`, members, (statuses) =>
    statuses.some((status) => isLeading(status) || status.paused),
  );

/**
 * A candidate gives way to a running member that has more WAL (patroni/ha.py, _is_healthiest_node). That member need not
 * lead, and in synchronous mode it may not be allowed to.
 */
export const waitForServer = (members: Members): StartTask =>
  createTask(`${formatAlternatives(members)} runs PostgreSQL`, members, (statuses) =>
    statuses.some((status) => isRunning(status) || status.paused),
  );

/** Tells the included stack's start script not to wait any longer (compose/patroni/wait_for_turn.py). */
async function sendGoAhead({ container, startup }: StoredMember, { dependencies }: StartContext): Promise<void> {
  if (!startup.origin.isShipped) return;
  await dependencies.platform.control?.command(container, ['touch', '/tmp/go-ahead']).catch(fallbackOnStackError(null));
}

/** Returns whether Patroni has accepted the request. */
async function post(
  { container }: StoredMember,
  path: string,
  body: object,
  { dependencies }: StartContext,
): Promise<boolean> {
  const access = (await dependencies.access()).find(({ member }) => member.container === container);
  if (access === undefined) return false;
  const request = sendPatroniChange(access, { method: 'POST', path, body }, requestTimeoutMs);
  return (await request.catch(fallbackOnStackError(null))) !== null;
}

/** Only a manual failover promotes a member that lags, or that is no synchronous standby (Patroni's manual, "Failover"). */
export const promoteChosen = (member: StoredMember): StartTask =>
  createTask(`${member.name} leads Patroni`, [member], async ([status], context) => {
    if (status === undefined) await sendGoAhead(member, context);
    else if (isRunning(status) && status.clusterUnlocked)
      await post(member, '/failover', { candidate: status.name }, context);
    return status !== undefined && isLeading(status);
  });

/**
 * Makes members copy the chosen one anew. Patroni repairs no damaged member, and rewinds none whose timeline has the same
 * number as the leader's, which a promotion without it may reuse (patroni/postgresql/rewind.py, _check_timeline_and_lsn).
 */
export function overwriteMembers(members: Members): StartTask {
  const names = formatList(members.map(({ name }) => name));
  const pending = new Set(members);
  return createTask(`Patroni reinitialises ${names}`, members, async (_, context) => {
    for (const member of pending) {
      const [status] = listStatuses([member], context.dependencies.stackState());
      if (status === undefined) await sendGoAhead(member, context);
      else if (await post(member, '/reinitialize', { force: true }, context)) pending.delete(member);
    }
    return pending.size === 0;
  });
}
