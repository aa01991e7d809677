// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are Compose's variables

import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { findDetachedData } from '../../../source/guard/fate.ts';
import { toMemberData } from '../../../source/guard/storage.ts';
import { loadComposeProject } from '../../../source/platform/compose/compose.ts';
import type { ComposeFile, ComposeService } from '../../../source/platform/compose/compose-file.ts';
import { findComposeFiles } from '../../../source/platform/compose/compose-files.ts';
import { isJob } from '../../../source/platform/compose/jobs.ts';
import type { ResolvedLaunchService } from '../../../source/platform/compose/project/compare.ts';
import { formatComposeCommand, openProjectEngine } from '../../../source/platform/compose/project/config.ts';
import { findComposeProject } from '../../../source/platform/compose/project/find.ts';
import { readLastStart } from '../../../source/platform/compose/project/last-start.ts';
import { readLaunch } from '../../../source/platform/compose/project/launch.ts';
import { findActiveProfiles } from '../../../source/platform/compose/project/profiles.ts';
import {
  type LaunchChoice,
  rememberLaunch,
  rememberWatchedLaunch,
} from '../../../source/platform/compose/project/remember.ts';
import { selectProject } from '../../../source/platform/compose/project/select.ts';
import { observeVariables } from '../../../source/platform/compose/project/shell-values.ts';
import { stackStateDir, writePrivateFile } from '../../../source/platform/state-dir.ts';
import { parseComposeFile } from '../../helpers/compose-file.ts';
import { includedProjectWith } from '../../helpers/fake-compose.ts';
import { fakeEngine } from '../../helpers/fake-engine.ts';
import { containerWith } from '../containers.ts';
import { errorWith } from '../error-with.ts';

function folderWith(files: Record<string, string>): string {
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-project-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  return folder;
}
const parse = (services: string) => parseComposeFile(`services: { ${services} }`, {}) as ComposeFile;

test('files are found in a parent with their override, unless COMPOSE_FILE names others', async () => {
  const folder = folderWith({
    'docker-compose.yml': '',
    'compose.override.yaml': '',
    'src/index.js': '',
    'ops/.env': 'COMPOSE_FILE=a.yml:b.yml',
  });
  expect(await findComposeFiles(join(folder, 'src'), {})).toMatchObject({
    path: join(folder, 'docker-compose.yml'),
    overrides: [join(folder, 'compose.override.yaml')],
  });
  expect(await findComposeFiles(join(folder, 'ops'), {})).toMatchObject({
    path: join(folder, 'ops/a.yml'),
    overrides: [join(folder, 'ops/b.yml')],
  });
});

test('a broken override is reported with its line', async () => {
  const folder = folderWith({
    'compose.yaml': 'services: { web: {} }',
    'compose.override.yaml': 'services: {}\noops: [\n',
  });
  const run = async () => ({ exitCode: 1, stdout: '', stderr: '' });
  const loading = loadComposeProject({ project: null, composeFile: await findComposeFiles(folder, {}), env: {}, run });
  await expect(loading).rejects.toThrow(errorWith('usage.invalid-compose-file', 'compose.override.yaml, line 2'));
});

