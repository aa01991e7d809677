import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { pollUntilTrue } from '../../../source/base/wait.ts';
import { processTree } from '../../helpers/process-tree.ts';
import { cli, openTerminal, plainEnvironment } from '../../helpers/pty.ts';
import { resolveImage } from '../../platform/images/stand-ins.ts';
import { type OwnProject, server } from '../compose/own-project.ts';
import { startSentinelProject } from '../compose/recovery/sentinel-project.ts';
import { database, sql } from '../compose/shop.ts';
import {
  allOf,
  cache,
  folderOf,
  listSnapshots,
  readState,
  startProject,
  startShop,
  storeOf,
  succeed,
  writeState,
} from './shop.ts';

const timeout = 300_000;
const until = (what: string, isMet: () => Promise<boolean>) =>
  pollUntilTrue(isMet, { intervalMs: 20, timeoutMs: 60_000, what });
const statesOf = async (project: OwnProject): Promise<readonly string[]> => [
  ...new Set((await project.compose('ps --all --format {{.State}}')).stdout.split('\n')),
];

test('down --volumes offers a snapshot, which survives it', { timeout }, async () => {
  const project = await startShop();
  const args = ['down', '--volumes', '--allow-data-loss'];
  const terminal = openTerminal({ args, cwd: project.folder, env: { PAWS_PROJECT: undefined } });
  onTestFinished(() => terminal.close());
  await terminal.waitFor(/Type s to save a snapshot first\.\nType \S+ to confirm/, 60_000);
  terminal.press('s');
  terminal.press('Enter');
  await terminal.waitFor(/saved the snapshot .*\nType \S+ to confirm/, 60_000);
  terminal.press(project.name);
  terminal.press('Enter');
  expect(await terminal.exit).toMatchObject({ code: 0 });

  const [snapshot] = await listSnapshots(project);
  await succeed(project, `snapshot restore ${snapshot?.name} --yes`);
  expect(await project.running()).toEqual([]);
  const { stderr } = await project.compose('up --detach --wait');
  expect(stderr).not.toMatch(/warn/i);
  expect(await readState(project)).toEqual(allOf('one'));

  for (const { name } of await listSnapshots(project)) await succeed(project, `snapshot delete ${name} --yes`);
  expect((await execa('docker', ['volume', 'ls', '--quiet'])).stdout).not.toContain(storeOf(project));
});

test("a project that is down saves a server's host folder, and refuses another major version", {
  timeout,
}, async () => {
  const db = { ...(await database()), volumes: ['./state:/var/lib/postgresql/data'] };
  const project = await startProject({ db });
  await sql(project, 'create table kept as select 1');
  await project.compose('down');
  await succeed(project, 'snapshot save stopped');
  expect(await listSnapshots(project)).toMatchObject([{ sources: [{ folder: join(project.folder, 'state') }] }]);
  expect(await project.paws('snapshot save stopped')).toMatchObject({ code: 64 });

  const version = readFileSync(join(project.folder, 'state/PG_VERSION'), 'utf8').trim();
  const image = await resolveImage('postgres:18');
  project.write('compose.yaml', { services: { db: { ...db, image } } });
  const refused = await project.paws('snapshot restore stopped --yes');
  expect(refused).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(`from version ${version} of db, which has version 18`),
  });

  project.write('compose.yaml', { services: { db } });
  rmSync(join(project.folder, 'state'), { recursive: true });
  await succeed(project, 'snapshot restore stopped --yes');
  await project.compose('up --detach --wait');
  expect(await sql(project, 'table kept')).toBe('1');
});

test('a restore asks again if the project has started since its plan', { timeout }, async () => {
  const project = await startProject({ db: await database() }, ['data']);
  await project.compose('stop');
  await succeed(project, 'snapshot save stopped');
  const terminal = openTerminal({
    args: ['snapshot', 'restore', 'stopped'],
    cwd: project.folder,
    env: { PAWS_PROJECT: undefined },
  });
  onTestFinished(() => terminal.close());
  await terminal.waitFor(/y\/N/, 60_000);
  await project.compose('up --detach --wait');
  await sql(project, 'create table kept as select 1');
  terminal.press('y\r');
  await terminal.waitFor(/the plan has changed.*Stops db.*y\/N/s, 60_000);
  terminal.press('n\r');
  expect((await terminal.exit).code).toBe(1);
  expect(await sql(project, 'table kept')).toBe('1');
});

