/** Where a change differs from Compose's, and where it must not. */

import { rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { lockStack } from '../../../source/journal/stack-lock.ts';
import { cli, openTerminal } from '../../helpers/pty.ts';
import { runsLongScenarios } from '../../setup/long-scenarios.ts';
import { expectChange, projectOf } from './expect-change.ts';
import { after, created, job, type OwnProject, replaced, server, variable } from './own-project.ts';
import { dockerfile } from './shop.ts';

const timeoutMs = 60_000;
const repeated = 'create destroy start';

function open(project: OwnProject, ...args: string[]) {
  const terminal = openTerminal({ args, cwd: project.folder, env: { PAWS_PROJECT: undefined } });
  onTestFinished(async () => void (await terminal.quit()));
  return async (keys: readonly string[], expected: RegExp): Promise<void> => {
    for (const key of keys) terminal.press(key);
    await terminal.waitFor(expected, timeoutMs);
  };
}

test('a mounted migration and a rebuilt job run again, as with Compose', async () => {
  const services = {
    migrate: { ...job, command: 'ls /migrations', volumes: ['./migrations:/migrations'] },
    web: { ...server, ...after('migrate') },
    seed: { build: '.', command: 'cat /version' },
  };
  const project = projectOf({
    'compose.yaml': { services },
    Dockerfile: dockerfile,
    version: 'v1',
    'migrations/1': '',
  });
  await project.compose('up -d');
  await project.waitForExit('seed');

  project.write('migrations/second', '');
  await expectChange(project, 'up .', { 'migrate-1': 'start', 'seed-1': 'start' });
  expect((await project.compose('logs migrate')).stdout).toContain('second');
  project.write('version', 'v2\n');
  await expectChange(project, 'up . --build', { 'migrate-1': 'start', 'seed-1': repeated });
  expect((await project.compose('logs seed')).stdout).toContain('v2');
});

test("a variable gets Compose's value, unless paws-top has seen a shell set another", async () => {
  const web = { ...server, environment: { FLAG: variable('FLAG:-off') } };
  const project = projectOf({ 'compose.yaml': { services: { web, tool: { ...web, profiles: ['tools'] } } } });
  await project.compose('up -d', { FLAG: 'on' });
  expect(await expectChange(project, 'up . --yes', { 'web-1': replaced })).toContain('variable FLAG');
  expect(await project.variablesOf('web')).toContain('FLAG=off');

  expect((await project.paws('up . --yes', { FLAG: 'on' })).code).toBe(0);
  expect(await expectChange(project, 'up .', {})).toContain('Keeps the value of FLAG');
  await expectChange(project, 'up . --service tool', { 'tool-1': created });
  expect(await project.variablesOf('tool')).toContain('FLAG=on');
  project.write('.env', 'FLAG=edited');
  await expectChange(project, 'up . --yes', { 'web-1': replaced, 'tool-1': replaced });
  expect(await project.variablesOf('web')).toContain('FLAG=edited');
});

if (runsLongScenarios()) {
  test.each([
    ['.env', 'local/.env'],
    ['current', 'local'],
  ])('a new job gets the current environment after the link %s is switched', async (link, target) => {
    const environment = { DB: variable('DB') };
    const services = { web: { ...server, environment }, reset: { ...job, environment, profiles: ['reset'] } };
    const project = projectOf({ 'compose.yaml': { services }, 'staging/.env': 'DB=staging', 'local/.env': 'DB=local' });
    symlinkSync('staging', join(project.folder, 'current'));
    symlinkSync('current/.env', join(project.folder, '.env'));
    await project.compose('up -d');

    rmSync(join(project.folder, link));
    symlinkSync(target, join(project.folder, link));
    await expectChange(project, 'up . --service reset', { 'reset-1': created });
    expect(await project.variablesOf('reset')).toContain('DB=local');
  });

  test('J adds a manual job to the plan', async () => {
    const web = { ...server, ...after('migrate'), environment: { API: variable('API:-sandbox') } };
    const project = projectOf({
      'compose.yaml': { services: { migrate: job, web } },
      '.env': 'API=live',
      '.paws-top.yaml': { jobs: { migrate: 'manual' } },
    });
    await project.compose('up -d');
    rmSync(join(project.folder, '.env'));

    const press = open(project, '--project', project.name);
    await press([], /web .*running/);
    await press(['U'], /› apply/);
    await press(['J'], /migrate +run again +not running/);
    const { events } = await project.watch(() => press(['Enter'], /Done after/));
    expect(events).toEqual({ 'migrate-1': 'start', 'web-1': replaced });
    expect(await project.variablesOf('web')).toContain('API=sandbox');
  });

  test.each(['down', 'stop'])(
    'a profile that left COMPOSE_PROFILES stays off after %s, unlike one that is on by hand',
    async (command) => {
      const services = Object.fromEntries(['a', 'b', 'tools'].map((name) => [name, { ...server, profiles: [name] }]));
      const project = projectOf({ 'compose.yaml': { services }, '.env': 'COMPOSE_PROFILES=a' });
      await expectChange(project, 'up .', { 'a-1': created });
      await expectChange(project, 'profile --add tools --yes', { 'tools-1': created });
      await project.compose(`--profile a --profile tools ${command}`);

      project.write('.env', 'COMPOSE_PROFILES=b');
      await expectChange(project, 'up .', { 'b-1': created, 'tools-1': command === 'down' ? created : 'start' });
      await expectChange(project, 'up .', {});
    },
  );

  test('an explicit env file beats a remembered value from a shell', async () => {
    const web = { ...server, environment: { DB: variable('DB') } };
    const project = projectOf({ 'compose.yaml': { services: { web } }, 'local.env': 'DB=local' });
    await project.paws('up .', { DB: 'staging' });
    await expectChange(project, 'up . --vars-file local.env --yes', { 'web-1': replaced });
    expect(await project.variablesOf('web')).toContain('DB=local');
  });

  test("a folder without a project does not change its sibling's", async () => {
    const project = projectOf({
      '.git/HEAD': '',
      'docs/index.md': '',
      'shop/compose.yaml': { services: { web: server } },
    });
    await project.compose(`-p ${project.name} -f shop/compose.yaml up -d`);
    await expectChange(project, 'down ./docs --yes', {}, 1);
  });

  test('a container that --reset-files left unchanged no longer follows its old env file', async () => {
    const web = { ...server, environment: { DB: variable('DB:-dev') } };
    const project = projectOf({
      'compose.yaml': { services: { web } },
      'stage.env': 'NODE_OPTIONS=--require /app/tracing.js',
    });
    await execa(cli, ['up', '.', '--vars-file', 'stage.env'], { cwd: project.folder });
    await expectChange(project, 'up . --reset-files', {});
    project.write('stage.env', 'DB=staging');
    expect(await expectChange(project, 'up . --yes', {})).not.toContain('stage.env');
    project.write('.env', 'DB=local');
    await expectChange(project, 'up . --yes', { 'web-1': replaced });
    expect(await project.variablesOf('web')).toContain('DB=local');
  });

  test('an edited number of replicas is no manual scale', async () => {
    const project = projectOf({ 'compose.yaml': { services: { web: { ...server, deploy: { replicas: 1 } } } } });
    await project.compose('up -d');
    project.edit('compose.yaml', 'replicas: 1', 'replicas: 2');
    await expectChange(project, 'up .', { 'web-2': created });
  });

  test('an unset build argument is named if something is built, and only then', async () => {
    const web = { build: { context: '.', args: { GID: variable('APP_GID') } }, environment: { MODE: 'old' } };
    const project = projectOf({ 'compose.yaml': { services: { web } }, Dockerfile: dockerfile, version: 'v1' });
    expect(await expectChange(project, 'up . --build', { 'web-1': created })).toMatch(/APP_GID.*\.env/);
    project.edit('compose.yaml', 'old', 'new');
    expect(await expectChange(project, 'up . --yes', { 'web-1': replaced })).not.toContain('APP_GID');
  });

  test("a rebuild warns of a shell's build argument only if a shell may have set it", async () => {
    const web = { build: { context: '.', args: { UID: variable('APP_UID:-1000') } } };
    const project = projectOf({ 'compose.yaml': { services: { web } }, Dockerfile: dockerfile, version: 'v1' });
    const plan = () => expectChange(project, 'up . --build --dry-run', {});
    await expectChange(project, 'up .', { 'web-1': created });
    expect(await plan()).not.toContain('APP_UID');
    await project.compose('up -d --build --force-recreate', { APP_UID: '501' });
    expect(await plan()).toContain('APP_UID');
  });

  test('a rebuild asks, because it replaces a container', async () => {
    const project = projectOf({
      'compose.yaml': { services: { web: { build: '.' } } },
      Dockerfile: dockerfile,
      version: 'v1',
    });
    await project.compose('up -d');
    project.write('version', 'v2');
    await expectChange(project, 'up . --build', {}, 64);
    const press = open(project, 'up', '--build');
    await press([], /Apply this plan/);
    await press(['y', 'Enter'], /is up/);
    expect(await project.exec('web', 'cat', '/version')).toBe('v2');
  });

  test('a secret from an earlier shell is missed before its container is removed', async () => {
    const web = { ...server, secrets: ['token'], environment: { MODE: 'old' } };
    const project = projectOf({ 'compose.yaml': { services: { web }, secrets: { token: { environment: 'TOKEN' } } } });
    await project.compose('up -d', { TOKEN: 'abc' });
    project.edit('compose.yaml', 'old', 'new');
    expect(await expectChange(project, 'up . --yes', {}, 1)).toContain('TOKEN');
    expect((await project.paws('up . --yes', { TOKEN: 'def' })).code).toBe(0);
    expect(await project.exec('web', 'cat', '/run/secrets/token')).toBe('def');
  });

  test('up with a profile respects the lock, and asks again after an edit', async () => {
    const web = { ...server, profiles: ['app'], environment: { MODE: 'old' } };
    const project = projectOf({ 'compose.yaml': { services: { web, mail: server } } });
    await project.compose('--profile app up -d');
    project.edit('compose.yaml', 'old', 'new');
    const lock = await lockStack(process.env, project.name);
    await expectChange(project, `up app --project ${project.name} --yes`, {}, 1).finally(lock.release);

    const press = open(project, 'up', 'app', '--project', project.name);
    await press([], /Apply this plan/);
    project.write('compose.yaml', { services: { web, mail: { ...server, environment: { A: 'b' } } } });
    const unconfirmed = await project.watch(() => press(['y', 'Enter'], /Replaces \S+mail-1[\s\S]*Apply this plan/));
    expect(unconfirmed.events).toEqual({});
    const confirmed = await project.watch(() => press(['y', 'Enter'], /is up: 2 containers/));
    expect(confirmed.events).toEqual({ 'mail-1': replaced });
  });

  test('an edited network is applied as Compose applies it', async () => {
    const project = projectOf({
      'compose.yaml': { services: { migrate: job, seed: job, web: { ...server, ...after('migrate') } } },
    });
    await project.compose('up -d');
    project.write('compose.override.yaml', { networks: { default: { labels: { team: 'shop' } } } });
    const { stderr } = await project.compose('--dry-run up --no-start');
    const restarted = /Network \S+ +Remov/.test(stderr) ? { 'web-1': 'kill start' } : {};
    await expectChange(project, 'up . --yes', { 'migrate-1': 'start', 'seed-1': 'start', ...restarted });
    await expectChange(project, 'up . --service seed --yes', { 'seed-1': 'start' });
  });
}
