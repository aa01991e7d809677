/** Drives `paws-top relay` through `paws-top/test`, with real clients. PostgreSQL is reached over verified TLS. */

import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { execa } from 'execa';
import { Redis } from 'ioredis';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { Relay } from '../../../source/testing/api.ts';
import { startRelay } from '../../../source/testing/index.ts';
import { startRedis } from '../../drills/measure/servers.ts';
import { certificatesFor } from '../../helpers/certificates.ts';
import { installCertificates, postgresBin } from '../../helpers/postgres-server.ts';
import { freePort } from '../../helpers/programs.ts';
import { startPgbouncer } from '../../helpers/proxy-servers.ts';
import { type ShopServers, shopPassword, startShopServers } from '../shops.ts';

let servers: ShopServers;
let postgres: Relay;
let redis: Relay;
const patience = { timeout: 20_000 };

beforeAll(async () => {
  servers = await startShopServers();
  const data = join(servers.postgres.folder, 'data');
  installCertificates(servers.postgres, await certificatesFor('localhost'));
  const hba = join(data, 'pg_hba.conf');
  await writeFile(
    hba,
    `local all postgres trust\nhost template1 postgres 127.0.0.1/32 trust\n${await readFile(hba, 'utf8')}`,
  );
  await servers.postgres.query('alter system set ssl = on');
  await servers.postgres.control('restart');
  postgres = await startRelay(`${servers.urls.postgres}?sslmode=verify-ca&sslrootcert=${data}/ca.pem`);
  redis = await startRelay(servers.urls.redis);
}, 300_000);
afterAll(() => Promise.all([postgres?.close(), redis?.close(), servers?.stop()]));

const run = (program: string, args: readonly string[], input = '') =>
  execa(join(postgresBin, program), args, { env: postgres.variables, input });

async function openClient(connectionString = postgres.url): Promise<pg.Client> {
  const client = new pg.Client({ connectionString }).on('error', () => {});
  onTestFinished(() => void client.connection.stream.destroy());
  await client.connect();
  return client;
}

async function openRedis(protocol: 2 | 3 = 2, url = redis.url): Promise<Redis> {
  const client = new Redis(url, { protocol, retryStrategy: null }).on('error', () => {});
  onTestFinished(() => client.disconnect());
  await client.ping();
  return client;
}

const insert = 'insert into jobs (queue) values ($1)';
const countJobs = async (queue: number): Promise<number> =>
  (await servers.postgres.query(`select from jobs where queue = ${queue}`, 'shop')).length;

