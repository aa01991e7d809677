import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { drillCatalogue } from '../../source/drills/plan/catalogue.ts';
import type { Report } from '../../source/model/report.ts';
import type { Diagnosis } from '../../source/systems/contract/diagnosis/check.ts';
import { certificatesFor } from '../helpers/certificates.ts';
import { runCli } from '../helpers/cli.ts';
import {
  installCertificates,
  type PostgresServer,
  postgresBin,
  postgresPassword,
  startPostgres,
} from '../helpers/postgres-server.ts';
import { ensureDebianPackages, freePort } from '../helpers/programs.ts';
import { startPgbouncer } from '../helpers/proxy-servers.ts';
import { openTerminal, type PtyTerminal } from '../helpers/pty.ts';
import { stopProcess } from '../helpers/stop-process.ts';

// What paws-top offers for real servers that run as plain processes, on a machine without a container engine.

const folder = mkdtempSync(join(tmpdir(), 'paws-no-containers-'));
chmodSync(folder, 0o777);
const env = { HOME: folder, XDG_STATE_HOME: folder, DOCKER_HOST: `unix://${folder}/none.sock`, PGPASSWORD: undefined };
// Unique, because the tests search every command line on the machine, including those of other test files.
const appPassword = `app-${process.pid}-s3cret`;
const redisPassword = `redis-${process.pid}-s3cret`;
const children: ChildProcess[] = [];

let postgres: PostgresServer;
let redisPort: number;
let redisTlsPort: number;

function write(name: string, text: string, mode = 0o644): string {
  writeFileSync(join(folder, name), text, { mode });
  return join(folder, name);
}

function start(program: string, args: readonly string[], user = {}): void {
  children.push(spawn(program, args, { cwd: folder, stdio: 'ignore', ...user }));
}

const paws = (args: readonly string[], more = {}) => runCli(args, { env: { ...env, ...more }, cwd: folder });
const address = (login = `app:${appPassword}`) => `postgres://${login}@127.0.0.1:${postgres.port}/shop`;

function openScreen(args: readonly string[], more = {}): PtyTerminal {
  const terminal = openTerminal({ args, env: { ...env, ...more }, cwd: folder, columns: 120, rows: 40 });
  onTestFinished(() => terminal.close());
  return terminal;
}

function typeLine(terminal: PtyTerminal, text: string): void {
  terminal.press(text);
  terminal.press('Enter');
}

const listCommandLines = (): string => execFileSync('ps', ['-ww', '-eo', 'args'], { encoding: 'utf8' });

beforeAll(async () => {
  await ensureDebianPackages('postgresql-15', 'redis-server', 'etcd-server', 'patroni', 'python3-etcd', 'pgbouncer');
  const certificates = certificatesFor();
  for (const [name, text] of Object.entries(certificates)) write(name, text);

  redisPort = await freePort();
  redisTlsPort = await freePort();
  const tls = `tls-port ${redisTlsPort}\ntls-cert-file node.pem\ntls-key-file node.key\ntls-auth-clients no\n`;
  start('redis-server', [
    write('redis.conf', `bind 127.0.0.1\nport ${redisPort}\nrequirepass ${redisPassword}\n${tls}`),
  ]);

  postgres = await startPostgres();
  installCertificates(postgres, certificates);
  await postgres.query('alter system set ssl = on');
  await postgres.control('reload');
  await postgres.query(`create role app login password '${appPassword}'`);
  await postgres.query('create database shop owner app');
  await postgres.query('create database "s*"');
  await postgres.query("set role app; create table orders as select 'first order' as name", 'shop');
  await postgres.query("create table salaries as select 'private' as name", 's*');
});

afterAll(async () => {
  for (const child of children.toReversed()) await stopProcess(child, { graceMs: 20_000 });
  await postgres?.stop();
  rmSync(folder, { recursive: true });
});

