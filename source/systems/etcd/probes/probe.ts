import { StackError } from '../../../base/errors.ts';
import { recordOrEmpty } from '../../../base/fields.ts';
import { nullOnFailureOrTimeout } from '../../../base/timeout.ts';
import type { MemberAccess } from '../../../model/access.ts';
import { createPersistentProbe, formatMemberWithAddress, type Probe, timeRequest } from '../../clients/connection.ts';
import { parseLoginAnswer, toGatewayError } from '../../clients/etcd-api/gateway.ts';
import { type HttpJsonResponse, openMemberHttpClient } from '../../clients/http.ts';
import { httpReaders } from '../../clients/http-reader.ts';
import type { EtcdPeer, EtcdProbeResult } from '../types.ts';
import { memberListRefreshMs, memberListTimeoutMs, parseEtcdMemberList, parseEtcdStatus } from './responses.ts';

/**
 * Polls a member's status, and its member list every 5 s. Both are local reads that work without a quorum, unlike the
 * alarm API, so alarms come from the status. The JSON gateway (on by default) needs half the CPU time of gRPC and 18 MB
 * less memory; gRPC is used if the gateway is disabled, for TLS, and if the status needs a login.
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
        if (!usesGateway || !needsGrpc(error, access)) throw error;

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

function needsGrpc(error: unknown, { credentials }: MemberAccess): boolean {
  if (!(error instanceof StackError)) return false;
  // With a separate HTTP port (`--listen-client-http-urls`), etcd serves only gRPC on this port.
  if (error.code === 'rejected.no-gateway' || error.kind === 'garbage') return true;
  return error.code === 'unauthorized.no-password' && credentials.password !== null;
}

function openGatewayProbe(access: MemberAccess, timeoutMs: number): Probe<EtcdProbeResult> {
  const subject = formatMemberWithAddress(access.member.name, access.endpoint);
  let roster: readonly EtcdPeer[] | null = null;
  let memberListFetchedAt = Number.NEGATIVE_INFINITY;
  let isLoginChecked = false;

  return createPersistentProbe({
    subject,
    endpoint: access.endpoint,
    timeoutMs,
    open: (endpoint) => openMemberHttpClient(endpoint, false, subject),
    reader: httpReaders.create(access, timeoutMs),
    async query(client, hints, startedAt) {
      const { status, body } = await timeRequest(hints, () => client.post('/v3/maintenance/status', {}));
      const result = parseStatusAnswer({ status, body }, subject);
      if (hints?.isThorough) {
        memberListFetchedAt = Number.NEGATIVE_INFINITY;
        isLoginChecked = false;
      }
      if (performance.now() - memberListFetchedAt > memberListRefreshMs) {
        const remainingMs = Math.floor(memberListTimeoutMs(timeoutMs, startedAt));
        const list = nullOnFailureOrTimeout(
          (signal) => timeRequest(hints, () => client.post('/v3/cluster/member/list', { linearizable: false }, signal)),
          remainingMs,
        );
        // The poll needs no login, but reports a wrong password. Only a cluster with a quorum can check one.
        const checksLogin = !isLoginChecked && result.leaderId !== null;
        const login = checksLogin
          ? nullOnFailureOrTimeout((signal) => logIn(client, access, body, signal), remainingMs)
          : null;
        const [answer, loginAnswer] = await Promise.all([list, login]);
        if (loginAnswer !== null) isLoginChecked = isLoginAccepted(loginAnswer, subject);
        if (answer !== null) roster = answer.status === 200 ? parseEtcdMemberList(answer.body) : null;
        memberListFetchedAt = performance.now();
      }
      return { ...result, roster };
    },
  });
}

/** @throws StackError */
function parseStatusAnswer(
  { status, body }: Pick<HttpJsonResponse, 'status' | 'body'>,
  subject: string,
): EtcdProbeResult {
  if (status === 404) throw new StackError('rejected.no-gateway', `${subject} has no JSON gateway`);
  if (status !== 200) throw toGatewayError(body, subject);
  return parseEtcdStatus(body, subject);
}

const pendingLogins = new Map<string, Promise<HttpJsonResponse>>();

/**
 * Returns null if there is no login to check. The members of a cluster share a request that is under way: etcd replicates
 * its users, so each would run bcrypt for tens of milliseconds to give the same answer (etcd server/auth/store.go).
 */
async function logIn(
  client: ReturnType<typeof openMemberHttpClient>,
  { credentials: { username, password } }: MemberAccess,
  status: unknown,
  signal: AbortSignal,
): Promise<HttpJsonResponse | null> {
  if (username === null || password === null) return null;
  const { header, leader } = recordOrEmpty(status);
  const key = JSON.stringify([recordOrEmpty(header).cluster_id, leader, username, password]);
  const send = () => client.post('/v3/auth/authenticate', { name: username, password }, signal);
  const login = pendingLogins.get(key) ?? send().finally(() => pendingLogins.delete(key));
  pendingLogins.set(key, login);
  return login;
}

/** Returns false if etcd could not decide, as during an election. @throws StackError `unauthorized` */
function isLoginAccepted(answer: HttpJsonResponse, subject: string): boolean {
  try {
    parseLoginAnswer(answer, subject);
    return true;
  } catch (error) {
    if (error instanceof StackError && error.kind !== 'unauthorized') return false;
    throw error;
  }
}
