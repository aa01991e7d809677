/**
 * Opens the connection for monitoring. It prefers to log in as the superuser through the Unix socket (peer
 * authentication), because that role sees the most. Test writes and client probes use the ordinary login.
 */
import type { MemberAccess } from '../../../model/access.ts';
import type { Endpoint } from '../../../platform/platform.ts';
import { openPostgresClient, type PostgresClient } from '../client.ts';

type Login = Parameters<typeof openPostgresClient>[1];
/** `peerDatabase` replaces `postgres` as the database. A caller that sets it must use a safe search_path in its queries. */
export type PeerAccess = Pick<MemberAccess, 'peerEndpoint'> & {
  readonly peerDatabase?: string;
  /** A built-in database to try first, while a user drops, renames or copies the usual one (probes/make-way.ts). */
  readonly detour?: string | undefined;
};

/** A session with the ordinary login is replaced after this long, because the peer login's failure may have been temporary. */
const retryPeerAfterMs = 30_000;

/** Connects as `postgres` through `peerEndpoint`. Without that, or if it fails, connects to `endpoint` with `login`. */
export function openMonitoringClient(
  endpoint: Endpoint,
  login: Login,
  { peerEndpoint, peerDatabase = 'postgres', detour }: PeerAccess,
  onShutdown?: () => void,
): PostgresClient {
  if (peerEndpoint === undefined && detour === undefined) return openPostgresClient(endpoint, login, onShutdown);

  // The default database is `postgres`: in an application's database, the owner could shadow a function and have the
  // superuser run it (CVE-2018-1058).
  const peerLogin = { credentials: { username: 'postgres', password: null }, database: peerDatabase };
  const preferred: Login =
    peerEndpoint === undefined ? login : { ...peerLogin, server: endpoint, ...(login.isLogged && { isLogged: true }) };
  let client = openPostgresClient(
    peerEndpoint ?? endpoint,
    { ...preferred, database: detour ?? preferred.database },
    onShutdown,
  );
  // `client` is replaced if the preferred login fails. `loggingIn` resolves with the one that has logged in.
  let loggingIn: Promise<PostgresClient> | null = null;
  let expiresAt = Number.POSITIVE_INFINITY;
  let isClosed = false;

  async function logIn(): Promise<PostgresClient> {
    try {
      await client.ready();
    } catch (error) {
      if (isClosed) throw error;
      client.close();
      client = openPostgresClient(endpoint, login, onShutdown);
      expiresAt = performance.now() + retryPeerAfterMs;
      await client.ready();
    }
    return client;
  }

  function ready(): Promise<PostgresClient> {
    loggingIn ??= logIn();
    return loggingIn;
  }

  function whenReady(use: (connected: PostgresClient) => void): void {
    void ready().then(use, () => {}); // a query reports the failed login
  }

  return {
    get target() {
      return client.target;
    },
    ready,
    query: async (statement, values) => (await ready()).query(statement, values),
    isPooled: async () => (await ready()).isPooled(),
    isEncrypted: () => client.isEncrypted?.() ?? false,
    onWarning: (listener) => whenReady((connected) => connected.onWarning(listener)),
    onEnd: (listener) => whenReady((connected) => connected.onEnd(listener)),
    isDead: () => performance.now() > expiresAt || (client.isDead?.() ?? false),
    close() {
      isClosed = true;
      client.close();
    },
  };
}