describe('drills', () => {
  type Listed = { readonly id: string; readonly canRun: boolean; readonly missingCodes: readonly string[] };

  test('the list keeps every drill, and says why each cannot run', async () => {
    const listed: readonly Listed[] = JSON.parse((await paws(['drill', '--list', '--json', address()])).stdout);
    expect(listed).toMatchObject(
      drillCatalogue.map(({ id, does }) => ({ id, does, canRun: id === 'postgres-demote' })),
    );
    expect(Object.fromEntries(listed.map(({ id, missingCodes }) => [id, missingCodes]))).toMatchObject({
      'patroni-leader-kill': ['precondition.no-target'],
      'postgres-primary-kill': ['precondition.engine-required'],
    });
  });

  test('the list is printed even if the address is rejected', async () => {
    const { code, stdout } = await paws(['drill', '--list', '--json', address('app:wrong')]);
    expect(code).toBe(0);
    expect(JSON.parse(stdout)).toMatchObject(drillCatalogue.map(({ id }) => ({ id, missingCodes: ['unauthorized'] })));
  });

  test('a drill that needs an engine is refused before any confirmation', async () => {
    const { code, stdout, stderr } = await paws(['drill', 'postgres-primary-kill', address()]);
    expect(code).toBe(2);
    expect(stdout).toMatch(/measure\s+ADDRESS/);
    expect(stderr).not.toMatch(/--yes|\(container/);
  });
});

describe('the doctor', () => {
  test.each([
    ['a wrong password', () => address('app:wrong'), /log in/],
    ['a missing database', () => `${address()}-missing`, /refused/],
    ['a missing Redis password', () => `redis://127.0.0.1:${redisPort}`, /password/],
  ])('%s is a finding about the server, not about an engine', async (_, getAddress, text) => {
    const { code, stdout } = await paws(['doctor', '--json', getAddress()]);
    const { findings }: Diagnosis = JSON.parse(stdout);
    expect(code).toBe(1);
    expect(findings).toMatchObject([{ check: 'machine.listed-member', text: expect.stringMatching(text) }]);
    expect(stdout).not.toMatch(/docker|container/i);
  });
});

describe('files', () => {
  test('a project file with members is suggested, and its default password is used', async () => {
    const cwd = join(folder, 'project');
    mkdirSync(cwd);
    const members = `members: ["127.0.0.1:${postgres.port}"]`;
    write('project/.paws-top.yaml', `postgres:\n  ${members}\n  password: \${PW:-${postgresPassword}}\n`);
    expect((await runCli(['status'], { env, cwd })).stdout).toMatch(/--config\s+\.paws-top\.yaml/);
    expect((await runCli(['status', '--config', '.paws-top.yaml'], { env, cwd })).code).toBe(0);
  });

  test("a syntax error in Patroni's file is reported with its line", async () => {
    const file = write('tab.yml', 'scope: shop\nrestapi:\n\tconnect_address: 127.0.0.1:1\n');
    const { verdict }: Report = JSON.parse((await paws(['status', '--json', '--patroni-config', file])).stdout);
    expect(verdict.reasons).toMatchObject([{ text: expect.stringMatching(/line 3.*tabs/) }]);
  });
});

describe('backup', () => {
  test('a superuser dumps everything, over verified TLS', async () => {
    const secured = `${address(`postgres:${postgresPassword}`)}?sslmode=verify-full&sslrootcert=${folder}/ca.pem`;
    expect(await paws(['backup', 'all.sql', secured])).toMatchObject({ code: 0 });
    expect(readFileSync(join(folder, 'all.sql'), 'utf8')).toMatch(/SCRAM-SHA-256.*private.*first order/s);
  });

  test('an ordinary role is refused a partial backup, and the advice gives a whole one of its database', async () => {
    const { code, stderr } = await paws(['backup', 'app.sql', address()]);
    const message = stderr.replaceAll(/\s+/g, ' ');
    expect([code, message]).toEqual([1, expect.stringMatching(/postgres and s\*.*passwords/)]);
    expect(existsSync(join(folder, 'app.sql'))).toBe(false);

    const [advice = ''] = /--database \w+/.exec(message) ?? [];
    expect(await paws(['backup', 'app.sql', ...advice.split(' '), address()])).toMatchObject({ code: 0 });
    const dump = readFileSync(join(folder, 'app.sql'), 'utf8');
    expect(dump).toContain('first order');
    expect(dump).not.toMatch(/SCRAM|private/);

    const restored = await paws(['restore', 'app.sql', '--yes', address()]);
    expect(restored).toMatchObject({ code: 1, stderr: expect.stringContaining('needs a container') });
  });

  test('a role that can read no database is told of --database', async () => {
    await postgres.query("create role guest login password 'guest'");
    const { code, stderr } = await paws(['backup', 'empty.sql', address('guest:guest').replace('/shop', '')]);
    expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringMatching(/shop.*--database/s) });
    expect(existsSync(join(folder, 'empty.sql'))).toBe(false);
  });

  test('a database that allows no connections, which pg_dumpall would skip, is refused', async () => {
    await postgres.query('create database archive allow_connections false');
    onTestFinished(async () => void (await postgres.query('drop database archive')));
    const { code, stderr } = await paws(['backup', 'closed.sql', address(`postgres:${postgresPassword}`)]);
    expect([code, stderr]).toEqual([1, expect.stringContaining('archive')]);
    expect(existsSync(join(folder, 'closed.sql'))).toBe(false);
  });

  test('a subscription, which only a superuser dumps, is refused', async () => {
    const options = 'connect = false, slot_name = none';
    await postgres.query(
      `create subscription feed connection 'dbname=none' publication feed with (${options})`,
      'shop',
    );
    onTestFinished(async () => void (await postgres.query('drop subscription feed', 'shop')));
    const args = ['backup', 'feed.sql', '--database', 'shop'];
    expect(await paws([...args, address()])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('subscriptions'),
    });
    expect(await paws([...args, address(`postgres:${postgresPassword}`)])).toMatchObject({ code: 0 });
    expect(readFileSync(join(folder, 'feed.sql'), 'utf8')).toContain('CREATE SUBSCRIPTION feed');
  });

  test('a table that the role cannot read fails the backup, which leaves no file', async () => {
    const { code, stderr } = await paws(['backup', 'denied.sql', '--database', 's*', address()]);
    expect([code, stderr]).toEqual([1, expect.stringContaining('permission denied')]);
    expect(readdirSync(folder).filter((name) => name.includes('denied'))).toEqual([]);
  });

  test("the screen offers an ordinary role's own database instead", async () => {
    const terminal = openScreen([address()]);
    await terminal.waitFor(/● OK/);
    terminal.press('x');
    await terminal.waitFor(/Back up database/);
    typeLine(terminal, 'Back up');
    await terminal.waitFor(/Ctrl\+U clears/);
    terminal.press('\x15');
    typeLine(terminal, 'screen.sql');
    await terminal.waitFor(/would be incomplete.*› back up only shop/s);
    terminal.press('Enter');
    await terminal.waitFor(/screen\.sql: shop without roles/);
    expect(readFileSync(join(folder, 'screen.sql'), 'utf8')).toContain('first order');
  });

  test('a pg_dumpall that is missing or too old is named', async () => {
    const PATH = join(folder, 'bin');
    mkdirSync(PATH);
    expect((await paws(['backup', 'none.sql', address()], { PATH })).stderr).toMatch(/pg_dumpall was not found/);
    write('bin/pg_dumpall', '#!/bin/sh\necho "pg_dumpall (PostgreSQL) 9.6.24"\n', 0o755);
    expect((await paws(['backup', 'none.sql', address()], { PATH })).stderr).toMatch(/too old.*15 or newer/);
    expect(existsSync(join(folder, 'none.sql'))).toBe(false);
  });

  test('a pooler is refused', async () => {
    const ini = `[databases]\nshop = host=127.0.0.1 port=${postgres.port}\n[pgbouncer]\npool_mode = transaction
auth_type = scram-sha-256\nignore_startup_parameters = options`;
    const { port, stop } = await startPgbouncer(ini, { 'userlist.txt': `"app" "${appPassword}"\n` });
    onTestFinished(stop);
    const { code, stderr } = await paws(['backup', 'pooled.sql', address().replace(`${postgres.port}`, `${port}`)]);
    expect([code, stderr]).toEqual([1, expect.stringContaining('pooler')]);
  });
});

