/** `up . --watch`, and what keeps a watch from starting. */
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { findWatchLockHolder } from '../../source/platform/compose/watch-lock.ts';
import { createProject } from '../changes/compose/own-project.ts';
import { database, dockerfile, sql } from '../changes/compose/shop.ts';
import { openTerminal } from '../helpers/pty.ts';
import { resolveImage } from '../platform/images/stand-ins.ts';
import { createWatchedProject } from './watched-project.ts';

const timeout = 60_000;

test('up --watch starts the project, syncs until Ctrl+C, and leaves the containers running', async () => {
  const project = await createWatchedProject();
  onTestFinished(project.remove);
  const args = ['up', '.', '--watch'];
  const terminal = openTerminal({ args, cwd: project.folder, env: { PAWS_PROJECT: undefined } });
  onTestFinished(terminal.close);
  await terminal.waitFor(/watching api/, timeout);

  project.write('src/greeting', 'saved');
  await expect.poll(project.ask, { timeout }).toBe('v1 saved');

  terminal.press('^C');
  expect(await terminal.exit).toMatchObject({ code: 130 });
  await expect.poll(() => findWatchLockHolder(project.name, process.env)).toBeNull();
  expect(await project.running()).toEqual(['api-1', 'queue-1']);
});

test("no watch starts while a rebuild would detach a dependency's data", async () => {
  const api = { build: '.', depends_on: ['db'], develop: { watch: [{ action: 'rebuild', path: 'version' }] } };
  const project = createProject({
    'compose.yaml': { services: { db: await database(), api }, volumes: { data: null, empty: null } },
    Dockerfile: dockerfile,
    version: 'v1',
  });
  onTestFinished(project.remove);
  await project.compose('up -d --wait');
  await sql(project, 'CREATE TABLE orders AS SELECT 42 AS id');
  project.edit('compose.yaml', 'data:/var', 'empty:/var');

  // The plan for api alone leaves the running database as it is.
  const { result, events } = await project.watch(() => project.paws('up . --service api --watch --yes'));
  expect(result.code, result.stderr).toBe(1);
  expect(result.stderr).toMatch(/cannot watch.*\bdb\b/);
  expect(events).toEqual({});
  expect(await sql(project, 'SELECT id FROM orders')).toBe('42');
});

test('a server that a save would rebuild is left out with its dependent, until the advice is followed', {
  timeout: 300_000,
}, async () => {
  const synced = { build: '.', develop: { watch: [{ action: 'sync', path: 'src', target: '/src' }] } };
  const cache = { build: 'cache', command: 'redis-server --appendonly yes', volumes: ['data:/data'] };
  const define = (rules: object) => ({
    services: { api: { ...synced, depends_on: ['cache'] }, cache: { ...cache, ...rules }, web: synced },
    volumes: { data: null },
  });
  const cacheDockerfile = `FROM ${await resolveImage('redis:7.4')}\n`;
  const project = createProject({
    'compose.yaml': define({ develop: { watch: [{ action: 'rebuild', path: 'cache' }] } }),
    Dockerfile: dockerfile,
    version: 'v1',
    'src/greeting': 'hello',
    'cache/Dockerfile': cacheDockerfile,
  });
  onTestFinished(project.remove, timeout);
  const redis = (...args: string[]) => project.exec('cache', 'redis-cli', ...args);
  async function startWatching(expected: RegExp): Promise<() => Promise<unknown>> {
    const args = ['up', '.', '--watch', '--yes'];
    const terminal = openTerminal({ args, cwd: project.folder, env: { PAWS_PROJECT: undefined } });
    onTestFinished(terminal.close);
    await terminal.waitFor(expected, 2 * timeout);
    return () => {
      terminal.press('^C');
      return terminal.exit;
    };
  }

  const stop = await startWatching(/Does not watch api and cache[\s\S]*watching web;/);
  const holder = await findWatchLockHolder(project.name, process.env);
  expect(readFileSync(`/proc/${holder?.pid}/cmdline`, 'utf8')).toMatch(/--no-up\0web\0$/);
  await expect.poll(() => redis('set', 'order', '42'), { timeout }).toBe('OK');
  const { events } = await project.watch(async () => {
    project.write('cache/Dockerfile', `${cacheDockerfile}WORKDIR /tmp\n`);
    project.write('src/greeting', 'saved');
    await expect.poll(() => project.exec('web', 'cat', '/src/greeting'), { timeout }).toBe('saved');
    await stop();
  });
  expect(events).toEqual({});
  expect(await redis('get', 'order')).toBe('42');
  await expect.poll(() => findWatchLockHolder(project.name, process.env)).toBeNull();

  project.write('cache/Dockerfile', cacheDockerfile);
  const refusal = await project.paws('up . --service api --watch --yes');
  expect(refusal.code, refusal.stderr).toBe(1);
  const [, command] = /cannot watch api.*`paws-top (.+)`/.exec(refusal.stderr) ?? [];
  project.write('compose.yaml', define({}));
  const applied = await project.paws(`${command} --yes`);
  expect(applied.code, applied.stderr).toBe(0);
  await startWatching(/watching api and web;/);
  expect(await redis('get', 'order')).toBe('42');
});

test("a dependency's rule under x-develop counts, because Compose follows it", { timeout: 300_000 }, async () => {
  const api = {
    build: '.',
    depends_on: ['cache'],
    develop: { watch: [{ action: 'sync', path: 'src', target: '/src' }] },
  };
  const cache = {
    build: 'cache',
    command: 'redis-server --appendonly yes',
    volumes: ['data:/data'],
    'x-develop': { watch: [{ action: 'rebuild', path: 'cache' }] },
  };
  const cacheDockerfile = `FROM ${await resolveImage('redis:7.4')}\n`;
  const project = createProject({
    'compose.yaml': { services: { api, cache }, volumes: { data: null } },
    Dockerfile: dockerfile,
    version: 'v1',
    'src/greeting': 'hello',
    'cache/Dockerfile': cacheDockerfile,
  });
  onTestFinished(project.remove, timeout);

  const refusal = await project.paws('up . --watch --yes');
  expect(refusal.code, refusal.stderr).toBe(1);
  expect(refusal.stderr).toMatch(/cannot watch api, because Compose could then replace cache/);

  const args = ['compose', 'watch', '--no-up', 'api'];
  const terminal = openTerminal({ command: 'docker', args, cwd: project.folder });
  onTestFinished(terminal.close);
  await terminal.waitFor(/Watch enabled/, timeout);
  project.write('cache/Dockerfile', `${cacheDockerfile}WORKDIR /tmp\n`);
  await expect.poll(() => project.exec('cache', 'pwd').catch(() => null), { timeout }).toBe('/tmp');
  terminal.press('^C');
  await terminal.exit;
});
