import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { redirectWarnings } from '../../../source/base/warnings.ts';
import type { ContainerDetails } from '../../../source/platform/container.ts';
import { type StackQuery, selectStack } from '../../../source/systems/find/select-stack.ts';
import { details } from '../../helpers/fake-engine.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';

type Situation = {
  /** Each is `PROJECT FOLDER`, and then optionally `stopped`, `pod` or `app`, which is not a member. `-` is no project. */
  readonly projects: readonly string[];
  readonly files?: Readonly<Record<string, string>>;
  readonly cwd?: string;
  readonly env?: NodeJS.ProcessEnv;
  readonly purpose?: StackQuery['purpose'];
};

/** Returns the stack's name, or else the code of the refusal. */
function select({ projects, files = {}, cwd = 'shop', env = {}, purpose = 'watch' }: Situation): Promise<string> {
  const root = createTestFolder();
  mkdirSync(join(root, 'shop/api'), { recursive: true });
  symlinkSync(join(root, 'shop'), join(root, 'link'));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), text);
  }

  const all = projects.map((line): ContainerDetails => {
    const [project = '', folder = '', kind] = line.split(' ');
    const base = details('db', kind === 'stopped' ? 'exited' : 'running');
    return {
      ...base,
      argv: [kind === 'app' ? 'node' : 'redis-server'],
      origin: { folder: project === '-' ? undefined : join(root, folder), isNamespaced: kind === 'pod' },
      container: {
        ...base.container,
        project: project === '-' ? null : project,
        startedAt: kind === 'stopped' ? null : 0,
      },
    };
  });
  const query = { purpose, project: null, env: { XDG_STATE_HOME: join(root, 'state'), ...env }, cwd: join(root, cwd) };
  return selectStack(all, query).then(
    ({ name }) => name,
    (error) => error.code,
  );
}

const included = 'paws paws-top/compose';
const ambiguous = 'usage.ambiguous-stack';
const foreign = 'precondition.foreign-project';
const two = ['big big', 'small shop'];
const twins = ['a shop', 'b shop'];
const services = 'services: { db: { image: redis } }';
const named = (name: string): string => `name: ${name}\n${services}`;
const shopFile = { 'shop/compose.yaml': services };
const appFile = { 'shop/compose.yaml': 'services: { web: { image: nginx } }' };
const repository = { 'shop/.git/HEAD': '' };
const namesBig = { 'shop/.paws-top.yaml': 'project: big' };

