/** Every change, by command and by key, against every hazard. The expected answers are written out, not derived. */
import { once } from 'node:events';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { toProblem } from '../../source/base/errors.ts';
import type { ScreenFlags } from '../../source/commands/flags.ts';
import { createCheckouts, openControllers } from '../commands/target/checkouts.ts';
import { reserveAddresses } from '../helpers/addresses.ts';
import { runCli } from '../helpers/cli.ts';
import { server } from './compose/own-project.ts';
import { database, sql } from './compose/shop.ts';

const hazards = ['checkout', 'tmpfs', 'unlogged', 'lock', 'remote', 'read-only', 'port'] as const;
type Hazard = (typeof hazards)[number];
type Answer = keyof typeof signs | 'allowed';

/** The command, then the key's action, target and input, then the answer for each hazard. */
// biome-ignore format: a table
const changes: readonly (readonly [string, readonly string[], ...Answer[]])[] = [
  ['up --service db',         ['stack.apply'],                      'foreign', 'loss',    'allowed', 'busy', 'remote',  'read-only', 'allowed'],
  ['up --service db --build', ['container.rebuild', 'db'],          'foreign', 'loss',    'allowed', 'busy', 'remote',  'read-only', 'allowed'],
  ['start',                   ['stack.up'],                         'foreign', 'allowed', 'allowed', 'busy', 'allowed', 'read-only', 'included'],
  ['start tool',              ['container.up', 'tool'],             'foreign', 'allowed', 'allowed', 'busy', 'allowed', 'read-only', 'included'],
  ['stop db',                 ['container.stop', 'db'],             'foreign', 'loss',    'allowed', 'busy', 'remote',  'read-only', 'allowed'],
  ['restart db',              ['container.restart', 'db'],          'foreign', 'loss',    'allowed', 'busy', 'remote',  'read-only', 'allowed'],
  ['profile --add extra',     ['profile.extra'],                    'foreign', 'allowed', 'allowed', 'busy', 'allowed', 'read-only', 'included'],
  ['profile --remove data',   ['profile.data'],                     'foreign', 'loss',    'allowed', 'busy', 'remote',  'read-only', 'allowed'],
  ['down',                    ['stack.down'],                       'foreign', 'loss',    'allowed', 'busy', 'remote',  'read-only', 'allowed'],
  ['snapshot save b',         ['stack.snapshots', '', 'b'],         'foreign', 'allowed', 'stops',   'busy', 'remote',  'read-only', 'allowed'],
  ['snapshot restore a',      ['stack.snapshots', '', 'restore:a'], 'foreign', 'loss',    'allowed', 'busy', 'remote',  'read-only', 'allowed'],
];

const signs = {
  foreign: /was started from .* --project/s,
  busy: /is running a drill or changing the stack/,
  'read-only': /cannot use --read-only/,
  loss: /allow-data-loss/,
  remote: /--yes-remote|"confirmation"/,
  included: /included stack/,
  stops: /for the copy, and starts them again/,
};

function classify(text: string, isAllowed: boolean): string {
  const flat = text.replaceAll(/\s+/g, ' ');
  return Object.entries(signs).find(([, sign]) => sign.test(flat))?.[0] ?? (isAllowed ? 'allowed' : text);
}

/** Starts a project in which each of the changes has something to do. `port` is that of two services that do not run. */
async function startShop(hazard: Hazard) {
  const { firstPort: port } = await reserveAddresses();
  const { image, volumes, ...settings } = await database();
  const storage =
    hazard === 'tmpfs' ? { tmpfs: ['/var/lib/postgresql/data'], volumes: ['uploads:/uploads'] } : { volumes };
  const ports = [`127.0.0.1:${port}:80`];
  const services = {
    db: { ...settings, ...storage, build: '.', profiles: ['data'], labels: { edition: 'first' } },
    web: { ...server, volumes: ['uploads:/uploads'] },
    tool: { ...server, ports },
    extra: { ...server, ports, profiles: ['extra'] },
  };
  const shop = await createCheckouts({
    'compose.yaml': { services, volumes: { data: null, uploads: null } },
    Dockerfile: `FROM ${image}\n`,
    '.paws-top.yaml': hazard === 'tmpfs' ? { snapshots: { exclude: ['db'] } } : {},
    '.env': 'COMPOSE_PROFILES=data\n',
  });
  onTestFinished(shop.remove, 120_000);
  await shop.compose('up --detach --wait');
  await shop.compose('stop tool');
  await sql(shop, `create ${hazard === 'unlogged' ? 'unlogged' : ''} table orders as select 1`);
  expect(await shop.paws('snapshot save a --yes')).toMatchObject({ code: 0 });
  shop.edit('compose.yaml', 'first', 'second');
  return { ...shop, port };
}

