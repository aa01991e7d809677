/** Which value does a new job get, if the running `web` has `DB=staging` and the files say something else? */
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { loadComposeProject } from '../../../source/platform/compose/compose.ts';
import { resolveServices } from '../../../source/platform/compose/project/compare.ts';
import { openProjectEngine } from '../../../source/platform/compose/project/config.ts';
import { type LastStart, readLastStart, saveLastStart } from '../../../source/platform/compose/project/last-start.ts';
import { readLaunch } from '../../../source/platform/compose/project/launch.ts';
import { rememberLaunch } from '../../../source/platform/compose/project/remember.ts';
import { fakeEngine } from '../../helpers/fake-engine.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';
import { containerWith } from '../containers.ts';

async function createShop(files: Readonly<Record<string, string>>, links: Readonly<Record<string, string>> = {}) {
  const folder = createTestFolder();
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

  write('compose.yaml', 'services: { web: { environment: [DB] }, reset: { environment: [DB] }, dump: {} }');
  for (const [name, text] of Object.entries(files)) write(name, text);
  for (const [name, target] of Object.entries(links)) link(name, target);
  const web = containerWith({
    labels: { 'com.docker.compose.project.config_files': path },
    createdAt: 1,
    env: { DB: 'staging' },
    container: { project: 'shop', service: 'web' },
  });
  const platform = await fakeEngine([]).connect();

  /** Returns the services that are given the container's value in place of the files'. */
  async function look(shell: NodeJS.ProcessEnv = {}) {
    const env = { ...state, ...shell };
    const stdout = JSON.stringify({ services: { web: {}, reset: {}, dump: {} } });
    const engine = {
      ...openProjectEngine(platform, { env, mayFetch: false }),
      compose: async () => ({ command: ['compose'], version: '5' }),
      run: async () => ({ exitCode: 0, stdout, stderr: '' }),
    };
    const project = await loadComposeProject({ project: 'shop', composeFile: path, env });
    const launch = await readLaunch(engine, project, [web]);
    await rememberLaunch(env, launch);
    const services = await resolveServices(engine, launch, [], 'keep');
    return services
      .filter(({ input }) => input.values.DB === 'staging')
      .map(({ declared }) => declared.name)
      .sort();
  }
  return { state, write, link, look };
}

const everyService = ['dump', 'reset', 'web'];

test.for([{}, { '.env': 'DB=local' }])('a value that no shell was seen to set is dropped, with %j', async (files) => {
  const shop = await createShop(files);
  expect([await shop.look(), await shop.look()]).toEqual([[], []]);
  await shop.look({ DB: 'staging' });
  expect(await shop.look()).toEqual(everyService);
});

test("a shell's value stays until the env file's value changes", async () => {
  const shop = await createShop({ '.env': 'DB=local' });
  await shop.look({ DB: 'staging' });
  shop.write('.env', 'DB=local\nOTHER=1');
  expect(await shop.look()).toEqual(everyService);
  shop.write('.env', 'DB=test');
  expect([await shop.look(), await shop.look()]).toEqual([[], []]);
});

test("a switched link to the env file ends a shell's value too", async () => {
  const shop = await createShop({ a: 'DB=a', b: 'DB=b' }, { '.env': 'a' });
  await shop.look({ DB: 'staging' });
  shop.link('.env', 'b');
  expect(await shop.look()).toEqual([]);
});

test('a required variable keeps its value while nothing else sets it', async () => {
  const shop = await createShop({ 'compose.yaml': `services: { web: { environment: { DB: "\${DB:?}" } } }` });
  expect(await shop.look()).toEqual(['web']);
  shop.write('.env', 'DB=local');
  expect(await shop.look()).toEqual([]);
});

test('a value that an earlier release stored as unclear is dropped', async () => {
  const shop = await createShop({});
  await shop.look({ DB: 'staging' });
  const stored = readLastStart(shop.state, 'shop') as LastStart;
  const services = stored.services.map((service) => ({ ...service, unclearVariables: ['DB'] }));
  await saveLastStart(shop.state, 'shop', { ...stored, services });
  expect(await shop.look()).toEqual([]);
});
