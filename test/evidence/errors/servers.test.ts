// The messages are those in the programs of PostgreSQL 15, PgBouncer 1.18 and Redis 7.0.
import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { ClassifiedLog } from '../../../source/evidence/classify/classified-log.ts';
import { findClientErrors, findServerErrors } from '../../../source/evidence/classify/occurrences.ts';
import type { Platform } from '../../../source/platform/platform.ts';
import { classifyError, classifyErrorCounter } from '../../../source/systems/advice/client-errors/classify.ts';
import { rememberOwnStatement } from '../../../source/systems/clients/own-statements.ts';
import { countOwnError, parseErrorCounts } from '../../../source/systems/redis/probes/error-counts.ts';
import { details } from '../../helpers/fake-engine.ts';

const readLog = (...lines: string[]) =>
  findServerErrors(lines.map((line) => ({ at: 0, text: `2026-01-02 10:11:12.000 UTC [7] ${line}` })));
const readPoolerLog = (client: string, text: string) => readLog(`WARNING C-0x55d1: ${client} pooler error: ${text}`);

test.for([
  ['password authentication failed', 'login'],
  ['SASL authentication failed', 'login'],
  ['"trust" authentication failed', 'login'],
  ['no such user', 'login'],
  ['SSL required', 'tls'],
  ['no such database: shop', 'database'],
  ['unsupported startup parameter: options', 'pooler'],
  ['no more connections allowed (max_client_conn)', 'connections'],
  ['query_wait_timeout', 'pool'],
  ['client_login_timeout (server down)', 'unavailable'],
  ['client_login_timeout', 'disconnected'],
] as const)('PgBouncer logs %s', ([text, kind]) => {
  expect(readPoolerLog('shop/app@10.0.0.4:5012', text)).toMatchObject([{ kind, clientAddress: '10.0.0.4' }]);
});

test.for([
  ['(nodb)/(nouser)@[fd00::4]:5012', ['fd00::4']],
  ['shop/app@unix(812):6432', [undefined]],
  ['pgbouncer/admin@10.0.0.1:5012', []],
] as const)("PgBouncer's client %s", ([client, addresses]) => {
  expect(readPoolerLog(client, 'SSL required').map(({ clientAddress }) => clientAddress)).toEqual(addresses);
});

test("an application's own unknown user is no database error", () => {
  expect(findClientErrors([{ at: 0, text: 'ERROR: no such user' }], {})).toEqual([]);
});

test("a statement of paws-top is not a client's", () => {
  const sql = 'select node_id, node_name from repmgr.nodes';
  const lines = ['ERROR:  permission denied for schema repmgr', `STATEMENT:  ${sql}`];
  expect(readLog(...lines)).toHaveLength(1);
  rememberOwnStatement(sql, sql);
  expect(readLog(...lines)).toEqual([]);
});

test.for([
  ['sorry, too many clients already', 'max_connections'],
  ['remaining connection slots are reserved for non-replication superuser connections', 'max_connections'],
  ['too many connections for role "user"', 'ALTER ROLE "user"'],
  ['too many connections for database "shop"', 'ALTER DATABASE "shop"'],
  ['could not resize shared memory segment "/PostgreSQL.1" to 8 bytes: No space left on device', 'shm_size'],
  ['cannot use serializable mode in a hot standby', 'default_transaction_isolation'],
  ['permission denied for schema sales', 'GRANT USAGE ON'],
  ['out of shared memory', 'max_locks_per_transaction'],
  ['could not extend file "base/5/1": No space left on device', 'volume'],
  ['could not extend file "base/5/1": wrote only 4096 of 8192 bytes at block 7', 'volume'],
  ["OOM command not allowed when used memory > 'maxmemory'.", 'maxmemory'],
  ['DENIED Redis is running in protected mode', '--requirepass'],
  ['ERR max number of clients reached', 'maxclients'],
  ['ERR max number of clients + cluster connections reached', 'maxclients'],
] as const)('the fix for %s names %s', ([text, setting]) => {
  const known = classifyError(text);
  const names = { name: known?.match[1] ?? '', role: 'app', database: 'shop', member: 'db', client: 'web' };
  expect(known?.fix?.({ ...names, statement: 'table sales.orders' })).toContain(setting);
});

test.for([
  ['NOAUTH', 'login'],
  ['NOPERM', 'privilege'],
  ['READONLY', 'read-only'],
  ['OOM', 'memory'],
  ['MISCONF', 'disk'],
  ['LOADING', 'unavailable'],
  ['BUSY', 'unavailable'],
  ['BUSYGROUP', 'statement'],
  ['ERR', 'unknown'],
] as const)('Redis counts %s', ([code, kind]) => {
  expect(classifyErrorCounter(code).kind).toBe(kind);
});

test("Redis's error replies to paws-top are subtracted", () => {
  const endpoint = { via: 'published', host: '127.0.0.1', port: 6379 } as const;
  countOwnError(endpoint, 'set', new Error('NOPERM this user has no permissions'));
  const info = '# Errorstats\r\nerrorstat_NOPERM:count=1\r\nerrorstat_OOM:count=7\r\n';
  expect(parseErrorCounts(info, endpoint)).toEqual({ errorCounts: { OOM: 7 } });
});

test.for([
  ['a.sql:3: ERROR:  relation "orders" does not exist', expect.stringMatching(/^a.sql:3.*"orders"/)],
  ['a.sql: error: could not read from input file: Is a directory', expect.stringContaining('Is a directory')],
  [`a.sql:1: ERROR:  syntax error at or near "'hidden1'"`, expect.stringMatching(/near "…"$/)],
  ['a.sql:2: NOTICE:  table "orders" does not exist, skipping', null],
])('an init script logs %s', async ([text, expected]) => {
  const line = `${new Date().toISOString()} psql:/docker-entrypoint-initdb.d/${text}\n`;
  const platform = {
    skew: async () => ({ ms: 0 }),
    logs: async () => ({ stream: Readable.from([Buffer.from(line)]), framed: false }),
  } as unknown as Platform;
  const log = new ClassifiedLog({
    platform,
    details: details('db'),
    name: 'db',
    side: 'server',
    now: Date.now,
    onErrors() {},
  });
  await log.source.read();
  expect(log).toMatchObject({ source: { failure: null }, initError: expected });
});
