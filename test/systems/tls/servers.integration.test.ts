/** Real servers as plain processes. Each is given a wrong password, so that it records every attempt that reaches it. */
import { execFileSync, spawn } from 'node:child_process';
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { openEtcdGateway } from '../../../source/systems/clients/etcd-api/gateway.ts';
import { certificatesFor } from '../../helpers/certificates.ts';
import { runCli } from '../../helpers/cli.ts';
import { type PostgresServer, postgresPassword, startPostgres } from '../../helpers/postgres-server.ts';
import { ensureDebianPackages, freePort } from '../../helpers/programs.ts';
import { killProcess } from '../../helpers/stop-process.ts';
import { accessTo } from '../fake-server.ts';

const folder = mkdtempSync(join(tmpdir(), 'paws-top-tls-'));
const at = (name: string): string => join(folder, name);
const write = (name: string, text: string): string => {
  writeFileSync(at(name), text);
  return at(name);
};
const own = certificatesFor();
const otherCa = certificatesFor()['ca.pem'] ?? '';
const longTimeout = { timeout: 30_000 };

beforeAll(async () => {
  await ensureDebianPackages('redis-server', 'etcd-server', 'haproxy', 'pgbouncer');
  chmodSync(folder, 0o755);
  for (const [name, text] of Object.entries({ ...own, 'other.pem': otherCa })) write(name, text);
});
afterAll(() => rmSync(folder, { recursive: true }));

/** Starts a server for this test and returns a reader of its log. */
async function start(argv: readonly string[], isReady: RegExp): Promise<() => string> {
  const child = spawn(argv[0] ?? '', argv.slice(1), { cwd: folder });
  onTestFinished(() => killProcess(child));
  let log = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (log += chunk));
  await expect.poll(() => log, longTimeout).toMatch(isReady);
  return () => log;
}

async function status(members: string, flags: readonly string[], env: Readonly<Record<string, string>> = {}) {
  const args = ['status', '--json', '--config', write('stack.yaml', members), ...flags];
  return (await runCli(args, { cwd: folder, env: { XDG_STATE_HOME: folder, ...env } })).stdout;
}

/** Asserts that no login reaches the server with the wrong CA, and that one does with the right CA. */
async function expectVerified(members: string, hasSeenLogin: () => boolean): Promise<void> {
  expect(await status(members, ['--sslrootcert', 'other.pem'])).toMatch(/TLS verification of .* failed/);
  expect(hasSeenLogin()).toBe(false);
  expect(await status(members, ['--sslrootcert', 'ca.pem'])).not.toMatch(/TLS verification/);
  await expect.poll(hasSeenLogin, longTimeout).toBe(true);
}

let postgres: PostgresServer;
beforeAll(async () => {
  postgres = await startPostgres({ settings: ['log_connections=on'] });
  // The server writes these files itself, because PostgreSQL requires that it owns its key file.
  for (const [name, text] of Object.entries({ 'server.crt': own['node.pem'], 'server.key': own['node.key'] })) {
    await postgres.query(`copy (select 1) to program $$umask 077; cat >/dev/null; printf %s '${text}' >${name}$$`);
  }
  await postgres.query('alter system set ssl = on');
});
afterAll(() => postgres?.stop());

/** Restarts PostgreSQL with this pg_hba.conf. `log` returns what it has logged since. */
async function restartPostgresWith(hba: string) {
  writeFileSync(join(postgres.folder, 'data', 'pg_hba.conf'), hba);
  await postgres.control('restart');
  const readLog = () => readFileSync(join(postgres.folder, 'log'), 'utf8');
  const [logStart, unused] = [readLog().length, await freePort()];
  const members = (password: string, more = '') =>
    `patroni: { members: ["127.0.0.1:${unused}"], postgres: { port: ${postgres.port}, password: ${password}${more} } }`;
  return { members, log: () => readLog().slice(logStart) };
}

test('PostgreSQL', async () => {
  const { members, log } = await restartPostgresWith('host all all all password');
  const hasSeenLogin = () => log().includes('password authentication failed');
  expect(await status(members('wrong'), [], { PGSSLROOTCERT: at('other.pem') })).toMatch(/TLS verification/);
  expect(await status(members('wrong', ', sslrootcert: other.pem'), [])).toMatch(/TLS verification/);
  await expectVerified(members('wrong'), hasSeenLogin);
});

test('when pg_hba.conf rejects TLS, the client falls back to plaintext only if verification is off', async () => {
  const { members, log } = await restartPostgresWith('hostssl all all all reject\nhostnossl all all all password');
  const hasLoggedIn = () => log().includes('application_name=paws-top');
  await status(members(postgresPassword), ['--sslrootcert', 'ca.pem']);
  expect([log().includes('pg_hba.conf rejects'), hasLoggedIn()]).toEqual([true, false]);
  await status(members(postgresPassword), []);
  expect(hasLoggedIn()).toBe(true);
});

test("a TLS connection ends without an error in PostgreSQL's log", async () => {
  await postgres.query('alter system set log_disconnections = on');
  const { members, log } = await restartPostgresWith('host all all all password');
  await status(members(postgresPassword), ['--sslmode', 'require']);
  await expect.poll(log, longTimeout).toContain('disconnection');
  expect(log()).not.toMatch(/could not receive|unexpected eof/i);
});

test('PostgreSQL that requires TLS is reached with sslmode allow, and not with disable', async () => {
  const { members, log } = await restartPostgresWith('hostssl all all all password');
  await status(members(postgresPassword), ['--sslmode', 'disable']);
  expect(log()).not.toContain('application_name=paws-top');
  await status(members(postgresPassword), ['--sslmode', 'allow']);
  expect(log()).toContain('application_name=paws-top SSL enabled');
});

