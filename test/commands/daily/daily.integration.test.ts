/** The daily verbs of the built product, on ordinary projects. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { pollUntilTrue } from '../../../source/base/wait.ts';
import { createProject, job, type OwnProject, server } from '../../changes/compose/own-project.ts';
import { runCli } from '../../helpers/cli.ts';
import { listenForTest } from '../../helpers/listen.ts';
import { ensureDebianPackages } from '../../helpers/programs.ts';
import { cli, openTerminal, plainEnvironment } from '../../helpers/pty.ts';
import { resolveImage } from '../../platform/images/stand-ins.ts';

const timeout = 180_000;
const env = { PAWS_PROJECT: undefined };
let project: OwnProject;

const paws = (args: readonly string[], stdin = '') =>
  runCli(args, { cwd: project.folder, env, stdin, timeoutMs: timeout });
const waitUntil = (what: string, check: () => Promise<boolean>) =>
  pollUntilTrue(check, { intervalMs: 200, timeoutMs: 60_000, what });
const docker = async (...args: string[]) => (await execa('docker', args)).stdout;
const startedAt = (service: string) =>
  docker('inspect', '--format={{.State.StartedAt}}', `${project.name}-${service}-1`);

function open(...args: string[]) {
  const terminal = openTerminal({ args, cwd: project.folder, env, columns: 120, rows: 40 });
  onTestFinished(() => terminal.close());
  return terminal;
}

describe('with one PostgreSQL and one Redis', { timeout }, () => {
  beforeAll(async () => {
    const urls = { DATABASE_URL: 'postgres://shop:s3cret@db/shop', REDIS_URL: 'redis://:t0ken@cache/2' };
    const healthcheck = { test: ['CMD', 'pg_isready', '-h', '127.0.0.1'], interval: '1s', start_period: '2m' };
    const db = {
      environment: { POSTGRES_USER: 'shop', POSTGRES_PASSWORD: 's3cret' },
      healthcheck,
      volumes: ['db:/var/lib/postgresql/data'],
    };
    const services = {
      db: { image: await resolveImage('postgres:17'), ...db },
      cache: { image: await resolveImage('redis:7.4'), command: ['--requirepass', 't0ken', '--save', ''] },
      web: { ...server, environment: urls, depends_on: { db: { condition: 'service_healthy' } } },
      worker: {
        ...server,
        environment: { 'my-db': 'x' },
        scale: 2,
        depends_on: { web: { condition: 'service_started', restart: true } },
      },
      tool: { ...job, profiles: ['tools'], depends_on: ['web'] },
    };
    project = createProject({
      'compose.yaml': { services, volumes: { db: {} } },
      'extra.yaml': { services: { tool: { environment: { EXTRA: 'on' } } } },
      '.paws-top.yaml': {
        commands: { greet: { service: 'web', run: 'printf "%s,"\n' }, fail: { service: 'web', run: ['false'] } },
      },
    });
    await project.compose('up -d');
  }, timeout);
  afterAll(() => project.remove(), timeout);

  test('exec passes on the words, the streams and the exit code', async () => {
    const script = 'cat; echo "$A $PWD $(id -u)"; echo problem >&2; exit 7';
    const result = await paws(
      ['exec', '-it', '-e', 'A=a b', '-w/tmp', '-u', '12', 'web', 'sh', '-c', script],
      'in\r\n',
    );
    expect(result).toMatchObject({
      code: 7,
      stdout: 'in\r\na b /tmp 12\n',
      stderr: `project: ${project.name}\nproblem\n`,
    });
    expect(await paws(['exec', 'web', '--', 'no-such-program'])).toMatchObject({ code: 127, stdout: '' });
    expect(await paws(['exec', 'wbe', 'true'])).toMatchObject({ code: 1, stderr: expect.stringContaining('web') });
    expect(await paws(['--read-only', 'exec', 'web', 'true'])).toMatchObject({ code: 64 });

    const second = await docker('inspect', '--format={{.Config.Hostname}}', `${project.name}-worker-2`);
    expect((await paws(['exec', '--index', '2', 'worker', 'cat', '/etc/hostname'])).stdout).toBe(`${second}\n`);
  });

  test('exec on pipes keeps the variables that are no shell names', async () => {
    expect((await paws(['exec', '-e', 'a.b=1', 'web', 'env'])).stdout).toContain('a.b=1\n');
    expect((await paws(['exec', 'worker', 'env'])).stdout).toContain('my-db=x\n');
  });

  test("run passes Compose's flags on", async () => {
    const flags = ['-l', 'team=shop', '--cap-add', 'SYS_NICE', '--cap-drop', 'CHOWN', '--use-aliases', '--quiet-pull'];
    const name = `${project.name}-with-flags`;
    expect(await paws(['run', '--no-deps', '--name', name, ...flags, 'tool'])).toMatchObject({ code: 0 });
    const format = '--format={{.Config.Labels.team}} {{.HostConfig.CapAdd}} {{.HostConfig.CapDrop}}';
    expect(await docker('inspect', format, name)).toMatch(/^shop \[(CAP_)?SYS_NICE\] \[(CAP_)?CHOWN\]$/);
    await docker('rm', name);
  });

  test('exec has a terminal if we have one', async () => {
    const terminal = open('exec', 'web', 'sh', '-c', 'test -t 0 && echo is-terminal; exit 3');
    await terminal.waitFor(/is-terminal/, 60_000);
    expect(await terminal.exit).toMatchObject({ code: 3 });
  });

  test("psql, redis-cli and env use the application's database", async () => {
    expect(await paws(['psql', '-Atc', 'select current_database()'])).toMatchObject({ code: 0, stdout: 'shop\n' });
    expect(await paws(['psql', '--', '-At', '-v', 'ON_ERROR_STOP=1'], 'select 1; select x;')).toMatchObject({
      code: 3,
      stdout: '1\n',
    });
    expect((await paws(['redis-cli', 'client', 'info'])).stdout).toContain(' db=2 ');
    const { variables } = JSON.parse((await paws(['env', '--json'])).stdout);
    expect(variables).toMatchObject({ PGDATABASE: 'shop', REDIS_URL: expect.stringMatching(/\/2$/) });
  });

  test("with an address, this machine's psql runs, and survives Ctrl+C", async () => {
    await ensureDebianPackages('postgresql-client-15');
    const url = JSON.parse((await paws(['env', '--json'])).stdout).variables.DATABASE_URL;
    expect(await paws(['psql', url, '-d', 'postgres'])).toMatchObject({ code: 64 });

    const terminal = open('psql', url);
    await terminal.waitFor(/shop=#$/, 60_000);
    terminal.press('^C');
    await terminal.waitFor(/shop=#.*\nshop=#$/, 60_000);
    terminal.press('\\q\r');
    expect(await terminal.exit).toMatchObject({ code: 0 });
  });

  test("E on the application's row opens its database", async () => {
    const terminal = open();
    await terminal.waitFor(/\bworker-2\b/, 60_000);
    terminal.press('a/^web');
    await terminal.waitFor(/\^web/, 60_000);
    terminal.press('Enter');
    terminal.press('E');
    await terminal.waitFor(/psql on db[\s\S]*shop=#/, 60_000);
  });

  test.each(['SIGINT', 'SIGKILL'] as const)('a statement on pipes ends when paws-top gets %s', async (signal) => {
    const query = "select count(*) from pg_stat_activity where wait_event = 'PgSleep'";
    const countSleeping = () => project.exec('db', 'psql', '-U', 'shop', '-Atc', query);
    const options = { cwd: project.folder, env: plainEnvironment(env), stdio: 'ignore' } as const;
    const child = spawn(process.execPath, [cli, 'psql', '-c', 'select pg_sleep(1000)'], options);
    await waitUntil('the statement runs', async () => (await countSleeping()) === '1');
    child.kill(signal);
    expect(await once(child, 'exit')).toEqual(signal === 'SIGINT' ? [130, null] : [null, signal]);
    await waitUntil('the statement ends', async () => (await countSleeping()) === '0');
  });

  test("run appends its words to one of the team's commands", async () => {
    expect(await paws(['run', 'greet', 'a b', '$c'])).toMatchObject({ code: 0, stdout: 'a b,$c,' });
    expect(await paws(['run', 'fail'])).toMatchObject({ code: 1, stdout: '' });
    expect(await paws(['run', 'gret'])).toMatchObject({ code: 1, stderr: expect.stringContaining('greet') });
  });

  test('run starts what the service depends on, but no second server', async () => {
    await project.compose('stop web');
    const files = ['-f', 'compose.yaml', '-f', 'extra.yaml'];
    const result = await paws([...files, 'run', '--rm', 'tool', 'sh', '-c', 'cat; echo $EXTRA; exit 5'], 'in ');
    expect(result).toMatchObject({ code: 5, stdout: 'in on\n' });
    expect(await project.running()).toContain('web-1');
    expect((await project.compose('--profile tools ps --all --quiet tool')).stdout).toBe('');

    expect(await paws(['run', '--rm', 'db'])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('--allow-data-loss'),
    });
    expect(await paws(['run', '--rm', 'db', 'echo', 'ran'])).toMatchObject({ code: 0, stdout: 'ran\n' });
  });

  test('restart needs consent, and follows depends_on', async () => {
    const readStarts = () => Promise.all(['db', 'web', 'worker'].map(startedAt));
    const before = await readStarts();
    expect(await paws(['restart', 'web'])).toMatchObject({ code: 64 });
    expect(await paws(['restart', 'web', '--dry-run'])).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('worker-2'),
    });
    expect(await readStarts()).toEqual(before);

    expect(await paws(['restart', 'web', '--yes'])).toMatchObject({ code: 0 });
    expect((await readStarts()).map((time, index) => time === before[index])).toEqual([true, false, false]);
  });

  test('stop is guarded, and start brings back what a service needs', async () => {
    await paws(['redis-cli', 'set', 'a', '1']);
    const all = await project.running();
    expect(await paws(['stop', '--yes'])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('--allow-data-loss'),
    });
    expect(await project.running()).toEqual(all);

    expect(await paws(['stop', '--yes', '--allow-data-loss'])).toMatchObject({ code: 0 });
    expect(await project.running()).toEqual([]);
    expect(await paws(['psql'])).toMatchObject({ code: 1, stderr: expect.stringContaining('not running') });
    expect(await paws(['stop', 'web', 'tool'])).toMatchObject({ code: 0 });
    expect(await paws(['start', 'tool'])).toMatchObject({ code: 1 });

    expect(await paws(['start', 'web'])).toMatchObject({ code: 0 });
    expect(await project.running()).toEqual(['db-1', 'web-1']);
    await project.compose('stop db');
    expect(await paws(['start', 'web'])).toMatchObject({ code: 0 });
    expect(await project.running()).toEqual(['db-1', 'web-1']);
    await project.compose('pause web');
    expect(await paws(['restart', '--yes'])).toMatchObject({ code: 0 });
    expect(await project.running()).toEqual(all);
    expect(await paws(['start'])).toMatchObject({ code: 0 });
  });
});

test('redis-cli follows the master, and does not choose between independent servers', { timeout }, async () => {
  const node = { image: await resolveImage('redis:7.4'), command: ['--protected-mode', 'no'] };
  project = createProject({ 'compose.yaml': { services: { a: node, b: node } } });
  onTestFinished(() => project.remove());
  await project.compose('up -d');
  await waitUntil('b answers', () => project.exec('b', 'redis-cli', 'ping').then(Boolean, () => false));
  expect(await paws(['redis-cli', 'set', 'key', '1'])).toMatchObject({ code: 1, stdout: '' });

  await project.exec('a', 'redis-cli', 'replicaof', 'b', '6379');
  await waitUntil('a follows', async () => (await project.exec('a', 'redis-cli', 'role')).includes('connected'));
  const log = join(project.folder, 'debug.log');
  expect(await paws(['redis-cli', `--debug=${log}`, 'set', 'key', '1'])).toMatchObject({ code: 0, stdout: 'OK\n' });
  expect(await project.exec('b', 'redis-cli', 'get', 'key')).toBe('1');
  // The poll for the master reuses the command's connection, containers and discovery.
  const steps = readFileSync(log, 'utf8').match(/GET \/info|GET \/containers\/json|search for members/g);
  expect(steps).toEqual(['GET /info', 'GET /containers/json', 'search for members']);
});

test('psql and env use the database that the application is connected to', { timeout }, async () => {
  const image = await resolveImage('postgres:17');
  const session =
    'until createdb chat_production; do sleep 0.2; done; exec psql chat_production -c "select pg_sleep(900)"';
  const login = { PGHOST: 'db', PGUSER: 'postgres', PGPASSWORD: 's3cret' };
  const db = { image, environment: { POSTGRES_DB: 'chat', POSTGRES_PASSWORD: 's3cret' } };
  const web = { image, entrypoint: ['sh', '-c', session], environment: login };
  project = createProject({ 'compose.yaml': { services: { db, web } } });
  onTestFinished(project.remove, 60_000);
  await project.compose('up --detach');

  const readDatabase = async () => (await paws(['psql', '-Atc', 'select current_database()'])).stdout;
  await expect.poll(readDatabase, { timeout: 60_000 }).toBe('chat_production\n');
  expect(JSON.parse((await paws(['env', '--json'])).stdout).variables).toMatchObject({ PGDATABASE: 'chat_production' });

  // Only the container's own clients can log in from now on, so paws-top cannot read the sessions.
  const rules = `printf 'local all all trust\\nhost all all 127.0.0.1/32 trust\\n' > "$PGDATA/pg_hba.conf"`;
  await project.exec('db', 'sh', '-c', `${rules} && psql -U postgres -c 'select pg_reload_conf()'`);
  const refusal = { code: 1, stdout: '', stderr: expect.stringContaining('which database') };
  await expect.poll(() => paws(['psql', '-Atc', 'select 1']), { timeout: 30_000 }).toMatchObject(refusal);
  expect(await paws(['psql', '-d', 'chat', '-Atc', 'select 1'])).toMatchObject({ code: 0, stdout: '1\n' });
});

test('start fails if a port is taken, also beside an orphan', { timeout }, async () => {
  const port = await listenForTest(createServer());
  const blocked = createProject({ 'compose.yaml': { services: { web: server, old: server } } });
  onTestFinished(blocked.remove, timeout);
  await blocked.compose('up -d old');
  blocked.write('compose.yaml', { services: { web: { ...server, ports: [`127.0.0.1:${port}:80`] } } });
  await blocked.compose('create web');
  expect(await blocked.paws('start')).toMatchObject({ code: 1, stderr: expect.stringContaining(String(port)) });
});
