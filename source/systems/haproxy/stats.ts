import type { BackendRole } from './health-checks.ts';

export type HaproxyServer = {
  readonly name: string;
  readonly address: string | null;
  /** `UP`, `DOWN`, `MAINT`, `DRAIN`, `NOLB`, `no check`, or a transitional state such as `UP 1/3`. */
  readonly status: string;
  readonly sessions: number;
  /** The server's maxconn; absent if it has none. */
  readonly maxSessions?: number;
  /** A backup server gets traffic only when no other server is available. */
  readonly backup: boolean;
  /** The result of the last health check, such as `L7STS 503`; null if the server is not checked. */
  readonly check: string | null;
  /** paws-top drained the server. `status` does not show this while the server is DOWN. */
  readonly isDrained?: true;
  /** The configuration starts the server in maintenance (`disabled`). */
  readonly isSpare?: true;
};

export type HaproxyBackend = {
  readonly name: string;
  /** Which servers pass the health check: the primary (`writes`) or replicas (`reads`); null if both or unknown. */
  readonly wants: BackendRole;
  readonly sessions: number;
  readonly queued: number;
  readonly servers: readonly HaproxyServer[];
  /** Maximum time until a server that passes its checks gets traffic; null if the configuration is unknown. */
  readonly inAfterMs: number | null;
  /** The backend only runs health checks: no connection is routed to it. */
  readonly isCheckOnly?: true;
  /** Other backends that the same listening ports can route to, depending on which servers are up. */
  readonly alternatives?: readonly string[];
};

export type HaproxyStatus = {
  /** The backends that have servers. */
  readonly routes: readonly HaproxyBackend[];
  readonly frontends: readonly Readonly<{ name: string; sessions: number; maxSessions: number }>[];
};

/** Whether the server can take traffic: it is `UP` (even with some failed checks) or has no health check. */
export const canReceiveTraffic = ({ status }: HaproxyServer): boolean => /^(UP|no check)/.test(status);

/** Returns the servers that get new sessions. A backup is used only if no other server is up. */
export function listActiveServers({ servers }: HaproxyBackend): readonly HaproxyServer[] {
  const up = servers.filter(canReceiveTraffic);
  const regular = up.filter(({ backup }) => !backup);
  return regular.length > 0 ? regular : up.slice(0, 1);
}

/** Whether clients depend on a backend now. They do not if its servers are down and an alternative with its role is up. */
export function isBackendInUse(backend: HaproxyBackend, all: readonly HaproxyBackend[]): boolean {
  const { isCheckOnly, alternatives = [], wants, servers } = backend;
  if (isCheckOnly) return false;
  if (servers.some(canReceiveTraffic)) return true;

  const serving = all.filter((other) => alternatives.includes(other.name) && other.servers.some(canReceiveTraffic));
  return !serving.some((other) => wants === null || other.wants === wants);
}

/** A server state that an operator can set, named after the stats page's form action (HAProxy src/stats-html.c). */
export type AdminState = 'drain' | 'maint' | 'ready';

/** Returns the state set by an operator. `MAINT (resolution)`, `MAINT (via …)` and `DRAIN (agent)` count as `ready`. */
export function adminStateOf({ status, isDrained }: HaproxyServer): AdminState {
  if (status === 'MAINT') return 'maint';
  return isDrained || /^DRAIN(?! \(agent)/.test(status) ? 'drain' : 'ready';
}

/** Whether `status` has a value that takes precedence over the state that an operator has set (src/stats-proxy.c). */
export const isAdminStateHidden = ({ status }: HaproxyServer): boolean => /^(DOWN|NOLB|MAINT \()/.test(status);
