/** Which services a watch leaves out, because a save could cost a server its data. A script stands in for Compose. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { StackError } from '../../source/base/errors.ts';
import { planWatch, type WatchPlan } from '../../source/compose-watch/plan.ts';
import { loadComposeProject } from '../../source/platform/compose/compose.ts';
import { openProjectEngine } from '../../source/platform/compose/project/config.ts';
import type { ContainerDetails } from '../../source/platform/container.ts';
import { describeEngineStorage } from '../../source/platform/docker/storage.ts';
import type { ContainerControl, Platform } from '../../source/platform/platform.ts';
import type { ActionDependencies } from '../../source/systems/contract/actions/types.ts';
import { startsStatefulServer } from '../../source/systems/find/recognise.ts';
import { errorWithCode } from '../helpers/code-matchers.ts';
import { noControl } from '../helpers/fake-control.ts';
import { details, fakeEngine } from '../helpers/fake-engine.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';

type Service = {
  readonly definition: object;
  readonly argv?: readonly string[];
  /** The kind of mount at /data. */
  readonly mount?: 'volume' | 'tmpfs';
  readonly state?: 'exited' | 'absent';
  readonly isEdited?: boolean;
};
type Situation = {
  readonly version?: string;
  readonly printsYaml?: boolean;
  readonly named?: readonly string[];
  readonly platform?: Partial<Platform>;
};

/** Like Compose, it leaves `x-develop` out of the JSON. */
const createDocker = (
  { version = '5.5.0', printsYaml = true }: Situation,
  names: readonly string[],
): string => `#!/bin/sh
case "$*" in
  *version*) echo ${version} ;;
  *--dry-run*) ;;
  *--hash*) cat >/dev/null; printf '%s same\\n' ${names.join(' ')} ;;
  *' config '*json*) sed 's/"x-develop"/"omitted"/' compose.yaml ;;
  *' config '*) ${printsYaml ? 'cat compose.yaml' : 'exit 1'} ;;
  *) echo "unexpected: $*" >&2; exit 1 ;;
esac`;

const withoutShell: ContainerControl = { ...noControl, command: async () => ({ exitCode: 127, output: '' }) };

function createContainer(name: string, { argv = [], mount, state, isEdited }: Service): ContainerDetails {
  const volume = mount === 'volume' ? `paws_${name}` : null;
  return {
    ...details(name, state === 'exited' ? 'exited' : 'running'),
    argv,
    workingDirectory: '/data',
    origin: { revision: isEdited ? 'earlier' : 'same' },
    mounts: mount === undefined ? [] : [{ type: mount, name: volume, source: volume ?? '', destination: '/data' }],
  };
}

function define(name: string, { definition, argv, mount }: Service): object {
  const volume = mount === 'volume' ? { type: mount, source: name, target: '/data' } : { type: mount, target: '/data' };
  return { command: argv, working_dir: '/data', volumes: mount === undefined ? [] : [volume], ...definition };
}

async function plan(services: Readonly<Record<string, Service>>, situation: Situation = {}): Promise<WatchPlan | null> {
  const { named = null } = situation;
  const folder = createTestFolder();
  const entries = Object.entries(services);
  const file = {
    services: Object.fromEntries(entries.map(([name, service]) => [name, define(name, service)])),
    volumes: Object.fromEntries(entries.map(([name]) => [name, { name: `paws_${name}` }])),
  };
  mkdirSync(join(folder, 'bin'));
  writeFileSync(join(folder, 'bin/docker'), createDocker(situation, Object.keys(services)), { mode: 0o755 });
  writeFileSync(join(folder, 'compose.yaml'), JSON.stringify(file));

  const env = { PATH: `${folder}/bin:${process.env.PATH}`, HOME: folder, XDG_STATE_HOME: join(folder, 'state') };
  const containers = entries
    .filter(([, { state }]) => state !== 'absent')
    .map(([name, service]) => createContainer(name, service));
  const platform: Platform = {
    ...(await fakeEngine(containers, withoutShell).connect()),
    storage: (container) => describeEngineStorage(container, async () => false),
    ...situation.platform,
  };
  const dependencies: Pick<ActionDependencies, 'access' | 'refresh' | 'stackState'> = {
    access: async () => [],
    refresh: async () => {},
    stackState: () => null,
  };
  return planWatch({
    engine: openProjectEngine(platform, { env, mayFetch: true, startsServer: startsStatefulServer }),
    project: await loadComposeProject({ project: 'paws', composeFile: join(folder, 'compose.yaml'), env }),
    containers,
    files: 'given',
    services: named,
    openDependencies: async () => ({ dependencies: dependencies as ActionDependencies, close: () => {} }),
  });
}

