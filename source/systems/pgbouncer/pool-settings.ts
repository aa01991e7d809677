import { formatDuration, plural } from '../../base/format.ts';
import { createFinding } from '../contract/diagnosis/check.ts';
import type { Rule } from '../contract/diagnosis/rule.ts';
import { postgresServersIn } from '../postgres/index.ts';

const docs = 'https://www.pgbouncer.org/config.html';

/** PostgreSQL's default for superuser_reserved_connections. */
const reservedConnections = 3;

/** A switchover takes less than this, so a longer reconnect delay would cause most of the downtime. */
const maxReconnectMs = 5_000;

export const poolRules: readonly Rule<'pgbouncer'>[] = [
  {
    when: 'doctor',
    id: 'pgbouncer.pool-size',
    what: 'the pool sizes fit within max_connections',
    why: 'If the pools open more connections than the database allows, clients wait and then get errors.',
    fix: 'Lower default_pool_size or set max_db_connections, or raise max_connections, on any standbys first.',
    source: `${docs}#default_pool_size`,
    find({ members, snapshot }) {
      const [maxConnections] = postgresServersIn(snapshot)
        .map(({ reading }) => reading.value?.maxConnections)
        .filter((limit) => limit != null);
      if (maxConnections === undefined) return [];

      return members.flatMap(({ name: member, status }) => {
        const { databases = [], pools = [] } = status ?? {};
        let totalPoolSize = 0;
        for (const database of databases) {
          // There is one pool per user and database.
          const poolCount = pools.filter((pool) => pool.database === database.name).length;
          totalPoolSize += Math.min(poolCount * database.poolSize, database.maxConnections ?? Number.POSITIVE_INFINITY);
        }

        if (totalPoolSize <= maxConnections - reservedConnections) return [];
        const text = `${plural(pools.length, 'pool')} can open up to ${totalPoolSize} connections, but the database allows only ${maxConnections}, of which ${reservedConnections} are reserved for superusers`;
        return [createFinding('pgbouncer.pool-size', 'warning', member, text, 'SHOW POOLS and SHOW DATABASES')];
      });
    },
  },
  {
    when: 'doctor',
    id: 'pgbouncer.slow-reconnect',
    what: 'pools reconnect soon after a failover',
    why: 'A pool opens one connection at a time, so one attempt that hangs or fails during a failover blocks all its clients.',
    fix: 'Set server_connect_timeout = 3 and server_login_retry = 1 in pgbouncer.ini, then run RELOAD.',
    source: `${docs}#server_connect_timeout; tested with PgBouncer 1.24 in front of HAProxy 3.0`,
    find({ members, report: { patroni, postgres } }) {
      if (patroni == null && !postgres?.hasAutomaticFailover) return [];
      return members.flatMap(({ name: member, status }) => {
        const reconnect = status?.reconnect;
        if (reconnect === undefined) return [];

        // A value of 0 disables the timeout (src/janitor.c, pool_server_maint).
        const slow = Object.entries({
          server_connect_timeout: reconnect.connectTimeoutMs || Number.POSITIVE_INFINITY,
          server_login_retry: reconnect.loginRetryMs,
        }).filter(([, ms]) => ms > maxReconnectMs);
        if (slow.length === 0) return [];

        const values = slow.map(([name, ms]) => `${name} is ${Number.isFinite(ms) ? formatDuration(ms) : 'disabled'}`);
        const text = `${values.join(' and ')}, so clients may keep waiting after the database has recovered`;
        return [createFinding('pgbouncer.slow-reconnect', 'warning', member, text, 'SHOW CONFIG')];
      });
    },
  },
];