test('a restore does not empty a folder that a broken Compose file hid from the save', { timeout }, async () => {
  const db = { ...(await database()), volumes: ['./state:/var/lib/postgresql/data'] };
  const services = { db, cache: { ...(await cache()), volumes: ['keys:/data'] } };
  const project = await startProject(services, ['keys']);
  await sql(project, 'create table kept as select 1');
  await project.compose('rm --stop --force db');
  project.write('compose.yaml', { services: { ...services, db: { ...db, ports: 'none' } } });
  await succeed(project, 'snapshot save partial --yes');

  project.write('compose.yaml', { services, volumes: { keys: null } });
  await project.compose('up --detach --wait');
  expect(await succeed(project, 'snapshot restore partial --yes')).not.toContain('Empties');
  expect(await sql(project, 'table kept')).toBe('1');
});

test('unlogged tables are kept, by stopping the project', { timeout }, async () => {
  const project = await startProject({ db: await database() }, ['data']);
  await sql(project, 'create unlogged table sessions as select 1');
  expect(await project.paws('snapshot save a')).toMatchObject({ code: 64, stderr: expect.stringMatching(/unlogged/) });
  await succeed(project, 'snapshot save a --yes');
  await sql(project, 'truncate sessions');
  await succeed(project, 'snapshot restore a --yes');
  expect(await sql(project, 'table sessions')).toBe('1');
});

test('a busy project is saved at one instant, and is healthy afterwards', { timeout }, async () => {
  // Each number goes to PostgreSQL, then to Redis, then to a file.
  const loop = `trap 'exit 0' TERM; until [ -e /uploads/go ]; do sleep 0.1; done; rm /uploads/go
    for n in $$(seq 1000000); do psql -qh db -c "update state set value = $$n" &&
      bash -c "exec 3<>/dev/tcp/cache/6379; echo set state $$n >&3; read <&3" && echo $$n >>/uploads/one/file; done`;
  const environment = { PGUSER: 'postgres', PGPASSWORD: 'example' };
  const web = {
    image: 'paws-top/patroni',
    user: '0',
    command: ['sh', '-c', loop],
    environment,
    volumes: ['uploads:/uploads'],
  };
  // The image of `web` lacks Perl, which a copy of the uploads needs.
  const project = await startShop({ web, idle: server });
  await project.exec('web', 'touch', '/uploads/go');
  await until('the client writes', async () => (await readState(project))[0] !== 'one');
  expect(await succeed(project, 'snapshot save busy')).toMatch(/paused .* for [\d.]+ s/);
  expect((await project.compose('ps db --format {{.Health}}')).stdout).toBe('healthy');

  await succeed(project, 'snapshot restore busy --yes');
  const [inPostgres = 0, inRedis = 0, inFile = 0] = (await readState(project)).map((text) =>
    Number(text.split('\n').at(-1)),
  );
  expect(inFile).toBeGreaterThan(0);
  expect([inPostgres - inRedis, inRedis - inFile]).toBeOneOf([
    [0, 0],
    [1, 0],
    [0, 1],
  ]);
});

/** Kills paws-top, its watchdog and its helper as soon as the condition holds. */
async function killWhen(project: OwnProject, line: string, isDue: () => Promise<boolean>): Promise<void> {
  const env = plainEnvironment({ PAWS_PROJECT: undefined });
  const child = spawn(process.execPath, [cli, ...line.split(' ')], { cwd: project.folder, env, stdio: 'ignore' });
  await until('the moment for the kill has come', isDue);
  for (const pid of processTree(child.pid ?? 0)) process.kill(pid, 'SIGKILL');
  await execa('docker', ['kill', storeOf(project)], { reject: false });
}

