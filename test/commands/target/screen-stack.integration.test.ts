/** The screen changes a project only where a command would. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { readProcessIdentity } from '../../../source/base/process/identity.ts';
import { openJournal } from '../../../source/journal/journal.ts';
import { createActionPreview } from '../../../source/systems/contract/actions/preview.ts';
import { createProject, server } from '../../changes/compose/own-project.ts';
import { runCli } from '../../helpers/cli.ts';
import { openTerminal } from '../../helpers/pty.ts';
import { entryWith } from '../../journal/journal-entries.ts';
import { errorWith } from '../../platform/error-with.ts';
import { resolveImage } from '../../platform/images/stand-ins.ts';
import { confirmAction } from '../../ui/terminal/live-screen.ts';
import { createCheckouts, openControllers } from './checkouts.ts';

const foreign = 'precondition.foreign-project';
const env = { PAWS_PROJECT: undefined };
let shop: Awaited<ReturnType<typeof createCheckouts>>;

beforeAll(async () => {
  const db = { image: await resolveImage('postgres:17'), environment: { POSTGRES_PASSWORD: 'example' } };
  const web = { ...server, develop: { watch: [{ action: 'sync', path: './src', target: '/src' }] } };
  const services = { db, web, tool: { ...server, profiles: ['tools'] } };
  shop = await createCheckouts({ 'compose.yaml': { services }, 'src/index.js': '' });
  expect(await shop.paws('up --yes')).toMatchObject({ code: 0 });
});
afterAll(() => shop.remove());

test('in a second worktree, the header names the owner, and the keys are refused until C chooses the project', async () => {
  const terminal = openTerminal({ cwd: shop.second, env, columns: 200 });
  onTestFinished(() => terminal.close());
  await terminal.waitFor((screen) => screen.split('\n')[0]?.includes(`another folder, ${shop.folder}`) === true);
  await terminal.waitFor(/● OK/);

  const { events } = await shop.watch(async () => {
    for (const key of ['r', 'S', 'V', 'U', 'W', 'e', 'E', 'o']) {
      terminal.press(key);
      await terminal.waitFor(/or press C to choose it/);
      terminal.press(['e', 'E'].includes(key) ? 'g' : 'Esc');
      await terminal.waitFor((screen) => !/press C to choose it/.test(screen));
    }
  });
  expect(events).toEqual({});

  terminal.press('C');
  terminal.press(shop.name);
  await terminal.waitFor(new RegExp(`^ +project ${shop.name}$`, 'm'));
  terminal.press('Enter');
  await terminal.waitFor((screen) => /● OK/.test(screen) && !/another folder/.test(screen));
  terminal.press('G');
  terminal.press('r');
  const restart = await shop.watch(() => confirmAction(terminal, 'restart'));
  expect(restart).toEqual({ result: expect.stringContaining('Done'), events: { 'web-1': 'kill start' } });
});

test('in a second worktree, every controller refuses, and no test write is sent', async () => {
  const screen = await openControllers(shop.second, { heartbeat: true });
  const { actions, drills, consoles, connections, attach } = screen;
  const refusal = errorWith(foreign, shop.folder);
  await actions.refresh();
  await expect.poll(() => actions.list().map(({ id }) => id)).toContain('stack.watch');
  await expect.poll(() => screen.state().report.verdict.level).toBe('ok');

  const { events } = await shop.watch(async () => {
    const { target } = screen.findEntry('container.restart', 'db');
    const confirmed = createActionPreview({ effects: [], commands: [] });
    for (const action of actions.list().filter(({ id }) => id !== 'stack.unwatch')) {
      await expect(screen.preview({ action, target }), action.id).rejects.toThrow(refusal);
      expect((await screen.confirm({ action, target }, confirmed)).result, action.id).toContain(shop.folder);
    }
    for (const kind of ['shell', 'client', 'cluster'] as const)
      await expect(consoles.find(kind, target)).rejects.toThrow(refusal);
    await expect(connections.refresh()).rejects.toThrow(refusal);
    await expect(attach.plan('web', 'trace')).rejects.toThrow(refusal);

    await drills.refresh();
    const plans = drills.plans(screen.state(), 'db') ?? [];
    expect(new Set(plans.map(({ missingCodes }) => missingCodes?.join()))).toEqual(new Set([foreign]));
    // These plans stand for ones that were confirmed before the project changed hands.
    for (const isHeld of [true, false]) {
      const plan = plans.find(({ drill }) => Boolean(drill.isHeldByUser) === isHeld);
      if (plan === undefined) throw new Error('the menu lacks a kind of drill');
      drills.start({ ...plan, missing: [], missingCodes: [] });
      await drills.stop();
      const { holdError, report } = drills.progress.get() ?? {};
      expect(holdError ?? JSON.stringify(report)).toContain(shop.folder);
    }
  });
  expect(events).toEqual({});
  expect(connections.list()).toEqual([]);
  expect(screen.state().snapshot.heartbeat).toBeUndefined();
});

test('in a second worktree, healing undoes an abandoned fault, but leaves a running one alone', async () => {
  const web = `${shop.name}-web-1`;
  const journal = openJournal({ env: process.env, project: shop.name });
  const undo = [{ op: 'unpause', container: web, name: 'web' }] as const;
  const fault = entryWith({ project: shop.name, what: 'pause of web', deadlineAt: Date.now() + 3_600_000, undo });
  const isPaused = async () => (await execa('docker', ['inspect', '--format={{.State.Paused}}', web])).stdout;
  const { drills } = await openControllers(shop.second);
  await shop.compose('pause web');

  await journal.write({ ...fault, owner: (await readProcessIdentity(process.ppid)) ?? fault.owner });
  expect(await drills.heal()).toEqual([expect.stringContaining('left alone')]);
  expect(await isPaused()).toBe('true');

  await journal.write(fault);
  await drills.heal();
  expect(await isPaused()).toBe('false');
});

test.each([
  ['in its own folder', () => openControllers(shop.folder, { heartbeat: true })],
  ['with --project', () => openControllers(shop.second, { heartbeat: true, project: shop.name })],
])('%s, the controllers work', async (_, open) => {
  const screen = await open();
  await expect.poll(() => screen.state().snapshot.heartbeat).toBeDefined();
  expect(screen.monitor.readOtherFolder()).toBeNull();

  const entry = screen.findEntry('container.restart', 'web');
  expect(await screen.confirm(entry, await screen.preview(entry))).toMatchObject({ stage: 'done' });
  await screen.consoles.find('shell', entry.target);
  await screen.connections.refresh();
  expect(screen.connections.list()).not.toEqual([]);
});

test("a found project file that names another folder's project is refused, as by a command", async () => {
  const folder = join(shop.outside, 'names-it');
  mkdirSync(folder);
  writeFileSync(join(folder, '.paws-top.yaml'), `project: ${shop.name}\n`);
  expect((await runCli(['restart', 'web', '--dry-run'], { cwd: folder, env })).stderr).toContain(shop.folder);

  const screen = await openControllers(folder);
  expect(screen.monitor.readOtherFolder()).toBe(shop.folder);
  await expect(screen.preview(screen.findEntry('container.restart', 'web'))).rejects.toThrow(errorWith(foreign, 'C'));
});

test('a confirmed action is refused if another worktree has taken the project over since its preview', async () => {
  const small = await createCheckouts({ 'compose.yaml': { services: { web: server } } });
  onTestFinished(() => small.remove());
  await small.compose('up --detach');
  const screen = await openControllers(small.folder);
  const entry = screen.findEntry('stack.down');
  const preview = await screen.preview(entry);

  await execa('docker', ['compose', 'up', '--detach', '--force-recreate'], { cwd: small.second });
  expect(await screen.confirm(entry, preview)).toMatchObject({ result: expect.stringContaining(small.second) });
  expect(await small.running()).toEqual(['web-1']);
  await expect.poll(() => screen.monitor.readOtherFolder()).toBe(small.second);
});

test('a first start still asks for the Compose file, which a command needs as a flag', async () => {
  const project = createProject({ 'compose.dev.yaml': { services: { web: server } } });
  onTestFinished(() => project.remove());
  const screen = await openControllers(project.folder);
  const entry = screen.findEntry('stack.up');
  const question = await screen.preview(entry);
  expect(question.choices[0]?.label).toBe('use compose.dev.yaml');

  await screen.confirm(entry, question);
  expect(await screen.confirm(entry, await screen.preview(entry))).toMatchObject({ stage: 'done' });
  expect(await project.running()).toEqual(['web-1']);
});