test('a watched project is remembered through its removal, by paths and names alone', async () => {
  const folder = folderWith({
    'dev.yaml': 'services: { web: { environment: [TOKEN] }, admin: { profiles: [tools] } }',
  });
  const env = { XDG_STATE_HOME: join(folder, 'state'), TOKEN: 'hush' };
  const labels = { 'com.docker.compose.project.config_files': join(folder, 'dev.yaml') };
  const containers = ['web', 'admin'].map((service) =>
    containerWith({ labels, createdAt: 5, env: { TOKEN: 'hush' }, container: { project: 'custom', service } }),
  );
  const engine = openProjectEngine(await fakeEngine([]).connect(), { env, mayFetch: false });
  const stopped = containers.map((details) => ({
    ...details,
    container: { ...details.container, state: 'exited' as const, exitCode: 0 },
  }));
  for (const left of [containers, stopped, stopped.slice(0, 1), []]) {
    const project = await findComposeProject({ project: 'custom', containers: left, env });
    expect(project.path).toBe(join(folder, 'dev.yaml'));
    await rememberWatchedLaunch(env, await readLaunch(engine, project, left));
  }

  expect(readLastStart(env, 'custom')).toMatchObject({
    profiles: ['tools'],
    services: [{ shellVariables: ['TOKEN'] }, { scale: 1 }],
  });
  expect(await selectProject({ project: null, folder, containers: [], env })).toMatchObject({
    name: 'custom',
    files: { folder },
  });
  const [path = ''] = globSync(join(folder, '**/last-start.json'));
  expect(readFileSync(path, 'utf8')).not.toContain('hush');
  for (const text of [readFileSync(path, 'utf8').replace('"version": 1', '"version": 2'), '{']) {
    writeFileSync(path, text);
    expect(readLastStart(env, 'custom')).toBeNull();
  }
});

test('a last start without the optional fields keeps its profiles, scale and shell values', async () => {
  const folder = folderWith({ 'compose.yaml': 'services: { web: { environment: [TOKEN], profiles: [app] } }' });
  const env = { XDG_STATE_HOME: join(folder, 'state') };
  const files = { path: join(folder, 'compose.yaml'), overrides: [], folder, envFiles: [] };
  const web = {
    name: 'web',
    scale: 1,
    declaredScale: 1,
    createdAt: 5,
    shellVariables: ['TOKEN'],
    volumes: [],
    exit: null,
  };
  const stored = { version: 1, files, profiles: ['app'], profilesOff: [], services: [{ ...web, scale: 2 }] };
  await writePrivateFile(join(stackStateDir(env, 'shop'), 'last-start.json'), JSON.stringify(stored));

  const labels = { 'com.docker.compose.project.config_files': files.path };
  const container = containerWith({
    labels,
    createdAt: 5,
    env: { TOKEN: 'hush' },
    container: { project: 'shop', service: 'web' },
  });
  const engine = openProjectEngine(await fakeEngine([]).connect(), { env, mayFetch: false });
  const project = await loadComposeProject({ project: 'shop', composeFile: files, env });
  expect(await readLaunch(engine, project, [])).toMatchObject({
    profiles: ['app'],
    services: [{ remembered: { scale: 2 } }],
  });
  expect((await readLaunch(engine, project, [container])).services).toMatchObject([{ shellValues: { TOKEN: 'hush' } }]);
});

test('the variables that were unset are known only for a container that paws-top has created', async () => {
  const folder = folderWith({
    'compose.yaml': 'services: { web: { build: { args: { A: "${A:-1}", B: "${B:-1}" } } } }',
  });
  const env = { XDG_STATE_HOME: join(folder, 'state') };
  const engine = openProjectEngine(await fakeEngine([]).connect(), { env, mayFetch: false });
  const project = await loadComposeProject({ project: 'shop', composeFile: join(folder, 'compose.yaml'), env });
  async function see(createdAt: number, choice?: LaunchChoice): Promise<readonly string[] | undefined> {
    const web = containerWith({ createdAt, container: { id: `web${createdAt}`, project: 'shop', service: 'web' } });
    await rememberLaunch(env, await readLaunch(engine, project, [web]), choice);
    return readLastStart(env, 'shop')?.services[0]?.unsetVariables;
  }

  const { services } = await readLaunch(engine, project, []);
  const input = { project, values: { B: '2' } };
  const planned = services.map((service) => ({ ...service, input }) as unknown as ResolvedLaunchService);
  expect([await see(1, { profiles: [], planned }), await see(1), await see(2)]).toEqual([['A'], ['A'], undefined]);
});

