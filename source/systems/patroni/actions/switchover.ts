import { ignoreError } from '../../../base/debug.ts';
import { StackError } from '../../../base/errors.ts';
import { findMemberByAddress } from '../../../base/members.ts';
import { waitUntil } from '../../../base/wait.ts';
import type { MemberAccess } from '../../../model/access.ts';
import { findPatroniNameInCluster, parsePatroniCluster, parsePatroniStatus } from '../probes/probe.ts';
import { isSyncRole } from '../rows.ts';
import type { PatroniProbeResult } from '../types.ts';
import { patroniRejectionError, withPatroniClient } from './rest.ts';

/** Patroni waits up to 2 × max(10, loop_wait) s for the result before it responds (patroni/api.py, poll_failover_result). */
const requestTimeoutMs = 30_000;
const statusTimeoutMs = 1_500;
/** How long to keep checking after Patroni responds "status unknown", because the switchover may still complete. */
const lateResultTimeoutMs = 10_000;

type SwitchoverRequest = {
  readonly access: readonly MemberAccess[];
  readonly leader: string;
  /** The member to promote. If null, the sync standby is promoted or, with asynchronous replication, Patroni chooses. */
  readonly candidate: string | null;
};

/**
 * Requests a switchover and resolves with Patroni's message when it is done. In synchronous mode Patroni accepts only
 * the sync standby. @throws StackError `rejected`, `unauthorized` or `timeout`, with Patroni's message
 */
export async function requestPatroniSwitchover({ access, leader, candidate }: SwitchoverRequest): Promise<string> {
  const nodes = await fetchNodeStatuses(access);
  const from = findPatroniName(nodes, leader);
  const to = candidate === null ? findSyncStandby(nodes) : findPatroniName(nodes, candidate);
  const body = { leader: from, ...(to === null ? {} : { candidate: to }) };
  return sendLeaderChange(nodes, leader, '/switchover', body, (name) => name !== from);
}

/**
 * Requests a switchover and retries once if Patroni abandons it. That happens when the candidate responds too late to
 * the leader's status check (patroni/ha.py, is_failover_possible).
 */
export async function switchOverWithRetry(request: SwitchoverRequest, log: (text: string) => void): Promise<string> {
  try {
    return await requestPatroniSwitchover(request);
  } catch (error) {
    if (!(error instanceof StackError) || !/HTTP 503, Switchover failed/.test(error.message)) throw error;
    log('Patroni abandoned the switchover; retrying');
    return requestPatroniSwitchover(request);
  }
}

/**
 * Asks Patroni to promote the candidate, even if there is no leader. If the leader is healthy, Patroni accepts only
 * a candidate that it would accept for a switchover. @throws StackError like `requestPatroniSwitchover`
 */
export async function requestPatroniFailover({
  access,
  candidate,
}: {
  access: readonly MemberAccess[];
  candidate: string;
}) {
  const nodes = await fetchNodeStatuses(access);
  const leader = nodes.find(({ status }) => status !== null && isLeader(status));
  const recipient = leader?.access.member.name ?? candidate;
  const from = leader?.status?.name;
  const to = findPatroniName(nodes, candidate);
  // A leader that did not answer may still lead, so only the candidate is then known to be new.
  const isNewLeader = (name: string): boolean => (from ? name !== from : name === to);
  return sendLeaderChange(nodes, recipient, '/failover', { candidate: to }, isNewLeader);
}

type PatroniNodeStatus = { readonly access: MemberAccess; readonly status: PatroniProbeResult | null };

/** Fetches each member's status and its view of the cluster. `status` is null for a member that does not answer. */
function fetchNodeStatuses(access: readonly MemberAccess[]): Promise<readonly PatroniNodeStatus[]> {
  const members = access.filter(({ member, endpoint }) => member.system === 'patroni' && endpoint !== null);
  return Promise.all(
    members.map(async (memberAccess) => ({
      access: memberAccess,
      status: await fetchNodeStatus(memberAccess).catch(ignoreError("read Patroni's status", null)),
    })),
  );
}

function fetchNodeStatus(access: MemberAccess): Promise<PatroniProbeResult> {
  return withPatroniClient(access, statusTimeoutMs, async (client) => {
    const [statusResponse, view] = await Promise.all([client.get('/patroni'), client.get('/cluster')]);
    const status = parsePatroniStatus(statusResponse.body);
    const cluster = parsePatroniCluster(view.body);
    return { ...status, name: status.name || findPatroniNameInCluster(view.body, access.member), cluster };
  });
}

const isLeader = ({ role }: PatroniProbeResult): boolean =>
  role === 'primary' || role === 'master' || role === 'standby_leader';

/** Returns Patroni's name for a member, which may differ from the container's name. */
function findPatroniName(nodes: readonly PatroniNodeStatus[], name: string): string {
  const node = nodes.find(({ access }) => access.member.name === name);
  if (node === undefined) return name;
  if (node.status?.name) return node.status.name;

  const rows = nodes.flatMap(({ status }) => status?.cluster?.members ?? []);
  return rows.find((row) => findMemberByAddress([node.access.member], row.name) !== null)?.name ?? name;
}

function findSyncStandby(nodes: readonly PatroniNodeStatus[]): string | null {
  const rows = nodes.flatMap(({ status }) => status?.cluster?.members ?? []);
  return rows.find(({ role }) => isSyncRole(role))?.name ?? null;
}

/** Sends a switchover or failover once: to `recipient` if it answered the status request, or else to a member that did. */
async function sendLeaderChange(
  nodes: readonly PatroniNodeStatus[],
  recipient: string,
  path: string,
  body: object,
  isNewLeader: (name: string) => boolean,
): Promise<string> {
  const answering = nodes.filter(({ status }) => status !== null);
  const node = answering.find(({ access }) => access.member.name === recipient) ?? answering[0];
  if (node === undefined) throw new StackError('unreachable.no-member', 'no Patroni member answers');

  const { status, text } = await withPatroniClient(node.access, requestTimeoutMs, (client) =>
    client.postForText(path, body),
  );
  if (status === 200) return text.trim();

  const isResultUnknown = status === 503 && /unknown/.test(text);
  if (isResultUnknown && (await waitForLeaderChange(node.access, isNewLeader))) return text.trim();
  throw patroniRejectionError(node.access, { status, text });
}

/** Polls the member's view of the cluster. Returns true if a new leader appears before the timeout. */
function waitForLeaderChange(access: MemberAccess, isNewLeader: (name: string) => boolean): Promise<boolean> {
  const hasNewLeader = async (): Promise<boolean> => {
    const [node] = await fetchNodeStatuses([access]);
    const leader = node?.status?.cluster?.members.find(({ role }) => role === 'leader' || role === 'standby_leader');
    return leader !== undefined && isNewLeader(leader.name);
  };
  return waitUntil(hasNewLeader, { intervalMs: 500, timeoutMs: lateResultTimeoutMs });
}