test.each(['redis', 'sentinel'])('%s', async (system) => {
  const [plain, port] = [await freePort(), await freePort()];
  const files = `tls-cert-file node.pem\ntls-key-file node.key\ntls-auth-clients no`;
  const config = write(`${system}.conf`, `bind 127.0.0.1\nport ${plain}\ntls-port ${port}\n${files}\n`);
  await start(['redis-server', config, ...(system === 'sentinel' ? ['--sentinel'] : [])], /Ready to|Sentinel ID/);
  const failures = () => execFileSync('/usr/bin/redis-cli', ['-p', String(plain), 'acl', 'log'], { encoding: 'utf8' });
  const members = `${system}: { members: ["rediss://127.0.0.1:${port}"], user: admin, password: wrong }`;
  await expectVerified(members, () => failures().includes('admin'));
});

test.each(['gRPC', 'its gateway'])('the etcd certificate is verified before logging in over %s', async (protocol) => {
  const [port, metricsPort] = [await freePort(), await freePort()];
  const url = `https://127.0.0.1:${port}`;
  const listen = [
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    '--listen-peer-urls=http://127.0.0.1:0',
  ];
  const files = [`--data-dir=etcd-${port}`, '--cert-file=node.pem', '--key-file=node.key'];
  const metricsUrl = `http://127.0.0.1:${metricsPort}`;
  await start(['etcd', ...listen, ...files, `--listen-metrics-urls=${metricsUrl}`], /serving client/);
  const hasSeenLogin = async () =>
    /^grpc_server_started_total\{grpc_method="Authenticate".* [1-9]/m.test(
      await (await fetch(`${metricsUrl}/metrics`)).text(),
    );

  const byStatus = (ca: string) =>
    status(`etcd: { members: ["${url}"], user: root, password: wrong, sslrootcert: ${write('given.pem', ca)} }`, []);
  async function byGateway(ca: string): Promise<string> {
    const endpoint = {
      via: 'address',
      host: '127.0.0.1',
      port,
      ssl: { mode: 'verify-ca', ca: [ca], hostNames: [] },
    } as const;
    const credentials = { username: 'root', password: 'wrong' };
    const gateway = openEtcdGateway(accessTo(port, 'etcd', { endpoint, credentials, tls: true }));
    return gateway.call('/v3/kv/range', { key: 'YQ==' }, 10_000).then(JSON.stringify, String).finally(gateway.close);
  }
  const query = protocol === 'gRPC' ? byStatus : byGateway;
  expect(await query(otherCa)).toMatch(/TLS verification/);
  expect(await hasSeenLogin()).toBe(false);
  expect(await query(own['ca.pem'] ?? '')).not.toMatch(/TLS verification/);
  expect(await hasSeenLogin()).toBe(true);
});

test('with verify-ca, an etcd without TLS is not queried in plaintext and is not reported as down', async () => {
  const url = `http://127.0.0.1:${await freePort()}`;
  const listen = [
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    '--listen-peer-urls=http://127.0.0.1:0',
  ];
  await start(['etcd', ...listen, '--data-dir=etcd-plain'], /serving (insecure )?client/);
  expect(JSON.parse(await status(`etcd: ["${url}"]`, ['--sslmode', 'verify-ca']))).toMatchObject({
    verdict: { level: 'unknown' },
    etcd: { members: [{ error: expect.stringMatching(/TLS handshake.*tls: false/) }] },
  });
});

test('HAProxy', async () => {
  const port = await freePort();
  const both = write('both.pem', `${own['node.pem']}${own['node.key']}`);
  const config = `global\n log stdout local0\nlisten stats\n mode http\n log global\n option httplog
 bind 127.0.0.1:${port} ssl crt ${both}\n stats uri /\n stats auth admin:right\n`;
  const log = await start(['/usr/sbin/haproxy', '-db', '-f', write('haproxy.cfg', config)], /missing timeouts/);
  const members = `haproxy: { members: ["https://127.0.0.1:${port}"], user: admin, password: wrong }`;
  await expectVerified(members, () => log().includes('GET /'));
});

test('PgBouncer', async () => {
  const port = await freePort();
  const config = `[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = ${port}\nunix_socket_dir =\nauth_type = plain
auth_file = ${write('users.txt', '"admin" "right"\n')}\nadmin_users = admin\n${process.getuid?.() === 0 ? 'user = nobody' : ''}
client_tls_sslmode = allow\nclient_tls_cert_file = ${at('node.pem')}\nclient_tls_key_file = ${at('node.key')}\n`;
  const log = await start(['/usr/sbin/pgbouncer', write('pgbouncer.ini', config)], /process up/);
  const members = `pgbouncer: { members: ["127.0.0.1:${port}"], user: admin, password: wrong }`;
  await expectVerified(members, () => log().includes('login attempt'));
});

test.each([
  ['--sslmode', 'verify'],
  ['--sslrootcert', 'missing.pem'],
  ['--sslrootcert', 'node.key'],
  ['--sslrootcert', ''],
])('%s %s is a usage error', async (...flags) => {
  const args = ['status', '--config', write('stack.yaml', `redis: ["127.0.0.1:${await freePort()}"]`), ...flags];
  const { code, stderr } = await runCli(args, { cwd: folder, env: { XDG_STATE_HOME: folder } });
  expect({ code, stderr }).toEqual({ code: 64, stderr: expect.not.stringContaining('unknown flag') });
});
