// @module-tag slow
/** A working day with keys alone, in a real terminal. Each test continues from the previous one. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { openTerminal, type PtyTerminal } from '../../helpers/pty.ts';
import { created, createProject, removed, replaced, server } from './own-project.ts';
import { dockerfile, shopFiles, sql } from './shop.ts';

const shop = createProject(await shopFiles());
const worktree = createProject({ 'compose.yaml': { services: { web: server } } });
const timeoutMs = 100_000;
let screen: PtyTerminal;

beforeAll(async () => {
  await worktree.compose('up -d');
  // The name keeps another test's included stack from standing in.
  shop.write('.paws-top.yaml', { project: shop.name });
  screen = openTerminal({ cwd: shop.folder, env: { PAWS_PROJECT: undefined } });
});
afterAll(async () => {
  await screen.quit();
  await Promise.all([shop.remove(), worktree.remove()]);
});

async function press(keys: string, expected: RegExp): Promise<void> {
  screen.press(keys);
  await screen.waitFor(expected, timeoutMs);
}

async function closePanel(): Promise<void> {
  screen.press('Esc');
  await screen.waitFor((text) => !/(Done|Failed) after/.test(text));
}

/** Confirms the open dialog, and returns what happened to the project's containers. */
async function confirm(result = /Done after/): Promise<Record<string, string>> {
  const other = await worktree.watch(() => shop.watch(() => press('Enter', /(Done|Failed) after/)));
  expect(screen.screen()).toMatch(result);
  expect(other.events).toEqual({});
  await closePanel();
  return other.result.events;
}

async function chooseInProfileMenu(words: string, dialog: RegExp): Promise<void> {
  await press('P', /Profiles ──[\s\S]*tools/);
  await press(words, new RegExp(`: ${words}`));
  await press('Enter', dialog);
}

test('u builds and starts a project that is down', async () => {
  await screen.waitFor(/migrate +not started/, timeoutMs);
  await press('u', /› start/);
  expect(await confirm()).toEqual({ 'db-1': created, 'migrate-1': created, 'web-1': created });
  await sql(shop, 'CREATE TABLE orders AS SELECT 42 AS id');
});

test('B rebuilds the selected service, and runs its changed migration', async () => {
  shop.write('version', 'v2');
  await screen.waitFor(/web +running/);
  screen.press('/');
  await press('web', /\/ ?web/);
  screen.press('Enter');
  await press('B', /Rebuild ── web[\s\S]*› rebuild/);
  expect(await confirm()).toEqual({ 'migrate-1': 'create destroy start', 'web-1': replaced });
  expect(await shop.exec('web', 'cat', '/version')).toBe('v2');
});

test('a build shows its output and can be cancelled, and a failed one shows its last lines', async () => {
  shop.write('Dockerfile', `${dockerfile}RUN echo compiling $((1 + 2)) files; sleep 600`);
  await press('B', /› rebuild/);
  const { events } = await shop.watch(async () => {
    await press('Enter', /compiling 3 files/);
    await press('S', /Failed after.*interrupted/);
  });
  expect(events).toEqual({});
  await closePanel();

  shop.write('Dockerfile', `${dockerfile}RUN echo error in line $((3 + 4)); false`);
  await press('B', /› rebuild/);
  expect(await confirm(/error in line 7[\s\S]*Failed after/)).toEqual({});
  shop.write('Dockerfile', dockerfile);
});

test('P switches two profiles on, and one off', async () => {
  await chooseInProfileMenu('tools', /› switch tools on/);
  expect(await confirm()).toEqual({ 'migrate-1': 'start', 'admin-1': created });
  await chooseInProfileMenu('debug', /› switch debug on/);
  expect(await confirm()).toEqual({ 'debug-1': created });
  await chooseInProfileMenu('debug', /› switch debug off/);
  expect(await confirm()).toEqual({ 'debug-1': removed });
});

test('U applies a changed variable', async () => {
  shop.edit('compose.override.yaml', 'MODE: dev', 'MODE: test');
  await press('U', /variable MODE[\s\S]*› apply/);
  // Older versions of Compose also replace the dependents.
  const { stdout, stderr } = await shop.compose('--profile tools --dry-run up --no-start');
  const dependents = /admin-1 +Recreate/.test(stdout + stderr) ? { 'admin-1': replaced } : {};
  expect(await confirm()).toEqual({ 'migrate-1': 'start', 'web-1': replaced, ...dependents });
  expect(await shop.variablesOf('web')).toContain('MODE=test');
});

test('after Take down, u brings back the same profiles and the data', async () => {
  await chooseInProfileMenu('take down', /› take it down/);
  expect(await confirm()).toEqual({ 'db-1': removed, 'migrate-1': 'destroy', 'web-1': removed, 'admin-1': removed });

  await screen.waitFor(/web +not started/, timeoutMs);
  await press('u', /› start/);
  expect(await confirm()).toEqual({ 'db-1': created, 'migrate-1': created, 'web-1': created, 'admin-1': created });
  expect(await sql(shop, 'TABLE orders')).toBe('42');
});

test('after docker compose down, S starts one service with its dependencies', async () => {
  await shop.compose('--profile tools down');
  await screen.waitFor(/web +not started/, timeoutMs);
  await press('S', /Start service ── web[\s\S]*› start/);
  expect(await confirm()).toEqual({ 'db-1': created, 'migrate-1': created, 'web-1': created });
});
