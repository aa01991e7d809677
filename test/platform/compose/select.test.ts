import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { expect, test } from 'vitest';
import { setComposeFlags } from '../../../source/config/startup.ts';
import { listComposePaths, listNamedEnvFiles } from '../../../source/platform/compose/compose-files.ts';
import { listNotices, listOfferedFiles } from '../../../source/platform/compose/project/advice.ts';
import { saveLastStart } from '../../../source/platform/compose/project/last-start.ts';
import { selectProject } from '../../../source/platform/compose/project/select.ts';
import { selectStack } from '../../../source/systems/find/select-stack.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';
import { containerWith } from '../containers.ts';

/** A start is written as its name, its Compose files and its env files. Paths are relative to the folder `shop`. */
type Situation = Partial<{
  files: Record<string, string>;
  running: string[];
  stopped: string[];
  remembered: string;
  /** The remembered files were applied to the first container. */
  isApplied: boolean;
  env: NodeJS.ProcessEnv;
  project: string;
  composeFile: string;
  envFile: string;
  resetFiles: boolean;
}>;

const web = 'services: { web: { image: app } }';
const main = { 'compose.yaml': web, 'compose.prod.yaml': 'services: { web: { user: www } }', 'a.env': '', 'b.env': '' };
const dev = { '.devcontainer/compose.yaml': web };
const other = { '../other/compose.yaml': web };
const plain = 'shop compose.yaml';
const prod = 'shop compose.yaml compose.prod.yaml';
const devStart = 'devcontainer .devcontainer/compose.yaml';
const otherStart = 'other ../other/compose.yaml';

async function arrange({ files = main, running = [], stopped = [], remembered, envFile, ...given }: Situation) {
  const cwd = join(createTestFolder(), 'shop');
  for (const [name, text] of Object.entries({ '.git': '', ...files })) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), text);
  }
  symlinkSync(cwd, join(cwd, '../link'));

  function parseStart(line: string) {
    const [name = '', ...names] = line.split(' ');
    const paths = names.map((file) => join(cwd, file));
    const [path = '', ...overrides] = paths.filter((file) => !file.endsWith('.env'));
    return {
      name,
      files: { path, overrides, folder: dirname(path), envFiles: paths.filter((file) => file.endsWith('.env')) },
    };
  }

  const env = { XDG_STATE_HOME: join(cwd, '../state'), ...given.env };
  const composeFile = given.composeFile && join(cwd, given.composeFile);
  setComposeFlags(env, { ...given, composeFile, envFiles: envFile ? [join(cwd, envFile)] : undefined });
  if (remembered !== undefined) {
    const start = parseStart(remembered);
    const first = {
      name: 'web',
      scale: 1,
      declaredScale: 1,
      createdAt: 0,
      shellVariables: [],
      volumes: [],
      exit: null,
    };
    const services = given.isApplied ? [{ ...first, files: start.files }] : [];
    await saveLastStart(env, start.name, { files: start.files, profiles: [], profilesOff: [], services });
  }

  const containers = [...running, ...stopped].map(parseStart).map((start, index) => ({
    ...containerWith({
      createdAt: index,
      container: { project: start.name, service: 'web', state: index < running.length ? 'running' : 'exited' },
    }),
    origin: { folder: start.files.folder },
    labels: {
      'com.docker.compose.project.config_files': listComposePaths(start.files).join(),
      'com.docker.compose.project.environment_file': start.files.envFiles.join(),
    },
  }));
  return { project: given.project ?? null, cwd, containers, env };
}

