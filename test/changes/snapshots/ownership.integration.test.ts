/** A restore touches only what is the snapshot's, and the only copy of something is never deleted unasked. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { runCli } from '../../helpers/cli.ts';
import { resolveImage } from '../../platform/images/stand-ins.ts';
import { createProject, type OwnProject, server } from '../compose/own-project.ts';
import { database, sql } from '../compose/shop.ts';
import {
  cache,
  findUndo,
  folderOf,
  listSnapshots,
  redis,
  runStranger,
  startProject,
  storeOf,
  succeed,
} from './shop.ts';

const timeout = 300_000;
const web = (...volumes: string[]) => ({ ...server, volumes });
const sh = (project: OwnProject, script: string) => project.exec('web', 'sh', '-c', script);

test('automatic snapshots stay until they are pruned, and the engine does not prune them', { timeout }, async () => {
  const project = await startProject({ web: web('data:/data') }, ['data']);
  await succeed(project, 'snapshot save old');
  await sh(project, 'head -c 3M /dev/urandom >/data/work');
  const first = await succeed(project, 'snapshot restore old --yes');
  for (let count = 0; count < 4; count++) await succeed(project, 'snapshot restore old --yes');
  expect(await succeed(project, 'snapshot list')).toMatch(/3(\.\d)?M of that is only in 5 automatic snapshots.*prune/);
  // These are the volumes that `docker volume prune` would take.
  const { stdout: unused } = await execa('docker', ['volume', 'ls', '--quiet', '--filter', 'dangling=true']);
  expect(unused).not.toContain(storeOf(project));

  await succeed(project, findUndo(first));
  expect(await sh(project, 'ls /data')).toBe('work');
  expect(await project.paws('snapshot prune')).toMatchObject({ code: 64 });
  await succeed(project, 'snapshot prune --yes');
  expect(await listSnapshots(project)).toMatchObject([{ name: 'old' }]);
  await succeed(project, 'snapshot delete old --yes');
  expect((await execa('docker', ['ps', '--all', '--format', '{{.Names}}'])).stdout).not.toContain(storeOf(project));
});

test("only a newer volume of the project's own is emptied, and it is filled from its image", { timeout }, async () => {
  const project = await startProject({ web: web('data:/data') }, ['data']);
  await succeed(project, 'snapshot save a');
  const [external, adopted] = ['external', 'adopted'].map((name) => `${project.name}_${name}`) as [string, string];
  onTestFinished(async () => {
    await project.compose('down');
    await execa('docker', ['volume', 'rm', external]);
  });
  await execa('docker', ['volume', 'create', external]);
  await execa('docker', ['volume', 'create', '--label', `com.docker.compose.project=${project.name}`, adopted]);
  const mounts = ['data:/data', 'newer:/etc/skel', 'external:/external', 'adopted:/adopted'];
  project.write('compose.yaml', {
    services: { web: web(...mounts), cache: { ...(await cache()), volumes: ['./keys:/data'] } },
    volumes: {
      data: null,
      newer: null,
      external: { name: external, external: true },
      adopted: { name: adopted, external: true },
    },
  });
  await project.compose('up --detach --wait');
  await sh(project, 'touch /etc/skel/mine /external/mine /adopted/mine');
  await redis(project, 'set k v');

  expect(await succeed(project, 'snapshot restore a --yes')).toContain(`Empties ${project.name}_newer, which`);
  expect(await sh(project, 'ls /external/* /adopted/* /etc/skel/.profile; ls /etc/skel')).toBe(
    '/adopted/mine\n/etc/skel/.profile\n/external/mine',
  );
  expect(await redis(project, 'get k')).toBe('v');
});

test('a volume that the project no longer mounts is not restored under a stranger', { timeout }, async () => {
  const project = await startProject({ web: web('data:/data') }, ['data']);
  const shared = `${project.name}-shared`;
  await execa('docker', ['volume', 'create', shared]);
  onTestFinished(async () => void (await execa('docker', ['volume', 'rm', shared])));
  const define = (...mounts: string[]) => ({
    services: { web: web('data:/data', ...mounts) },
    volumes: { data: null, shared: { name: shared, external: true } },
  });
  project.write('compose.yaml', define('shared:/shared'));
  await project.compose('up --detach');
  await succeed(project, 'snapshot save a');
  project.write('compose.yaml', define());
  await project.compose('up --detach');
  await runStranger(shared, `${shared}:/shared`, 'sleep', '1000');
  await execa('docker', ['exec', shared, 'touch', '/shared/theirs']);

  expect(await succeed(project, 'snapshot restore a --yes')).toContain(`Does not restore ${shared}`);
  expect((await execa('docker', ['exec', shared, 'ls', '/shared'])).stdout).toBe('theirs');
});

test('a restore is refused while a job runs, because it would run again', { timeout }, async () => {
  const project = await startProject({ web: web('data:/data'), seed: server }, ['data'], {
    '.paws-top.yaml': { jobs: { seed: 'always' } },
  });
  await succeed(project, 'snapshot save a');
  expect(await project.paws('snapshot restore a --yes')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('seed would repeat its job'),
  });
  await project.compose('stop seed');
  await succeed(project, 'snapshot restore a --yes');
  expect(await project.running()).toEqual(['web-1']);
});

test('down saves a persistent Redis without a volume, or else is refused', { timeout }, async () => {
  const project = await startProject({ cache: await cache('--appendonly yes') });
  await redis(project, 'set k v');
  expect(await succeed(project, 'down --yes')).toContain('snapshot restore before-down');
  project.write('.paws-top.yaml', { snapshots: { exclude: ['cache'] } });
  await project.compose('up --detach --wait');
  await redis(project, 'set k v');
  expect(await project.paws('down --yes')).toMatchObject({ code: 1 });
  expect(await redis(project, 'get k')).toBe('v');
  expect(await succeed(project, 'down --yes --allow-data-loss')).toContain('no snapshot was saved');
  expect(await project.running()).toEqual([]);
});

test('an unrelated folder of the same name must name the folder of a snapshot', { timeout }, async () => {
  const first = await startProject({ web: web('data:/data') }, ['data']);
  await sh(first, 'echo first >/data/state');
  await succeed(first, 'snapshot save a');
  await succeed(first, 'snapshot save b');
  await first.compose('down --volumes');

  const second = createProject(
    { 'compose.yaml': readFileSync(join(first.folder, 'compose.yaml'), 'utf8') },
    first.name,
  );
  onTestFinished(second.remove);
  await second.compose('up --detach');
  await sh(second, 'echo second >/data/state');
  for (const verb of ['restore', 'delete']) {
    const advice = `paws-top snapshot ${verb} a --saved-in ${first.folder}`;
    expect(await second.paws(`snapshot ${verb} a --yes`)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(advice),
    });
  }
  await succeed(second, 'snapshot save b');
  expect((await listSnapshots(second)).map(({ name }) => name)).toEqual(['b', 'b', 'a']);
  await succeed(second, `snapshot restore a --saved-in ${first.folder} --yes`);
  expect(await sh(second, 'cat /data/state')).toBe('first');
});

test("a worktree restores the other's snapshot, into its own folders", { timeout }, async () => {
  const first = await startProject({ cache: { ...(await cache()), volumes: ['./keys:/data'] } });
  const folder = join(first.folder, '..', 'other', first.name);
  const commit = 'git -c user.name=test -c user.email=test@example.com commit -qm files';
  await execa('sh', ['-ec', `git init -q; git add compose.yaml; ${commit}; git worktree add -q ${folder}`], {
    cwd: first.folder,
  });
  await redis(first, 'set k saved');
  await succeed(first, 'snapshot save a');
  await redis(first, 'set k later');
  await first.compose('down');

  await execa('docker', ['compose', 'up', '--detach', '--wait'], { cwd: folder });
  const paws = (line: string) =>
    runCli(line.split(' '), { cwd: folder, env: { PAWS_PROJECT: undefined }, timeoutMs: timeout });
  await succeed({ paws }, 'snapshot restore a --yes');
  expect(await redis(first, 'get k')).toBe('saved');
  expect(readFileSync(join(first.folder, 'keys/dump.rdb'), 'latin1')).toContain('later');
});

test('the restore of a backup can be undone, and leaves the other services alone', { timeout }, async () => {
  const project = await startProject({ db: await database(), cache: await cache() }, ['data']);
  await sql(project, "create table state as select 'old'");
  await succeed(project, 'backup dump.sql');
  await sql(project, "drop table state; create table state as select 'new'");
  expect(await succeed(project, 'restore dump.sql --verify --yes')).not.toContain('snapshot');
  const restored = await succeed(project, 'restore dump.sql --yes');
  expect(await sql(project, 'table state')).toBe('old');
  await redis(project, 'set k v');
  await succeed(project, findUndo(restored));
  expect([await sql(project, 'table state'), await redis(project, 'get k')]).toEqual(['new', 'v']);
});

test('the restore of a backup says if it cannot be undone', { timeout }, async () => {
  const project = await startProject({
    db: { ...(await database()), volumes: [], tmpfs: ['/var/lib/postgresql/data'] },
  });
  await succeed(project, 'backup dump.sql');
  expect(await succeed(project, 'restore dump.sql --yes')).toMatch(/cannot be undone: .*tmpfs/);
});

test.for([
  ['redis:8.12', '--appendonly yes', 'up'],
  ['redis:7.4', '--save 60 1', 'up'],
  ['redis:8.12', '--appendonly yes', 'stop'],
] as const)('down saves a %s with %s first, after %s', { timeout }, async ([name, options, verb]) => {
  const project = await startProject({ cache: { ...(await cache(options)), image: await resolveImage(name) } });
  await redis(project, 'rpush jobs 1 2 3');
  if (verb === 'stop') await project.compose('stop');
  const output = await succeed(project, 'down --yes');
  expect(await project.running()).toEqual([]);
  await succeed(project, findUndo(output));
  await succeed(project, 'up --yes');
  expect(await redis(project, 'llen jobs')).toBe('3');
});

test('down saves no cache, and no Redis without keys', { timeout }, async () => {
  const project = await startProject({ cache: await cache(), queue: await cache('--appendonly yes') });
  await redis(project, 'set k v');
  await succeed(project, 'down --yes');
  await expect(folderOf(storeOf(project))).rejects.toThrow(/no such volume/i);
});

test("run from the project's own container, a snapshot neither pauses nor stops that", { timeout }, async () => {
  const root = join(import.meta.dirname, '../../..');
  const busy = 'trap "exit 0" TERM; while :; do echo x >>/data/log; sleep 0.01; done';
  const host = ['/usr/bin/docker', '/usr/libexec/docker', '/usr/lib/x86_64-linux-gnu/libatomic.so.1'].filter(
    existsSync,
  );
  const project = createProject({});
  onTestFinished(project.remove);
  const mounts = [...host, process.execPath, root, project.folder].map((path) => `${path}:${path}:ro`);
  const dev = {
    ...web('data:/data', '/var/run/docker.sock:/var/run/docker.sock', ...mounts),
    working_dir: project.folder,
  };
  const writer = { ...web('data:/data'), command: ['sh', '-c', busy] };
  project.write('compose.yaml', { services: { dev, web: writer }, volumes: { data: null } });
  await project.compose('up --detach');
  const inside = (line: string) =>
    execa(
      'docker',
      ['exec', `${project.name}-dev-1`, process.execPath, join(root, 'dist/cli.js'), ...line.split(' ')],
      { all: true },
    );
  expect((await inside('snapshot save a --yes-remote')).all).toMatch(/paused web for/);
  expect((await inside('snapshot restore a --yes-remote')).all).toMatch(
    /Leaves dev running, because paws-top runs there/,
  );
});