type Shop = Awaited<ReturnType<typeof startShop>>;
type Setting = { cwd?: string; args?: readonly string[]; env?: Record<string, string>; flags?: Partial<ScreenFlags> };

const arrange: Readonly<Record<Hazard, (shop: Shop) => Promise<Setting>>> = {
  checkout: async ({ second }) => ({ cwd: second }),
  tmpfs: async () => ({}),
  unlogged: async () => ({}),
  'read-only': async () => ({ args: ['--read-only'], flags: { readOnly: true } }),
  async lock({ name }) {
    const module = join(import.meta.dirname, '../../source/journal/stack-lock.ts');
    const script = `await (await import('${module}')).lockStack(process.env, '${name}'); console.log(); process.stdin.resume()`;
    const holder = execa(process.execPath, ['--input-type=module', '--eval', script], { reject: false });
    onTestFinished(() => void holder.kill());
    await once(holder.stdout, 'data');
    return {};
  },
  // An engine with another host name than ours is another machine's.
  async remote() {
    const { hostname } = os;
    const setHostname = (read: () => string): void => {
      os.hostname = read;
      syncBuiltinESMExports();
    };
    setHostname(() => 'laptop');
    onTestFinished(() => setHostname(hostname));
    return { env: { NODE_OPTIONS: `--require ${join(import.meta.dirname, '../witness/other-hostname.cjs')}` } };
  },
  async port({ name, port }) {
    const folder = join(import.meta.dirname, '../../compose');
    const labels = [
      `project=${name}-included`,
      'service=backend',
      `project.working_dir=${folder}`,
      'container-number=1',
    ];
    const flags = [...labels.map((label) => `--label=com.docker.compose.${label}`), `--publish=127.0.0.1:${port}:80`];
    const { stdout: id } = await execa('docker', ['run', '--detach', ...flags, server.image, ...server.command]);
    onTestFinished(async () => void (await execa('docker', ['rm', '--force', id])));
    return {};
  },
};

test.each(hazards)('the command and the key give the same answer: %s', { timeout: 400_000 }, async (hazard) => {
  const shop = await startShop(hazard);
  const { cwd = shop.folder, args = [], env, flags } = await arrange[hazard](shop);
  // With --read-only, the screen gets no controller for its keys.
  const opening = openControllers(cwd, flags);
  await opening.then(({ actions }) => actions.refresh()).catch(() => {});

  async function askKey([id = '', target, input = '']: readonly string[]): Promise<string> {
    const screen = await opening;
    const entry = screen.findEntry(id, target || undefined);
    const preview = await screen.preview(entry, input);
    // The lock is taken when the change is confirmed.
    if (hazard === 'lock') return classify((await screen.confirm(entry, preview, input)).result ?? '', false);
    return classify(JSON.stringify([preview.choices, preview.effects, preview.refused]), preview.refused === null);
  }
  async function askCommand(line: string, expected: Answer): Promise<string> {
    const flag = expected === 'allowed' || expected === 'stops' ? '--dry-run' : '--yes';
    const options = { cwd, env: { ...env, PAWS_PROJECT: undefined }, timeoutMs: 120_000 };
    const { code, stdout, stderr } = await runCli([...line.split(' '), flag, ...args], options);
    return classify(`${stdout}${stderr}`, code === 0);
  }

  const { events } = await shop.watch(async () => {
    for (const [line, key, ...answers] of changes) {
      const expected = answers[hazards.indexOf(hazard)] as Answer;
      const byKey = await askKey(key).catch((error: unknown) => classify(toProblem(error).message, false));
      const byCommand = await askCommand(line, expected);
      expect.soft({ line, byKey, byCommand }).toEqual({ line, byKey: expected, byCommand: expected });
    }
  });
  expect(events).toEqual({});
  expect(await sql(shop, 'table orders')).toBe('1');
});