const published = (hostIp: string) => ({ ports: [{ port: 80, hostIp, hostPort: 8081 }] });
const mounted = (source: string) => ({
  labels: { 'com.docker.compose.project.working_dir': '/shop' },
  mounts: [{ destination: '/app', type: 'bind', name: null, source }],
});
test.each([
  ['a default', { environment: { A: '${A:-off}' } }, { env: { A: 'off' } }, {}],
  ['a nested default', { environment: { A: '${A:-${B:-off}}' } }, { env: { A: 'on' } }, { A: 'on' }],
  ['a bare name', { environment: ['A'] }, { env: { A: 'on' } }, { A: 'on' }],
  [
    'parts of a URL',
    { environment: { URL: 'db://${U}:${P}@${H:-db}/x' } },
    { env: { URL: 'db://ann:p:w@db/x' } },
    { U: 'ann', P: 'p:w' },
  ],
  ['an edited text', { environment: { URL: 'https://${H}/' } }, { env: { URL: 'http://shop/' } }, {}],
  ['an escaped dollar', { environment: { A: '$$A' } }, { env: { A: '$A' } }, {}],
  ['a variable of Compose itself', { environment: ['DOCKER_HOST'] }, { env: { DOCKER_HOST: 'tcp://other' } }, {}],
  ['a tag', { image: 'app:${TAG:-1}' }, { container: { image: 'app:2' } }, { TAG: '2' }],
  ['a user', { user: '${UID:-1}:0' }, { user: '501:0' }, { UID: '501' }],
  [
    'an argument',
    { command: 'serve --level "${L:-info}"' },
    { argv: ['init', 'serve', '--level', 'debug'] },
    { L: 'debug' },
  ],
  ['an entry point', { entrypoint: ['sh', '-c', 'exit ${CODE}'] }, { argv: ['sh', '-c', 'exit 3'] }, { CODE: '3' }],
  ['a port', { ports: ['${PORT:-8080}:80'] }, published('0.0.0.0'), { PORT: '8081' }],
  ['a port with its address', { ports: ['${PORT:-8080}:80'] }, published('127.0.0.1'), { PORT: '127.0.0.1:8081' }],
  ['a default folder', { volumes: ['${SRC:-./src}:/app'] }, mounted('/shop/src'), {}],
  ['another folder', { volumes: ['${SRC:-./src}:/app'] }, mounted('/other'), { SRC: '/other' }],
])("the shell's values are read back from %s", (_, service, details, expected) => {
  const { deviating } = observeVariables(service, containerWith(details), {});
  expect(Object.fromEntries(deviating.map(({ name, value }) => [name, value]))).toEqual(expected);
});

test("a setting is split where the files' own values end, or else at the first separator", () => {
  const observe = (defaults: Record<string, string>) =>
    observeVariables(
      { environment: { DB: '${APP}-${STAGE}' } },
      containerWith({ env: { DB: 'my-shop-test' } }),
      defaults,
    ).deviating;
  expect(observe({ APP: 'my-shop', STAGE: 'dev' })).toMatchObject([{ name: 'STAGE', value: 'test' }]);
  expect(observe({})).toMatchObject([
    { name: 'APP', value: 'my' },
    { name: 'STAGE', value: 'shop-test' },
  ]);
});

test('a variable that is passed through, and that the container lacks, is known to have been unset', () => {
  expect(observeVariables({ environment: ['A'] }, containerWith({}), {})).toEqual({ visible: ['A'], deviating: [] });
});

test.each([
  ['ended by itself', '', 0, 'ended-by-itself', 9e9, true],
  ['was stopped, and exited with 0', '', 0, 'stopped', 1, false],
  ['crashed', '', 1, 'ended-by-itself', 1, false],
  ['failed in a profile', 'profiles: [reset]', 1, 'ended-by-itself', 1, true],
  ['ran briefly, long ago', '', 0, null, 1, true],
  ['ran for hours, long ago', '', 0, null, 9e9, false],
  ['has a restart policy', 'restart: always', 0, null, 1, false],
  ['publishes a port', 'ports: ["80:80"]', 0, null, 1, false],
] as const)('whether a container that %s is a job', (_, settings, exitCode, cause, finishedAt, expected) => {
  const file = parse(`task: { ${settings} }`);
  const details = containerWith({ lastStartAt: 0, container: { state: 'exited', exitCode, finishedAt } });
  expect(isJob({ file, declared: file.services[0] as ComposeService, details, all: [details] }, cause)).toBe(expected);
});

