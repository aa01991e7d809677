/** What used to depend on the way in which a change was asked for. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { openControllers } from '../commands/target/checkouts.ts';
import { reserveAddresses } from '../helpers/addresses.ts';
import { ensureCondaPackage } from '../helpers/programs.ts';
import { cli, openTerminal, plainEnvironment } from '../helpers/pty.ts';
import { expectChange, projectOf } from './compose/expect-change.ts';
import { server, variable } from './compose/own-project.ts';
import { database, sql } from './compose/shop.ts';
import { cache, succeed } from './snapshots/shop.ts';

/** Appends its name to a file on this machine when it starts and when it stops. */
const logging = (name: string, more: object = {}) => ({
  image: server.image,
  command: [
    'sh',
    '-c',
    `trap "sleep 0.3; echo stop ${name} >>/log/order; exit" TERM; sleep 0.3; echo start ${name} >>/log/order; touch /tmp/up; sleep 10000 & wait`,
  ],
  healthcheck: {
    test: `tail -n 9 /log/order | grep ${name} | tail -n 1 | grep -q start`,
    interval: '0.3s',
    retries: 200,
  },
  volumes: ['./log:/log', 'files:/files'],
  ...more,
});
const needs = (name: string) => ({ depends_on: { [name]: { condition: 'service_healthy' } } });

function createLog(folder: string) {
  let offset = 0;
  return (): readonly string[] => {
    const lines = readFileSync(join(folder, 'log/order'), 'utf8').trim().split('\n').filter(Boolean);
    const added = lines.slice(offset);
    offset = lines.length;
    return added;
  };
}

test('a stop and a restore follow depends_on, as Compose does', async () => {
  const services = { web: logging('web', needs('api')), api: logging('api', needs('store')), store: logging('store') };
  const project = projectOf({ 'compose.yaml': { services, volumes: { files: null } }, 'log/order': '' });
  const takeLog = createLog(project.folder);
  await project.compose('up --detach --wait');
  const starts = takeLog();
  const stops = ['stop web', 'stop api', 'stop store'];

  await succeed(project, 'snapshot save a');
  await succeed(project, 'snapshot restore a --yes');
  expect(takeLog()).toEqual([...stops, ...starts]);
  await succeed(project, 'stop --yes');
  expect(takeLog()).toEqual(stops);
});

test("stop, restart and a restore run a service's hooks", async () => {
  const hook = (name: string) => [{ command: ['sh', '-c', `echo ${name} >>/log/order`] }];
  const web = {
    ...server,
    volumes: ['./log:/log', 'files:/files'],
    post_start: hook('post_start'),
    pre_stop: hook('pre_stop'),
  };
  const definition = { services: { web }, volumes: { files: null } };
  const project = projectOf({ 'compose.yaml': definition, 'log/order': '' });
  // Hooks need Compose 2.30. Debian's 2.26 accepts them in a file, and never runs them.
  const { stdout: version } = await execa('docker', ['compose', 'version', '--short']);
  const isOld = version.localeCompare('2.30', 'en', { numeric: true }) < 0;
  const plugins = { cliPluginsExtraDirs: isOld ? [await ensureCondaPackage('docker-compose=5')] : [] };
  project.write('.docker/config.json', JSON.stringify(plugins));
  const env = { DOCKER_CONFIG: join(project.folder, '.docker') };
  const takeLog = createLog(project.folder);
  async function expectHooks(line: string, expected: readonly string[]): Promise<void> {
    const { code, stderr } = await project.paws(line, env);
    expect({ line, code, hooks: takeLog() }, stderr).toEqual({ line, code: 0, hooks: expected });
  }

  await expectHooks('up', ['post_start']);
  await expectHooks('restart web --yes', ['pre_stop', 'post_start']);
  await expectHooks('snapshot save a', []);
  await expectHooks('snapshot restore a --yes', ['pre_stop', 'post_start']);
  await expectHooks('stop --yes', ['pre_stop']);
  await expectHooks('start', ['post_start']);

  const withToken = { ...web, post_start: hook(variable('TOKEN:?')) };
  for (const [file, reason] of [
    [{ ...definition, services: { web: withToken } }, /Does not run the hooks of web.*TOKEN|Runs no hooks.*TOKEN/s],
    ['services: [', /Runs no hooks/],
  ] as const) {
    project.write('compose.yaml', file);
    const { code, stderr } = await project.paws('restart web --yes', env);
    expect({ code, stderr, hooks: takeLog() }).toEqual({ code: 0, stderr: expect.stringMatching(reason), hooks: [] });
  }
});

