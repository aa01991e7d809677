/** Recognises the errors that PostgreSQL's clients get, and gives the fix where the error shows one. */
import { quoteIdentifier } from '../../clients/sql-identifier.ts';
import { explainRole, type FixContext, type KnownClientError, migrationAdvice } from './known-error.ts';
import { listTablePrivileges } from './privileges.ts';
import { listTargets } from './statement-target.ts';

const nameDatabase = ({ database, client }: FixContext): string =>
  database === null ? `the database that ${client} uses` : `database ${database}`;
const nameRole = ({ role }: FixContext): string => (role === null ? 'ROLE' : quoteIdentifier(role));

const runAsSuperuser = (context: FixContext, sql: string): string =>
  `As a superuser in ${nameDatabase(context)}, run: ${sql};`;
const grantToRole = (context: FixContext, privileges: string): string =>
  explainRole(runAsSuperuser(context, `GRANT ${privileges} TO ${nameRole(context)}`), context);
/** Returns a fix that grants these privileges on the object that the error names. */
const grant = (privileges: string) => (context: FixContext) =>
  grantToRole(context, `${privileges} ${quoteIdentifier(context.name)}`);

function grantOnTable(context: FixContext): string {
  const { name, role, client } = context;
  const statement = context.statement ?? '';
  const privileges = listTablePrivileges(statement, name).join(', ');
  const schema = listTargets(statement).find(({ table }) => table === name)?.schema;
  const table = schema ? `${quoteIdentifier(schema)}.${quoteIdentifier(name)}` : quoteIdentifier(name);
  if (privileges === '')
    return `Grant ${role === null ? `the role of ${client}` : nameRole(context)} only what its statement needs on ${table}. To see what it has, run in psql: \\dp ${table}`;
  return grantToRole(context, `${privileges} ON ${table}`);
}

function grantOnSchema(context: FixContext): string {
  // By default, every role may use the schema public, but since PostgreSQL 15 not create in it.
  const creates = context.statement == null ? context.name === 'public' : /\bcreate\s/i.test(context.statement);
  return grant(creates ? 'USAGE, CREATE ON SCHEMA' : 'USAGE ON SCHEMA')(context);
}

function grantOnSequence(context: FixContext): string {
  const statement = context.statement ?? '';
  if (/\bsetval\b/i.test(statement)) return grant('UPDATE ON SEQUENCE')(context);
  const isRead = listTargets(statement).some(({ table }) => table === context.name);
  return grant(isRead ? 'SELECT ON SEQUENCE' : 'USAGE ON SEQUENCE')(context);
}

/** The types, functions and operator classes by which applications notice that an extension is missing. */
const objectsByExtension = {
  'uuid-ossp': 'uuid_generate_v\\w+',
  pgcrypto: 'gen_salt|gen_random_bytes|crypt|digest|pgp_sym_\\w+',
  pg_trgm: 'similarity|gi(?:n|st)_trgm_ops',
  postgis: 'geometry|geography',
  citext: 'citext',
  hstore: 'hstore',
  ltree: 'ltree',
  unaccent: 'unaccent',
  vector: 'vector',
};

const missingExtensions = Object.entries(objectsByExtension).map(
  ([extension, objects]): KnownClientError => ({
    kind: 'missing-object',
    pattern: new RegExp(
      `(?:type|function|operator class) "?(?:public\\.)?(?:${objects})(?:"|\\([^)]{0,300}\\)) does not exist`,
    ),
    fix: (context) => runAsSuperuser(context, `CREATE EXTENSION IF NOT EXISTS ${quoteIdentifier(extension)}`),
  }),
);

/**
 * The messages of PostgreSQL 15 and libpq, of PgBouncer 1.18, and of drivers. The first match wins, and its first group
 * becomes the fix's `name`. An `isAmbiguous` pattern counts only if the line also names the database or its driver.
 * `sqlState` is given only where it is needed to judge the error's effect.
 */
