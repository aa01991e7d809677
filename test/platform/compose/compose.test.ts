import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { RunSubprocess, SubprocessOptions } from '../../../source/base/process/run.ts';
import {
  createComposeRunner,
  findCompose,
  inspectExisting,
  loadComposeProject,
  parseComposeProgressLine,
  requireZeroExitCode,
} from '../../../source/platform/compose/compose.ts';
import { pickComposeContainer, readComposeFileLabels } from '../../../source/platform/compose/compose-files.ts';
import { findComposeDir, shippedComposeDir } from '../../../source/platform/compose/shipped.ts';
import { containerWith, labelled } from '../containers.ts';
import { errorWith } from '../error-with.ts';

const composeFilesFromLabels = (labels: Record<string, string>) => readComposeFileLabels(labelled(labels));

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'Paws_Top.Compose-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

function put(path: string, text: string): string {
  const full = join(folder, path);
  mkdirSync(join(full, '..'), { recursive: true });
  writeFileSync(full, text);
  return full;
}

const stack = `name: \${PAWS_PROJECT:-paws}
services: { redis: { profiles: [full], environment: { P: '\${PAWS_REDIS_PASSWORD:?up}' }, ports: ['\${PORT:-1}:1'] } }
`;
type Open = Parameters<typeof loadComposeProject>[0];
const open = (change: {
  project?: string;
  composeFile?: Open['composeFile'];
  env?: NodeJS.ProcessEnv;
  shipped?: string;
}) => loadComposeProject({ project: null, composeFile: null, env: {}, shipped: join(folder, 'compose'), ...change });

test('the shipped folder is found from the source and from the bundle', () => {
  const shipped = join(import.meta.dirname, '..', '..', '..', 'compose');
  expect(shippedComposeDir()).toBe(shipped);
  expect(findComposeDir(join(shipped, '..', 'dist', 'chunks'))).toBe(shipped);
  expect(() => findComposeDir('/nowhere/at/all')).toThrow(errorWith('internal', 'compose/'));
});

test('the shipped project is named by the flag, then the environment, then .env, and defaults to paws', async () => {
  put('compose/compose.yaml', stack);
  expect(await open({})).toMatchObject({ name: 'paws', isShipped: true });
  put('compose/.env', 'PAWS_PROJECT=from-file\nPORT=7\n');
  const project = await open({});
  expect(project.name).toBe('from-file');
  expect(project.file.services[0]?.ports[0]?.hostPort).toBe(7);
  expect((await open({ env: { PAWS_PROJECT: 'from-env', PORT: '8' } })).file.services[0]?.ports[0]?.hostPort).toBe(8);
  expect((await open({ project: 'flag', env: { PAWS_PROJECT: 'from-env' } })).name).toBe('flag');
});

test('a third-party project is named by its `name` or its folder, normalized as in Compose', async () => {
  put('compose/compose.yaml', stack);
  const named = put('theirs.yaml', 'name: theirs\nservices: { a: {} }');
  const nameless = put('plain.yaml', 'services: { a: {} }');
  expect(await open({ composeFile: named })).toMatchObject({ name: 'theirs', isShipped: false });
  expect((await open({ composeFile: nameless })).name).toMatch(/^paws_topcompose-[a-z0-9]+$/);
  expect((await open({ composeFile: named, env: { COMPOSE_PROJECT_NAME: 'other' } })).name).toBe('other');
  put('.env', 'COMPOSE_PROJECT_NAME=of-the-folder\n');
  expect((await open({ composeFile: named })).name).toBe('of-the-folder');
  const typed = put('typed/compose.yaml', 'name: My Stack\nservices: { a: {} }');
  expect((await open({ composeFile: typed })).name).toBe('mystack');
});

test('a compose file may have a byte-order mark and CRLF, but Latin-1 is rejected', async () => {
  const text = 'name: größe\r\nservices:\r\n  a:\r\n    image: redis\r\n';
  const saved = put('compose.yaml', `\uFEFF${text}`);
  expect(await open({ composeFile: saved })).toMatchObject({ name: 'gre', file: { services: [{ image: 'redis' }] } });
  writeFileSync(saved, text, 'latin1');
  await expect(open({ composeFile: saved })).rejects.toThrow(
    errorWith('usage.invalid-encoding', 'compose.yaml, line 1'),
  );
});