test('after a change of password, a restore starts the application, and names the password', async () => {
  const db = { ...(await database()), environment: { POSTGRES_PASSWORD: variable('PW') } };
  const services = { db, app: { ...server, depends_on: ['db'] } };
  const project = projectOf({ 'compose.yaml': { services, volumes: { data: null } }, '.env': 'PW=first-secret' });
  await project.compose('up --detach --wait');
  await succeed(project, 'snapshot save a');
  await sql(project, "alter user postgres password 'second-secret'");
  project.write('.env', 'PW=second-secret');
  await project.compose('up --detach --wait');

  expect(await succeed(project, 'snapshot restore a --yes')).toMatch(/login to db is rejected.*earlier password/);
  expect(await project.running()).toEqual(['app-1', 'db-1']);
});

test('Ctrl+C during the start after a restore says what is restored, and how to go on', async () => {
  const store = logging('store', { healthcheck: { test: 'test ! -e /log/hold', interval: '0.3s', retries: 1_000 } });
  const services = { web: logging('web', needs('store')), store };
  const project = projectOf({ 'compose.yaml': { services, volumes: { files: null } }, 'log/order': '' });
  const takeLog = createLog(project.folder);
  await project.compose('up --detach --wait');
  await succeed(project, 'snapshot save a');
  takeLog();
  project.write('log/hold', '');

  const options = { cwd: project.folder, env: { ...plainEnvironment(), PAWS_PROJECT: undefined }, reject: false };
  const restore = execa(process.execPath, [cli, 'snapshot', 'restore', 'a', '--yes'], options);
  await expect.poll(takeLog, { timeout: 120_000 }).toContain('start store');
  restore.kill('SIGINT');
  expect(await restore).toMatchObject({
    exitCode: 130,
    stderr: expect.stringMatching(
      /interrupted; restored a, but .*`paws-top up`.*to undo this: paws-top snapshot restore/,
    ),
  });
});

test('a working container stays if its replacement could not get its address', async () => {
  const { subnetPrefix } = await reserveAddresses();
  const project = projectOf({ 'compose.yaml': { services: { web: server } } });
  await project.compose('up --detach');
  project.write('compose.yaml', {
    services: { web: { ...server, networks: { default: { ipv4_address: `${subnetPrefix}.0.9` } } } },
    networks: { default: { ipam: { config: [{ subnet: `${subnetPrefix}.0.0/16` }] } } },
  });

  // Later versions of Compose replace the network.
  const { stderr } = await project.compose('--dry-run up --no-start');
  if (!/Network \S+ +Remov/.test(stderr)) {
    expect(await expectChange(project, 'up --yes', {}, 1)).toMatch(/exists without that subnet.*`paws-top down`/);
    await succeed(project, 'down --yes');
  }
  await succeed(project, 'up --yes');
  expect(await project.exec('web', 'hostname', '-i')).toBe(`${subnetPrefix}.0.9`);
});

