import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { screenSocketDir } from '../../../source/base/cache-dir.ts';
import { readFlags } from '../../../source/commands/declare.ts';
import { globalFlags } from '../../../source/commands/flags.ts';
import { askOpenScreens } from '../../../source/commands/status/ask-screen.ts';
import { statusFlags } from '../../../source/commands/status/declaration.ts';
import { findDifferentInput } from '../../../source/commands/status/same-input.ts';
import { shareReports } from '../../../source/commands/status/share-report.ts';
import type { Report } from '../../../source/model/report.ts';
import type { StackView } from '../../../source/model/view.ts';
import type { Monitor } from '../../../source/monitor/types.ts';
import { details, fakeEngine } from '../../helpers/fake-engine.ts';
import { answer, names, watch } from '../../monitor/redis-monitor.ts';

const defaults = readFlags({ ...globalFlags, ...statusFlags });
type Flags = Partial<typeof defaults>;
const format = { json: false, color: false, width: 100 };

// Each screen removes its socket when the process exits.
process.setMaxListeners(30);

let folder: string;
let env: NodeJS.ProcessEnv;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'paws-ask-'));
  env = { XDG_CACHE_HOME: folder, XDG_STATE_HOME: folder };
});
afterEach(() => rmSync(folder, { recursive: true }));

async function openScreen(flags: Flags = {}) {
  const monitor: Monitor = watch(fakeEngine(names.map((name) => details(name))), answer);
  onTestFinished(() => monitor.stop());
  await monitor.refresh();
  await shareReports({ monitor, flags: { ...defaults, ...flags }, env, selectStack: async () => 'paws' });
  return { monitor, makeFreshReport: vi.spyOn(monitor, 'makeFreshReport') };
}

/** A busy machine can make a screen look suspended, so a test that expects an answer asks again. */
const patience = { timeout: 20_000 };
const ask = (flags: Flags = {}, variables = {}) =>
  askOpenScreens({ ...defaults, ...flags }, { ...env, ...variables }, { ...format, isOneLine: flags.line === true });
const withLevel = (report: Report, level: 'down' | 'unknown'): Report => ({
  ...report,
  verdict: { level, reasons: [] },
});

test('a screen answers from another terminal, and passes on --read-only', async () => {
  const { makeFreshReport } = await openScreen();
  await expect
    .poll(() => ask({ readOnly: true }, { TMUX_PANE: '%3' }), patience)
    .toEqual({ text: expect.stringMatching(/^OK +paws/), exitCode: 0 });
  expect(makeFreshReport).toHaveBeenLastCalledWith({ isReadOnly: true });
});

test.each<[string, Flags, Flags, NodeJS.ProcessEnv]>([
  ['another stack', {}, { project: 'shop' }, {}],
  ['another engine', {}, { host: 'ssh://elsewhere' }, {}],
  ['another cluster', { cluster: 'one' }, {}, {}],
  ['a configuration file', {}, { config: 'members.yaml' }, {}],
  ['a password of its own', {}, {}, { PGPASSWORD: 'other' }],
  ['test writes that the screen may not send', { readOnly: true }, {}, {}],
])('status with %s gets no answer', async (_name, screenFlags, flags, variables) => {
  const { makeFreshReport } = await openScreen(screenFlags);
  expect(await ask(flags, variables)).toBeNull();
  expect(await ask({ ...flags, line: true }, variables)).toBeNull();
  expect(makeFreshReport).not.toHaveBeenCalled();
});

test("the answer is the fresh report and not the screen's, but neither an unknown one nor a failed wait", async () => {
  const { monitor, makeFreshReport } = await openScreen();
  const shown = monitor.store.get()?.report as Report;
  makeFreshReport.mockResolvedValue(withLevel(shown, 'down'));
  await expect.poll(() => ask(), patience).toEqual({ text: expect.stringMatching(/^DOWN +paws/), exitCode: 2 });
  expect(await ask({ wait: true })).toBeNull();
  makeFreshReport.mockResolvedValue(withLevel(shown, 'unknown'));
  expect(await ask()).toBeNull();
});

