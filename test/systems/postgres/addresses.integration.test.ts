import { readFileSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { certificatesFor } from '../../helpers/certificates.ts';
import {
  installCertificates,
  type PostgresServer,
  postgresPassword,
  startPostgres,
} from '../../helpers/postgres-server.ts';
import { ensureCondaPackage, freePort } from '../../helpers/programs.ts';
import { startRedis } from '../versions/redis-servers.ts';
import { createServers, password as redisPassword } from '../versions/servers.ts';
import { type ConnectionInput, runPawsTop, runPsql } from './psql-comparison.ts';

const certificates = certificatesFor('db.test');
const { username: systemUser } = userInfo();
const servers = createServers();
let bin: string;
let server: PostgresServer;

beforeAll(async () => {
  bin = await ensureCondaPackage('postgresql=18');
  server = await startPostgres({ bin, settings: ['log_connections=on'] });
  installCertificates(server, certificates);
  const hba = join(server.folder, 'data', 'pg_hba.conf');
  writeFileSync(hba, `host postgres confined all reject\n${readFileSync(hba)}`);
  // conda-forge's libpq looks for its default socket in /tmp.
  await server.control('restart', '-o', `-c ssl=on -c unix_socket_directories=${server.folder},/tmp`);
  for (const role of ['app', 'confined', systemUser]) {
    await server.query(`create role "${role}" login password 'hunter2'`);
    await server.query(`create database "${role}"`);
  }
  await server.query("create role odd login password 'a b''c?d'");
});
afterAll(async () => {
  await servers.stop();
  // A fast shutdown removes the socket in /tmp.
  await server?.control('stop', '-m', 'fast');
  await server?.stop();
});

/** Replaces PORT and FOLDER, which are known only once the server runs. */
const fillIn = (input: ConnectionInput): ConnectionInput =>
  JSON.parse(
    JSON.stringify(input)
      .replace(/\bPORT\b/g, String(server.port))
      .replaceAll('ENCODED_FOLDER', encodeURIComponent(server.folder))
      .replaceAll('FOLDER', server.folder),
  );

const env = { PGPASSWORD: 'hunter2' };
const withCa = { env, files: { '.postgresql/root.crt': certificates['ca.pem'] ?? '' } };
const passwordFile = (line: string) => ({ files: { '.pgpass': `${line}\n` } });

const cases: readonly (readonly [address: string, role: string | null, more?: Partial<ConnectionInput>])[] = [
  ['host=127.0.0.1 port=PORT user=app password=hunter2', 'app'],
  [String.raw` host = localhost port=PORT user=odd password='a b\'c?d' dbname=app`, 'odd'],
  ["postgres://odd:a%20b'c?d@127.0.0.1:PORT/app", 'odd'],
  ['postgres://nobody:wrong@localhost:1/none?host=127.0.0.1&port=PORT&user=app&password=hunter2&dbname=app', 'app'],
  ['postgresql:///app?host=FOLDER&port=PORT&user=app&sslmode=verify-full', 'app', { env }],
  ['postgresql://app@ENCODED_FOLDER:PORT/app', 'app', { env }],
  ['postgres://', 'app', { env: { ...env, PGHOST: 'FOLDER', PGPORT: 'PORT', PGUSER: 'app' } }],
  ['postgres://app@:PORT', 'app', passwordFile('localhost:PORT:*:app:hunter2')],
  ['host=FOLDER port=PORT user=app', 'app', passwordFile('FOLDER:*:*:app:hunter2')],
  ['host=FOLDER port=PORT user=app requirepeer=nobody', null, { env }],
  ['host=FOLDER port=PORT user=app channel_binding=require', null, { env }],
  [
    'postgres://?service=shop',
    'app',
    { env, files: { '.pg_service.conf': '[shop]\nhostaddr=127.0.0.1\nport=PORT\nuser=app' } },
  ],
  ['service=shop user=app', 'app', { env, files: { '.pg_service.conf': '[shop]\nhost=FOLDER\nport=PORT\nuser=odd' } }],
  ['port=PORT user=app', 'app', { env: { ...env, PGHOSTADDR: '127.0.0.1' } }],
  ['host=db.test hostaddr=127.0.0.1 port=PORT user=app sslmode=verify-full', 'app', withCa],
  ['host=other.test hostaddr=127.0.0.1 port=PORT user=app sslmode=verify-full', null, withCa],
  ['host=db.test hostaddr=127.0.0.1 port=PORT user=app', 'app', passwordFile('db.test:*:*:*:hunter2')],
  ['postgres://app@127.0.0.1:PORT', 'app', passwordFile('127.0.0.1:PORT:app:app:hunter2')],
  ['postgres://confined@127.0.0.1:PORT', 'confined', { env }],
  ['postgres://127.0.0.1:PORT', systemUser, { env }],
  ["host=127.0.0.1 port=PORT user=app password='hunter2", null],
  ['host=127.0.0.1 port=PORT,PORT user=app password=hunter2', null],
];

test.for(cases)('with %s, paws-top and psql both log in as %s', async ([address, role, more]) => {
  const input = fillIn({ address, ...more });
  expect(await runPsql(bin, server, input)).toBe(role);
  const result = await runPawsTop(server, input);
  expect(result.role, result.output).toBe(role);
  expect(result.output).not.toMatch(/hunter2|"internal"|cannot query/);
});

test.for([
  ['127.0.0.1:PORT', 'postgres'],
  ['jdbc:postgresql://127.0.0.1:PORT/app?user=app&password=hunter2', 'app'],
  ['postgresql+psycopg2://app:hunter2@127.0.0.1:PORT/app', 'app'],
] as const)('%s, which psql does not accept, logs in as %s', async ([address, role]) => {
  const result = await runPawsTop(server, fillIn({ address, env: { PGPASSWORD: postgresPassword } }));
  expect(result.role, result.output).toBe(role);
});

test('PostgreSQL and Redis are watched together, from addresses or from --vars-file', async () => {
  const port = await freePort();
  await startRedis(servers, { title: 'Redis', build: { from: 'conda-forge', version: '8.8' } }, port, ['save ""']);
  const urls = [`postgres://app:hunter2@127.0.0.1:${server.port}/app`, `redis://:${redisPassword}@127.0.0.1:${port}/0`];
  const files = { '.env': `DATABASE_URL=${urls[0]}\nREDIS_URL=${urls[1]}\n` };
  for (const args of [urls, ['--vars-file', '.env']]) {
    const { role, report, output } = await runPawsTop(server, { address: '', files }, ['status', ...args]);
    expect([role, report?.redis?.master], output).toEqual(['app', `127.0.0.1:${port}`]);
  }
});

test('without an engine, the addresses that the user has are named, and none is used', async () => {
  const url = 'postgres://app:hunter2@127.0.0.1:PORT/app';
  const files = {
    '.env': `DATABASE_URL=${url}`,
    '.paws-top.yaml': 'postgres: { members: ["127.0.0.1:PORT"], password: $UNSET }',
  };
  const input = fillIn({ address: '', files, env: { DATABASE_URL: url, PGHOST: '127.0.0.1', PGPORT: 'PORT' } });
  const { report, log, output } = await runPawsTop(server, input, ['status']);
  const [reason] = report?.verdict.reasons ?? [];
  for (const hint of ['"$DATABASE_URL"', 'PGHOST', '--vars-file .env', '--config .paws-top.yaml', 'replay demo'])
    expect(reason?.text).toContain(hint);
  expect(output).not.toContain('hunter2');
  expect(log).not.toContain('connection received');
});
