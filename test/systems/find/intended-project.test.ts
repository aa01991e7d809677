import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { ContainerDetails } from '../../../source/platform/container.ts';
import { findIntendedProject } from '../../../source/systems/find/intended-project.ts';
import { details } from '../../helpers/fake-engine.ts';

type Situation = {
  /** Each is `PROJECT FOLDER`, and then optionally `stopped`, `included`, `pod` or `app`, which is not a member. */
  readonly projects: readonly string[];
  readonly files?: Readonly<Record<string, string>>;
  readonly cwd?: string;
  readonly env?: NodeJS.ProcessEnv;
};

function select({ projects, files = {}, cwd = 'shop', env = {} }: Situation): Promise<string | null> {
  const root = mkdtempSync(join(tmpdir(), 'paws-top-intent-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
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
      origin: { folder: join(root, folder), isShipped: kind === 'included', isNamespaced: kind === 'pod' },
      container: { ...base.container, project, startedAt: kind === 'stopped' ? null : 0 },
    };
  });
  return findIntendedProject(all, { XDG_STATE_HOME: join(root, 'state'), ...env }, join(root, cwd));
}

const two = ['big big', 'small shop'];
const twins = ['a shop', 'b shop'];
const services = 'services: { db: { image: redis } }';
const named = (name: string): string => `name: ${name}\n${services}`;
const shopFile = { 'shop/compose.yaml': services };
const appFile = { 'shop/compose.yaml': 'services: { web: { image: nginx } }' };
const repository = { 'shop/.git/HEAD': '' };
const namesBig = { 'shop/.paws-top.yaml': 'project: big' };

test.each<[string, Situation, string | null]>([
  ['a project that was named with -p', { projects: two }, 'small'],
  ['a subfolder', { projects: two, cwd: 'shop/api' }, 'small'],
  ['a linked folder', { projects: two, cwd: 'link/api' }, 'small'],
  ['a project that was started through a link', { projects: ['small link'] }, 'small'],
  ['a folder whose name only begins the same', { projects: two, cwd: 'shop2' }, null],
  ['a stopped project', { projects: ['big big', 'small shop stopped'] }, 'small'],
  ['nested projects', { projects: [...two, 'api shop/api'], cwd: 'shop/api' }, 'api'],
  ['a nested project without members', { projects: [...two, 'api shop/api app'], cwd: 'shop/api' }, 'api'],
  [
    'a namesake elsewhere',
    { projects: ['shop old/shop', 'new shop'], files: { 'shop/compose.yaml': services } },
    'new',
  ],
  ['a folder that has moved', { projects: ['shop old/shop'], files: { 'shop/compose.yaml': services } }, 'shop'],
  ['the same name without a Compose file', { projects: ['shop old/shop'] }, null],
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
  ['a folder named .env', { projects: twins, files: { 'shop/.env/pyvenv.cfg': '' } }, 'a'],
  ['an invalid Compose file', { projects: ['big big'], files: { 'shop/compose.yaml': '{' } }, 'shop'],
  ['a project that is down', { projects: [], files: shopFile, cwd: 'shop/api' }, 'shop'],
  ['the same beside another project', { projects: ['big big'], files: shopFile }, 'shop'],
  [
    'the same beside a running included stack',
    { projects: ['big big', 'big big', 'paws x included'], files: shopFile },
    'paws',
  ],
  ['a project that has lost its database', { projects: ['mine shop app', 'paws x included'], files: shopFile }, 'mine'],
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
  ['a worktree inside it', { projects: ['dev shop/api'], files: { ...repository, 'shop/api/.git': '' } }, null],
  [
    'an installation of paws-top inside it',
    { projects: ['paws shop/paws-top/compose included'], files: repository },
    null,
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
  [
    'the same beside the included stack',
    { projects: ['paws x included'], env: { COMPOSE_PROJECT_NAME: 'gone' } },
    null,
  ],
  ['Kubernetes', { projects: ['prod x pod'], files: namesBig, env: { COMPOSE_PROJECT_NAME: 'shop' } }, null],
  ['npm start', { projects: two, env: { npm_package_name: 'paws-top', npm_lifecycle_event: 'start' } }, null],
])('%s', async (_, situation, expected) => {
  expect(await select(situation)).toBe(expected);
});

test('an invalid file that names a project is an error, and no other project is chosen', async () => {
  const files = { 'shop/.paws-top.yaml': 'project: ../big' };
  await expect(select({ projects: two, files })).rejects.toMatchObject({ kind: 'usage' });
});