test.each<[string, Situation, string]>([
  ['a project that was named with -p', { projects: two }, 'small'],
  ['a subfolder', { projects: two, cwd: 'shop/api' }, 'small'],
  ['a linked folder', { projects: two, cwd: 'link/api' }, 'small'],
  ['a project that was started through a link', { projects: ['small link'] }, 'small'],
  ['a folder whose name only begins the same', { projects: two, cwd: 'shop2' }, ambiguous],
  ['a stopped project', { projects: ['big big', 'small shop stopped'] }, 'small'],
  ['nested projects', { projects: [...two, 'api shop/api'], cwd: 'shop/api' }, 'api'],
  ['a nested project without members', { projects: [...two, 'api shop/api app'], cwd: 'shop/api' }, 'api'],
  [
    'a namesake elsewhere',
    { projects: ['shop old/shop', 'new shop'], files: { 'shop/compose.yaml': services } },
    'new',
  ],
  ['a folder that has moved', { projects: ['shop old/shop'], files: { 'shop/compose.yaml': services } }, 'shop'],
  ['the same name without a Compose file', { projects: ['shop old/shop'], purpose: 'change' }, ambiguous],
  ['two projects, and name:', { projects: twins, files: { 'shop/compose.yml': `name: b\n${services}` } }, 'b'],
  ['two projects, and .env', { projects: twins, files: { 'shop/.env': 'COMPOSE_PROJECT_NAME=b' } }, 'b'],
  [
    'both spellings of the file',
    { projects: twins, files: { 'shop/docker-compose.yml': named('b'), 'shop/docker-compose.yaml': named('a') } },
    'b',
  ],
  [
    'a name in the override',
    { projects: twins, files: { 'shop/compose.yaml': named('a'), 'shop/compose.override.yaml': 'name: b' } },
    'b',
  ],
  [
    'COMPOSE_FILE',
    {
      projects: twins,
      files: { 'shop/.env': 'COMPOSE_FILE=x.yml:y.yml', 'shop/x.yml': named('a'), 'shop/y.yml': 'name: b' },
    },
    'b',
  ],
  [
    'an empty variable',
    { projects: twins, files: { 'shop/compose.yaml': named('b') }, env: { COMPOSE_PROJECT_NAME: '' } },
    'b',
  ],
  ['two projects, one stopped', { projects: ['a shop stopped', 'b shop'] }, 'b'],
  ['a folder named .env', { projects: twins, files: { 'shop/.env/pyvenv.cfg': '' } }, ambiguous],
  ['an invalid Compose file', { projects: ['big big'], files: { 'shop/compose.yaml': '{' } }, 'shop'],
  ['a project that is down', { projects: [], files: shopFile, cwd: 'shop/api' }, 'shop'],
  ['the same beside another project', { projects: ['big big'], files: shopFile }, 'shop'],
  ['the same beside the included stack', { projects: [included], files: shopFile }, 'shop'],
  ['a project that has lost its database', { projects: ['mine shop app', included], files: shopFile }, 'mine'],
  ['a project without a database', { projects: ['big big stopped'], files: appFile }, 'shop'],
  ['the same beside running databases', { projects: ['big big', 'shop shop app'], files: appFile }, 'shop'],
  ['the same while it is down', { projects: ['big big'], files: appFile }, 'shop'],
  [
    'a file that is yet to be chosen',
    { projects: ['big big'], files: { 'big/compose.yaml': services, 'shop/compose.local.yaml': services } },
    'shop',
  ],
  ["a repository's root", { projects: ['big big', 'dev shop/docker'], files: repository }, 'dev'],
  ['a sibling folder in it', { projects: ['dev shop/docker'], files: repository, cwd: 'shop/api' }, 'dev'],
  [
    'a worktree inside it',
    { projects: ['dev shop/api', 'big big'], files: { ...repository, 'shop/api/.git': '' } },
    ambiguous,
  ],
  [
    'an installation of paws-top inside it',
    { projects: ['paws shop/paws-top/compose', 'big big'], files: repository },
    ambiguous,
  ],
  ['its root with its own databases', { projects: ['dev shop/api'], files: { ...repository, ...shopFile } }, 'shop'],
  ['the project file', { projects: two, files: namesBig, cwd: 'shop/api' }, 'big'],
  [
    'a configured member',
    { projects: ['a shop app'], files: { 'shop/.paws-top.yaml': 'services: { db: redis }' } },
    'a',
  ],
  ['the variable', { projects: two, files: namesBig, env: { COMPOSE_PROJECT_NAME: 'small' } }, 'small'],
  ['a removed project in the variable', { projects: two, env: { COMPOSE_PROJECT_NAME: 'gone' } }, 'gone'],
  ['Kubernetes', { projects: ['prod x pod'], files: namesBig, env: { COMPOSE_PROJECT_NAME: 'shop' } }, 'prod'],
  [
    'a project file above a project that is down',
    { projects: [], files: { ...shopFile, '.paws-top.yaml': 'project: big' } },
    'shop',
  ],
  [
    'an invalid project file',
    { projects: two, files: { 'shop/.paws-top.yaml': 'project: ../big' } },
    'usage.invalid-value',
  ],
  ['no project and no stack', { projects: [] }, 'paws'],
  ["another folder's project is watched", { projects: ['big big'] }, 'big'],
  ['but not changed', { projects: ['big big'], purpose: 'change' }, ambiguous],
  [
    'unless the project file lists its hosts',
    { projects: ['big big'], env: { PAWS_TOP_HOSTS_FILE: 'x' }, purpose: 'change' },
    'big',
  ],
  ['a stopped project counts as a stack', { projects: ['big big stopped', included] }, ambiguous],
  ['so does one without a database', { projects: ['big big app', included] }, ambiguous],
  ['plain databases belong to no folder', { projects: ['- x', '- y'], purpose: 'change' }, 'containers'],
  ['they are a stack too', { projects: ['- x', included] }, ambiguous],
  ['other plain containers are not', { projects: ['- x app', included], purpose: 'change' }, 'paws'],
  ['up outside any project', { projects: ['big big', 'other other'], purpose: 'start' }, 'paws'],
  ["the same if a project has the included stack's name", { projects: ['paws big'], purpose: 'start' }, ambiguous],
  ['PAWS_PROJECT outside any project', { projects: ['big big', included], env: { PAWS_PROJECT: 'second' } }, 'second'],
  ['PAWS_PROJECT in a project', { projects: two, env: { PAWS_PROJECT: 'big' } }, 'small'],
  [
    "a change of another folder's project that a found file names",
    { projects: two, files: { ...namesBig, 'big/compose.yaml': services }, purpose: 'change' },
    foreign,
  ],
  [
    'the same for PAWS_PROJECT, which .env can set',
    { projects: ['big big'], files: { 'big/compose.yaml': services }, env: { PAWS_PROJECT: 'big' }, purpose: 'delete' },
    foreign,
  ],
  [
    'a found file may name a project below its folder',
    { projects: ['big shop/api'], files: namesBig, purpose: 'change' },
    'big',
  ],
  [
    'a change of a file that is yet to be chosen',
    { projects: [included], files: { 'shop/compose.dev.yaml': services }, purpose: 'change' },
    'usage.no-compose-file',
  ],
  [
    "a change of another worktree's project",
    { projects: ['shop other'], files: { ...shopFile, 'other/compose.yaml': services }, purpose: 'change' },
    foreign,
  ],
  [
    "a change of a sibling folder's project",
    {
      projects: ['dev shop/docker'],
      files: { ...repository, 'shop/docker/x': '' },
      cwd: 'shop/api',
      purpose: 'change',
    },
    foreign,
  ],
])('%s', async (_, situation, expected) => {
  expect(await select(situation)).toBe(expected);
});

test("a folder with the name of another folder's project is told whose containers it sees", async () => {
  const warn = vi.fn();
  redirectWarnings(warn);
  expect(await select({ projects: ['shop other'], files: { ...shopFile, 'other/compose.yaml': services } })).toBe(
    'shop',
  );
  expect(warn).toHaveBeenLastCalledWith(expect.stringMatching(/started from \S+\/other,/));
});
