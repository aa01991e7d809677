// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are Compose's variables

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { findTakenNames } from '../../../source/changes/compose/taken-names.ts';
import { adviseOtherPort, adviseSecondCopy } from '../../../source/platform/compose/clash-advice.ts';
import { loadComposeProject } from '../../../source/platform/compose/compose.ts';
import { findComposeFiles } from '../../../source/platform/compose/compose-files.ts';
import type { ResolvedLaunchService } from '../../../source/platform/compose/project/compare.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';
import { containerWith } from '../containers.ts';

type Files = Readonly<Record<string, string>>;

async function load(files: Files, env: NodeJS.ProcessEnv = {}) {
  const folder = createTestFolder(files);
  return loadComposeProject({ project: null, composeFile: await findComposeFiles(folder, env), env });
}

const publishing = (ports: string): string => `services: { db: { ports: ${ports} } }`;
const base = (ports: string): Files => ({ 'compose.yaml': publishing(ports) });

test.each<[string, Files, NodeJS.ProcessEnv, RegExp]>([
  ['the main file', base('["5432:5432"]'), {}, /15432:5432 .*\/compose\.yaml$/],
  [
    'an override',
    { ...base('["80:80"]'), 'compose.override.yaml': publishing('[{ published: 5432, target: 5432 }]') },
    {},
    /in \S+\/compose\.override\.yaml$/,
  ],
  ['a default', base('["${PORT:-5432}:5432"]'), {}, /PORT=15432 in \S+\/\.env$/],
  [
    '.env, with an address',
    { ...base('["${PORT}:5432"]'), '.env': 'PORT=127.0.0.1:5432' },
    {},
    /PORT=127.0.0.1:15432 in \S+\/\.env$/,
  ],
  ['the shell', { ...base('["${PORT}:5432"]'), '.env': 'PORT=1' }, { PORT: '5432' }, /PORT=15432 in this shell/],
  ['an earlier shell', base('["${PORT:-1}:5432"]'), {}, /PORT=15432 in this shell/],
  ['one variable for both sides', base('["${PORT:-5432}:${PORT:-5432}"]'), {}, /^publish 15432:5432 .*\/compose\.yaml/],
])('the advice for a port from %s', async (_, files, env, expected) => {
  const project = await load(files, env);
  expect(await adviseOtherPort(project, { service: 'db', hostIp: '', hostPort: 5432, port: 5432 }, 15432)).toMatch(
    expected,
  );
});

test('the advice keeps the address of a port', async () => {
  const project = await load(base('["127.0.0.1:5432:5432"]'));
  const port = { service: 'db', hostIp: '127.0.0.1', hostPort: 5432, port: 5432 };
  expect(await adviseOtherPort(project, port, 15432)).toContain(' 127.0.0.1:15432:5432 ');
});

test('the advice names an included file, also if its ports have a tag', async () => {
  const project = await load({ 'compose.yaml': 'services: {}', 'db.yaml': publishing('!override ["5432:5432"]') });
  writeFileSync(project.path, 'include: [db.yaml]');
  expect(await adviseOtherPort(project, { service: 'db', hostIp: '', hostPort: 5432, port: 5432 }, 15432)).toMatch(
    /db\.yaml$/,
  );
});

const fixed = {
  'compose.yaml': `
services:
  cache: { container_name: cache, ports: ["6379"] }
  web: { container_name: "\${COMPOSE_PROJECT_NAME}-web" }
volumes: { data: { name: shop-data }, own: {} }`,
  'compose.override.yaml': `
services: { web: { ports: ["8000:80"] } }
networks: { default: { name: shop-net, ipam: { config: [{ subnet: 10.9.0.0/24 }] } } }`,
};

test('a second worktree is told of everything that a new project name leaves shared', async () => {
  const project = await load(fixed);
  const [first, ...shared] = await adviseSecondCopy(project, {});
  expect(first).toContain(join(project.folder, '.env'));
  expect(shared.map((line) => /(\S+) in \S+\/(\S+):/.exec(line)?.slice(1).join(' '))).toEqual([
    'shop-net compose.override.yaml',
    '10.9.0.0/24 compose.override.yaml',
    'shop-data compose.yaml',
    'cache compose.yaml',
    '8000 compose.override.yaml',
  ]);
});

test.each([
  ['create', 'first', false, 1, 1],
  ['create', 'first', true, 1, 0],
  ['replace', 'first', false, 1, 0],
  ['start', 'first', false, 0, 0],
  ['create', 'second', false, 0, 0],
] as const)(
  'to %s a namesake of a container of %s (external: %s) has %d blockers and %d warnings',
  async (kind, owner, external, ...counts) => {
    const service = {
      project: await load(fixed),
      declared: { name: 'cache' },
      resolved: { container_name: 'cache', networks: { default: null } },
      config: { networks: { default: { name: 'shop-net', external } } },
    } as unknown as ResolvedLaunchService;
    const other = containerWith({
      container: { name: 'cache', service: 'cache', project: owner },
      networks: [{ name: 'shop-net', address: null, aliases: [] }],
    });
    const changes = [{ container: 'cache', service: 'cache', kind, outcome: 'runs', differences: [] }] as const;
    const { blockers, warnings } = await findTakenNames({ project: 'second', changes }, [service], [other]);
    expect([blockers.length, warnings.length]).toEqual(counts);
    for (const { message } of blockers) expect(message).toMatch(/\/compose\.yaml$/);
    for (const warning of warnings) expect(warning).toContain('/compose.override.yaml');
  },
);