describe('PostgreSQL', () => {
  test('psql, pgbench and a dump with its restore notice nothing', { timeout: 120_000 }, async () => {
    await run('pgbench', ['-i', '-q']);
    for (const mode of ['simple', 'extended', 'prepared']) await run('pgbench', ['-n', '-M', mode, '-c2', '-t20']);
    const pipeline = '\\startpipeline\nselect 1;\nselect 2;\n\\endpipeline\n';
    await run('pgbench', ['-n', '-M', 'prepared', '-t5', '-f-'], pipeline);

    const sql =
      'select count(*), sum(abalance), (select ssl from pg_stat_ssl where pid = pg_backend_pid()) from pgbench_accounts';
    const summarize = async () => (await run('psql', ['-XAtc', sql])).stdout;
    const before = await summarize();
    const dump = await run('pg_dump', ['--clean', '-t', 'pgbench_*']);
    await run('psql', ['-Xq', '-v', 'ON_ERROR_STOP=1'], dump.stdout);
    expect(await summarize()).toBe(before);
    expect(before).toMatch(/^100000\|.*\|t$/);
  });

  test('a cancel request arrives', async () => {
    const psql = run('psql', ['-Xc', 'select pg_sleep(100)']);
    const listSleepers = () => servers.postgres.query("select from pg_stat_activity where wait_event = 'PgSleep'");
    await expect.poll(listSleepers, patience).toHaveLength(1);
    psql.kill('SIGINT');
    await expect(psql).rejects.toThrow(/canceling statement/);
  });

  test('a lost answer follows the commit, and a cut precedes the statement', async () => {
    const client = await openClient();
    await client.query({ name: 'job', text: insert }, [0]);
    await postgres.loseAnswer('INSERT INTO jobs');
    await expect(client.query({ name: 'job', text: insert }, [1])).rejects.toThrow();
    await postgres.cutBefore('insert');
    await expect((await openClient()).query(insert, [2])).rejects.toThrow();
    await postgres.loseAnswer('copy');
    await expect(run('psql', ['-Xc', 'copy jobs (queue) from stdin'], '3\n')).rejects.toThrow();
    expect(await Promise.all([1, 2, 3].map(countJobs))).toEqual([1, 0, 1]);
    expect(await postgres.countCuts()).toBe(3);
  });

  test('a cut matches whole words, and reports its statement', async () => {
    const client = await openClient();
    await postgres.loseAnswer('COMMIT');
    await client.query('BEGIN ISOLATION LEVEL READ COMMITTED');
    await expect(client.query('COMMIT')).rejects.toThrow();
    expect(await postgres.lastCut()).toBe('COMMIT');
  });

  test('a black hole never delivers a write, and an outage keeps the port', async () => {
    const client = await openClient();
    const hole = await postgres.hold('blackhole');
    const failure = expect(client.query(insert, [4])).rejects.toThrow();
    await (await openClient()).query(insert, [5]);
    await expect(postgres.hold('outage')).rejects.toMatchObject({ code: 'precondition.busy' });
    await hole.release();
    await failure;

    const outage = await postgres.hold('outage');
    await expect(openClient()).rejects.toThrow();
    await outage.release();
    await openClient();
    expect(await Promise.all([4, 5].map(countJobs))).toEqual([0, 1]);
  });

  test("a demotion refuses every write, and leaves nothing on a pooler's only session", async () => {
    const ini = `[databases]\nshop = host=127.0.0.1 port=${servers.postgres.port}\n[pgbouncer]\npool_mode = transaction\ndefault_pool_size = 1`;
    const pooler = await startPgbouncer(ini, { 'userlist.txt': `"shop" "${shopPassword}"\n` });
    onTestFinished(pooler.stop);
    const url = `postgres://shop:${shopPassword}@127.0.0.1:${pooler.port}/shop`;
    const relay = await startRelay(url);
    onTestFinished(relay.close);
    const client = await openClient(relay.url);
    const bystander = await openClient(url);
    const demotion = await relay.hold('demotion');

    const readOnly = { code: '25006' };
    await expect(client.query(insert, [6])).rejects.toMatchObject(readOnly);
    await expect(client.query('begin; commit; do $$ begin delete from jobs; end $$')).rejects.toMatchObject(readOnly);
    await client.query('begin');
    await client.query('set transaction isolation level repeatable read');
    await expect(client.query('select from jobs where queue = $1 for update', [0])).rejects.toMatchObject(readOnly);
    await client.query('rollback');
    expect((await client.query('select pg_is_in_recovery()')).rows).toEqual([{ pg_is_in_recovery: true }]);
    expect((await client.query("select $1 || 'é' as a", [';'])).rows).toEqual([{ a: ';é' }]);

    await bystander.query(insert, [6]);
    expect((await bystander.query('select from pg_prepared_statements')).rowCount).toBe(0);
    await demotion.release();
    await client.query(insert, [6]);
    expect(await countJobs(6)).toBe(2);
  });

  test('a client must log in by itself', async () => {
    await expect(openClient(postgres.url.replace(shopPassword, 'wrong'))).rejects.toMatchObject({ code: '28P01' });
    const socket = `host=${servers.postgres.folder} port=${servers.postgres.port} dbname=shop`;
    await expect(startRelay(`${socket} user=postgres`)).rejects.toMatchObject({
      code: 'precondition.relay-needs-password',
    });
    const relay = await startRelay(`${socket} user=shop password=${shopPassword}`);
    onTestFinished(relay.close);
    await openClient(relay.url);
    await expect(openClient(`postgres://postgres@127.0.0.1:${relay.port}/shop`)).rejects.toMatchObject({
      code: '28000',
    });
  });

  test('on loopback, a login without a password passes only if the address needs none', async () => {
    const urlAt = (port: number): string => `postgres://postgres@127.0.0.1:${port}/template1`;
    await expect(openClient(urlAt(postgres.port))).rejects.toMatchObject({ code: '28000' });
    const relay = await startRelay(urlAt(servers.postgres.port));
    onTestFinished(relay.close);
    await openClient(relay.url);

    const identServer = createServer((socket) => socket.destroy()).listen(113, '127.0.0.1');
    await once(identServer, 'listening');
    const refused = startRelay(urlAt(servers.postgres.port)).finally(() => identServer.close());
    await expect(refused).rejects.toMatchObject({ code: 'precondition.relay-needs-password' });
  });

  test.each(['prefer', 'require'])('with channel_binding=%s, a client still needs the password', async (mode) => {
    const relay = await startRelay(`${servers.urls.postgres}?sslmode=require&channel_binding=${mode}`);
    onTestFinished(relay.close);
    async function logIn(connectionString: string): Promise<void> {
      const options = { connectionString, enableChannelBinding: true };
      const client = new pg.Client(options);
      await client.connect().finally(() => client.end());
    }

    await logIn(relay.url);
    await run('psql', ['-Xc', 'select', relay.url]);
    await expect(logIn(relay.url.replace(shopPassword, 'wrong'))).rejects.toMatchObject({ code: '28P01' });
    await expect(logIn(relay.url.replace('//shop', '//postgres'))).rejects.toMatchObject({ code: '28000' });
  });

  test.each([
    ['sslmode=disable&channel_binding=require', /channel_binding/],
    ['sslaccept=strict', /certificate/],
    ['sslcert=client.pem&sslkey=client.key', /sslcert/],
    ['sslmode=verify-full&sslrootcert=system', /certificate/],
  ])('%s is refused', async (options, message) => {
    await expect(startRelay(`${servers.urls.postgres}?${options}`)).rejects.toThrow(message);
  });
});