test('a missing or invalid compose file is a usage error', async () => {
  put('compose/compose.yaml', stack);
  await expect(open({ composeFile: join(folder, 'no.yaml') })).rejects.toThrow(errorWith('usage.unreadable-file'));
  const text = put('text.yaml', 'just text');
  await expect(open({ composeFile: text })).rejects.toThrow(errorWith('usage.invalid-compose-file', text));
});

/** A fake program that records its calls. */
function recordingRun(): { run: RunSubprocess; calls: { argv: readonly string[]; options: SubprocessOptions }[] } {
  const calls: { argv: readonly string[]; options: SubprocessOptions }[] = [];
  const run: RunSubprocess = async (argv, options = {}) => {
    calls.push({ argv, options });
    return { exitCode: 0, stdout: '', stderr: '' };
  };
  return { run, calls };
}

test('Compose is called with the project, file, variables, secrets and profiles', async () => {
  put('compose/compose.yaml', stack);
  const settings = put('compose/.env', 'PORT=7\n');
  const secrets = put('state/paws-top/mine/secrets.env', 'PAWS_REDIS_PASSWORD=hush\n');
  const project = await open({ project: 'mine' });
  const { run, calls } = recordingRun();
  const env = { XDG_STATE_HOME: join(folder, 'state') };
  await createComposeRunner(run, { command: ['docker', 'compose'], project, env, profiles: ['full'] })([
    'up',
    '--detach',
  ]);
  const commandLine = calls[0]?.argv.join(' ');
  expect(commandLine).toContain(
    `--project-name mine --file ${project.path} --env-file ${settings} --env-file ${secrets} --profile full up --detach`,
  );
  expect(commandLine).not.toContain('hush');
  expect(calls[0]?.options).toMatchObject({ cwd: project.folder, env: { PAWS_PROJECT: 'mine' } });
});

test('container labels give the compose files, overrides, env files and project folder', async () => {
  put('compose/compose.yaml', stack);
  put('theirs/a.yaml', 'services: { db: { image: postgres } }');
  put('b.yaml', `services: { db: { ports: ['\${PORT}:5432'] } }`);
  put('my.env', 'PORT=7\n');
  const label = 'com.docker.compose.project';
  const labels = {
    [`${label}.config_files`]: `${folder}/theirs/a.yaml,${folder}/b.yaml`,
    [`${label}.working_dir`]: folder,
    [`${label}.environment_file`]: `${folder}/my.env`,
  };
  const project = await open({ project: 'theirs', composeFile: composeFilesFromLabels(labels) });
  expect(project.file.services[0]).toMatchObject({ image: 'postgres', ports: [{ hostPort: 7 }] });
  const { run, calls } = recordingRun();
  await createComposeRunner(run, { command: ['c'], project, env: {}, profiles: [] })(['up']);
  expect(calls[0]?.argv.slice(5).join(' ').replaceAll(folder, '')).toBe(
    '--project-directory  --project-name theirs --file /theirs/a.yaml --file /b.yaml --env-file /my.env up',
  );
  // Third-party stacks also use this label to declare a container's system.
  expect(composeFilesFromLabels({ ...labels, 'paws-top.system': 'redis' })).toMatchObject({
    path: `${folder}/theirs/a.yaml`,
  });
  // A user's own file stays theirs, even with our images and labels.
  const lookalike = composeFilesFromLabels({ ...labels, 'paws-top.system': 'redis', 'paws-top.context': 'x' });
  expect(lookalike).toEqual(composeFilesFromLabels(labels));
  const installed = {
    'com.docker.compose.project.config_files': `/gone/paws-top/compose/compose.yaml,${join(folder, 'b.yaml')}`,
  };
  const ours = composeFilesFromLabels({ ...installed, 'paws-top.system': 'redis', 'paws-top.context': 'abc' });
  expect(ours).toMatchObject({ path: join(shippedComposeDir(), 'compose.yaml'), overrides: [join(folder, 'b.yaml')] });
  expect(composeFilesFromLabels({})).toBeNull();
  // podman-compose writes relative paths; test with and without the working directory label.
  const relative = { [`${label}.config_files`]: 'a.yaml' };
  expect(composeFilesFromLabels({ ...relative, [`${label}.working_dir`]: folder })?.path).toBe(`${folder}/a.yaml`);
  expect(composeFilesFromLabels(relative)).toBeNull();
});

