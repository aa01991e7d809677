/** A project's jobs: the question at a terminal, the answers that scripts follow, and what is no job. */
import { expect, onTestFinished, test } from 'vitest';
import type { Finding } from '../../../source/model/finding.ts';
import type { Report } from '../../../source/model/report.ts';
import { openTerminal } from '../../helpers/pty.ts';
import { expectChange, projectOf } from '../project/expect-change.ts';
import { after, created, job, type OwnProject, replaced, server } from '../project/own-project.ts';
import { dockerfile } from '../project/shop.ts';

const repeated = 'create destroy start';

function open(project: OwnProject, ...args: string[]) {
  const terminal = openTerminal({ args, cwd: project.folder, env: { PAWS_PROJECT: undefined } });
  onTestFinished(async () => void (await terminal.quit()));
  return async (keys: readonly string[], expected: RegExp): Promise<void> => {
    for (const key of keys) terminal.press(key);
    await terminal.waitFor(expected, 60_000);
  };
}

/** Nothing waits for the migration, which has its files in the image. */
async function startShop(): Promise<OwnProject> {
  const services = { web: { build: '.' }, migrate: { build: '.', command: 'cat /version' } };
  const project = projectOf({ 'compose.yaml': { services }, Dockerfile: dockerfile, version: 'v1' });
  await project.compose('up -d');
  await project.waitForExit('migrate');
  project.write('version', 'v2\n');
  return project;
}

test('up asks once about each job, and scripts follow the answers or the project file', async () => {
  const services = { migrate: job, seed: job, web: { ...server, ...after('migrate') } };
  const project = projectOf({ 'compose.yaml': { services } });
  await project.compose('up -d');
  await project.waitForExit('seed');
  await expectChange(project, 'up .', {});

  const press = open(project, 'up', '.');
  await press([], /job migrate[\s\S]*\[Y\/n\]/);
  await press(['Enter'], /job seed[\s\S]*\[Y\/n\]/);
  const { events } = await project.watch(() => press(['n', 'Enter'], /is up/));
  expect(events).toEqual({ 'migrate-1': 'start' });
  expect(await expectChange(project, 'up .', { 'migrate-1': 'start' })).not.toContain('seed');

  project.write('.paws-top.yaml', { jobs: { migrate: 'manual', seed: 'always' } });
  project.write('compose.override.yaml', { services: { migrate: { environment: { EDIT: '1' } } } });
  await expectChange(project, 'up . --yes', { 'seed-1': 'start' });
});

test('profile asks about a job that its service waits for, and scripts follow the answer', async () => {
  const tool = { ...server, ...after('migrate'), profiles: ['tools'] };
  const project = projectOf({ 'compose.yaml': { services: { migrate: job, web: server, tool } } });
  await project.compose('up -d');
  await project.waitForExit('migrate');

  const press = open(project, 'profile', '--add', 'tools');
  await press([], /job migrate[\s\S]*\[Y\/n\]/);
  const { events } = await project.watch(() => press(['Enter'], /✓ await/));
  expect(events).toEqual({ 'migrate-1': 'start', 'tool-1': created });
  await expectChange(project, 'up .', { 'migrate-1': 'start' });
});

test('the screen asks, and Enter applies the new migration', async () => {
  const project = await startShop();
  await project.compose('build');
  const press = open(project, '--project', project.name);
  await press([], /migrate .*not run with its current image/);
  await press(['U'], /› every time, as Compose does/);
  await press(['Enter'], /› apply/);
  const { events } = await project.watch(() => press(['Enter'], /Done after/));
  expect(events).toEqual({ 'migrate-1': repeated, 'web-1': replaced });
  expect((await project.compose('logs migrate')).stdout).toContain('v2');
  await expectChange(project, 'up .', { 'migrate-1': 'start' });
});

test('status names a job that a script has skipped, until its advice is followed', async () => {
  const project = await startShop();
  async function findNote(): Promise<Finding | undefined> {
    const { verdict }: Report = JSON.parse((await project.paws(`status --json --project ${project.name}`)).stdout);
    return verdict.reasons.find(({ code }) => code === 'containers.job-outdated');
  }
  expect(await findNote()).toBeUndefined();

  await expectChange(project, 'up . --build --yes', { 'web-1': replaced });
  const note = await findNote();
  expect(note).toMatchObject({ level: 'ok', members: ['migrate'] });
  await expectChange(project, `${/`paws-top (.*)`/.exec(note?.text ?? '')?.[1]} --yes`, { 'migrate-1': repeated });
  expect(await findNote()).toBeUndefined();

  project.edit('compose.yaml', 'command: cat', `image: ${project.name}-web\n    command: cat`);
  expect(await findNote()).toMatchObject({ members: ['migrate'] });
});

test('a server that has exited with 0 while another needs it is degraded, and up starts it', async () => {
  const command = ['sh', '-c', 'test -e /ran && exec sleep 10000; touch /ran'];
  const services = { api: { ...server, command, init: true, expose: [4000] }, web: { ...server, depends_on: ['api'] } };
  const project = projectOf({ 'compose.yaml': { services } });
  await project.compose('up -d');
  await project.waitForExit('api');
  expect((await project.paws(`status --project ${project.name}`)).code).toBe(1);
  await expectChange(project, 'up .', { 'api-1': 'start' });
  expect((await project.paws(`status --project ${project.name}`)).code).toBe(0);
});