const built = { build: '.' };
const stock = { image: 'test' };
const watching = (action: string) => ({ ...built, develop: { watch: [{ action, path: '.' }] } });
const deprecated = (action: string) => ({ 'x-develop': { watch: [{ action, path: '.' }] } });
const needing = (name: string, restart = false) => ({
  depends_on: { [name]: { condition: 'service_started', required: true, restart } },
});

const redis = ['redis-server', '--appendonly', 'yes'];
const web: Service = { definition: watching('sync'), argv: ['node', 'web.js'] };
const api: Service = { definition: { ...watching('rebuild'), ...needing('db') }, argv: ['node', 'api.js'] };
const durable = (definition: object): Service => ({ definition, argv: redis, mount: 'volume' });
const volatile = (definition: object): Service => ({ definition, argv: redis, mount: 'tmpfs' });

const listExclusions = (planned: WatchPlan | null): readonly string[] =>
  planned?.notices.filter((text) => text.startsWith('Does not watch')) ?? [];

test.each<[string, Service]>([
  ['is rebuilt, although it has a named volume', durable(watching('rebuild'))],
  ['restarts with a synced configuration', durable(watching('sync+restart'))],
  ['restarts, and has its data in a tmpfs', volatile(watching('restart'))],
  ['is rebuilt, and has no volume', { definition: watching('rebuild'), argv: redis }],
  ['is rebuilt, and is stopped now', { ...volatile(watching('rebuild')), state: 'exited' }],
  ['is rebuilt, and is not monitored', { ...durable(watching('rebuild')), argv: ['mysqld'] }],
])('a server that %s is left out', async (_, db) => {
  const planned = await plan({ db, web });
  expect(planned?.call.services).toEqual(['web']);
  expect(planned?.catchUp?.request.services).toEqual(['web']);
  expect(listExclusions(planned)).toEqual([expect.stringMatching(/^Does not watch db, because /)]);
});

test("its dependents are left out in the same sentence, since Compose follows their dependencies' rules", async () => {
  const planned = await plan({ api, db: durable(watching('rebuild')), web });
  expect(planned?.call.services).toEqual(['web']);
  expect(listExclusions(planned)).toEqual([expect.stringMatching(/^Does not watch api and db, because /)]);
});

test('watching is refused if nothing remains, also if only the dependent is named', async () => {
  await expect(plan({ api, db: durable(watching('rebuild')), web }, { named: ['api'] })).rejects.toMatchObject(
    errorWithCode('precondition.volatile-data', 'cannot watch api'),
  );
});

test.each<[string, Service, Situation]>([
  ['has an edit that is not applied', { ...volatile({ ...stock, environment: { MODE: 'new' } }), isEdited: true }, {}],
  ['is built, before Compose 5.2', volatile(built), { version: '5.1.0' }],
  ['is pulled at each rebuild', volatile({ ...stock, pull_policy: 'always' }), {}],
  ['may get another version by a pull, although it has a volume', durable({ ...stock, pull_policy: 'always' }), {}],
  ['is pulled daily, although it has a volume', durable({ ...stock, pull_policy: 'daily' }), {}],
  ['is rebuilt by a rule under x-develop', durable({ ...built, ...deprecated('rebuild') }), {}],
  ['restarts by a rule under x-develop', durable({ ...stock, ...deprecated('sync+restart') }), {}],
  ['runs the image of the rebuilt service', durable({ image: 'paws-api' }), {}],
  ['has a rule, but no container yet', { ...durable(watching('rebuild')), state: 'absent' }, {}],
])('a service is left out if the server that it needs %s', async (_, db, situation) => {
  const planned = await plan({ api, db, web }, situation);
  expect(planned?.call.services).toEqual(['web']);
  expect(listExclusions(planned)).toEqual([expect.stringMatching(/^Does not watch api, because .* db /)]);
});