test('without secrets, required variables get placeholders so that `down` works, but only for the shipped file', async () => {
  put('compose/compose.yaml', stack);
  const { run, calls } = recordingRun();
  const env = { XDG_STATE_HOME: join(folder, 'state') };
  await createComposeRunner(run, { command: ['c'], project: await open({}), env, profiles: [] })(['down']);
  expect(calls[0]?.options.env).toEqual({
    PAWS_REDIS_PASSWORD: 'not-given',
    PAWS_PROJECT: 'paws',
    COMPOSE_ANSI: 'never',
  });
  const theirs = await open({ composeFile: put('theirs.yaml', stack) });
  await createComposeRunner(run, { command: ['c'], project: theirs, env, profiles: [] })(['down']);
  expect(calls[1]?.options.env).toEqual({ COMPOSE_ANSI: 'never' });
});

test.each([
  ['the CLI plugin', { 'docker compose': '2.26.1-4' }, { command: ['docker', 'compose'], version: '2.26.1-4' }],
  ['the standalone program', { 'docker-compose': 'v2.39.0' }, { command: ['docker-compose'], version: '2.39.0' }],
  [
    'a plugin that the CLI does not find',
    { 'docker-compose': '1.29.2', '/usr/libexec/docker/cli-plugins/docker-compose': '2.26.1' },
    { command: ['/usr/libexec/docker/cli-plugins/docker-compose'], version: '2.26.1' },
  ],
  ['a build without a version', { 'docker compose': 'dev' }, { command: ['docker', 'compose'], version: 'dev' }],
  ['nothing if only Compose v1 is installed', { 'docker-compose': '1.29.2' }, null],
])('Compose detection finds %s', async (_, present: Record<string, string>, expected) => {
  const run: RunSubprocess = async (argv) => {
    const stdout = present[argv.slice(0, -2).join(' ')];
    return { exitCode: stdout === undefined ? 127 : 0, stdout: stdout ?? '', stderr: '' };
  };
  expect(await findCompose(run)).toEqual(expected);
});

test('Compose progress lines are summarized', () => {
  expect(parseComposeProgressLine(' Container paws-etcd1-1  Started', 'paws')).toBe('etcd1 started');
  expect(parseComposeProgressLine(' Network paws  Creating', 'paws')).toBe('paws creating');
  expect(parseComposeProgressLine('time="…" level=warning', 'paws')).toBeNull();
});

test('the error of a failed command includes its last twenty lines', () => {
  const stderr = Array.from({ length: 30 }, (_, index) => `line ${index}`).join('\n');
  const failing = () => requireZeroExitCode({ exitCode: 1, stdout: '', stderr }, 'starting');
  expect(failing).toThrow(errorWith('rejected.command-failed', /^starting[^\n]*: line 10\n[\s\S]*line 29$/));
});

test("one container that looks like the included stack's does not decide a project's files", () => {
  const recorded = { 'com.docker.compose.project.config_files': '/srv/shop/compose.yaml' };
  const custom = containerWith({ labels: recorded });
  const shipped = containerWith({ labels: { 'paws-top.system': 'redis', 'paws-top.context': 'x' } });
  expect(pickComposeContainer([shipped, custom, custom])).toBe(custom);
  expect(pickComposeContainer([custom, shipped, shipped])).toBe(shipped);
});

const inspectWith = (exitCode: number, stderr: string): Promise<string> =>
  inspectExisting(async () => ({ exitCode, stdout: '[]', stderr }), ['image', 'inspect', 'a', 'b']);

test.each([
  'Error response from daemon: No such image: a:latest',
  'Error: No such container: a',
  'Error response from daemon: network a not found',
  'Emulate Docker CLI using podman.\nError: inspecting object: a: image not known',
])('an inspection returns the other objects after: %s', async (stderr) => {
  expect(await inspectWith(1, stderr)).toBe('[]');
});

test.each([
  [1, 'failed to connect to the docker API at unix:///run/docker.sock: connect: no such file or directory'],
  [1, 'permission denied while trying to connect to the Docker daemon socket'],
  [1, 'error during connect: dial tcp: lookup engine: no such host'],
  [1, 'Error: No such image: a\nError response from daemon: out of memory'],
  [124, 'Error: No such image: a'],
  [137, ''],
])('an inspection that exits with %i is not taken for missing objects: %s', async (exitCode, stderr) => {
  await expect(inspectWith(exitCode, stderr)).rejects.toMatchObject({ code: 'rejected.command-failed' });
});