describe('Redis', () => {
  test.each([2, 3] as const)('a demoted connection with RESP%i answers as a replica does', async (protocol) => {
    const client = await openRedis(protocol);
    const subscriber = await openRedis(protocol);
    const worker = await openRedis(protocol);
    await subscriber.subscribe('a', 'b');
    const unblocked = expect(worker.brpop('nothing', 0)).rejects.toThrow(/^UNBLOCKED/);
    await expect.poll(() => client.info('clients'), patience).toContain('blocked_clients:1');
    const demotion = await redis.hold('demotion');
    onTestFinished(demotion.release);

    await unblocked;
    await (await openRedis()).set('n', 1);
    await expect(client.set('n', 'x'.repeat(500_000))).rejects.toThrow(/^READONLY/);
    await expect(client.multi().incr('n').exec()).rejects.toThrow(/^EXECABORT/);
    await expect(client.eval("return redis.call('incr', 'n')", 0)).rejects.toThrow(/^READONLY/);
    expect(await client.eval("return redis.call('get', 'n')", 0)).toBe('1');
    expect(await client.info('replication')).toContain('role:slave');
    const [message] = await Promise.all([once(subscriber, 'message'), client.publish('b', 'hello')]);
    expect(message).toEqual(['b', 'hello']);
  });

  test('the answer to a queued command is lost with that of EXEC', async () => {
    await redis.loseAnswer('incr total');
    await expect((await openRedis()).multi().incr('total').exec()).rejects.toThrow();
    expect(await (await openRedis()).get('total')).toBe('1');
  });

  test('TLS to the server is verified, and a client must log in by itself', async () => {
    const data = join(servers.postgres.folder, 'data');
    const port = await freePort();
    const files = [`tls-cert-file ${data}/server.crt`, `tls-key-file ${data}/server.key`];
    const server = await startRedis([`tls-port ${port}`, 'tls-auth-clients no', ...files]);
    onTestFinished(server.kill);
    await server.call('config', 'set', 'requirepass', shopPassword);
    const url = `rediss://:${shopPassword}@localhost:${port}/2?sslmode=verify-full&sslrootcert=`;
    await expect(startRelay(`${url}system`)).rejects.toThrow(/certificate/);

    const relay = await startRelay(`${url}${data}/ca.pem`);
    onTestFinished(relay.close);
    expect(await (await openRedis(2, relay.url)).client('INFO')).toContain(' db=2 ');
    expect((await execa('redis-cli', ['-p', String(relay.port), 'ping'])).stdout).toContain('NOAUTH');
  });

  test('a Sentinel and a Cluster are refused', async () => {
    for (const server of [await startRedis([], { isSentinel: true }), await startRedis(['cluster-enabled yes'])]) {
      onTestFinished(server.kill);
      await expect(startRelay(`redis://127.0.0.1:${server.port}`)).rejects.toMatchObject({
        code: 'precondition.relay-unsupported',
      });
    }
  });

  test('a server without a password is not exposed', async () => {
    await expect(startRelay(servers.urls.redis, { listen: '0.0.0.0' })).rejects.toMatchObject({
      code: 'precondition.relay-needs-password',
    });
  });
});

test('a malformed or endless message closes only its own connection', async () => {
  const postgresClient = await openClient();
  const redisClient = await openRedis();
  for (const { port } of [postgres, redis]) {
    for (const bytes of ['*1\r\n$many\r\n', 'x'.repeat(200_000)]) {
      const socket = connect(port, '127.0.0.1').on('error', () => {});
      socket.resume().write(bytes);
      await expect.poll(() => socket.closed, patience).toBe(true);
    }
  }
  expect((await postgresClient.query('select')).rowCount).toBe(1);
  expect(await redisClient.ping()).toBe('PONG');
});
