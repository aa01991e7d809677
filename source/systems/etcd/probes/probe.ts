import { StackError } from '../../../base/errors.ts';
import { nullOnFailureOrTimeout } from '../../../base/timeout.ts';
import type { MemberAccess } from '../../../model/access.ts';
import {
  createPersistentProbe,
  formatMemberWithAddress,
  type PollHints,
  type Probe,
  refreshIntervalMs,
  timeRequest,
} from '../../clients/connection.ts';
import { etcdTokens, isTokenRejected, parseLoginAnswer, toGatewayError } from '../../clients/etcd-api/gateway.ts';
import { type HttpJsonResponse, type MemberHttpClient, openMemberHttpClient } from '../../clients/http.ts';
import { httpReaders } from '../../clients/http-reader.ts';
import type { EtcdPeer, EtcdProbeResult } from '../types.ts';
import { createPublicStatusReader, readPublicRaftStatus } from './public-status.ts';
import { memberListRefreshMs, memberListTimeoutMs, parseEtcdMemberList, parseEtcdStatus } from './responses.ts';

/**
 * Polls a member's status, and its member list every 5 s. Both are local reads that work without a quorum, unlike the
 * alarm API, so alarms come from the status. The JSON gateway (on by default) needs half the CPU time of gRPC and 18 MB
 * less memory; gRPC is used if the gateway is disabled, for TLS, and if the user may not read the status.
 */
export function openEtcdProbe(access: MemberAccess, timeoutMs: number): Probe<EtcdProbeResult> {
  let usesGateway = !access.tls;
  let probe: Probe<EtcdProbeResult> | null = usesGateway ? openGatewayProbe(access, timeoutMs) : null;
  let isClosed = false;

  const openGrpcProbe = async (): Promise<Probe<EtcdProbeResult>> => {
    const { openEtcdGrpcProbe } = await import('./client.ts');
    const opened = openEtcdGrpcProbe(access, timeoutMs);
    if (isClosed) opened.close();
    return opened;
  };
  return {
    async query(hints) {
      probe ??= await openGrpcProbe();
      try {
        return await probe.query(hints);
      } catch (error) {
        if (!usesGateway || !needsGrpc(error)) throw error;

        usesGateway = false;
        probe.close();
        probe = await openGrpcProbe();
        return probe.query(hints);
      }
    },
    close() {
      isClosed = true;
      probe?.close();
    },
  };
}

function needsGrpc(error: unknown): boolean {
  if (!(error instanceof StackError)) return false;
  // With a separate HTTP port (`--listen-client-http-urls`), etcd serves only gRPC on this port.
  return error.code === 'rejected.no-gateway' || error.kind === 'garbage' || error.code === 'rejected.forbidden';
}

function openGatewayProbe(access: MemberAccess, timeoutMs: number): Probe<EtcdProbeResult> {
  const subject = formatMemberWithAddress(access.member.name, access.endpoint);
  let roster: readonly EtcdPeer[] | null = null;
  let memberListFetchedAt = Number.NEGATIVE_INFINITY;
  let isLoginChecked = false;

  /** Returns false if etcd could not decide in time. @throws StackError `unauthorized` */
  async function checkLogin(client: MemberHttpClient, leader: Leader, startedAt: number): Promise<boolean> {
    const remainingMs = Math.floor(memberListTimeoutMs(timeoutMs, startedAt));
    const answer = await nullOnFailureOrTimeout((signal) => logIn(client, access, leader, signal), remainingMs);
    isLoginChecked = answer !== null && storeToken(access, answer, subject);
    return isLoginChecked;
  }

  /** Since 3.5.28, the status needs a login. Without a quorum none is possible, so what the member publishes is read. */
  async function readStatus(client: MemberHttpClient, hints: PollHints | undefined, startedAt: number) {
    const request = async () =>
      parseStatusAnswer(await timeRequest(hints, () => client.post('/v3/maintenance/status', {})), subject);
    try {
      return await request();
    } catch (error) {
      if (access.credentials.password === null || !isTokenRejected(error)) throw error;
    }

    etcdTokens.delete(access);
    memberListFetchedAt = Number.NEGATIVE_INFINITY;
    const raft = await readPublicRaftStatus(client);
    const mayHaveLeader = raft.leaderId !== null || raft.memberId === '';
    if (mayHaveLeader && (await checkLogin(client, raft, startedAt))) return request();
    return createPublicStatusReader(client, subject)(hints);
  }

  return createPersistentProbe({
    subject,
    endpoint: access.endpoint,
    timeoutMs,
    open: (endpoint) => openMemberHttpClient(endpoint, false, subject, () => etcdTokens.get(access) ?? null),
    reader: httpReaders.create(access, timeoutMs),
    async query(client, hints, startedAt) {
      if (hints?.isThorough) {
        memberListFetchedAt = Number.NEGATIVE_INFINITY;
        isLoginChecked = false;
      }
      const result = await readStatus(client, hints, startedAt);
      if (performance.now() - memberListFetchedAt > refreshIntervalMs(memberListRefreshMs, hints)) {
        const list = nullOnFailureOrTimeout(
          (signal) => timeRequest(hints, () => client.post('/v3/cluster/member/list', { linearizable: false }, signal)),
          Math.floor(memberListTimeoutMs(timeoutMs, startedAt)),
        );
        // A poll that needed no login still reports a wrong password. Only a cluster with a quorum can check one.
        const checksLogin = !isLoginChecked && result.leaderId !== null;
        const [answer] = await Promise.all([list, checksLogin && checkLogin(client, result, startedAt)]);
        if (answer !== null) roster = answer.status === 200 ? parseEtcdMemberList(answer.body) : null;
        memberListFetchedAt = performance.now();
      }
      return { ...result, roster };
    },
  });
}

/** @throws StackError */
function parseStatusAnswer({ status, body }: HttpJsonResponse, subject: string): EtcdProbeResult {
  if (status === 404) throw new StackError('rejected.no-gateway', `${subject} has no JSON gateway`);
  if (status !== 200) throw toGatewayError(body, subject);
  return parseEtcdStatus(body, subject);
}

type Leader = Pick<EtcdProbeResult, 'clusterId' | 'leaderId'>;

const pendingLogins = new Map<string, Promise<HttpJsonResponse>>();

/**
 * Returns null if there is no login to check. The members of a cluster share a request that is under way: etcd replicates
 * its users, so each would run bcrypt for tens of milliseconds to give the same answer (etcd server/auth/store.go).
 */
async function logIn(
  client: MemberHttpClient,
  { credentials: { username, password } }: MemberAccess,
  { clusterId, leaderId }: Leader,
  signal: AbortSignal,
): Promise<HttpJsonResponse | null> {
  if (username === null || password === null) return null;
  const send = () => client.post('/v3/auth/authenticate', { name: username, password }, signal);
  if (leaderId === null) return send();

  const key = JSON.stringify([clusterId, leaderId, username, password]);
  const login = pendingLogins.get(key) ?? send().finally(() => pendingLogins.delete(key));
  pendingLogins.set(key, login);
  return login;
}

/** Returns false if etcd could not decide, as during an election. @throws StackError `unauthorized` */
function storeToken(access: MemberAccess, answer: HttpJsonResponse, subject: string): boolean {
  try {
    etcdTokens.set(access, parseLoginAnswer(answer, subject));
    return true;
  } catch (error) {
    if (error instanceof StackError && error.kind !== 'unauthorized') return false;
    throw error;
  }
}