/** Opens a screen that shows OK, although a new check would find the stack down. */
async function openOutdatedScreen(ageMs: number, { intervalMs = 1_000, awaitsInspection = false } = {}) {
  const { monitor, makeFreshReport } = await openScreen();
  const view = monitor.store.get() as StackView;
  makeFreshReport.mockResolvedValue(withLevel(view.report, 'down'));
  vi.useFakeTimers({ toFake: ['Date'], now: view.snapshot.at + ageMs });
  onTestFinished(() => void vi.useRealTimers());
  vi.spyOn(monitor.store, 'get').mockReturnValue({
    ...view,
    awaitsInspection,
    snapshot: { ...view.snapshot, intervalMs },
  });
  return { monitor, makeFreshReport };
}

test.each([
  ['in use', 1_200, 1_000],
  ['unattended', 5_200, 5_000],
])('--line prints what a screen that is %s shows, and checks nothing', async (_name, ageMs, intervalMs) => {
  const { makeFreshReport } = await openOutdatedScreen(ageMs, { intervalMs });
  await expect.poll(() => ask({ line: true }), patience).toEqual({ text: 'OK paws\n', exitCode: 0 });
  expect(makeFreshReport).not.toHaveBeenCalled();
});

test.each<[string, ...Parameters<typeof openOutdatedScreen>]>([
  ['has missed a poll', 2_000, {}],
  ['polls once a minute', 6_000, { intervalMs: 60_000 }],
  ['polled before the clock was set back', -60_000, {}],
  ['has not inspected the stack yet', 0, { awaitsInspection: true }],
])('--line has the stack checked if the screen %s', async (_name, ...state) => {
  await openOutdatedScreen(...state);
  await expect.poll(() => ask({ line: true }), patience).toEqual({ text: 'DOWN paws\n', exitCode: 2 });
});

test('--line prints an unknown verdict too, instead of waiting for the silent member', async () => {
  const { monitor } = await openOutdatedScreen(0);
  const view = monitor.store.get() as StackView;
  vi.spyOn(monitor.store, 'get').mockReturnValue({ ...view, report: withLevel(view.report, 'unknown') });
  await expect.poll(() => ask({ line: true }), patience).toEqual({ text: 'UNKNOWN paws\n', exitCode: 3 });
});

test('what the screen shows ends no wait, and is not printed once the screen has stopped watching', async () => {
  const { monitor } = await openOutdatedScreen(0);
  expect(await ask({ line: true, wait: true })).toBeNull();
  await monitor.stop();
  await expect.poll(() => ask({ line: true }), patience).toEqual({ text: 'DOWN paws\n', exitCode: 2 });
});

test('a screen that stays silent is given up', async () => {
  mkdirSync(screenSocketDir(env), { recursive: true });
  const server = createServer({ pauseOnConnect: true }).listen(join(screenSocketDir(env), '1'));
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  expect(await ask()).toBeNull();
});

test("a variable counts if one of the stack's files mentions it, and a project file unless it is the stack's own", async () => {
  const elsewhere = join(folder, 'elsewhere');
  mkdirSync(elsewhere);
  writeFileSync(join(folder, 'compose.yaml'), 'services: { db: { image: "redis:$TAG", command: trap exit TERM } }');
  writeFileSync(join(folder, '.paws-top.yaml'), 'redis: { password: $SECRET }');
  const labels = {
    'com.docker.compose.project.working_dir': folder,
    'com.docker.compose.project.config_files': 'compose.yaml',
  };
  const containers = [{ ...details('db'), labels, origin: { folder } }];
  const compare = (variables: NodeJS.ProcessEnv) =>
    findDifferentInput(containers, { env, folder }, { env: { ...env, ...variables }, folder: elsewhere });

  expect(await compare({ UNUSED: '1', TERM: 'tmux-256color' })).toBeNull();
  expect(await compare({ TAG: '8' })).toContain('TAG');
  expect(await compare({ SECRET: 'other' })).toContain('SECRET');
  writeFileSync(join(elsewhere, '.paws-top.yaml'), '{}');
  expect(await compare({})).toContain('project file');
});
