import { globSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import type { Container } from '../../../source/base/topology.ts';
import { parseProjectFile } from '../../../source/config/project-file.ts';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import { openFakeFeed } from '../../evidence/services/fake-feed.ts';
import { healthySnapshot } from '../../helpers/snapshots.ts';
import { openTestRecording } from '../../monitor/recordings.ts';
import { fakeActions } from '../screens/fake-actions.ts';
import { openScreen, type ScreenTestOptions, viewOf } from '../screens/screen.ts';
import { projects } from './projects.ts';

function projectOf(services: Readonly<Record<string, Partial<Container>>>): Snapshot {
  const stack = healthySnapshot();
  const template = stack.containers.find(({ role }) => role === 'backend');
  if (template === undefined) throw new Error('the stack has no application');
  const containers = Object.entries(services).map(([service, fields]) => {
    return { ...template, id: service, name: `shop-${service}-1`, service, role: null, ...fields };
  });
  return { ...stack, stack: 'shop', profile: null, containers, etcd: null, patroni: null, redis: null, sentinel: null };
}

async function openProject(snapshot: Snapshot, options: ScreenTestOptions = {}, host = 'localhost') {
  const view = viewOf(snapshot);
  const { feed, write } = openFakeFeed(view);
  write('web', 'TypeError: no cart', '    at checkout (/app/cart.js:7:3)', 'GET /cart 500');
  write('worker', 'sent a mail');
  const services = { openLogFeed: async () => feed, describe: async () => [], findHost: () => host };
  return openScreen({ size: [80, 24], view, services, actions: fakeActions(), ...options });
}

const ports = [
  { hostIp: '127.0.0.1', hostPort: 13_000, port: 3_000 },
  { hostIp: null, hostPort: 9_229, port: 9_229 },
];
const crashed = { state: 'exited', exitCode: 1, health: 'none' } as const;
const shop = projectOf({
  web: { ports },
  worker: { differsFromFile: true },
  xray: { state: 'created', waitsFor: [{ service: 'web', until: 'healthy' }] },
  zip: { state: 'missing', isNotStarted: true },
});

test('rows show ports, errors, changes and waits, and the log follows the selection', async () => {
  const screen = await openProject(shop);
  await expect(`${await screen.until(/sent a mail.*Errors.*no cart/s)}\n`).toMatchFileSnapshot('project-80x24.txt');
  expect(new Set(screen.raw().match(/http:[^\x07]*/g))).toEqual(new Set(['http://localhost:13000/']));

  expect(screen.raw()).toContain('\x1b[1;31m500');

  screen.type('j');
  expect(await screen.until(/Log ── worker/)).not.toContain('GET /cart');
  screen.type('\x1b');
  await screen.until(/Log ── all services/);
  screen.type('w\r');
  await screen.until(/stack +TypeError.*at checkout/s);
});

test("NO_COLOR removes all colours, and another machine's loopback port is no link", async () => {
  const screen = await openProject(shop, { env: { NO_COLOR: '1' } }, 'far');
  await screen.until(/ :13000.*sent a mail/s);
  expect(screen.raw()).not.toMatch(/\x1b\[[\d;]*3[0-7]m|http:/);
});

test('a finished job is shown and noted only while it has not run with its current image', async () => {
  const finished = { state: 'exited', exitCode: 0, health: 'none' } as const;
  const snapshot: Snapshot = {
    ...projectOf({
      web: {},
      migrate: { ...finished, isJob: true, hasOldImage: true },
      seed: { ...finished, isJob: true },
      stopped: { ...finished, sign: 'server', hasOldImage: true },
    }),
    project: { profiles: [], inactiveServices: [] },
  };
  const screen = await openProject(snapshot);
  expect(screen.text()).toMatch(/migrate +finished .*not run with its current image/);
  expect(screen.text()).not.toMatch(/seed +finished/);
  expect(viewOf(snapshot).report.verdict.reasons).toMatchObject([
    { code: 'containers.job-outdated', level: 'ok', members: ['migrate'] },
  ]);
});

test('several unfinished jobs share one row, so that no service loses its own', async () => {
  const project = { profiles: [], inactiveServices: [] };
  const waiting = { isJob: true, state: 'created', waitsFor: [{ service: 'migrate', until: 'completed' }] } as const;
  const screen = await openProject({
    ...projectOf({ db: {}, migrate: { isJob: true }, seed: waiting, web: {} }),
    project,
  });
  expect(screen.text()).toMatch(/db +running.*\n.*web +running.*\n 2 unfinished: migrate, seed/);
});

test('services that never started share one row, until a lists them', async () => {
  const screen = await openProject(projects['four of thirteen services']);
  expect(screen.text()).toMatch(/worker +running.*\n 9 not started: admin, debug, .* a lists them\n/);
  screen.type('a');
  await screen.until(/admin +not started.*storybook +not started/s);
});

test('the selection goes to a failing service, unless the user has placed it', async () => {
  const screen = await openProject(projectOf({ api: {}, web: {}, worker: {} }));
  screen.show(viewOf(projectOf({ api: {}, web: {}, worker: crashed })));
  await screen.until(/\n S start /);
  screen.type('k');
  await screen.until(/Log ── web/);
  screen.show(viewOf(projectOf({ api: crashed, web: {}, worker: crashed })));
  await screen.until(/2 failing/);
  screen.type('x');
  await screen.until(/Actions ── web/);
});

test.each([3, 30])('of 60 services, %i failing ones are first and are counted', async (failing) => {
  const services = Array.from({ length: 60 }, (_, index) => [`app${index + 10}`, index < 60 - failing ? {} : crashed]);
  const screen = await openProject(projectOf(Object.fromEntries(services)));
  expect(screen.text()).toMatch(new RegExp(`── ${failing} failing.*\\n.*(\\n app\\d+ +exited 1.*){3}`));
});

const releases = join(import.meta.dirname, '../../fixtures/releases');
test.each(globSync('*/recording.paws', { cwd: releases }))('%s is drawn with every service', async (path) => {
  const { past } = openTestRecording(join(releases, path));
  const view = viewOf(past.snapshotAt(past.range?.to ?? 0) ?? expect.unreachable());
  const screen = await openScreen({ view });
  for (const { service } of view.report.containers) expect(screen.text()).toContain(`│ ${service} `);
});

test("a team's command is shown as the container's shell gets it, and runs only after a confirmation", async () => {
  const run = 'PASSWORD=hunter2 TOKEN=$(fetch) seed "$HOME"';
  const file = JSON.stringify({ commands: { seed: { service: 'web', run }, lost: { service: 'wbe', run: ['true'] } } });
  const { commands = [] } = parseProjectFile(file, '.paws-top.yaml', { HOME: '/home/me' });
  const find = vi.fn(() => Promise.reject(new Error('not now')));
  const screen = await openProject(shop, { consoles: { find, listCommands: () => commands } });

  screen.type(':lost\r');
  await screen.until(/wbe has no container/);
  screen.type(':seed\r');
  expect(await screen.until(/run it/)).toContain(run.replace('hunter2', '***'));
  expect(find).not.toHaveBeenCalled();
  screen.type('\r');
  await screen.until(/not now/);
  expect(find).toHaveBeenCalledExactlyOnceWith(commands[0], expect.objectContaining({ container: 'shop-web-1' }));
});

test.each(['{ service: web }', '{ run: ls }', '{ service: web, run: [] }', 'ls'])(
  'the command %s is rejected',
  (text) => {
    expect(() => parseProjectFile(`commands:\n  seed: ${text}`, '.paws-top.yaml', {})).toThrow(/commands\.seed/);
  },
);

test.each([
  ['g', 'r restart', /Restart/i],
  ['G', 'S start', /container +Start/i],
])('after "%s", the footer and the menu begin with %s', async (keys, hint, first) => {
  const screen = await openProject(projectOf({ web: {}, worker: crashed }));
  screen.type(keys);
  await screen.until((text) => text.split('\n').at(-1)?.startsWith(` ${hint} `) === true);
  screen.type('x');
  expect(/Actions ──.*\n(.*)/.exec(await screen.until(/Actions ──/))?.[1]).toMatch(first);
});