test.each<[string, string, boolean, string]>([
  ['restarts with it, and may then read edited files', 'sync+restart', true, '5.5.0'],
  ['has no volume, and is replaced with it by an old Compose', 'rebuild', false, '2.26.1'],
])('a service is not watched together with a server that %s', async (_, action, restarts, version) => {
  const proxy: Service = { definition: watching(action), argv: ['node', 'proxy.js'] };
  const db = (restarts ? durable : volatile)({ ...stock, ...needing('proxy', restarts) });
  const synced = { ...api, definition: { ...watching('sync'), ...needing('db') } };
  // Compose loads no dependents of the proxy, so only watching api brings the server in.
  expect((await plan({ api: synced, db, proxy }, { version, named: ['proxy'] }))?.call.services).toEqual(['proxy']);
  expect((await plan({ api: synced, db, proxy }, { version }))?.call.services).toEqual(['proxy']);
});

test.each<[string, Service, Situation]>([
  ['a volatile server that no save reaches', volatile(stock), {}],
  ['a volatile server that is built, since Compose 5.2', volatile(built), {}],
  ['a built server with a named volume, before Compose 5.2', durable(built), { version: '2.26.1' }],
  ['a volatile server that is only synced', volatile(watching('sync')), {}],
  ['a server that is only synced by x-develop', volatile({ ...stock, ...deprecated('sync') }), {}],
  ['a server whose develop replaces its x-develop', durable({ ...watching('sync'), ...deprecated('rebuild') }), {}],
  ['a server that is always pulled by its digest', volatile({ image: 'test@sha256:01', pull_policy: 'always' }), {}],
  ['an application that is always pulled', { definition: { ...stock, pull_policy: 'always' }, argv: ['node'] }, {}],
  ['a rebuilt application with files in a volume', { ...durable(watching('rebuild')), argv: ['node', 'a.js'] }, {}],
  ['a rebuilt application with a tmpfs', { ...volatile(watching('rebuild')), argv: ['node', 'a.js'] }, {}],
])('a service that needs %s is watched without a notice', async (_, db, situation) => {
  const planned = await plan({ api, db }, situation);
  expect(planned?.call.services).toContain('api');
  expect(planned?.notices).toEqual([]);
});

test("a rebuild is checked again if it may replace a server, or after a pull of the server's image", async () => {
  expect(await (await plan({ api, db: durable(built) }, { version: '2.26.1' }))?.needsNewCheck()).toBe(true);

  const ids: Record<string, string> = { test: 'old', 'paws-api': 'old' };
  const inspectImage = async (name: string) => ({ id: ids[name] ?? name, volumes: [], env: {} });
  const planned = await plan({ api, db: durable(stock) }, { platform: { inspectImage } });
  ids['paws-api'] = 'new';
  expect(await planned?.needsNewCheck()).toBe(false);
  ids.test = 'new';
  expect(await planned?.needsNewCheck()).toBe(true);
});

test('nothing is watched while the engine does not tell where a restarted container keeps its files', async () => {
  const storage = () => Promise.reject(new StackError('timeout.request', 'no answer'));
  const planned = plan({ web: { ...web, definition: watching('restart') } }, { platform: { storage } });
  await expect(planned).rejects.toMatchObject(errorWithCode('precondition.volatile-data', 'no answer'));
});

test('a server that is always pulled keeps no service out that is only synced', async () => {
  const synced = { ...api, definition: { ...watching('sync'), ...needing('db') } };
  const planned = await plan({ api: synced, db: durable({ ...stock, pull_policy: 'always' }) });
  expect(planned?.call.services).toEqual(['api']);
});

test("nothing is watched while Compose does not tell a dependency's rules", async () => {
  await expect(plan({ api, db: durable(stock) }, { printsYaml: false })).rejects.toMatchObject(
    errorWithCode('precondition.invalid-compose-file', 'cannot watch'),
  );
});
