/** The snapshots of every release must still restore. fixtures/releases/README.md says how they were made. */
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { createProject, server } from '../compose/own-project.ts';
import { database, sql } from '../compose/shop.ts';
import { cache, folderOf, listSnapshots, redis, startProject, storeOf, succeed } from './shop.ts';

const releases = join(import.meta.dirname, '../../fixtures/releases');
const refusal = (earlier: string) => ({ code: 1, stderr: expect.stringContaining(`no longer ${earlier}`) });

test.for(globSync('*/snapshots.tar.gz', { cwd: releases }))('%s', { timeout: 240_000 }, async (archive) => {
  const services = { cache: await cache(), web: { ...server, volumes: ['uploads:/uploads'] } };
  const project = createProject({ 'compose.yaml': { services, volumes: { uploads: null } } }, 'package-snapshots');
  onTestFinished(project.remove, 120_000);
  await execa('docker', ['volume', 'create', storeOf(project)]);
  await execa('tar', ['--numeric-owner', '-xzf', join(releases, archive), '-C', await folderOf(storeOf(project))]);
  await project.compose('up --detach --wait');

  const [automatic, first] = await listSnapshots(project);
  for (const [snapshot, value] of [
    [first, 'one'],
    [automatic, 'two'],
  ] as const) {
    await succeed(project, `snapshot restore ${snapshot?.name} --yes`);
    expect([await redis(project, 'get state'), await project.exec('web', 'cat', '/uploads/a/file')]).toEqual([
      value,
      value,
    ]);
  }

  await project.compose('down');
  for (const options of ['--appendonly yes', '--dbfilename app.rdb']) {
    project.write('compose.yaml', {
      services: { ...services, cache: await cache(options) },
      volumes: { uploads: null },
    });
    expect(await project.paws('snapshot restore first --yes')).toMatchObject(refusal('dump.rdb'));
  }
});

test('a snapshot that does not record where its servers looked is judged by its files', {
  timeout: 240_000,
}, async () => {
  const db = await database();
  const keys = async (options: string) => ({
    ...(await cache(`--dir /data/sub ${options}`)),
    volumes: ['./keys:/data'],
  });
  const saved = { db, cache: await keys('--dbfilename keys.db') };
  const project = await startProject(saved, ['data'], { 'keys/sub/notes': '' });
  await project.exec('cache', 'chmod', '777', '/data/sub');
  await sql(project, 'create table state as select 1');
  await redis(project, 'set state one');
  await succeed(project, 'snapshot save a');
  // The archives have no PostgreSQL, whose files are too large for a fixture.
  const [path = ''] = globSync(join(await folderOf(storeOf(project)), 'saved/*/snapshot.json'));
  const snapshot = JSON.parse(readFileSync(path, 'utf8'));
  writeFileSync(
    path,
    JSON.stringify({ ...snapshot, schema: 1 }, (key, value) => (key === 'lookup' ? undefined : value)),
  );
  await sql(project, 'drop table state');
  await redis(project, 'set state two');
  await succeed(project, 'snapshot restore a --yes');
  expect([await sql(project, 'table state'), await redis(project, 'get state')]).toEqual(['1', 'one']);

  await project.compose('down');
  const moved = { ...db, environment: { ...db.environment, PGDATA: '/var/lib/postgresql/data/pgdata' } };
  for (const [change, earlier] of [
    [{ db: moved }, 'the top of its mount'],
    [{ cache: await keys('') }, 'sub/keys.db'],
  ] as const) {
    project.write('compose.yaml', { services: { ...saved, ...change }, volumes: { data: null } });
    expect(await project.paws('snapshot restore a --yes')).toMatchObject(refusal(earlier));
  }
});