test.each<[string, Situation, string | null, 'notice'?]>([
  ['the defaults', {}, plain],
  ['memory beats the defaults', { remembered: prod }, prod, 'notice'],
  ['a remembered name', { remembered: 'mine compose.yaml' }, 'mine compose.yaml', 'notice'],
  ['containers beat memory', { remembered: prod, running: [plain] }, plain],
  ['a variable beats memory', { remembered: prod, env: { COMPOSE_FILE: 'compose.yaml' } }, plain],
  ['.env beats containers', { files: { ...main, '.env': 'COMPOSE_FILE=compose.yaml' }, running: [prod] }, plain],
  [
    'a name in .env beats containers',
    { files: { ...main, '.env': 'COMPOSE_PROJECT_NAME=new' }, running: [prod] },
    'new compose.yaml',
  ],
  ['a flag beats a variable', { composeFile: 'compose.yaml', env: { COMPOSE_FILE: 'compose.prod.yaml' } }, plain],
  ['--reset-files', { remembered: 'mine compose.yaml compose.prod.yaml a.env', resetFiles: true }, plain],
  ['an old label after a reset', { running: [prod, plain], remembered: plain, isApplied: true }, plain],
  ['an override that changed one container', { running: [plain, prod], remembered: plain }, prod, 'notice'],
  [
    'COMPOSE_ENV_FILES beats containers',
    { running: [`${plain} a.env`], env: { COMPOSE_ENV_FILES: 'b.env' } },
    `${plain} b.env`,
  ],
  ['--vars-file beats its variable', { envFile: 'a.env', env: { COMPOSE_ENV_FILES: 'b.env' } }, `${plain} a.env`],
  [
    'COMPOSE_FILE keeps the env files',
    { running: [`${prod} a.env`], env: { COMPOSE_FILE: 'compose.yaml' } },
    `${plain} a.env`,
    'notice',
  ],
  [
    'an env file that renames the project',
    { files: { 'compose.yaml': `name: shop$N\n${web}`, 'a.env': 'N=2' }, running: [plain], envFile: 'a.env' },
    'shop2 compose.yaml a.env',
  ],
  [
    'a file with two documents',
    { files: { 'compose.yaml': `name: first\n${web}\n---\nname: second\n` } },
    'second compose.yaml',
  ],
  [
    'a file selects its own project',
    { running: [otherStart], composeFile: 'compose.prod.yaml' },
    'shop compose.prod.yaml',
  ],
  [
    'my variable does not reach another project',
    { files: { ...main, ...other }, running: [otherStart], project: 'other', env: { COMPOSE_FILE: 'compose.yaml' } },
    otherStart,
  ],
  ['a dev container', { files: dev, running: [devStart] }, devStart],
  [
    'the same beside a stopped default project',
    { files: { ...main, ...dev }, running: [devStart], stopped: [plain] },
    devStart,
    'notice',
  ],
  [
    'a dev folder beside a production file',
    { files: { ...main, 'dev/compose.yaml': web }, running: ['dev dev/compose.yaml'] },
    'dev dev/compose.yaml',
    'notice',
  ],
  [
    'a dev container beside a running default project',
    { files: { ...main, ...dev }, running: [devStart, plain] },
    plain,
  ],
  ['the same after down', { files: dev, remembered: devStart }, devStart],
  [
    "another repository's memory",
    { files: { ...dev, ...other }, remembered: 'devcontainer ../other/compose.yaml' },
    null,
  ],
  ["a namesake's memory", { files: { ...main, ...other }, remembered: 'shop ../other/compose.yaml' }, plain],
  ['a renamed file', { running: ['shop docker-compose.yml'] }, plain],
  [
    'another spelling of the folder',
    { running: ['shop ../link/compose.yaml'], env: { COMPOSE_FILE: 'compose.yaml' } },
    'shop ../link/compose.yaml',
  ],
])('%s', async (_, situation, expected, notice = undefined) => {
  const query = await arrange(situation);
  const selection = await selectProject(query);
  if (!selection?.files) return expect(selection).toBe(expected);

  const { name, files } = selection;
  const paths = [...listComposePaths(files), ...listNamedEnvFiles(files)].map((path) => relative(query.cwd, path));
  expect([name, ...paths].join(' ')).toBe(expected);
  expect((await listNotices(selection, query)).length > 0).toBe(notice === 'notice');
  // Actions ask by name, and `up .` by folder.
  expect(await selectProject({ ...query, project: name })).toMatchObject({ files });
  expect(await selectProject({ ...query, folder: query.cwd })).toMatchObject({ name, files });
});

test.each<[Situation, string]>([
  [{ files: { ...main, ...dev }, running: [devStart] }, 'precondition.foreign-project'],
  [{ files: { ...main, ...other }, running: ['shop ../other/compose.yaml'] }, 'precondition.foreign-project'],
  [{ running: ['a compose.yaml', 'b compose.yaml'] }, 'usage.ambiguous-stack'],
  [{ files: dev }, 'usage.no-compose-file'],
])('no volumes are deleted on a guess: %#', async (situation, code) => {
  const { cwd: folder, env, containers } = await arrange(situation);
  const selecting = selectStack(containers, { purpose: 'delete', project: null, folder, env });
  await expect(selecting).rejects.toMatchObject({ code });
});

test('only files that can be started alone are offered', async () => {
  const { cwd, env } = await arrange({
    files: { ...main, ...dev, 'docker-compose.dev.yml': web, 'compose.override.yaml': web },
  });
  const offered = await listOfferedFiles(cwd, env);
  expect(offered.map((path) => relative(cwd, path))).toEqual([
    'compose.yaml',
    'docker-compose.dev.yml',
    '.devcontainer/compose.yaml',
  ]);
});
