/** Changes that need an image from a real registry, or a model from a stand-in for Docker's plugin. */
import { createHash } from 'node:crypto';
import { chmodSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { docker } from '../../helpers/stack.ts';
import { resolveImage } from '../../platform/images/stand-ins.ts';
import { createProject, isSupported, type OwnProject, replaced, server } from './own-project.ts';
import { type Registry, releaseDockerfile, startRegistry, tinyImage } from './registry.ts';
import { database, sql } from './shop.ts';

let registry: Registry;
beforeAll(async () => {
  registry = await startRegistry();
});
afterAll(() => registry.stop());

const define = (web: object, rest: object = {}) => ({
  services: { web: { ...server, network_mode: 'none', ...web } },
  ...rest,
});

function create(definition: object): OwnProject {
  const project = createProject({ 'compose.yaml': definition });
  onTestFinished(project.remove, 60_000);
  return project;
}

async function start(definition: object): Promise<OwnProject> {
  const project = create(definition);
  await project.compose('up -d --wait');
  return project;
}

/** Returns what a successful command did to the containers. */
async function run(project: OwnProject, line: string, env = {}): Promise<Record<string, string>> {
  const { result, events } = await project.watch(() => project.paws(line, env));
  expect(result.code, result.stdout + result.stderr).toBe(0);
  return events;
}

const publish = (repository: string, tag: string, release: number) =>
  registry.publish(repository, tag, releaseDockerfile(release));
const isPulled = async (image: string) => (await docker.listImages({ filters: { reference: [image] } })).length > 0;

test('a new tag is pulled for a service with a volume, but not by a dry run', async () => {
  const image = await publish('tags', '1', 1);
  const next = await publish('tags', '2', 2);
  const project = await start(define({ image, volumes: ['data:/data'] }, { volumes: { data: null } }));
  await project.exec('web', 'sh', '-c', 'echo kept > /data/marker');
  project.edit('compose.yaml', image, next);

  expect(await run(project, 'up . --dry-run')).toEqual({});
  expect(await isPulled(next)).toBe(false);
  expect(await run(project, 'up . --yes')).toEqual({ 'web-1': replaced });
  expect(await project.variablesOf('web')).toContain('RELEASE=2');
  expect(await project.exec('web', 'cat', '/data/marker')).toBe('kept');
});

test.each([
  { storage: 'no volume', volumes: [] },
  { storage: 'a volume above its data', volumes: ['data:/var/lib/postgresql'] },
])('PostgreSQL 18 is refused after its pull, for a 17 with $storage', { timeout: 400_000 }, async ({ volumes }) => {
  const db = { ...(await database()), volumes };
  const next = await registry.publish('postgres', '18', `FROM ${await resolveImage('postgres:18')}`);
  onTestFinished(async () => {
    await execa('docker', ['rmi', next], { reject: false });
  });
  const project = await start({ services: { db }, volumes: { data: null } });
  await sql(project, 'CREATE TABLE orders AS SELECT 42 AS id');
  project.edit('compose.yaml', db.image, next);
  expect(await isPulled(next)).toBe(false);

  const { result, events } = await project.watch(() => project.paws('up . --yes'));
  expect(events).toEqual({});
  expect(result).toMatchObject({ code: 1, stderr: expect.stringContaining('--allow-data-loss') });
  expect(await isPulled(next)).toBe(true);
  expect(await sql(project, 'TABLE orders')).toBe('42');
});

test('a tag that has moved is pulled only with --pull, which replaces nothing the second time', async () => {
  const project = await start(define({ image: await publish('moving', 'latest', 1) }));
  await publish('moving', 'latest', 2);
  expect(await run(project, 'up . --yes')).toEqual({});
  expect(await run(project, 'up . --pull always --yes')).toEqual({ 'web-1': replaced });
  expect(await project.variablesOf('web')).toContain('RELEASE=2');
  expect(await run(project, 'up . --pull --yes')).toEqual({});
});

test.for(['always', 'daily', 'every_1s'])('pull_policy %s ends as it does with Compose', async (policy, { skip }) => {
  skip(!(await isSupported(define({ pull_policy: policy }))));
  async function startOutdated(repository: string): Promise<OwnProject> {
    const project = await start(define({ image: await publish(repository, '1', 1), pull_policy: policy }));
    await publish(repository, '1', 2);
    return project;
  }
  const ours = await startOutdated(`${policy}-ours`);
  const theirs = await startOutdated(`${policy}-theirs`);

  const events = await run(ours, 'up . --yes');
  expect(events).toEqual((await theirs.watch(() => theirs.compose('up -d'))).events);
  expect(await ours.variablesOf('web')).toEqual(await theirs.variablesOf('web'));
  // Whether a fresh image is due depends on the image store: Compose reads the time of its last tag (pkg/compose/pull.go).
  if (policy !== 'daily') expect(await ours.variablesOf('web')).toContain('RELEASE=2');
});

/** Loads the project's root.tar as an image for RISC-V. Docker 20.10's `import` cannot set the architecture. */
async function loadForeignImage({ folder, write }: OwnProject, name: string): Promise<void> {
  const digest = createHash('sha256')
    .update(readFileSync(join(folder, 'root.tar')))
    .digest('hex');
  const rootfs = { type: 'layers', diff_ids: [`sha256:${digest}`] };
  write('image.json', JSON.stringify({ os: 'linux', architecture: 'riscv64', config: { Env: ['RELEASE=2'] }, rootfs }));
  write('manifest.json', JSON.stringify([{ Config: 'image.json', RepoTags: [name], Layers: ['root.tar'] }]));
  await execa('sh', ['-c', 'tar -cf - manifest.json image.json root.tar | docker load'], { cwd: folder });
}

test('a new platform pulls the image again', async () => {
  const image = await publish('platforms', '1', 1);
  const project = await start(define({ image }));
  // The image only claims the other architecture, so it runs without an emulator.
  await registry.upload('platforms', '1', async (name) => {
    await execa('docker', ['export', '--output', 'root.tar', `${project.name}-web-1`], { cwd: project.folder });
    await loadForeignImage(project, name);
  });
  project.write('compose.yaml', define({ image, platform: 'linux/riscv64' }));
  expect(await run(project, 'up . --yes')).toEqual({ 'web-1': replaced });
  expect(await project.variablesOf('web')).toContain('RELEASE=2');
});

test("a pre_start hook's image is pulled", async ({ skip }) => {
  const hook = { image: await publish('hook', '1', 7), command: ['sh', '-c', 'echo $$RELEASE > /data/hook'] };
  skip(!(await isSupported(define({ pre_start: [hook] }))));
  const web = { volumes: ['data:/data'] };
  const rest = { volumes: { data: null } };
  const project = await start(define(web, rest));

  project.write('compose.yaml', define({ ...web, pre_start: [{ ...hook, image: `${hook.image}-absent` }] }, rest));
  const { result, events } = await project.watch(() => project.paws('up . --yes'));
  expect({ code: result.code, events }).toEqual({ code: 1, events: {} });

  project.write('compose.yaml', define({ ...web, pre_start: [hook] }, rest));
  expect(await run(project, 'up . --yes')).toEqual({ 'web-1': replaced });
  expect(await project.exec('web', 'cat', '/data/hook')).toBe('7');
});

test.each([
  { reason: 'a pull fails', tag: 'absent', line: 'up . --yes' },
  { reason: '--pull never forbids a pull', tag: '2', line: 'up . --pull never --yes' },
])('no container changes if $reason', async ({ tag, line }) => {
  const image = await publish('failing', '1', 1);
  await publish('failing', '2', 2);
  const { web } = define({ image }).services;
  const project = await start({ services: { web, other: web } });
  const next = `${registry.address}/failing:${tag}`;
  project.write('compose.yaml', {
    services: { web: { ...web, image: next }, other: { ...web, environment: { EDIT: 1 } } },
  });

  const { result, events } = await project.watch(() => project.paws(line));
  expect(events).toEqual({});
  expect(result).toMatchObject({ code: 1, stderr: expect.stringContaining(`failing:${tag}`) });
});

/** A configuration without the user's credentials, which `use_api_socket` would copy into the container. */
function isolateDockerConfig(project: OwnProject): Record<string, string> {
  const plugins = join(process.env.DOCKER_CONFIG ?? join(homedir(), '.docker'), 'cli-plugins');
  project.write(
    'docker/config.json',
    JSON.stringify({ cliPluginsExtraDirs: [join(project.folder, 'plugins'), plugins] }),
  );
  return { DOCKER_CONFIG: join(project.folder, 'docker') };
}

/** Answers what Compose asks (pkg/compose/model.go), and records the calls that would change something. */
const modelPlugin = `#!/bin/sh
case $1 in
  docker-cli-plugin-metadata) echo '{"SchemaVersion":"0.1.0","Vendor":"test","Version":"v1.0.0"}' ;;
  ls) echo '[]' ;;
  status) echo '{"endpoint":"http://127.0.0.1:9/v1"}' ;;
  *) echo "$@" >> "$(dirname "$0")/calls" ;;
esac
`;

test('a plan downloads no model, and a service with one is replaced only after an edit', async ({ skip }) => {
  const definition = define({ models: ['chat'] }, { models: { chat: { model: 'test/small' } } });
  skip(!(await isSupported(definition)));
  const project = create(definition);
  const env = isolateDockerConfig(project);
  project.write('plugins/docker-model', modelPlugin);
  project.write('plugins/calls', '');
  chmodSync(join(project.folder, 'plugins/docker-model'), 0o755);
  const readCalls = () => readFileSync(join(project.folder, 'plugins/calls'), 'utf8');

  await run(project, 'up . --dry-run', env);
  expect(readCalls()).toBe('');
  await run(project, 'up . --yes', env);
  expect(readCalls()).toContain('pull test/small');
  expect(await run(project, 'up .', env)).toEqual({});

  project.edit('compose.yaml', 'test/small', 'test/large');
  await run(project, 'up . --dry-run', env);
  expect(readCalls()).not.toContain('test/large');
  expect(await run(project, 'up . --yes', env)).toEqual({ 'web-1': replaced });
  expect(await project.variablesOf('web')).toContain('CHAT_MODEL=test/large');
});

test('a service with use_api_socket is replaced only after an edit', async ({ skip }) => {
  const definition = define({ image: tinyImage, use_api_socket: true, environment: { MODE: 'first' } });
  skip(!(await isSupported(definition)));
  const project = create(definition);
  const env = isolateDockerConfig(project);
  await project.compose('up -d', env);
  expect(await run(project, 'up .', env)).toEqual({});
  project.edit('compose.yaml', 'first', 'second');
  expect(await run(project, 'up . --yes', env)).toEqual({ 'web-1': replaced });
});