test('repeating an interrupted switch removes the old service only when the new one works', async () => {
  const healthcheck = { test: 'test -e /log/ready', interval: '0.3s', retries: 1_000 };
  const services = {
    old: logging('old', { profiles: ['a'] }),
    next: logging('next', { profiles: ['b'], healthcheck }),
  };
  const project = projectOf({ 'compose.yaml': { services, volumes: { files: null } }, 'log/order': '' });
  await project.compose('--profile a --profile b up --detach');
  const terminal = openTerminal({
    args: ['profile', 'b', '--yes'],
    cwd: project.folder,
    env: { PAWS_PROJECT: undefined },
  });
  onTestFinished(() => terminal.close());
  await terminal.waitFor(/await .*(waiting|next)/, 60_000);
  expect(await project.running()).toEqual(['next-1', 'old-1']);
  project.write('log/ready', '');
  expect(await terminal.exit).toMatchObject({ code: 0 });
  expect(await project.running()).toEqual(['next-1']);
});

test('an independent Redis can be switched off, and a restore that creates it again starts the others', async () => {
  const queue = { ...(await cache()), profiles: ['queue'] };
  const services = { web: { ...server, volumes: ['files:/files'] }, cache: await cache(), queue };
  const project = projectOf({ 'compose.yaml': { services, volumes: { files: null } } });
  await project.compose('--profile queue up --detach --wait');
  await project.exec('queue', 'redis-cli', 'set', 'job', '1');
  await succeed(project, 'snapshot save a');
  await succeed(project, 'profile --remove queue --yes --allow-data-loss');
  expect(await succeed(project, 'snapshot restore a --yes')).toContain('Creates the container of queue');
  expect(await project.running()).toEqual(['cache-1', 'web-1']);
});

test('the key for a restart follows depends_on, as the command does', async () => {
  const follows = { depends_on: { store: { condition: 'service_started', restart: true } } };
  const project = projectOf({ 'compose.yaml': { services: { web: { ...server, ...follows }, store: server } } });
  await project.compose('up --detach');
  const screen = await openControllers(project.folder);
  const { commands } = await screen.preview(screen.findEntry('container.restart', 'store'));
  expect(commands).toEqual(['store', 'web'].map((name) => expect.stringContaining(`${name}-1/restart`)));
  expect(await succeed(project, 'restart store --dry-run')).toContain('store, web: restart');
  expect(await succeed(project, 'restart store --dry-run --no-deps')).toContain('Does not restart web');
});

test("a failure says no less than Compose: a build's first error, and the variable that is not set", async () => {
  const project = projectOf({
    'compose.yaml': { services: { web: { build: '.' } } },
    Dockerfile: `FROM ${server.image}\nRUN echo "app.c:$((3 + 4)): error: no such type"; seq 100 199; false\n`,
  });
  const { stderr } = await project.paws('up');
  expect(stderr.slice(stderr.indexOf('building web failed'))).toContain('app.c:7: error: no such type');
  expect(readFileSync(/the whole output is in (\S+)/.exec(stderr)?.[1] ?? '', 'utf8')).toContain('150\n');
  const screen = await openControllers(project.folder);
  const entry = screen.findEntry('stack.up');
  const { whole } = await screen.confirm(entry, await screen.preview(entry));
  expect(whole?.lines.slice(whole.start).join('\n')).toMatch(/^(.*\n){2}.*app\.c:7: error(.*\n)+.*\b150\n/);

  project.write('compose.yaml', { services: { web: { ...server, ports: [`${variable('WEB')}:${variable('WEB')}`] } } });
  expect(await project.paws('up')).toMatchObject({ stderr: expect.stringContaining('"WEB" variable is not set') });
});

test("a failed start does not give another service's failure as its cause", async () => {
  const failing = (error: string) => ({ image: server.image, command: ['sh', '-c', `echo Error: ${error}; exit 1`] });
  const project = projectOf({ 'compose.yaml': { services: { web: failing('no key'), mailer: failing('no relay') } } });
  await project.compose('up mailer');
  const { stderr } = await project.paws('up --service web');
  expect(stderr).toContain('also: mailer');
  expect(stderr).not.toContain('cause: mailer');
  expect(stderr).toContain('no key');
});
