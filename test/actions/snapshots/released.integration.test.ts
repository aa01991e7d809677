/** The snapshots of every release must still restore. fixtures/releases/README.md says how they were made. */
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { createProject, server } from '../project/own-project.ts';
import { cache, folderOf, listSnapshots, redis, storeOf, succeed } from './shop.ts';

const releases = join(import.meta.dirname, '../../fixtures/releases');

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
});