describe('the screen', () => {
  test('it offers nothing that needs a container, and E opens psql with the same TLS settings', async () => {
    const secured = `${address('app')}?sslmode=verify-full&sslrootcert=${folder}/ca.pem&channel_binding=require`;
    const terminal = openScreen([secured], { PGPASSWORD: appPassword });
    await terminal.waitFor(/● OK/);
    expect(terminal.screen()).not.toMatch(/container|cpu/i);

    terminal.press('x');
    await terminal.waitFor(/Back up database/);
    expect(terminal.screen()).not.toMatch(/container|restart|restore/i);
    terminal.press('Esc');
    await terminal.waitFor((screen) => !screen.includes('Back up database'));

    terminal.press('E');
    await terminal.waitFor(/shop=>$/);
    expect(listCommandLines()).toMatch(/psql .*sslmode='verify-full' sslrootcert=.*channel_binding='require'/);
    expect(listCommandLines()).not.toContain(appPassword);
    typeLine(terminal, 'table orders;');
    await terminal.waitFor(/first order.*shop=>$/s);
    typeLine(terminal, '\\q');
    await terminal.waitFor(/● OK/);
  });

  test.each(['redis', 'rediss'])('E opens redis-cli for %s://', async (scheme) => {
    const server = scheme === 'redis' ? redisPort : `${redisTlsPort}?sslmode=verify-full&sslrootcert=${folder}/ca.pem`;
    const terminal = openScreen([`${scheme}://127.0.0.1:${server}`], { REDISCLI_AUTH: redisPassword });
    await terminal.waitFor(/● OK/);
    terminal.press('E');
    await terminal.waitFor(/(\d|redis)>$/);
    expect(listCommandLines()).not.toContain(redisPassword);
    typeLine(terminal, 'ping');
    // redis-cli discards what is typed before its prompt.
    await terminal.waitFor(/PONG\n.*>$/);
    typeLine(terminal, 'quit');
    await terminal.waitFor(/● OK/);
  });

  test('each address asks for its password until it is right, and no password is shown', async () => {
    const terminal = openScreen([address('app'), `redis://127.0.0.1:${redisPort}`]);
    await terminal.waitFor(/Password ── /);
    expect(terminal.screen()).not.toMatch(/container|paws-top up/i);

    const answers = [
      [/Password ── postgres.*PGPASSWORD/s, appPassword],
      [/Password ── redis.*REDISCLI_AUTH/s, 'wrong-s3cret'],
      [/Password ── redis.*WRONGPASS/s, redisPassword],
    ] as const;
    for (const [question, answer] of answers) {
      await terminal.waitFor(question);
      typeLine(terminal, answer);
    }
    await terminal.waitFor(/● OK.*2 members/);
    expect(terminal.sent()).not.toContain('s3cret');
    expect(await postgres.log()).not.toContain('s3cret');
  });

  test('a listed member without a password is not drawn as dead, and can be logged in to', async () => {
    const file = write('listed.yaml', `redis: { members: { cache: "127.0.0.1:${redisPort}" } }\n`);
    const terminal = openScreen(['--config', file]);
    await terminal.waitFor(/Password ── Redis on cache.*redis\.password/s);
    terminal.press('Esc');
    await terminal.waitFor((screen) => !screen.includes('Password ──'));
    expect(terminal.screen()).toContain('? cannot log in');
    expect(terminal.screen()).not.toContain('✖');

    terminal.press('I');
    await terminal.waitFor(/Password ── /);
    typeLine(terminal, redisPassword);
    await terminal.waitFor(/● OK/);
  });
});

