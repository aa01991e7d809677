import type { RuntimeSpecificRemedy } from '../../contract/sessions.ts';

const libpq = 'postgresql.org/docs/current/libpq-connect.html';
const jdbc = 'jdbc.postgresql.org/documentation/use';
const nodePostgres = 'node-postgres.com/apis/client';
const hikari = 'github.com/brettwooldridge/HikariCP/wiki/Rapid-Recovery';
const proxy = 'connect through a proxy that follows the leader (included stack: paws-top up proxy, port 5000)';

/**
 * Advice for a client that stays on the former leader (`stranded`), recovers `late`, or `hangs` after a failover.
 * Settings are in backticks, because test/commands/advice/clients.compat.test.ts extracts each one and tests it with the real
 * client.
 */
export const postgresClientRemedies: readonly RuntimeSpecificRemedy[] = [
  {
    of: 'stranded',
    runtimes: ['node'],
    text: `node-postgres takes only one host: ${proxy}, or copy the node-postgres snippet (press o in paws-top).`,
    source: nodePostgres,
  },
  {
    of: 'stranded',
    runtimes: ['python', 'libpq'],
    text: `List all members in its connection string, with \`target_session_attrs=read-write\` (press o in paws-top), or ${proxy}.`,
    source: libpq,
  },
  {
    of: 'stranded',
    runtimes: ['java'],
    text: `List all members in its JDBC URL, with \`targetServerType=primary\` (press o in paws-top), or ${proxy}.`,
    source: jdbc,
  },
  {
    of: 'stranded',
    runtimes: ['unknown'],
    text: `List all members in its connection string, with \`target_session_attrs=read-write\` (libpq, psycopg, pgx) or \`targetServerType=primary\` (JDBC). node-postgres takes only one host: copy its snippet (press o in paws-top). Any client can ${proxy}.`,
    source: libpq,
  },
  {
    of: 'late',
    runtimes: ['node'],
    text: 'Test each connection when it is taken from the pool, and call `client.release(true)` to discard it if the test fails, as the node-postgres snippet does.',
    source: 'node-postgres.com/apis/pool',
  },
  {
    of: 'late',
    runtimes: ['python'],
    text: 'Make its pool test a connection before each use, and replace old connections (SQLAlchemy: `pool_pre_ping=True, pool_recycle=300`).',
    source: 'docs.sqlalchemy.org/en/20/core/pooling.html',
  },
  {
    of: 'late',
    runtimes: ['java', 'libpq', 'unknown'],
    text: 'Make its pool test a connection before each use, and replace old connections.',
    source: hikari,
  },
  {
    of: 'hangs',
    runtimes: ['node'],
    text: 'Set timeouts in node-postgres, because it waits indefinitely by default: `connectionTimeoutMillis: 3000, query_timeout: 10000`.',
    source: nodePostgres,
  },
  {
    of: 'hangs',
    runtimes: ['python', 'libpq', 'unknown'],
    text: 'With libpq or psycopg, make TCP detect a dead member: `connect_timeout=3&keepalives_idle=5&tcp_user_timeout=5000`.',
    source: libpq,
  },
  {
    of: 'hangs',
    runtimes: ['java', 'unknown'],
    text: 'Give its driver a socket timeout, because a pool cannot reclaim a connection that waits for an answer (JDBC: `socketTimeout=10`).',
    source: hikari,
  },
];
