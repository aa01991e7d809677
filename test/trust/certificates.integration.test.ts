/** Servers on the loopback, with four kinds of certificates. Each server's own counter says whether it got a login. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { deliverAlert } from '../../source/alerts/deliver.ts';
import type { AlertMessage } from '../../source/alerts/message.ts';
import { newKeyFlags } from '../helpers/certificates.ts';
import { runCli } from '../helpers/cli.ts';
import { postgresPassword, startPostgres } from '../helpers/postgres-server.ts';
import { ensureDebianPackages, freePort } from '../helpers/programs.ts';
import { openTerminal } from '../helpers/pty.ts';
import { killProcess } from '../helpers/stop-process.ts';
import { runAndReply } from './terminal.ts';

const folder = mkdtempSync(join(tmpdir(), 'paws-top-certificates-'));
const at = (name: string): string => join(folder, name);
const openssl = (line: string) => execFileSync('openssl', line.split(' '), { cwd: folder, stdio: 'pipe' });
const children: ChildProcess[] = [];
const keyPair = (name: string) => ({ cert: readFileSync(at(`${name}.crt`)), key: readFileSync(at(`${name}.key`)) });

function issue(name: string, days: number, altName: string, ca = 'system'): void {
  writeFileSync(at('extensions'), `subjectAltName=${altName}`);
  openssl(`req ${newKeyFlags.join(' ')} -subj /CN=${name} -keyout ${name}.key -out request`);
  openssl(`x509 -req -in request -CA ${ca}.crt -CAkey ${ca}.key -days ${days} -extfile extensions -out ${name}.crt`);
}

let plainRedis: string;
beforeAll(async () => {
  await ensureDebianPackages('redis-server', 'etcd-server');
  const here = 'IP:127.0.0.1';
  for (const name of ['system', 'other', 'self-signed'])
    openssl(
      `req -x509 ${newKeyFlags.join(' ')} -subj /CN=${name} -addext subjectAltName=${here} -keyout ${name}.key -out ${name}.crt`,
    );
  issue('valid', 2, here);
  issue('wrong-name', 2, 'DNS:other.invalid');
  issue('expired', -1, here);
  issue('intermediate', 2, `${here}\nbasicConstraints=CA:true`);
  issue('indirect', 2, here, 'intermediate');

  const port = await freePort();
  await start(`redis-server --bind 127.0.0.1 --port ${port}`, /Ready to/);
  plainRedis = `redis://127.0.0.1:${port}`;
});
afterAll(async () => {
  await Promise.all(children.map(killProcess));
  rmSync(folder, { recursive: true });
});

async function start(line: string, isReady: RegExp): Promise<void> {
  const [program = '', ...args] = line.split(' ');
  const child = spawn(program, args, { cwd: folder });
  children.push(child);
  let log = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (log += chunk));
  await vi.waitFor(() => expect(log).toMatch(isReady), { timeout: 30_000 });
}

type Server = { readonly address: string; readonly countLogins: () => Promise<number> };

async function startRedis(certificate: string, sentinelOf?: Server): Promise<Server & { plainAddress: string }> {
  const [plain, port] = [await freePort(), await freePort()];
  const files = `tls-cert-file ${certificate}.crt\ntls-key-file ${certificate}.key\ntls-ca-cert-file system.crt`;
  const monitor = sentinelOf ? `sentinel monitor main ${sentinelOf.address.replace(':', ' ')} 1` : 'save ""';
  writeFileSync(
    at(`${port}.conf`),
    `bind 127.0.0.1\nport ${plain}\ntls-port ${port}\n${files}\ntls-auth-clients no\n${monitor}`,
  );
  await start(`redis-server ${port}.conf${sentinelOf ? ' --sentinel' : ''}`, /Ready to|Sentinel ID/);

  // Without a password of its own, the server answers each AUTH with an error, and goes on.
  const readStats = () => execFileSync('/usr/bin/redis-cli', ['-p', String(plain), 'info', 'commandstats']).toString();
  return {
    address: `127.0.0.1:${port}`,
    plainAddress: `127.0.0.1:${plain}`,
    countLogins: async () => Number(/auth:calls=(\d+)/.exec(readStats())?.[1] ?? 0),
  };
}

/** `advertise` gets the member's URLs with and without TLS, and returns those that it advertises. */
async function startEtcd(
  certificate: string,
  advertise = (secure: string, _plain: string) => secure,
  flags = '',
): Promise<Server> {
  const [address, metrics] = [`127.0.0.1:${await freePort()}`, `http://127.0.0.1:${await freePort()}`];
  const [secure, plain] = [`https://${address}`, `http://127.0.0.1:${await freePort()}`];
  const urls = `--listen-client-urls=${secure},${plain} --advertise-client-urls=${advertise(secure, plain)}`;
  const files = `--data-dir=etcd-${address} --cert-file=${certificate}.crt --key-file=${certificate}.key${flags}`;
  await start(
    `etcd ${urls} ${files} --listen-peer-urls=http://127.0.0.1:0 --listen-metrics-urls=${metrics}`,
    /serving client/,
  );

  const pattern = /^grpc_server_started_total\{grpc_method="Authenticate".* (\d+)/m;
  return {
    address,
    countLogins: async () => Number(pattern.exec(await (await fetch(`${metrics}/metrics`)).text())?.[1]),
  };
}

/** Stands for Patroni's API, an application and a webhook. */
async function startHttps(certificate: string, postgresPort = 1) {
  const port = await freePort();
  const address = `127.0.0.1:${port}`;
  const members = [{ name: 'a', api_url: `https://${address}/patroni`, host: '127.0.0.1', port: postgresPort }];
  let requests = 0;
  const server = createServer(keyPair(certificate), (_, response) => {
    requests += 1;
    response.setHeader('connection', 'close').end(JSON.stringify({ patroni: { scope: 'a' }, members }));
  });
  await once(server.listen(port, '127.0.0.1').unref(), 'listening');
  return { address, server, countLogins: async () => requests };
}

const createOptions = (variables: object = {}) => ({
  cwd: folder,
  env: {
    DOCKER_HOST: `unix://${at('no-engine')}`,
    SSL_CERT_FILE: at('system.crt'),
    XDG_STATE_HOME: mkdtempSync(at('state-')),
    ...variables,
  },
});

async function observe<T>({ countLogins }: Server, run: () => Promise<T>): Promise<T & { isSent: boolean }> {
  const before = await countLogins();
  return { ...(await run()), isSent: (await countLogins()) > before };
}

const targets = {
  redis: [startRedis, (address) => `status rediss://:pw@${address}`],
  etcd: [startEtcd, (address) => `status etcds://root:pw@${address}`],
  patroni: [startHttps, (address) => `status https://a:pw@${address}`],
  app: [
    startHttps,
    (address) => `measure ${plainRedis} --app https://a:pw@${address} --settle 1ms --timeout 3s -- true`,
  ],
} satisfies Record<string, [(certificate: string) => Promise<Server>, (address: string) => string]>;

describe.each(Object.entries(targets))('%s', (name, [startServer, formatCommand]) => {
  test('a CA file may hold only an intermediate CA', async () => {
    const server = await startServer('indirect');
    const args = formatCommand(server.address).split(' ').toSpliced(1, 0, '--sslrootcert', 'intermediate.crt');
    expect(await observe(server, () => runCli(args, createOptions({ SSL_CERT_FILE: at('other.crt') })))).toMatchObject({
      isSent: true,
    });
  });

  test('a valid certificate needs no question', async () => {
    const server = await startServer('valid');
    const args = formatCommand(server.address).split(' ');
    const script = await observe(server, () => runCli(args, createOptions()));
    expect(script).toMatchObject({ isSent: true, stderr: expect.not.stringContaining('certificate') });
    expect(await runAndReply({ ...createOptions(), args }, 'n\r')).toMatchObject({ questions: 0 });
  });

  test.each(['self-signed', 'wrong-name', 'expired'])('%s: a script refuses, and a person is asked', async (kind) => {
    const server = await startServer(kind);
    const args = formatCommand(server.address).split(' ');
    const options = createOptions();
    const refused = await observe(server, () => runCli(args, options));
    expect(refused.isSent).toBe(false);
    expect(refused.stdout + refused.stderr).toMatch(/--sslrootcert.*--sslmode\s+require.*trust\s+allow/s);

    const isAccepted = kind !== 'expired';
    const asked = await observe(server, () => runAndReply({ ...options, args }, isAccepted ? 'y\r' : 'n\r'));
    expect(asked).toMatchObject({ questions: 1, isSent: isAccepted, leftovers: [] });
    expect(await observe(server, () => runCli(args, options))).toMatchObject({
      isSent: isAccepted,
    });
  });

  test('with a CA, a wrong name is treated as its own client does', async () => {
    const server = await startServer('wrong-name');
    const args = ['--sslrootcert', 'system.crt', ...formatCommand(server.address).split(' ')];
    const { isSent } = await observe(server, () => runCli(args, createOptions()));
    expect(isSent).toBe(name === 'redis');
  });
});

test.each([
  ['rediss://:pw@ADDRESS --sslmode require', true],
  ['rediss://:pw@ADDRESS?sslmode=require', true],
  ['rediss://:pw@ADDRESS?ssl_cert_reqs=none', true],
  ['redis://:pw@ADDRESS?ssl=true', false],
  ['rediss://:pw@ADDRESS?ssl_ca_certs=system.crt', false],
  ['rediss://:pw@ADDRESS?ssl_ca_certs=system.crt&ssl_check_hostname=false', true],
])('status %s logs in: %s', async (line, expected) => {
  const server = await startRedis('wrong-name');
  const args = ['status', ...line.replace('ADDRESS', server.address).split(' ')];
  expect(await observe(server, () => runCli(args, createOptions()))).toMatchObject({
    isSent: expected,
  });
});

test('with a CA, a server without TLS gets no password, unless the user allows that', async () => {
  const server = await startRedis('valid');
  const args = ['status', `redis://:pw@${server.plainAddress}`, '--sslrootcert', 'system.crt'];
  expect(await observe(server, () => runCli(args, createOptions()))).toMatchObject({
    isSent: false,
    stdout: expect.stringMatching(/--sslmode\s+prefer/),
  });
  const allowed = await observe(server, () => runCli([...args, '--sslmode', 'prefer'], createOptions()));
  expect(allowed.isSent).toBe(true);
});

test('a password for etcds:// does not go to an advertised address without TLS', async () => {
  const { address: plainOnly } = await startEtcd('valid', (_, plain) => plain);
  const refused = await runCli(['status', '--json', `etcds://root:pw@${plainOnly}`], createOptions());
  expect(refused.stderr).toContain('advertises no address with TLS');
  expect(JSON.parse(refused.stdout).etcd.members).toMatchObject([{ error: expect.any(String) }]);

  const { address: both } = await startEtcd('valid', (secure, plain) => `${plain},${secure}`);
  expect(await runCli(['status', `etcds://root:pw@${both}`], createOptions())).toMatchObject({ code: 0, stderr: '' });
});

test('a member that a Sentinel names is checked, and asked about, too', async () => {
  const master = await startRedis('self-signed');
  const args = ['status', `rediss://:pw@${(await startRedis('valid', master)).address}`];
  const script = await observe(master, () => runCli(args, createOptions()));
  expect(script).toMatchObject({ isSent: false, stdout: expect.stringMatching(/trust\s+allow/) });
  const asked = await observe(master, () => runAndReply({ ...createOptions(), args }, 'y\r'));
  expect(asked).toMatchObject({ questions: 1, isSent: true });
});

test('the screen asks before it opens, and refuses a certificate that changes afterwards', async () => {
  const https = await startHttps('self-signed');
  const options = createOptions();
  const screen = openTerminal({ ...options, args: [`https://${https.address}`], columns: 200 });
  onTestFinished(screen.quit);
  await screen.waitFor(/Trust this certificate/);
  expect(await https.countLogins()).toBe(0);
  screen.press('y\r');
  await screen.waitFor(/Patroni/);

  https.server.setSecureContext(keyPair('other'));
  await screen.waitFor(/cannot be verified/);
  const refused = await observe(https, () =>
    once(https.server, 'connection').then(() => once(https.server, 'connection')),
  );
  expect(refused.isSent).toBe(false);

  const before = await https.countLogins();
  const allowed = await runAndReply({ ...options, args: ['trust', 'allow', https.address] }, 'y\r');
  expect(allowed).toMatchObject({ code: 0, questions: 1 });
  await expect.poll(https.countLogins).toBeGreaterThan(before);
});

test.each([
  ['valid', null],
  ['self-signed', expect.anything()],
])("a webhook accepts the system's CAs, and no others: %s", async (certificate, failure) => {
  const { address } = await startHttps(certificate);
  const receiver = { kind: 'webhook', url: `https://${address}`, headers: {} } as const;
  const options = { env: { SSL_CERT_FILE: at('system.crt') }, timeoutMs: 10_000, onSent: () => {} };
  expect(await deliverAlert(receiver, { id: 'a' } as AlertMessage, options)).toEqual(failure);
});

describe('a login comes with its TLS settings, also in a script', () => {
  async function isSentWith(
    server: Server,
    api: string,
    settings: object,
    more: { env?: object; flags?: string[] } = {},
  ) {
    const restapi = { listen: api, certfile: 'unused.crt' };
    writeFileSync(at('patroni.yml'), JSON.stringify({ scope: 'a', restapi, ...settings }));
    const args = ['status', '--patroni-config', 'patroni.yml', ...(more.flags ?? [])];
    return (await observe(server, () => runCli(args, createOptions(more.env)))).isSent;
  }

  test('ctl.cacert and ctl.insecure', async () => {
    const api = await startHttps('valid');
    const ctl = { cacert: 'other.crt' };
    expect(await isSentWith(api, api.address, { ctl })).toBe(false);
    expect(await isSentWith(api, api.address, { ctl: { cacert: 'system.crt' } })).toBe(true);
    expect(await isSentWith(api, api.address, { ctl: { ...ctl, insecure: true } })).toBe(true);
    expect(await isSentWith(api, api.address, { ctl }, { flags: ['--sslmode', 'require'] })).toBe(true);
  });

  test.each([
    ['wrong-name', 'system.crt', true],
    ['valid', 'other.crt', false],
    ['self-signed', undefined, false],
  ])(
    'with a client certificate, ctl.insecure skips only the name: %s, CA %s',
    async (certificate, cacert, expected) => {
      const api = await startHttps(certificate);
      const ctl = { insecure: true, certfile: 'valid.crt', keyfile: 'valid.key', cacert };
      expect(await isSentWith(api, api.address, { ctl })).toBe(expected);
    },
  );

  test.each([
    ['other.crt', false],
    ['system.crt', true],
  ])('etcd3.cacert and ETCDCTL_CACERT: %s', async (cacert, expected) => {
    const [api, etcd] = [await startHttps('valid'), await startEtcd('valid')];
    const etcd3 = { hosts: etcd.address, protocol: 'https', username: 'root', password: 'pw', cacert };
    expect(await isSentWith(etcd, api.address, { etcd3 })).toBe(expected);
    const env = { ETCDCTL_ENDPOINTS: etcd.address, ETCDCTL_USER: 'root:pw', ETCDCTL_CACERT: cacert };
    expect(await isSentWith(etcd, api.address, {}, { env })).toBe(expected);
  });

  test('etcd gets the client certificate that Patroni or etcdctl has', async () => {
    const api = await startHttps('valid');
    const etcd = await startEtcd('valid', undefined, ' --trusted-ca-file=system.crt');
    const etcd3 = { hosts: etcd.address, protocol: 'https', username: 'root', password: 'pw' };
    expect(await isSentWith(etcd, api.address, { etcd3 })).toBe(false);
    expect(await isSentWith(etcd, api.address, { etcd3: { ...etcd3, cert: 'valid.crt', key: 'valid.key' } })).toBe(
      true,
    );
    const files = { ETCDCTL_CERT: 'valid.crt', ETCDCTL_KEY: 'valid.key' };
    const env = { ETCDCTL_ENDPOINTS: etcd.address, ETCDCTL_USER: 'root:pw', ...files };
    expect(await isSentWith(etcd, api.address, {}, { env })).toBe(true);
  });

  test("the superuser's sslmode", async () => {
    const postgres = await startPostgres({ settings: ['log_connections=on'] });
    onTestFinished(postgres.stop);
    const { address } = await startHttps('valid', postgres.port);
    const server = { address, countLogins: async () => (await postgres.log()).split('connection authorized').length };
    const isSent = (options: object) => {
      const superuser = { username: 'postgres', password: postgresPassword, ...options };
      return isSentWith(server, address, { postgresql: { authentication: { superuser } } });
    };

    expect(await isSent({ sslmode: 'verify-full', sslrootcert: 'system.crt' })).toBe(false);
    expect(await isSent({ sslmode: 'require' })).toBe(false);
    expect(await isSent({ sslrootcert: 'system.crt' })).toBe(true);
  });
});