export const postgresErrors: readonly KnownClientError[] = [
  { kind: 'hba', pattern: /(?:no pg_hba\.conf entry|pg_hba\.conf rejects connection) for host "[^"]*"/ },
  { kind: 'login', pattern: /\b(?:password|Peer|Ident) authentication failed for user ["'][^"']*["']/ },
  {
    kind: 'login',
    pattern: /\b\w+ authentication failed for user ["'][^"']*["']|SASL authentication failed/,
    isAmbiguous: true,
  },
  { kind: 'login', pattern: /No password has been provided but|authentication, but no password was provided/ },
  // Prisma rewrites the server's messages. These are its P1010, P1003, P1013 and P3009.
  { kind: 'login', pattern: /User (?:`[^`]*` )?was denied access on the database/ },
  {
    kind: 'database',
    pattern: /Database `[^`]*` does not exist|P1003: Database|The provided database string is invalid/,
  },
  {
    kind: 'migration',
    pattern: /migrate found failed migrations in the target database/,
    fix: () => 'Complete or undo the failed migration, and record that with prisma migrate resolve.',
  },
  { kind: 'login', pattern: /role "[^"]*" (?:does not exist|is not permitted to log in)/ },
  { kind: 'login', pattern: /no password supplied|client password must be a string|no PostgreSQL user name/ },
  { kind: 'login', pattern: /Authentication failed against (?:the )?database server/ },
  {
    // github.com/edoburu/docker-pgbouncer/issues/93
    kind: 'login',
    pattern: /wrong password type/,
    fix: () =>
      "PostgreSQL asks for SCRAM: replace the MD5 hash in PgBouncer's auth_file with the password, and reload.",
  },
  {
    kind: 'login',
    pattern: /SCRAM authentication requires libpq|authentication (?:type|method) 10 (?:is )?not supported/,
    fix: ({ client }) => `Upgrade the PostgreSQL driver of ${client} to one that supports SCRAM-SHA-256.`,
  },
  // PgBouncer's errors name no role. An application's own may read the same, so libpq's `FATAL:` prefix is required.
  {
    kind: 'login',
    pattern: /(?<=(?:ERROR|FATAL): {2})(?:(?:password|certificate|PAM|"trust") authentication failed|no such user)$/,
  },
  { kind: 'tls', pattern: /(?<=(?:ERROR|FATAL): {2})SSL required$/ },
  { kind: 'database', pattern: /database "[^"]*" (?:does not exist|is not currently accepting connections)/ },
  { kind: 'database', pattern: /no such database: [\w-]+|permission denied for database "[^"]*"/ },
  { kind: 'tls', pattern: /server does not support SSL|SSL is not enabled on the server|server refused TLS/ },

  {
    kind: 'privilege',
    pattern: /permission denied for schema ([\w$-]+)/,
    fix: grantOnSchema,
  },
  { kind: 'privilege', pattern: /permission denied for sequence ([\w$-]+)/, fix: grantOnSequence },
  {
    kind: 'privilege',
    pattern: /permission denied for database ([\w$-]+)/,
    fix: (context) => grant('CREATE ON DATABASE')({ ...context, database: context.name }),
  },
  {
    kind: 'privilege',
    pattern: /permission denied for (?:table|relation|view|materialized view|foreign table) ([\w$-]+)/,
    fix: grantOnTable,
  },
  {
    kind: 'privilege',
    pattern: /permission denied to create extension "([^"]+)"/,
    fix: (context) => runAsSuperuser(context, `CREATE EXTENSION ${quoteIdentifier(context.name)}`),
  },
  {
    kind: 'privilege',
    pattern: /permission denied to create database/,
    fix: (context) => explainRole(`As a superuser, run: ALTER ROLE ${nameRole(context)} CREATEDB;`, context),
  },
  {
    kind: 'privilege',
    pattern: /must be owner of (?:table|relation) ([\w$-]+)/,
    fix: ({ name }) =>
      `Run the statement as the table's owner. To see which role that is, run in psql: \\dt *.${quoteIdentifier(name)}`,
  },
  {
    kind: 'privilege',
    pattern:
      /permission denied (?:for (?:function|procedure|type|language|large object|tablespace)|to create role|to set parameter)/,
  },
  { kind: 'privilege', pattern: /must be (?:owner of \w+|superuser)|no schema has been selected to create in/ },

  ...missingExtensions,
  {
    kind: 'missing-object',
    pattern: /extension "[^"]+" is not available|could not (?:open extension control file|access file "\$libdir)/,
    fix: ({ member }) => `Run ${member} from an image that includes this extension, in the same major version.`,
  },
  {
    kind: 'missing-object',
    pattern: /(?:column "[^"]+" of )?(?:relation|schema|type) "[^"]+" does not exist|column \S+ does not exist/,
    fix: (context) =>
      context.isJob
        ? `Correct the name in the statement of ${context.client}, or first run the step that creates it in ${nameDatabase(context)}.`
        : `${migrationAdvice} on ${nameDatabase(context)}, or correct the name.`,
  },
  {
    kind: 'missing-object',
    pattern: /(?:function|procedure) [\w."]+\([^)]{0,300}\) does not exist|does not exist in the current database/,
  },
  { kind: 'missing-object', pattern: /no partition of relation "[^"]+" found for row/, sqlState: '23514' },
  {
    kind: 'missing-object',
    pattern: /materialized view "([^"]+)" has not been populated/,
    fix: (context) => runAsSuperuser(context, `REFRESH MATERIALIZED VIEW ${quoteIdentifier(context.name)}`),
  },

  {
    // A killed migration leaves its lock behind (github.com/knex/knex/issues/1217).
    kind: 'migration',
    pattern: /Migration table is already locked/,
    fix: (context) =>
      `A migration that was killed leaves its lock in knex_migrations_lock. To see whether one still runs, run in ${nameDatabase(context)}: select state, query from pg_stat_activity;`,
  },
  {
    kind: 'read-only',
    pattern:
      /cannot execute [\w ()]{1,40} (?:in a read-only transaction|during recovery)|cannot set transaction read-write mode during recovery/,
  },
  {
    kind: 'wrong-server',
    pattern: /cannot use serializable mode in a hot standby/,
    fix: ({ client }) =>
      `Connect ${client} to the primary, because a replica cannot run serializable transactions. If it does not ask for them, check default_transaction_isolation.`,
  },
  {
    kind: 'pooler',
    pattern: /unsupported startup parameter(?: in options)?: (\w+)/,
    fix: ({ name }) =>
      `Stop sending ${name}, and set it on the role. If the client works without it, add it to ignore_startup_parameters in pgbouncer.ini and reload.`,
  },
  {
    kind: 'pooler',
    pattern: /prepared statement (?:"[^"]*" )?(?:already exists|does not exist)/,
    fix: ({ client }) =>
      `Behind PgBouncer, set pool_mode = session, or max_prepared_statements = 200 (from 1.21), and reload. Or turn off prepared statements in ${client}.`,
  },
  {
    kind: 'pooler',
    pattern: /transaction blocks not allowed in statement pooling mode/,
    fix: () => 'Set pool_mode = transaction in pgbouncer.ini, and reload.',
  },

  {
    kind: 'connections',
    pattern: /sorry, too many clients already|remaining connection slots are reserved/i,
    fix: ({ member }) =>
      `Make the clients' pools smaller, or raise max_connections and restart, first on any standbys and then on ${member}.`,
  },
  {
    kind: 'connections',
    pattern: /too many connections for role "([^"]+)"/,
    fix: ({ name }) =>
      `Make the pool smaller, or raise the limit: ALTER ROLE ${quoteIdentifier(name)} CONNECTION LIMIT NUMBER;`,
  },
  {
    kind: 'connections',
    pattern: /too many connections for database "([^"]+)"/,
    fix: ({ name }) =>
      `Make the pool smaller, or raise the limit: ALTER DATABASE ${quoteIdentifier(name)} CONNECTION LIMIT NUMBER;`,
  },
  {
    kind: 'connections',
    pattern: /no more connections allowed/,
    fix: () => 'Raise max_client_conn in pgbouncer.ini, and reload.',
  },
  {
    kind: 'pool',
    pattern: /query_wait_timeout(?! ?[=:])/,
    fix: () =>
      'Make the clients finish the transactions that hold the pool, or raise default_pool_size in pgbouncer.ini and reload.',
  },
  {
    // From github.com/knex/knex/issues/2141, npgsql/npgsql#1598 and gpustack/gpustack#1327, and their like.
    kind: 'pool',
    pattern:
      /Timeout acquiring a connection|connection pool (?:has been )?exhausted|QueuePool limit of size|Connection is not available, request timed out|could not obtain a connection from the pool|Timed out fetching a new connection|timeout exceeded when trying to connect|ConnectionAcquireTimeoutError|couldn't get a connection after|PoolTimedOut|pool timed out while waiting/,
    fix: ({ client }) => `Look for connections that ${client} never returns to its pool, or make that pool larger.`,
  },
  {
    kind: 'memory',
    pattern: /could not resize shared memory segment/,
    fix: ({ member, upCommand = 'paws-top up .' }) =>
      `/dev/shm is too small: set shm_size: 1gb for ${member}, and apply that with: ${upCommand}`,
  },
  {
    kind: 'memory',
    pattern: /out of shared memory/,
    fix: ({ member }) =>
      `Raise the setting in the error's hint, usually max_locks_per_transaction, and restart, first on any standbys and then on ${member}.`,
  },
  { kind: 'memory', pattern: /(?<=ERROR: {2}|53200: )out of memory/ },
  {
    kind: 'disk',
    pattern: /could not (?:extend|write to|create) file(?=.{0,300}(?:No space left|wrote only))/,
    fix: ({ member }) => `Free space on the data volume of ${member}, or enlarge it. Delete nothing in pg_wal.`,
  },
  { kind: 'disk', pattern: /temporary file size exceeds "?temp_file_limit/ },
  {
    kind: 'unavailable',
    pattern: /the database system is (?:starting up|shutting down|in recovery|not yet accepting)/,
  },
  {
    kind: 'unavailable',
    pattern: /pgbouncer cannot connect to server|server login has been failing|client_login_timeout \(server down\)/,
  },
  {
    // Pgpool-II 4.3 keeps a server detached after its return, and saves that state in its container.
    kind: 'unavailable',
    pattern: /pgpool is not accepting any new connections|all backend nodes are down/,
    fix: ({ member }) =>
      `Pgpool-II keeps its servers detached. Attach them with pcp_attach_node on ${member}, or start it with --discard-status.`,
  },

  {
    kind: 'server-fault',
    pattern: /index "([^"]+)" (?:contains (?:unexpected zero|corrupted) page|is not a btree)/,
    sqlState: 'XX002',
    fix: (context) => runAsSuperuser(context, `REINDEX INDEX ${quoteIdentifier(context.name)}`),
  },
  {
    kind: 'server-fault',
    pattern:
      /invalid page in block|(?:missing|unexpected) chunk number|could not (?:read|write) blocks? \d|could not access status of transaction|could not (?:open|fsync) file "(?:base|global|pg_\w+)\/|compressed \w+ data is corrupt/,
    fix: ({ member }) =>
      `Copy the data directory of ${member} before any repair. Check its disk and its files' owner. pg_amcheck lists what is damaged.`,
  },

  { kind: 'constraint', pattern: /violates unique constraint(?: "[^"]*")?/, sqlState: '23505' },
  { kind: 'constraint', pattern: /violates exclusion constraint(?: "[^"]*")?/, sqlState: '23P01' },
  { kind: 'constraint', pattern: /violates (?:foreign key|check|not-null) constraint(?: "[^"]*")?/ },
  { kind: 'constraint', pattern: /violates row-level security policy/, sqlState: '42501' },
  { kind: 'conflict', pattern: /deadlock detected|could not serialize access|could not obtain lock/ },
  {
    kind: 'timeout',
    pattern: /canceling statement due to conflict with/,
    fix: ({ member }) =>
      `Set hot_standby_feedback = on, or raise max_standby_streaming_delay, on ${member}, and reload.`,
  },
  { kind: 'timeout', pattern: /canceling statement due to \w+ \w+/ },
  { kind: 'disconnected', pattern: /terminating connection due to idle-in-transaction/, sqlState: '25P03' },
  { kind: 'disconnected', pattern: /terminating connection due to [\w-]+|server closed the connection unexpectedly/ },
  {
    kind: 'disconnected',
    pattern: /Connection terminated unexpectedly|(?<=InterfaceError[:)] )connection already closed/,
  },
  {
    kind: 'disconnected',
    pattern: /connection to client lost|unsupported frontend protocol|canceling authentication due/,
    isAmbiguous: true,
  },
  { kind: 'statement', pattern: /syntax error at (?:or near|end of input)/, sqlState: '42601' },
  { kind: 'statement', pattern: /operator does not exist/, sqlState: '42883' },
  { kind: 'statement', pattern: /is of type [\w ]{1,40} but expression is of type/, sqlState: '42804' },
  { kind: 'statement', pattern: /column reference "[^"]+" is ambiguous/, sqlState: '42702' },
  { kind: 'statement', pattern: /no unique or exclusion constraint matching the ON CONFLICT/, sqlState: '42P10' },
  {
    kind: 'statement',
    pattern: /cached plan must not change result type/,
    sqlState: '0A000',
    fix: ({ client }) =>
      `A table has changed since the statement was prepared. Restart ${client}, or run RECONNECT in its PgBouncer.`,
  },
  {
    kind: 'statement',
    pattern: /current transaction is aborted/,
    sqlState: '25P02',
    fix: ({ client }) =>
      `Restart ${client}, and make it send ROLLBACK after an error, before it uses the connection again.`,
  },
  { kind: 'statement', pattern: /invalid input syntax for type \w+|value too long for type/ },
];
