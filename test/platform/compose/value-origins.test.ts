/** Which value does a new job get, if the running `web` has `DB=staging` and the files say something else? */
import { mkdirSync, mkdtempSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { loadComposeProject } from '../../../source/platform/compose/compose.ts';
import { resolveServices } from '../../../source/platform/compose/project/compare.ts';
import { openProjectEngine } from '../../../source/platform/compose/project/config.ts';
import { type LastStart, readLastStart, saveLastStart } from '../../../source/platform/compose/project/last-start.ts';
import { readLaunch } from '../../../source/platform/compose/project/launch.ts';
import { rememberLaunch } from '../../../source/platform/compose/project/remember.ts';
import type { ValueOrigins } from '../../../source/platform/compose/project/value-origins.ts';
import { fakeEngine } from '../../helpers/fake-engine.ts';
import { containerWith } from '../containers.ts';

async function createShop(files: Readonly<Record<string, string>>, links: Readonly<Record<string, string>> = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-values-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'compose.yaml');
  const state = { XDG_STATE_HOME: join(folder, 'state') };

  function write(name: string, text: string): void {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  function link(name: string, target: string): void {
    rmSync(join(folder, name), { force: true });
    symlinkSync(target, join(folder, name));
  }
  /** File times are coarse, so this waits for their next step. */
  async function readNextFileTime(): Promise<number> {
    function touch(): number {
      write('clock', 'tick');
      return statSync(join(folder, 'clock')).ctimeMs;
    }
    const first = touch();
    await expect.poll(touch).toBeGreaterThan(first);
    return first;
  }

  write('compose.yaml', 'services: { web: { environment: [DB] }, reset: { environment: [DB] }, dump: {} }');
  for (const [name, text] of Object.entries(files)) write(name, text);
  for (const [name, target] of Object.entries(links)) link(name, target);
  const web = containerWith({
    labels: { 'com.docker.compose.project.config_files': path },
    createdAt: await readNextFileTime(),
    env: { DB: 'staging' },
    container: { project: 'shop', service: 'web' },
  });
  const platform = await fakeEngine([]).connect();

  /** Returns the value that each service is given in place of the files', and whether the user is asked. */
  async function look(shell: NodeJS.ProcessEnv = {}, origins: ValueOrigins = {}) {
    const env = { ...state, ...shell };
    const stdout = JSON.stringify({ services: { web: {}, reset: {}, dump: {} } });
    const engine = {
      ...openProjectEngine(platform, { env, mayFetch: false }),
      compose: async () => ({ command: ['compose'], version: '5' }),
      run: async () => ({ exitCode: 0, stdout, stderr: '' }),
    };
    const project = await loadComposeProject({ project: 'shop', composeFile: path, env });
    const launch = await readLaunch(engine, project, [web], 'labels', origins);
    await rememberLaunch(env, launch);
    const services = await resolveServices(engine, launch, [], 'keep');
    const given = services.filter(({ input }) => input.values.DB === 'staging').map(({ declared }) => declared.name);
    return { given: given.sort(), isAsked: services.some(({ unclearVariables }) => unclearVariables.length > 0) };
  }
  const listUnedited = () =>
    readLastStart(state, 'shop')?.services.flatMap(({ uneditedVariables }) => uneditedVariables);
  return { state, write, link, look, listUnedited };
}

const fromFiles = { given: [], isAsked: false };
const unclear = { given: ['web'], isAsked: true };
const fromShell = { given: ['dump', 'reset', 'web'], isAsked: false };
const environments = { 'staging/.env': 'DB=staging', 'local/.env': 'DB=local' };

test('a link that was pointed at an older file is an edit', async () => {
  const shop = await createShop(environments, { '.env': 'staging/.env' });
  shop.link('.env', 'local/.env');
  expect(await shop.look()).toEqual(fromFiles);
});

test('a swap that no file time shows leaves the old value in its own service, however often it is seen', async () => {
  const shop = await createShop(environments, { current: 'staging', '.env': 'current/.env' });
  shop.link('current', 'local');
  expect([await shop.look(), await shop.look()]).toEqual([unclear, unclear]);
  shop.write('local/.env', 'DB=edited');
  expect(await shop.look()).toEqual(fromFiles);
});

test('so does a swap to a file that lacks the variable', async () => {
  const shop = await createShop({ ...environments, 'local/.env': '' }, { current: 'staging', '.env': 'current/.env' });
  shop.link('current', 'local');
  expect(await shop.look()).toEqual({ given: ['dump', 'web'], isAsked: true });
});

test('an untouched env file does not prove that a shell overrode it', async () => {
  const shop = await createShop({ '.env': 'DB=local' });
  expect(await shop.look()).toEqual(unclear);
});

test.each([
  ['before', true, ['DB']],
  ['only after', false, []],
])('a value that was seen %s an edit of the Compose file stays unclear', async (_, isSeenBefore, unedited) => {
  const shop = await createShop({});
  if (isSeenBefore) await shop.look();
  shop.write('compose.yaml', 'services: { web: { environment: [DB] }, reset: {}, dump: {} }');
  await shop.look();
  expect(await shop.look()).toMatchObject({ isAsked: true });
  expect(shop.listUnedited()).toEqual(unedited);
});

test('a value that no file sets is shared only once a shell has been seen to set it', async () => {
  const shop = await createShop({ '.env': 'OTHER=1' });
  expect(await shop.look()).toEqual({ given: ['dump', 'web'], isAsked: true });
  await shop.look({ DB: 'staging' });
  expect(await shop.look()).toEqual(fromShell);
});

test.each([
  ['was seen', { DB: 'staging' }, {}],
  ['the user has confirmed', {}, { DB: 'shell' }],
] as const)("a shell's value that %s is shared until the env file's value changes", async (_, shell, origins) => {
  const shop = await createShop({ '.env': 'DB=local' });
  await shop.look(shell, origins);
  shop.write('.env', 'DB=local\nOTHER=1');
  expect(await shop.look()).toEqual(fromShell);
  shop.write('.env', 'DB=test');
  expect([await shop.look(), await shop.look()]).toEqual([unclear, unclear]);
});

test("an earlier release's belief in a shell is not shared", async () => {
  const shop = await createShop({ '.env': 'DB=local' });
  await shop.look({ DB: 'staging' });
  const stored = readLastStart(shop.state, 'shop') as LastStart;
  const services = stored.services.map(({ fileDigests: _, ...service }) => service);
  await saveLastStart(shop.state, 'shop', { ...stored, services });
  expect(await shop.look()).toEqual(unclear);
});
