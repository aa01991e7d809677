/** `up`, `down` and `profile` on a user's own project. */

import { chmodSync, existsSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import Docker from 'dockerode';
import { expect, onTestFinished, test } from 'vitest';
import { reserveAddresses } from '../../helpers/addresses.ts';
import { runCli } from '../../helpers/cli.ts';
import { expectChange, projectOf } from './expect-change.ts';
import { after, created, job, removed, replaced, server, variable } from './own-project.ts';
import { database, shopFiles, sql } from './shop.ts';

test("a project's name selects its own files, and never those of the included stack", async () => {
  const project = projectOf({ 'compose.yaml': { services: { db: await database() }, volumes: { data: null } } });
  await project.compose('up -d --wait');
  await sql(project, 'CREATE TABLE orders AS SELECT 42 AS id');
  expect(await expectChange(project, `up --project ${project.name}`, {})).not.toContain('--volumes');

  await project.compose('down');
  const elsewhere = await runCli(['up', '--project', project.name], {
    env: { XDG_STATE_HOME: join(project.folder, 'state') },
  });
  expect(elsewhere).toMatchObject({ code: 1, stderr: expect.stringContaining('`paws-top up` in its folder') });
  expect(elsewhere.stderr).not.toContain('--volumes');

  await expectChange(project, `up --project ${project.name}`, { 'db-1': created });
  const unnamed = await project.watch(() => project.paws('down --volumes --yes', { PAWS_PROJECT: project.name }));
  expect([unnamed.result.code, unnamed.events]).toEqual([1, {}]);
  expect(await sql(project, 'TABLE orders')).toBe('42');
});

test('a day of commands: start, rebuild, switch profiles, take down and start again', async () => {
  const shop = projectOf(await shopFiles());
  expect(await expectChange(shop, 'up . --dry-run --read-only', {})).toContain(`${shop.name}-migrate-1`);
  await expectChange(shop, 'up .', { 'db-1': created, 'migrate-1': created, 'web-1': created });

  shop.write('version', 'v2');
  await expectChange(shop, 'up . --build --service web', {}, 64);
  await expectChange(shop, 'up . --build --service web --yes', {
    'migrate-1': 'create destroy start',
    'web-1': replaced,
  });
  expect(await shop.exec('web', 'cat', '/version')).toBe('v2');

  await shop.compose('up -d --no-deps --no-recreate --scale web=2 web');
  await expectChange(shop, 'profile --add tools --add debug --yes', {
    'migrate-1': 'start',
    'admin-1': created,
    'debug-1': created,
  });
  await expectChange(shop, 'profile --remove debug --yes', { 'debug-1': removed });

  await expectChange(shop, 'down', {}, 64);
  expect((await shop.paws('down . --yes')).code).toBe(0);
  await expectChange(shop, 'up . --service db', { 'db-1': created });
  await expectChange(shop, 'up .', {
    'migrate-1': created,
    'web-1': created,
    'web-2': created,
    'admin-1': created,
  });
  await expectChange(shop, 'down . --service admin --yes', { 'admin-1': removed });
  await expectChange(shop, 'up . --service nothing', {}, 64);
}, 400_000);

test('--compose-file leaves the override out and says so, and the folder brings it back', async () => {
  const project = projectOf({
    'compose.yaml': { services: { web: server } },
    'compose.override.yaml': { services: { web: { environment: { MODE: 'dev' } } } },
  });
  await project.compose('up -d');
  expect(await expectChange(project, 'up --compose-file compose.yaml --dry-run', {})).toMatch(
    /compose\.override\.yaml.*`paws-top up`/,
  );
  await project.compose('-f compose.yaml up -d');
  expect(await expectChange(project, 'up . --yes', { 'web-1': replaced })).toContain('variable MODE');
});

test("a profile changes this folder's project, and keeps its configured profiles, its scale and its manual job", async () => {
  const services = {
    migrate: job,
    worker: server,
    store: { ...server, profiles: ['store'] },
    certbot: { ...server, ...after('migrate'), profiles: ['certbot'] },
  };
  const larger = projectOf({
    'compose.yaml': { services: { ...services, cache: { image: 'paws-top/redis', command: 'redis-server' } } },
  });
  const project = projectOf({
    'compose.yaml': { services },
    '.env': 'COMPOSE_PROFILES=store',
    '.paws-top.yaml': { jobs: { migrate: 'manual' } },
  });
  await Promise.all([larger.compose('up -d'), project.compose('up -d --scale worker=2')]);
  await project.waitForExit('migrate');

  const { events } = await larger.watch(() => expectChange(project, 'profile certbot --yes', { 'certbot-1': created }));
  expect(events).toEqual({});
  await expectChange(project, 'profile --remove store --yes', { 'store-1': removed });
  await expectChange(project, 'up .', {});
});

test('a worktree with the same project name is not taken over', async () => {
  const files = { 'compose.yaml': { services: { web: server, admin: { ...server, profiles: ['tools'] } } } };
  const first = projectOf(files);
  const second = projectOf(files, first.name);
  await first.compose('up -d');
  for (const line of ['up . --yes', 'down . --yes', 'profile tools --yes'])
    expect(await expectChange(second, line, {}, 1)).toContain(first.folder);
});

test('a value that cannot be kept is announced, and a taken port is refused before anything is replaced', async () => {
  const project = projectOf({
    'compose.yaml': { services: { web: { ...server, environment: ['FLAG'], mem_limit: variable('LIMIT:-64m') } } },
  });
  expect((await project.paws('up .', { FLAG: 'on', LIMIT: '128m' })).code).toBe(0);

  const { firstPort } = await reserveAddresses();
  const listener = createServer().listen(firstPort, '127.0.0.1');
  onTestFinished(() => void listener.close());
  project.write('compose.override.yaml', { services: { web: { ports: [`127.0.0.1:${firstPort}:80`] } } });
  expect(await expectChange(project, 'up . --yes', {}, 1)).toMatch(new RegExp(`LIMIT.*port ${firstPort}`));

  project.write('compose.override.yaml', 'services: {}');
  expect(await expectChange(project, 'down . --yes', { 'web-1': removed })).toContain('FLAG');
  expect(await expectChange(project, 'up .', {}, 64)).toContain('FLAG');
});

test('a service that crashes at its start is a failure, with its log and without its secrets', async () => {
  const web = {
    ...server,
    environment: { DB_PASSWORD: 'hush-hush' },
    command: ['sh', '-c', 'echo rejected $$DB_PASSWORD; exit 3'],
  };
  const project = projectOf({ 'compose.yaml': { services: { web } } });
  expect(await expectChange(project, 'up .', { 'web-1': created }, 1)).toContain('rejected ***');
});

test('an unhealthy service gets time to recover when what it needs is started', async () => {
  const volumes = ['./shared:/shared'];
  const web = { ...server, volumes, healthcheck: { test: 'test -e /shared/ready', interval: '1s', retries: 1 } };
  const store = { ...server, volumes, command: ['sh', '-c', 'sleep 2; touch /shared/ready; exec sleep 1000'] };
  const project = projectOf({ 'compose.yaml': { services: { web, store } }, 'shared/empty': '' });
  await expect(project.compose('up --wait web')).rejects.toThrow('unhealthy');
  await expectChange(project, 'up .', { 'store-1': created });
});

test('watching fetches no remote file', async () => {
  const project = projectOf({
    'compose.yaml': { services: { cache: { image: 'paws-top/redis', command: 'redis-server' } } },
    'bin/git': '#!/bin/sh\ntouch "$0.ran"; exit 1',
  });
  chmodSync(join(project.folder, 'bin/git'), 0o755);
  await project.compose('up -d');
  project.edit('compose.yaml', 'services:', 'include: [https://127.0.0.1:1/shop.git]\nservices:');
  const env = { PATH: `${project.folder}/bin:${process.env.PATH}`, COMPOSE_EXPERIMENTAL_GIT_REMOTE: 'true' };
  const hasFetched = () => existsSync(join(project.folder, 'bin/git.ran'));

  for (const line of ['status --read-only', 'doctor']) await project.paws(line, env);
  expect(hasFetched()).toBe(false);
  await project.paws('up . --dry-run', env);
  expect(hasFetched()).toBe(true);
});

test('up waits for the next restart of a crashing service whose cause has been removed', async () => {
  const command = ['sh', '-c', 'test -e /project/repaired && exec sleep 10000'];
  const web = { ...server, command, init: true, restart: 'always', volumes: ['.:/project:ro'] };
  const project = projectOf({ 'compose.yaml': { services: { web } } });
  await project.compose('up -d');
  const container = new Docker().getContainer(`${project.name}-web-1`);
  await expect.poll(async () => (await container.inspect()).RestartCount, { timeout: 60_000 }).toBeGreaterThan(7);

  project.write('repaired', '');
  const { code, stderr } = await runCli(['up', project.folder, '--yes'], { timeoutMs: 90_000 });
  expect(code, stderr).toBe(0);
  expect((await container.inspect()).State.Status).toBe('running');
});

test('COMPOSE_ANSI=always does not keep Compose from reading the files', async () => {
  const project = projectOf({ 'compose.yaml': { services: { web: server } } });
  const { code, stderr } = await project.paws('up .', { COMPOSE_ANSI: 'always' });
  expect(code, stderr).toBe(0);
  expect(await project.running()).toEqual(['web-1']);
});
