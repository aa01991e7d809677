/** `up . --watch`, and what keeps a watch from starting. */
import { expect, onTestFinished, test } from 'vitest';
import { findWatchLockHolder } from '../../source/platform/compose/watch-lock.ts';
import { createProject } from '../actions/project/own-project.ts';
import { database, dockerfile, sql } from '../actions/project/shop.ts';
import { openTerminal } from '../helpers/pty.ts';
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
