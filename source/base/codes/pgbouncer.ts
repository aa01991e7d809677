import type { CodeRows } from './row.ts';

/** The codes of the findings of PgBouncer. */
export const pgbouncerCodes = {
  'pgbouncer.paused': {
    levels: ['down'],
    meaning: 'PgBouncer is paused or suspended, so all clients wait.',
    fix: 'Use the action "Resume".',
    traits: ['lasting'],
    action: 'pgbouncer.resume',
  },
  'pgbouncer.database-paused': {
    levels: ['down'],
    meaning: 'A database is paused, so its clients wait.',
    fix: 'Use "Resume".',
    traits: ['lasting'],
    action: 'pgbouncer.resume',
  },
  'pgbouncer.database-disabled': {
    levels: ['degraded'],
    meaning: 'A database is disabled and rejects new clients.',
    fix: "Run `ENABLE name` in PgBouncer's admin console.",
    traits: ['acceptable', 'lasting', 'hinders-clients'],
  },
  'pgbouncer.clients-waiting': {
    levels: ['degraded'],
    meaning: 'A client has waited one second or longer for a server connection.',
    fix: 'Run `SHOW POOLS` to see whether the pool is exhausted or the database is unreachable.',
    kind: 'clients',
    traits: ['hinders-clients'],
  },
  'pgbouncer.pool-exhausted': {
    levels: ['ok', 'degraded', 'down'],
    meaning: 'Every connection of a pool has been held without traffic for 8 s or more.',
    fix: 'Make the holders finish, or raise `pool_size`.',
    see: 'verdicts.md#limits-and-backlogs',
    traits: ['hinders-clients'],
  },
  'pgbouncer.no-leader-connection': {
    levels: ['degraded'],
    meaning: 'PgBouncer is connected to Patroni members, but not to the leader.',
    fix: 'Point it at the leader, then use "Reconnect".',
    kind: 'clients',
    traits: ['hinders-clients'],
  },
  'pgbouncer.pool-size': {
    levels: [],
    meaning: 'The pools may open more connections than `max_connections` allows.',
    traits: ['acceptable'],
  },
  'pgbouncer.slow-reconnect': {
    levels: [],
    meaning: 'A pool may reconnect late after a failover.',
    traits: ['acceptable'],
  },
} as const satisfies CodeRows;
