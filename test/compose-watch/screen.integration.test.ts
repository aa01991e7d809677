/** A working day with `develop.watch`, in a real terminal. Each test continues from the previous one. */
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { lockStack } from '../../source/journal/stack-lock.ts';
import { findWatchLockHolder } from '../../source/platform/compose/watch-lock.ts';
import { openTerminal, type PtyTerminal } from '../helpers/pty.ts';
import { createWatchedProject, serverCode } from './watched-project.ts';

const timeout = 60_000;
const project = await createWatchedProject();
const waitForAnswer = (answer: string) => expect.poll(project.ask, { timeout }).toBe(answer);
let screen: PtyTerminal;

async function press(key: string, expected: RegExp): Promise<void> {
  screen.press(key);
  await screen.waitFor(expected, timeout);
}

async function confirm(): Promise<void> {
  await press('Enter', /(Done|Failed) after/);
  expect(screen.screen()).toContain('Done after');
  await press('Esc', /^(?![\s\S]*Done after)/);
}

beforeAll(() => {
  // The name keeps another test's included stack from standing in.
  project.write('.paws-top.yaml', { project: project.name });
  screen = openTerminal({ cwd: project.folder, env: { PAWS_PROJECT: undefined } });
});
afterAll(async () => {
  await screen.quit();
  await project.remove();
});

test('the start dialog offers to watch, and a saved file reaches the application', async () => {
  await screen.waitFor(/api +not started.*watch off/, timeout);
  await press('u', /start, and watch the files/);
  await press('↓', /› start, and watch/);
  await confirm();
  await waitForAnswer('v1 hello');

  project.write('src/greeting', 'saved');
  await waitForAnswer('v1 saved');
  await screen.waitFor(/api +running.*synced/);
});

test('a broken build shows its output under f, and its repair raises no alarm', async () => {
  await screen.waitFor(/\bOK\b/);
  const frames: string[] = [];
  screen.onDrawn(() => frames.push(screen.screen()));

  project.write('server.js', 'this is no JavaScript');
  await screen.waitFor(/api +running.*build failed/, timeout);
  await press('f', /Cause and fix[\s\S]*SyntaxError/);
  expect(await project.ask()).toBe('v1 saved');
  await press('Esc', /api +running/);

  project.write('server.js', serverCode('v2'));
  await waitForAnswer('v2 saved');
  await screen.waitFor(/api +running.*rebuilt/, timeout);
  expect(screen.screen()).not.toContain('build failed');
  expect(frames.find((frame) => /DEGRADED|DOWN|failing/.test(frame))).toBeUndefined();
});

test("a save waits for another process's drill, and then arrives without a new container", async () => {
  const { events } = await project.watch(async () => {
    const lock = await lockStack(process.env, project.name);
    try {
      await screen.waitFor(/api +running.*watch paused/);
      const compose = await findWatchLockHolder(project.name, process.env);
      expect(compose?.ownServices).toEqual(['api']);
      await expect.poll(() => readFileSync(`/proc/${compose?.pid}/status`, 'utf8')).toContain('T (stopped)');
      project.write('src/greeting', 'queued');
    } finally {
      await lock.release();
    }
    await waitForAnswer('v2 queued');
  });
  expect(events).toEqual({});
});

test('after U has replaced the service, it has its synced files again, and a rebuild keeps the edit', async () => {
  project.edit('compose.yaml', 'build: .', 'build: .\n    environment: [EDITED=yes]');
  await press('U', /› apply/);
  await confirm();
  await waitForAnswer('v2 queued');

  project.write('server.js', serverCode('v3'));
  await waitForAnswer('v3 queued');
  expect(await project.variablesOf('api')).toContain('EDITED=yes');
  await screen.waitFor(/api +running.*rebuilt/, timeout);
});

test('W switches it off, and on again with the edits of the meantime', async () => {
  await press('W', /› stop watching/);
  await confirm();
  expect(await findWatchLockHolder(project.name, process.env)).toBeNull();

  project.write('src/greeting', 'meantime');
  await press('W', /› watch/);
  await confirm();
  await waitForAnswer('v3 meantime');
});

test('a second watch names the first, which ends when paws-top gets SIGKILL', async () => {
  const holder = await findWatchLockHolder(project.name, process.env);
  const second = await project.paws('up . --watch --yes');
  expect(second.code).toBe(1);
  expect(second.stderr).toContain(`process ${holder?.pid}`);

  screen.signal('SIGKILL');
  await expect.poll(() => findWatchLockHolder(project.name, process.env), { timeout }).toBeNull();
});