describe('Patroni without the password of its PostgreSQL', () => {
  let api: string;

  beforeAll(async () => {
    const client = `127.0.0.1:${await freePort()}`;
    const peer = `http://127.0.0.1:${await freePort()}`;
    start('etcd', [
      `--listen-client-urls=http://${client}`,
      `--advertise-client-urls=http://${client}`,
      `--listen-peer-urls=${peer}`,
      `--initial-advertise-peer-urls=${peer}`,
      `--initial-cluster=default=${peer}`,
    ]);
    api = `127.0.0.1:${await freePort()}`;
    const server = `127.0.0.1:${await freePort()}`;
    const text = `
scope: shop
name: pg1
restapi: { listen: "${api}", connect_address: "${api}" }
etcd3: { hosts: "${client}" }
bootstrap: { dcs: { loop_wait: 1 }, initdb: [no-sync, auth: scram-sha-256] }
postgresql:
  listen: "${server}"
  connect_address: "${server}"
  data_dir: ${folder}/pg1
  bin_dir: ${postgresBin}
  pgpass: ${folder}/pg1.pgpass
  parameters: { unix_socket_directories: ${folder}, fsync: "off" }
  authentication: { superuser: { username: postgres, password: ${postgresPassword} }, replication: { username: rep, password: rep } }
`;
    // PostgreSQL refuses to run as root.
    const readId = (option: string) => Number(execFileSync('id', [option, 'postgres']));
    start(
      'patroni',
      [write('pg1.yml', text)],
      process.getuid?.() === 0 ? { uid: readId('-u'), gid: readId('-g') } : {},
    );
    const isLeader = () => fetch(`http://${api}/primary`).then(({ ok }) => ok);
    await vi.waitFor(async () => expect(await isLeader()).toBe(true), { timeout: 90_000, interval: 200 });
  });

  test('status names where to put the password', async () => {
    const readVerdict = async () => JSON.parse((await paws(['status', '--json', `http://${api}`])).stdout).verdict;
    // A new leader publishes its state to the DCS after it has taken the lock.
    await expect.poll(readVerdict).toMatchObject({
      level: 'unknown',
      reasons: [{ text: expect.stringMatching(/PGPASSWORD.*~\/\.pgpass.*--patroni-config/) }],
    });
  });

  test('the topology does not draw the member as down, and the typed password is used', async () => {
    const terminal = openScreen([`http://${api}`]);
    await terminal.waitFor(/Password ── PostgreSQL on pg1/);
    terminal.press('Esc');
    await terminal.waitFor((screen) => !screen.includes('Password ──'));
    terminal.press('T');
    await terminal.waitFor(/no login/);
    expect(terminal.screen()).not.toMatch(/✖|no answer/);

    terminal.press('I');
    await terminal.waitFor(/Password ── /);
    typeLine(terminal, postgresPassword);
    await terminal.waitFor(/● OK/);
    expect(terminal.sent()).not.toContain(postgresPassword);
  });
});
