import type { CodeRows } from './row.ts';

/** The codes of the findings of HAProxy. */
export const haproxyCodes = {
  'haproxy.stale-address': {
    levels: ['degraded'],
    meaning:
      "HAProxy cannot reach a healthy server. It resolved the server's name before the server started, so it may have an old address.",
    fix: 'Reload HAProxy, and add `resolvers`.',
    kind: 'stale',
    traits: ['hinders-clients'],
  },
  'haproxy.check-rejected': {
    levels: ['degraded', 'down'],
    meaning: 'Redis rejects the health check, which sends no password or a wrong one.',
    fix: 'Send `AUTH` after `tcp-check connect`.',
  },
  'haproxy.check-mismatch': {
    levels: ['degraded', 'down'],
    meaning: 'The health check asks a working server on the wrong port, or disagrees with it about TLS.',
    fix: 'Correct `port` or `check-ssl` on the server lines.',
  },
  'haproxy.no-server': {
    levels: ['degraded', 'down'],
    meaning: 'No server in the backend passes its health check. The level is degraded for a read backend.',
    fix: 'Check the databases behind HAProxy.',
    kind: 'unrouted',
    traits: ['normal-at-start', 'hinders-clients'],
  },
  'haproxy.all-servers-disabled': {
    levels: ['degraded', 'down'],
    meaning: 'Every server in the backend is drained or in maintenance. The level is degraded for a read backend.',
    fix: 'Use the action "Enable server".',
    traits: ['hinders-clients'],
    action: 'haproxy.ready',
  },
  'haproxy.server-drained': {
    also: ['haproxy.server-in-maintenance'],
    levels: ['degraded'],
    meaning: 'A server is drained or in maintenance, and gets no new sessions, even after a failover to it.',
    fix: 'Use "Enable server".',
    traits: ['acceptable', 'lasting'],
    action: 'haproxy.ready',
  },
  'haproxy.writes-miss-leader': {
    levels: ['degraded'],
    meaning: 'The write backend routes to other members, not to the leader.',
    fix: "This is normal for a few seconds after a failover; otherwise check the backend's health check.",
    kind: 'clients',
    traits: ['hinders-clients'],
  },
  'haproxy.writes-to-replica': {
    levels: ['degraded'],
    meaning: 'The write backend routes to replicas as well as to the leader.',
    fix: 'Make sure that only the leader passes its health check.',
    traits: ['hinders-clients'],
  },
  'haproxy.stale-sessions': {
    levels: ['degraded'],
    meaning: 'Sessions of the write backend are still open to a member that is not the leader.',
    fix: 'Reconnect the clients, or set `on-marked-down shutdown-sessions`.',
    traits: ['hinders-clients'],
  },
  'haproxy.slow-check': {
    levels: [],
    meaning: "HAProxy's health checks add to the downtime of every failover.",
    traits: ['acceptable'],
  },
} as const satisfies CodeRows;