test.for([
  ['heal', 'two'],
  ['snapshot restore a --yes', 'one'],
  ['up --yes', 'two'],
] as const)(
  'after a SIGKILL in the middle of a restore, %s leaves whole data',
  { timeout },
  async ([line, expected]) => {
    const project = await startShop();
    await project.exec('web', 'sh', '-c', 'head -c 400M /dev/zero | tr "\\0" x >/uploads/one/large');
    await succeed(project, 'snapshot save a');
    await writeState(project, 'two');
    const uploads = await folderOf(`${project.name}_uploads`);
    await killWhen(project, 'snapshot restore a --yes', async () => existsSync(join(uploads, 'one')));
    expect(existsSync(join(await folderOf(storeOf(project)), 'restoring'))).toBe(true);

    await succeed(project, line);
    await succeed(project, 'status --wait');
    expect(await readState(project)).toEqual(allOf(expected));
  },
);

test('after a SIGKILL while a save has paused the project, heal leaves nothing paused', { timeout }, async () => {
  const busy =
    'trap "exit 0" TERM; head -c 300M /dev/zero >/data/log; while :; do echo x >>/data/log; sleep 0.01; done';
  const project = await startProject({ web: { ...server, command: ['sh', '-c', busy], volumes: ['data:/data'] } }, [
    'data',
  ]);
  const isPaused = async () =>
    (await execa('docker', ['inspect', '-f', '{{.State.Paused}}', `${project.name}-web-1`])).stdout === 'true';
  await killWhen(project, 'snapshot save a', isPaused);
  await succeed(project, 'heal');
  expect(await statesOf(project)).toEqual(['running']);
  expect(await listSnapshots(project)).toEqual([]);
});

async function mountSmallDisk(size: string): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-disk-'));
  await execa('mount', ['-t', 'tmpfs', '-o', `size=${size}`, 'tmpfs', folder]);
  onTestFinished(async () => {
    await execa('umount', ['--lazy', folder]);
    rmSync(folder, { recursive: true });
  });
  return folder;
}

test('a full disk leaves the old data, and the project running', { timeout }, async () => {
  const [dataDisk, storeDisk] = [await mountSmallDisk('20m'), await mountSmallDisk('30m')];
  const data = join(dataDisk, 'data');
  mkdirSync(data);
  const project = await startProject({ cache: { ...(await cache()), volumes: [`${data}:/data`] } });
  const options = ['type=none', 'o=bind', `device=${storeDisk}`].flatMap((option) => ['--opt', option]);
  await execa('docker', ['volume', 'create', ...options, storeOf(project)]);
  const redis = (...args: string[]) => project.exec('cache', 'redis-cli', ...args);
  const fill = (path: string, megabytes: number) => writeFileSync(path, Buffer.alloc(megabytes * 2 ** 20, path));

  await redis('set', 'state', 'one');
  fill(join(data, 'large'), 16);
  await succeed(project, 'snapshot save a');
  await redis('set', 'state', 'two');
  fill(join(data, 'other'), 1);
  rmSync(join(data, 'large'));

  const diskFull = { code: 1, stderr: expect.stringContaining('disk is full') };
  for (const disk of [storeDisk, dataDisk]) {
    await execa('dd', ['if=/dev/zero', `of=${disk}/filler`, 'bs=1M', 'count=13'], { reject: false });
    if (disk === storeDisk) expect(await project.paws('snapshot save b')).toMatchObject(diskFull);
    expect(await project.paws('snapshot restore a --yes')).toMatchObject(diskFull);
    await succeed(project, 'status --wait');
    expect([await redis('get', 'state'), existsSync(join(data, 'other')), existsSync(join(data, 'large'))]).toEqual([
      'two',
      true,
      false,
    ]);
    rmSync(join(disk, 'filler'));
  }
  await succeed(project, 'snapshot restore a --yes');
  expect(await redis('get', 'state')).toBe('one');
});

test('the data that --leader overwrites is saved first, and can be chosen after all', { timeout }, async () => {
  const stack = await startSentinelProject('plain');
  await stack.send('redis2', 'replicaof no one');
  await stack.write('redis2', 'only-second', 0);
  await stack.write('redis1', 'only-first', 1);
  await stack.compose('down');

  const output = await stack.expectRecovery('only-first', '--leader redis1');
  expect(await stack.send('redis2', 'exists only-second')).toBe('0');
  const [, command] = /to get it back: paws-top (.*)/.exec(output) ?? [];
  await succeed(stack, `${command} --yes`);
  expect(await stack.running()).toEqual([]);
  await stack.expectRecovery('only-second', '--leader redis2');
});
