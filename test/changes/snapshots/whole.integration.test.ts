/** A snapshot has the data of every server, or it is refused, and a save changes no server. */
import { existsSync, readFileSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { ensureDebianPackages } from '../../helpers/programs.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';
import { resolveImage } from '../../platform/images/stand-ins.ts';
import { server } from '../compose/own-project.ts';
import { database, sql } from '../compose/shop.ts';
import { cache, findUndo, folderOf, listSnapshots, redis, runStranger, startProject, succeed } from './shop.ts';

const timeout = 300_000;
const refusal = (...parts: string[]) => ({ code: 1, stderr: expect.stringMatching(new RegExp(parts.join('.*'), 's')) });

test('a container outside the project is in the way only while it runs', { timeout }, async () => {
  const project = await startProject({ db: await database() }, ['data']);
  await sql(project, 'create table stock as select 5');
  const stranger = `${project.name}-look`;
  await runStranger(stranger, `${project.name}_data:/v`, 'sleep', '1000');
  expect(await project.paws('snapshot save a')).toMatchObject(
    refusal(`in use by ${stranger}`, `docker stop ${stranger}`),
  );

  await execa('docker', ['stop', stranger]);
  await succeed(project, 'snapshot save a');
  await sql(project, 'drop table stock');
  await execa('docker', ['start', stranger]);
  expect(await project.paws('snapshot restore a --yes')).toMatchObject(refusal(stranger, 'nothing was changed'));
  await execa('docker', ['stop', stranger]);
  await succeed(project, 'snapshot restore a --yes');
  expect(await sql(project, 'table stock')).toBe('5');
});

test.for([
  ['redis:8.12', ''],
  ['redis:8.12', '--appendonly yes'],
  ['valkey/valkey:8', ''],
] as const)('%s %s without a volume is restored, also after down', { timeout }, async ([image, options]) => {
  const project = await startProject({ cache: { ...(await cache(options)), image: await resolveImage(image) } });
  await succeed(project, 'snapshot save empty');
  await redis(project, 'set job 1');
  await succeed(project, 'snapshot save a');
  await redis(project, 'set job 2');
  const restored = await succeed(project, 'snapshot restore a --yes');
  expect(await redis(project, 'get job')).toBe('1');
  await succeed(project, 'snapshot restore empty --yes');
  expect(await redis(project, 'dbsize')).toBe('0');

  await project.compose('down');
  await succeed(project, findUndo(restored));
  await succeed(project, 'up --yes');
  expect(await redis(project, 'get job')).toBe('2');
});

test.for([[['keys:/data']], [[]]])(
  'a Redis that saves nothing never brings old keys back, with %j',
  { timeout },
  async ([volumes]) => {
    const project = await startProject({ cache: { ...(await cache('--save ""')), volumes } }, ['keys']);
    async function expectEmptyAfterRestart(): Promise<void> {
      await project.compose('restart');
      await project.compose('up --detach --wait');
      expect([await redis(project, 'dbsize'), await project.exec('cache', 'ls', '/data')]).toEqual(['0', '']);
    }
    await redis(project, 'set k old');
    await succeed(project, 'snapshot save a');
    await succeed(project, 'snapshot save b');
    await expectEmptyAfterRestart();

    await redis(project, 'set k new');
    const restored = await succeed(project, 'snapshot restore b --yes');
    expect(await redis(project, 'get k')).toBe('old');
    await succeed(project, findUndo(restored));
    expect(await redis(project, 'get k')).toBe('new');
    await expectEmptyAfterRestart();
  },
);

test('the file from which such a Redis is seeded stays as it is', { timeout }, async () => {
  const project = await startProject({ cache: { ...(await cache('--save ""')), volumes: ['keys:/data'] } }, ['keys']);
  await redis(project, 'set k seed');
  await redis(project, 'save');
  await redis(project, 'set k later');
  await succeed(project, 'snapshot save a');
  await succeed(project, 'snapshot restore a --yes');
  expect(await redis(project, 'get k')).toBe('later');
  await project.compose('restart');
  await project.compose('up --detach --wait');
  expect(await redis(project, 'get k')).toBe('seed');
});

test('the runner of a failed pre_start hook keeps no volume out', { timeout }, async () => {
  const project = await startProject({ web: { ...server, volumes: ['files:/files'] } }, ['files']);
  const labels = [`project=${project.name}`, 'service=web', 'hook=pre_start'].map(
    (label) => `--label=com.docker.compose.${label}`,
  );
  await execa('docker', ['create', ...labels, '--volume', `${project.name}_files:/files`, server.image, 'false']);
  await succeed(project, 'snapshot save a');
  expect(await listSnapshots(project)).toMatchObject([{ sources: [{ volume: `${project.name}_files` }] }]);
  await succeed(project, 'snapshot restore a --yes');
});

test('a paused Redis is refused, because it cannot save its memory', { timeout }, async () => {
  const project = await startProject({ cache: await cache() });
  await redis(project, 'set k v');
  await project.compose('pause');
  expect(await project.paws('snapshot save a')).toMatchObject(refusal('cache is paused', 'unpause it'));
});

test('a server in a tmpfs is refused, and once it is left out, it is never stopped', { timeout }, async () => {
  const testdb = { ...(await database()), volumes: [], tmpfs: ['/var/lib/postgresql/data'] };
  const queue = { ...(await cache('--save ""')), tmpfs: ['/data'] };
  const project = await startProject({ db: await database(), testdb, cache: queue }, ['data']);
  const inTestDatabase = (statement: string) => project.exec('testdb', 'psql', '-U', 'postgres', '-Atc', statement);
  await inTestDatabase('create table t as select 7');
  await redis(project, 'set job 1');
  expect(await project.paws('snapshot save a')).toMatchObject(
    refusal('data of cache \\(in a tmpfs', 'data of testdb \\(in a tmpfs', 'list testdb under snapshots.exclude'),
  );

  project.write('.paws-top.yaml', { snapshots: { exclude: ['testdb', 'cache'] } });
  await sql(project, 'create unlogged table u as select 1');
  expect(await succeed(project, 'snapshot save a --yes')).toMatch(/Stops db for the copy/);
  await sql(project, 'drop table u');
  expect(await succeed(project, 'snapshot restore a --yes')).toMatch(
    /Leaves (cache and testdb|testdb and cache) running/,
  );
  expect([await sql(project, 'table u'), await inTestDatabase('table t'), await redis(project, 'get job')]).toEqual([
    '1',
    '7',
    '1',
  ]);
});

test('the guard is asked if such a server must stop', { timeout }, async () => {
  const queue = { ...(await cache('--save ""')), tmpfs: ['/data'], volumes: ['files:/files'] };
  const services = { cache: queue, web: { ...server, volumes: ['files:/files'] } };
  const project = await startProject(services, ['files'], { '.paws-top.yaml': { snapshots: { exclude: 'cache' } } });
  await redis(project, 'set job 1');
  await succeed(project, 'snapshot save a');
  expect(await project.paws('snapshot restore a --yes')).toMatchObject(
    refusal('cache would lose', '--allow-data-loss'),
  );
  expect(await redis(project, 'get job')).toBe('1');
  await succeed(project, 'snapshot restore a --yes --allow-data-loss');
});

test('listed folders and files of the host are saved, and all others are named', { timeout }, async () => {
  const mounts = ['./uploads:/uploads', './db.sqlite3:/app/db.sqlite3', './notes.txt:/notes.txt', 'files:/files'];
  const files = { 'uploads/a': 'one', 'db.sqlite3': 'one', 'notes.txt': 'one', 'sub/app.db': 'one' };
  const project = await startProject({ web: { ...server, volumes: mounts, tmpfs: ['/run'] } }, ['files'], files);
  expect(await succeed(project, 'snapshot save --dry-run')).toMatch(
    /Leaves out \/run of web \(in memory\).*db\.sqlite3, \S+notes\.txt and \S+uploads \(on the host/s,
  );

  project.write('.paws-top.yaml', { snapshots: { include: ['uploads', './db.sqlite3', 'sub/app.db'] } });
  await execa('chown', ['--recursive', '1000', project.folder]);
  await succeed(project, 'snapshot save a');
  for (const path of [...Object.keys(files), 'uploads/b', 'sub/app.db-wal']) project.write(path, 'two');
  const restored = await succeed(project, 'snapshot restore a --yes');
  const read = (path: string) =>
    existsSync(join(project.folder, path)) ? readFileSync(join(project.folder, path), 'utf8') : null;
  const paths = [...Object.keys(files), 'uploads/b', 'sub/app.db-wal'];
  expect(paths.map(read)).toEqual(['one', 'one', 'two', 'one', null, null]);
  expect(await project.exec('web', 'cat', '/app/db.sqlite3')).toBe('one');
  expect(statSync(project.folder).uid).toBe(1000);
  await succeed(project, findUndo(restored));
  expect(paths.map(read)).toEqual(paths.map(() => 'two'));

  project.write('.paws-top.yaml', { snapshots: { include: '*.sqlite3' } });
  expect(await project.paws('snapshot save b')).toMatchObject(refusal('no such file or folder'));
  symlinkSync(createTestFolder(), join(project.folder, 'outside'));
  for (const include of ['.', '../elsewhere', 'outside']) {
    project.write('.paws-top.yaml', { snapshots: { include } });
    expect(await project.paws('snapshot save b')).toMatchObject({ code: 64 });
  }
  project.write('.paws-top.yaml', { snapshot: { include: 'uploads' } });
  expect(await project.paws('snapshot save b')).toMatchObject({ code: 64 });
});

test('a tablespace in a folder of the host is saved, or missed with a refusal', { timeout }, async () => {
  const db = await database();
  const project = await startProject({ db: { ...db, volumes: [...db.volumes, './fast:/mnt/fast'] } }, ['data']);
  await project.exec('db', 'chown', 'postgres', '/mnt/fast');
  await sql(project, "create tablespace fast location '/mnt/fast'");
  await sql(project, 'create table t tablespace fast as select 3');
  await succeed(project, 'snapshot save a');
  await sql(project, 'drop table t');
  await project.compose('stop');
  expect(await project.paws('snapshot save b')).toMatchObject(refusal('a part of its data in /mnt/fast'));
  await succeed(project, 'snapshot restore a --yes');
  await project.compose('up --detach --wait');
  expect(await sql(project, 'table t')).toBe('3');
});

test("a folder in which the copy finds none of the running server's files is refused", { timeout }, async () => {
  const project = await startProject({ db: { ...(await database()), volumes: ['./state:/var/lib/postgresql/data'] } });
  // The engine now reports a path that leads elsewhere, as Docker Desktop can.
  await execa('mv', ['state', 'moved'], { cwd: project.folder });
  expect(await project.paws('snapshot save a')).toMatchObject(refusal('state has none of the files of db'));
  expect(await listSnapshots(project)).toEqual([]);
});

test('a project with only MySQL is saved, and an earlier series refuses its files', { timeout }, async () => {
  const services = async (image: 'mysql:8.0' | 'mysql:8.4') => ({
    db: {
      image: await resolveImage(image),
      environment: { MYSQL_ROOT_PASSWORD: 'example' },
      volumes: ['data:/var/lib/mysql'],
    },
  });
  const project = await startProject(await services('mysql:8.4'), ['data']);
  await expect.poll(() => project.exec('db', 'ls', '/var/lib/mysql'), { timeout: 60_000 }).toContain('ibdata1');
  await succeed(project, 'snapshot save a');
  await succeed(project, 'snapshot restore a --yes');
  await project.compose('down');
  project.write('compose.yaml', { services: await services('mysql:8.0'), volumes: { data: null } });
  expect(await project.paws('snapshot restore a --yes')).toMatchObject(refusal('from version 8.4', 'has version 8.0'));
});

test('files that the server would no longer load are refused', { timeout }, async () => {
  const db = await database();
  const keys = { ...(await cache()), volumes: ['keys:/data'] };
  const project = await startProject({ db, cache: keys }, ['data', 'keys']);
  await succeed(project, 'snapshot save a');
  await project.compose('down');
  const moved = { ...db, environment: { ...db.environment, PGDATA: '/var/lib/postgresql/data/pgdata' } };
  for (const [services, loaded] of [
    [{ db: moved, cache: keys }, 'pgdata'],
    [{ db, cache: { ...keys, ...(await cache('--appendonly yes')) } }, 'appendonlydir'],
    [{ db, cache: { ...keys, ...(await cache('--dbfilename app.rdb')) } }, 'app.rdb'],
  ] as const) {
    project.write('compose.yaml', { services, volumes: { data: null, keys: null } });
    expect(await project.paws('snapshot restore a --yes')).toMatchObject(
      refusal('would start without that data', loaded),
    );
  }
});

test('the anonymous volumes of a scaled service are restored after down', { timeout }, async () => {
  const project = await startProject({ web: { ...server, volumes: ['/files'], deploy: { replicas: 2 } } });
  await project.exec('web', 'touch', '/files/kept');
  await succeed(project, 'snapshot save a');
  await project.compose('down --volumes');
  await succeed(project, 'snapshot restore a --yes');
  await project.compose('up --detach');
  expect(await project.exec('web', 'ls', '/files')).toBe('kept');
});

test('the keys of Redis 7 are restored into Redis 8, from an anonymous volume into none', { timeout }, async () => {
  const project = await startProject({ cache: { ...(await cache()), image: await resolveImage('redis:7.4') } });
  await redis(project, 'set k v');
  await succeed(project, 'snapshot save a');
  await project.compose('down --volumes');
  project.write('compose.yaml', { services: { cache: await cache() } });
  await project.compose('up --detach --wait');
  await succeed(project, 'snapshot restore a --yes');
  expect(await redis(project, 'get k')).toBe('v');
});

test('extended attributes and holes are kept, or no image will do', { timeout }, async () => {
  await ensureDebianPackages('busybox', 'attr');
  const context = createTestFolder();
  const copy = 'mkdir bin; cp /bin/busybox bin; cp --parents $(ldd /bin/busybox | grep -o "/[^ ]*") .';
  await execa('sh', ['-c', copy], { cwd: context });
  const image = 'paws-stand-in/busybox';
  const dockerfile = 'FROM scratch\nCOPY . /\nRUN ["/bin/busybox", "--install", "-s", "/bin"]';
  await execa('docker', ['build', '--quiet', '--tag', image, '--file', '-', context], { input: dockerfile });
  const small = { ...server, image, volumes: ['files:/files'] };
  const project = await startProject({ a: small, b: server }, ['files']);
  const cwd = await folderOf(`${project.name}_files`);
  const run = async (script: string) => (await execa('sh', ['-ec', script], { cwd })).stdout;
  const tag = (value: string) => run(`setfattr -n user.type -v ${value} . folder folder/file`);
  const describe = () => run('getfattr --only-values -n user.type . folder folder/file; du -k sparse');
  const listOwn = async () => (await run('getfattr -m user.only . folder')).match(/only./g);

  await run('mkdir folder; echo text >folder/file; truncate -s 200M sparse');
  await tag('1');
  await run('setfattr -n user.onlyA . folder');
  await succeed(project, 'snapshot save a');
  await tag('2');
  await run('setfattr -x user.onlyA . folder; setfattr -n user.onlyB . folder');
  await succeed(project, 'snapshot save b');
  await run('rm sparse');
  await succeed(project, 'snapshot restore a --yes');
  expect(await describe()).toBe('1110\tsparse');
  expect(await listOwn()).toEqual(['onlyA', 'onlyA']);
  await succeed(project, 'snapshot restore b --yes');
  expect(await describe()).toBe('2220\tsparse');
  expect(await listOwn()).toEqual(['onlyB', 'onlyB']);

  project.write('compose.yaml', { services: { a: small }, volumes: { files: null } });
  await project.compose('up --detach --remove-orphans');
  const hasSpareImage = !(await execa('docker', ['inspect', 'debian:trixie-slim'], { reject: false })).failed;
  const result = await project.paws('snapshot restore a --yes');
  expect(result).toMatchObject(
    hasSpareImage ? { code: 0 } : refusal('none can copy', 'docker pull debian:trixie-slim'),
  );
  expect(await describe()).toBe(hasSpareImage ? '1110\tsparse' : '2220\tsparse');
});