test.each([
  ['a', '', [], ['small']],
  ['a b', '', [], ['large']],
  ['a c', '', [], ['small', 'tools']],
  ['b', '', [], []],
  ['b', '', ['large', 'tools'], ['large']],
  ['job', 'tools', [], ['tools']],
])(
  'with the containers %j, COMPOSE_PROFILES=%s and the last start %j, %j is active',
  (names, configured, profiles, expected) => {
    const file = parse(
      'a: { profiles: [small, large] }, b: { profiles: [large] }, c: { profiles: [tools] }, job: { profiles: [reset] }',
    );
    const project = { file, variables: { COMPOSE_PROFILES: configured }, isShipped: false };
    const existing = names.split(' ').map((name) => ({ name, isJob: name === 'job' }));
    expect(findActiveProfiles(project, existing, { profiles, profilesOff: [] })).toEqual(expected);
  },
);

const areas = ['/', '/srv', '/srv/pg'].map((path) => ({ path, description: '', lostOn: [] }));
const member = toMemberData({ directories: ['/srv/pg/data'] }, { areas, isRemovedOnStop: false, unit: '' });
test.each([
  ['/srv/pg', member, true],
  ['/srv/pg/data', member, true],
  ['/srv', member, false],
  ['/backups', member, false],
  ['/var/lib/mysql', undefined, true],
  ['/app/node_modules', undefined, false],
  ['/data/settings.json', undefined, false],
])('whether another mount at %s hides data', (path, data, expected) => {
  const change = { container: 'db', disruption: 'recreate', remounts: [{ path, from: 'a', to: 'b' }] } as const;
  expect(findDetachedData(change, data) !== null).toBe(expected);
});

test.each([
  ['before', 5, ['web']],
  ['after', Number.MAX_SAFE_INTEGER, ['web', 'mail']],
])(
  'an unseen start %s the last edit tells an added service from one that was left out',
  async (_, createdAt, known) => {
    const folder = folderWith({ 'compose.yaml': 'services: { web: {}, mail: {} }' });
    const env = { XDG_STATE_HOME: join(folder, 'state') };
    const web = containerWith({ createdAt, container: { project: 'shop', service: 'web' } });
    const engine = openProjectEngine(await fakeEngine([]).connect(), { env, mayFetch: false });
    const project = await loadComposeProject({ project: 'shop', composeFile: join(folder, 'compose.yaml'), env });
    await rememberWatchedLaunch(env, await readLaunch(engine, project, [web]));
    expect(readLastStart(env, 'shop')?.services.map(({ name }) => name)).toEqual(known);
  },
);

test.each([
  [{ envFiles: ['/shop/.env'] }, '-f /shop/dev.yaml'],
  [{ overrides: ['/my files/a.yaml'] }, "-f /shop/dev.yaml -f '/my files/a.yaml'"],
  [{ folder: '/app', envFiles: ['/a.env'] }, '--project-directory /app -f /shop/dev.yaml --env-file /a.env'],
  [{ variables: { COMPOSE_PROFILES: 'off' } }, '-f /shop/dev.yaml --profile no-profile'],
])('a printed command selects its project with %j', (parts, flags) => {
  const project = {
    ...includedProjectWith(parse('')),
    name: 'shop',
    path: '/shop/dev.yaml',
    folder: '/shop',
    ...parts,
  };
  expect(formatComposeCommand(project, [], ['down'])).toBe(`docker compose -p shop ${flags} down`);
});
