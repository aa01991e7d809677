import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import type { RunSubprocess } from '../../../source/base/process/run.ts';
import { listDepartures } from '../../../source/changes/compose/departures.ts';
import { tabulateContainers } from '../../../source/changes/take-down/describe.ts';
import { listServiceRows, waitForHealthyServices } from '../../../source/changes/wait/services.ts';
import { type DownOptions, down } from '../../../source/commands/stack/down.ts';
import type { UpOptions } from '../../../source/commands/stack/options.ts';
import { createProgressReporter } from '../../../source/commands/stack/progress.ts';
import { up } from '../../../source/commands/stack/up.ts';
import type { StackState } from '../../../source/model/view.ts';
import { loadComposeProject } from '../../../source/platform/compose/compose.ts';
import { servicesInProfile } from '../../../source/platform/compose/compose-file.ts';
import { openProjectEngine } from '../../../source/platform/compose/project/config.ts';
import { saveLastStart } from '../../../source/platform/compose/project/last-start.ts';
import type { ContainerDetails } from '../../../source/platform/container.ts';
import type { Platform } from '../../../source/platform/platform.ts';
import type { ActionDependencies } from '../../../source/systems/contract/actions/types.ts';
import { parseComposeFile } from '../../helpers/compose-file.ts';
import { answerComposeQuestion } from '../../helpers/fake-compose.ts';
import { fakeControl } from '../../helpers/fake-control.ts';
import { fakeEngine } from '../../helpers/fake-engine.ts';
import { containerWith, labelled } from '../../platform/containers.ts';

const yaml = `
services:
  db: { image: postgres, profiles: [small, large], healthcheck: { test: x } }
  db2: { image: postgres, profiles: [large] }
  web: { image: nginx, profiles: [large] }
`;
const parsed = parseComposeFile(yaml, {});
if (parsed === null) throw new Error('invalid compose file in the test');
const file = parsed;

let folder: string;
let stderr: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'paws-top-up-'));
  writeFileSync(join(folder, 'compose.yaml'), yaml);
  stderr = '';
});
afterEach(() => rmSync(folder, { recursive: true }));

type State = Partial<ContainerDetails['container']>;
const member = (service: string, state: State = {}) =>
  containerWith({
    labels: {
      'com.docker.compose.project.config_files': join(folder, 'compose.yaml'),
      'com.docker.compose.config-hash': 'same',
    },
    container: {
      id: `id-${service}`,
      name: `theirs-${service}-1`,
      service,
      project: 'theirs',
      health: 'healthy',
      ...state,
    },
  });

/** A fake engine with fake CLI commands. `after` lists the containers that exist after `compose up`. */
function fakeDocker(
  before: ContainerDetails[],
  after: ContainerDetails[] = before,
  answers: Record<string, string | number> = {},
) {
  const ran: string[] = [];
  const { control } = fakeControl({ stop: async (name) => void ran.push(`stop ${name}`) });
  const engine = fakeEngine(before, control);
  const run: RunSubprocess = async (argv, options) => {
    options?.signal?.throwIfAborted();
    const line = argv.join(' ').replace(/^(\S+ compose) .*--file \S+ /, '$1 ');
    ran.push(line);
    if (line.includes('paws-top.observe')) return { exitCode: 0, stdout: '', stderr: '' };
    if (line.includes('--dry-run') && answers.hashes !== undefined)
      return { exitCode: 0, stdout: String(answers.dryRun ?? ''), stderr: '' };
    const known = argv[1] === 'compose' ? answerComposeQuestion(argv, { name: 'theirs', file }, before) : null;
    if (known !== null)
      return { exitCode: 0, stdout: argv.includes('--hash') ? String(answers.hashes ?? known) : known, stderr: '' };
    const isDown = /^docker compose.* down /.test(line) && answers['docker compose --profile'] === undefined;
    if ((isDown || line.startsWith('docker rm --force')) && answers.stuck === undefined)
      for (const { container } of before) engine.remove(container.id);
    if (/ up --detach db/.test(line)) engine.remove('id-db');
    if (/^docker compose.* (up|unpause) /.test(line)) for (const each of after) engine.put(each);
    if (line.includes('rm --stop')) engine.remove(`id-${argv.at(-1)}`);
    if (/^docker rm /.test(line) && answers.stuck === undefined)
      for (const name of argv.slice(2)) engine.remove(name.replace(/^theirs-(.*)-1$/, 'id-$1'));
    const answer = Object.entries(answers).find(([start]) => line.startsWith(start))?.[1] ?? '';
    if (line.endsWith('version --short')) return { exitCode: 0, stdout: '2.26.1', stderr: '' };
    const failed = typeof answer === 'number';
    if (failed) options?.onLine?.('it went wrong');
    return { exitCode: failed ? answer : 0, stdout: failed ? '' : answer, stderr: failed ? 'it went wrong' : '' };
  };
  const changed = () => ran.filter((line) => !/version|inspect|config|--dry-run| ls | info | ps /.test(line));
  return { engine, run, changed };
}

const logsOf = (text: string) => async () => ({
  stream: Readable.from([Buffer.from(text.replace(/^(?=.)/gm, '2026-01-01T00:00:00.000000000Z '))]),
  framed: false,
  timestampsEachPart: false,
});

const readStorage = async ({ container }: ContainerDetails) => ({
  areas: [{ path: '/', description: 'a volume', lostOn: [] }],
  isRemovedOnStop: false,
  unit: container.id,
});

type FakeDocker = ReturnType<typeof fakeDocker>;
const base = ({ engine, run }: FakeDocker) => ({
  project: 'theirs',
  composeFile: join(folder, 'compose.yaml'),
  host: null,
  env: { XDG_STATE_HOME: join(folder, 'state'), HOME: folder, PATH: '/usr/bin' },
  stderr: {
    write: (text: string) => {
      stderr += text;
    },
  },
  stdout: process.stdout,
  color: false,
  yesRemote: true,
  connect: async () => ({ ...(await engine.connect()), storage: readStorage }),
  run,
  openDependencies: async (): Promise<never> => {
    throw new StackError('precondition', 'no failover candidate');
  },
});
const upWith = (fake: FakeDocker, change: Partial<UpOptions> = {}) =>
  up({ ...base(fake), profile: 'small', install: false, ...change });
const downWith = (fake: FakeDocker, change: Partial<DownOptions> = {}) =>
  down({ ...base(fake), volumes: false, allowDataLoss: change.volumes === true, ...change });

const removalOf = (service: string) => expect.stringMatching(`^docker compose .*rm --stop --force ${service}$`);
const start = 'docker compose --profile small up --detach db';

test('up starts missing containers and waits until they are healthy', async () => {
  const fake = fakeDocker([], [member('db')]);
  expect(await upWith(fake)).toBe(0);
  expect(fake.changed()).toEqual([start]);
  expect(stderr).toContain('db: healthy\n');
  expect(stderr).toMatch(/theirs \(small\) is up: 1 container\n$/);
});

test('up reports the containers that it recreates', async () => {
  const fake = fakeDocker([member('db')], [member('db', { id: 'new' })], {
    hashes: 'db other',
    dryRun: ' Container theirs-db-1  Recreate',
  });
  expect(await upWith(fake)).toBe(0);
  expect(stderr).toMatch(/Replaces theirs-db-1/);
  expect(fake.changed()).toEqual([start]);
});

test('a container that Compose itself would keep is not replaced because of its hash', async () => {
  const fake = fakeDocker([member('db', { image: 'postgres' })], undefined, { hashes: 'db other' });
  expect(await upWith(fake)).toBe(0);
  expect(fake.changed()).toEqual([]);
});

test('paused members are resumed before Compose runs, and this is reported', async () => {
  const fake = fakeDocker([member('db', { state: 'paused' })], [member('db')]);
  expect(await upWith(fake)).toBe(0);
  expect(fake.changed()[0]).toBe('docker compose --profile small unpause db');
  expect(stderr).toMatch(/resuming db\n/);
});

test('members outside the profile are removed one at a time once the others are healthy, and their volumes are kept', async () => {
  const fake = fakeDocker([member('db'), member('db2'), member('web'), member('stranger')]);
  expect(await upWith(fake)).toBe(0);
  expect(fake.changed()).toEqual([removalOf('web'), removalOf('db2')]);
});

test('an unhealthy member does not block its own removal, and readiness is checked after it is gone', async () => {
  const fake = fakeDocker([member('db'), member('db2', { health: 'unhealthy' })]);
  const existing = async () => (await (await fake.engine.connect()).list()).map(({ container }) => container.service);
  const servicesAtCheck: unknown[] = [];
  const ready = async () => {
    servicesAtCheck.push(await existing());
    return { done: true, lines: [] };
  };
  expect(await upWith(fake, { ready })).toBe(0);
  expect(servicesAtCheck).toEqual([['db']]);
});

const withSystem = (service: string, system: string, state: State = {}) => {
  const { labels, ...rest } = member(service, state);
  return { ...rest, ...labelled({ ...labels, 'paws-top.system': system }) };
};
/** Fake action dependencies for a stack that needs no switchover. `openedProjects` records the projects they were opened for. */
function noSwitchoverDependencies(fake: FakeDocker) {
  const openedProjects: string[] = [];
  const state = {
    report: {
      patroni: null,
      redis: null,
      sentinel: null,
      etcd: null,
      profile: null,
      containers: [],
      verdict: { level: 'ok', reasons: [] },
    },
    snapshot: { stack: 'theirs', containers: [{ name: 'theirs-db-1', service: 'db', state: 'running' }] },
  } as unknown as StackState;
  const openDependencies = async (project: string) => {
    openedProjects.push(project);
    const engine = await fake.engine.connect();
    const composeFile = join(folder, 'compose.yaml');
    const { env } = base(fake);
    const dependencies: ActionDependencies = {
      platform: engine,
      engine: openProjectEngine(engine, { env, run: fake.run, mayFetch: false }),
      env,
      project,
      cli: (argv, options) => fake.run(['docker', ...argv], options),
      access: async () => [],
      containers: engine.list as ActionDependencies['containers'],
      stackState: () => state,
      refresh: async () => {},
      async waitUntil(predicate, { what }) {
        if (predicate(state)) return state;
        throw new StackError('timeout', what);
      },
      compose: async () => ({
        project: await loadComposeProject({ project, composeFile, env }),
        containers: await engine.list(),
        files: 'given',
      }),
      composeProject: () => loadComposeProject({ project, composeFile, env }),
      assertMayChange: async () => {},
      pendingChanges: async () => [],
      undoLeftovers: async () => {},
      journalUndo: async () => async () => {},
    };
    return { dependencies, close: () => {} };
  };
  return { openedProjects, openDependencies };
}

test('removing members that could be leaders runs as a profile change', async () => {
  const fake = fakeDocker([withSystem('db', 'patroni'), withSystem('db2', 'patroni')]);
  const { openedProjects, openDependencies } = noSwitchoverDependencies(fake);
  expect(await upWith(fake, { openDependencies })).toBe(0);
  expect(openedProjects).toEqual(['theirs']);
  expect(fake.changed()).toEqual([removalOf('db2')]);
});

test('a member that may lead is not removed while neither the stack nor its unlogged tables can be read', async () => {
  const fake = fakeDocker([withSystem('db', 'patroni'), withSystem('db2', 'patroni')]);
  expect(await upWith(fake)).toBe(1);
  expect(fake.changed()).toEqual([]);
  expect(stderr).toMatch(/a failover from db2 may discard data.*--allow-data-loss/);
});

test('if the switchover fails, no member is removed and the reason is reported', async () => {
  const fake = fakeDocker([withSystem('db', 'patroni'), withSystem('db2', 'patroni')]);
  expect(await upWith(fake, { allowDataLoss: true })).toBe(1);
  expect(fake.changed()).toEqual([]);
  expect(stderr).toContain('no failover candidate');
});

test('a stopped member is removed without a switchover', async () => {
  const fake = fakeDocker([
    withSystem('db', 'patroni'),
    withSystem('db2', 'patroni', { state: 'exited', exitCode: 143 }),
  ]);
  expect(await upWith(fake)).toBe(0);
  expect(fake.changed()).toContainEqual(removalOf('db2'));
});

test('down moves leadership to the members that every profile has, and stops the others first', async () => {
  const fake = fakeDocker([withSystem('db', 'patroni'), withSystem('db2', 'patroni'), member('web')], [], {
    'docker ps': 'id',
  });
  const { openedProjects, openDependencies } = noSwitchoverDependencies(fake);
  expect(await downWith(fake, { openDependencies })).toBe(0);
  expect(openedProjects).toEqual(['theirs']);
  expect(fake.changed().slice(0, 3)).toEqual([
    'stop theirs-db2-1',
    'stop theirs-web-1',
    'docker compose --profile large down --remove-orphans',
  ]);
});

test('down continues if the switchover fails, and explains the consequence', async () => {
  const fake = fakeDocker([withSystem('db', 'patroni'), withSystem('db2', 'patroni')], [], { 'docker ps': 'id' });
  expect(await downWith(fake)).toBe(0);
  expect(stderr).toMatch(/\(no failover candidate\); .*`up` .* extra members/);
  expect(fake.changed()[0]).toMatch(/ down --remove-orphans$/);
});

test('down does no switchover with --volumes or for the smallest profile', async () => {
  const fake = fakeDocker([withSystem('db', 'patroni'), withSystem('db2', 'patroni')], [], { 'docker ps': 'id' });
  const { openedProjects, openDependencies } = noSwitchoverDependencies(fake);
  await downWith(fake, { openDependencies, volumes: true });
  await downWith(fakeDocker([withSystem('db', 'patroni')], [], { 'docker ps': 'id' }), { openDependencies });
  expect(openedProjects).toEqual([]);
});

test('up exits with 1 if the stack is unhealthy after members were removed', async () => {
  const fake = fakeDocker([member('db'), member('db2')]);
  const ready = async () => ({ done: false, lines: ['no leader'] });
  expect(await upWith(fake, { ready, timeoutMs: 0 })).toBe(1);
  expect(fake.changed()).toContainEqual(removalOf('db2'));
  expect(stderr).toContain('no leader');
});

test.each([
  { change: 'a start', containers: [], flags: {}, result: 0 },
  { change: 'a removal', containers: ['db', 'web'], flags: {}, result: 'usage.confirmation-required' },
  { change: 'a removal', containers: ['db', 'web'], flags: { yes: true }, result: 'usage.confirmation-required' },
  { change: 'a removal', containers: ['db', 'web'], flags: { yesRemote: true }, result: 0 },
])('on a remote engine, $change by up with $flags ends with $result', async ({ containers, flags, result }) => {
  const fake = fakeDocker(
    containers.map((name) => member(name)),
    [member('db')],
  );
  expect(await upWith(fake, { yesRemote: false, ...flags }).catch((error) => error.code)).toBe(result);
  expect(fake.changed().length > 0).toBe(result === 0);
});

test.each([
  [{ yes: true, yesRemote: false }, 'usage.confirmation-required'],
  [{ volumes: true, allowDataLoss: false }, 'precondition.volatile-data'],
])('down on a remote engine with %j shows its plan, and changes nothing', async (flags, code) => {
  const fake = fakeDocker([member('db')]);
  await expect(downWith(fake, flags)).rejects.toMatchObject({ code });
  expect(stderr).toMatch(/^plan\n.*theirs-db-1/m);
  expect(fake.changed()).toEqual([]);
});

test('an unknown profile is a usage error before anything is done', async () => {
  const fake = fakeDocker([]);
  await expect(upWith(fake, { profile: 'huge' })).rejects.toMatchObject({
    code: 'usage.unknown-profile',
    message: expect.stringContaining('small, large'),
  });
  expect(fake.changed()).toEqual([]);
});

test('a Compose failure exits with 1 and shows the Compose error', async () => {
  const fake = fakeDocker([], [], { 'docker compose --profile small up': 1 });
  expect(await upWith(fake)).toBe(1);
  expect(stderr).toMatch(/db failed\n {2}it went wrong/);
});

test('a stack that is not healthy in time exits with 1 and shows the last log lines of the unhealthy containers', async () => {
  const unhealthy = { ...member('db', { health: 'unhealthy' }), env: { DB_PASSWORD: 'hush' } };
  const fake = fakeDocker([], [unhealthy]);
  const connect = async () => ({ ...(await fake.engine.connect()), logs: logsOf('using hush\nbroken\n') });
  expect(await upWith(fake, { timeoutMs: 0, connect })).toBe(1);
  expect(stderr).toContain('  db: unhealthy\n    using ***\n    broken\n');
});

test('a custom readiness check takes precedence over container health', async () => {
  const fake = fakeDocker([], [member('db', { health: 'starting' })]);
  let checks = 0;
  const ready = async () => ({ done: ++checks === 2, lines: ['no leader yet'] });
  expect(await upWith(fake, { ready })).toBe(0);
  expect(checks).toBe(2);
});

test('Ctrl+C interrupts up immediately while it is waiting', async () => {
  const fake = fakeDocker([], [member('db', { health: 'starting' })]);
  const controller = new AbortController();
  const ready = async () => {
    controller.abort(new Error('interrupted'));
    return { done: false, lines: [] };
  };
  expect(await upWith(fake, { ready, signal: controller.signal })).toBe(130);
  expect(stderr).toMatch(/interrupted.*again/);
});

test('Ctrl+C interrupts down immediately while it is waiting', async () => {
  const fake = fakeDocker([member('db')], [], { 'docker ps': 'id-db' });
  const controller = new AbortController();
  const run: RunSubprocess = (argv, options) => {
    if (!argv.includes('down')) return fake.run(argv, options);
    controller.abort(new Error('interrupted'));
    return new Promise(() => {});
  };
  expect(await downWith(fake, { run, signal: controller.signal })).toBe(130);
  expect(stderr).toMatch(/interrupted.*again/);
});

test('down runs compose down with the profiles that are in use', async () => {
  const fake = fakeDocker([member('db')], [], { 'docker ps': 'id-db' });
  await downWith(fake);
  expect(fake.changed()[0]).toBe('docker compose --profile small down --remove-orphans');
});

test('if Compose fails, down removes nothing by itself', async () => {
  const answers = {
    'docker ps': 'a b',
    'docker network ls': 'n',
    'docker volume ls': 'v',
    'docker compose --profile': 1,
  };
  const fake = fakeDocker([member('db')], [], answers);
  expect(await downWith(fake, { volumes: true })).toBe(1);
  expect(fake.changed()).toEqual(['docker compose --profile small down --remove-orphans --volumes']);
  expect(stderr).toContain('it went wrong');
});

test('if Compose cannot read the files, down removes the planned containers and the networks itself', async () => {
  const fake = fakeDocker([member('db')], [], { 'docker ps': 'a b', 'docker network ls': 'n' });
  const run: RunSubprocess = async (argv, options) =>
    argv.includes('config') ? { exitCode: 1, stdout: '', stderr: 'invalid compose project' } : fake.run(argv, options);
  expect(await downWith(fake, { run })).toBe(0);
  expect(fake.changed()).toEqual(['docker stop id-db', 'docker rm --force id-db', 'docker network rm n']);
});

test('a timeout of Compose is not taken for files that it cannot read', async () => {
  const fake = fakeDocker([member('db')], [], { 'docker ps': 'id-db' });
  const run: RunSubprocess = async (argv, options) =>
    argv.includes('config') ? { exitCode: 124, stdout: '', stderr: '' } : fake.run(argv, options);
  await expect(downWith(fake, { run })).rejects.toMatchObject({ kind: 'timeout' });
  expect(fake.changed()).toEqual([]);
});

test.each(['docker network ls', 'docker network inspect'])('up starts nothing if %s fails', async (command) => {
  const fake = fakeDocker([], [member('db')], { 'docker network ls': 'n' });
  const failure = { exitCode: 1, stdout: '', stderr: 'Error response from daemon: out of memory' };
  const run: RunSubprocess = async (argv, options) =>
    argv.join(' ').startsWith(command) ? failure : fake.run(argv, options);
  expect(await upWith(fake, { run })).toBe(1);
  expect(fake.changed()).toEqual([]);
});

const included = 'theirs_etcd1 theirs_etcd2 theirs_etcd3 theirs_patroni1 theirs_redis1';

test.each([
  { volumes: 'theirs_db', code: 0, deleted: 'theirs_db' },
  { volumes: 'theirs_db theirs_redis1', code: 0, deleted: 'theirs_db theirs_redis1' },
  { volumes: `${included} theirs_db`, code: 0, deleted: included },
  { volumes: 'theirs_db theirs_mail', remembered: ['theirs_db'], code: 0, deleted: 'theirs_db' },
  { volumes: 'theirs_mail', remembered: ['theirs_db'], code: 0 },
  { volumes: included, code: 0, deleted: included },
  { volumes: `${included} theirs_db`, hasPasswords: true, code: 0, deleted: included },
  { volumes: '', code: 0 },
])('down --volumes without files or containers goes by the label, but spares an evident namesake: %j', async (row) => {
  const { volumes, hasPasswords, code, deleted } = row;
  mkdirSync(join(folder, 'state/paws-top/theirs'), { recursive: true });
  if (hasPasswords) writeFileSync(join(folder, 'state/paws-top/theirs/secrets.env'), 'A=b');
  const answers = { 'docker volume ls': volumes };
  const fake = fakeDocker([], [], answers);
  if (row.remembered)
    await saveLastStart(base(fake).env, 'theirs', {
      files: { path: join(folder, 'deleted.yaml'), overrides: [], folder, envFiles: null },
      profiles: [],
      profilesOff: [],
      services: [
        {
          name: 'db',
          scale: 1,
          declaredScale: 1,
          createdAt: 1,
          shellVariables: [],
          volumes: row.remembered,
          exit: null,
        },
      ],
    });
  writeFileSync(join(folder, 'state/paws-top/theirs/secrets.env.engines'), (await fake.engine.connect()).machine.name);
  const run: RunSubprocess = (argv, options) => {
    const left = answers['docker volume ls'].split(' ').filter((volume) => !argv.includes(volume));
    if (argv.includes('rm')) answers['docker volume ls'] = left.join(' ');
    return fake.run(argv, options);
  };
  const result = downWith({ ...fake, run }, { composeFile: null, volumes: true });
  expect(await result.catch((error: StackError) => error.code)).toBe(code);
  const removals = fake.changed().filter((line) => line.startsWith('docker volume rm'));
  expect(
    removals
      .join(' ')
      .match(/theirs_\w+/g)
      ?.join(' '),
  ).toBe(deleted);
  expect(existsSync(join(folder, 'state/paws-top/theirs/secrets.env'))).toBe(false);
});

test('down --volumes by name deletes nothing while the file is broken', async () => {
  writeFileSync(join(folder, 'compose.yaml'), 'services: [\nvolumes:\n  db:\n  shared:\n');
  const mounts = ['theirs_db', 'theirs_shared'].map((name) => ({ type: 'volume', name, destination: `/${name}` }));
  const fake = fakeDocker([{ ...member('db'), mounts }], [], {
    'docker volume ls': 'theirs_db\ntheirs_shared',
    'docker volume inspect': 'db theirs_db\nshared theirs_shared',
  });
  const run: RunSubprocess = async (argv, options) =>
    argv.includes('config') ? { exitCode: 15, stdout: '', stderr: 'invalid' } : fake.run(argv, options);
  const result = downWith({ ...fake, run }, { composeFile: null, volumes: true });
  expect(await result.catch(() => 1)).toBe(1);
  expect(fake.changed()).toEqual([]);
});

test('the table of a take-down names services', () => {
  const orphan = member('old');
  expect(tabulateContainers([member('db'), orphan], [orphan]).rows).toMatchObject([
    { service: 'db', reason: 'as requested' },
    { service: 'old', reason: 'no longer in the files' },
  ]);
});

test('down fails if a container remains', async () => {
  expect(await downWith(fakeDocker([member('db')], [], { 'docker ps': 'id', stuck: '' }))).toBe(1);
  expect(stderr).toMatch(/remove theirs-db-1/);
});

test('down with no containers reports that and succeeds', async () => {
  const fake = fakeDocker([], [], { 'docker volume ls': 'v' });
  expect(await downWith(fake)).toBe(0);
  expect(fake.changed()).toEqual([]);
  expect(stderr).toMatch(/^project: theirs\nnothing .*"theirs"; kept 1 volume\n$/);
});

test('the secrets file is deleted only together with the volumes', async () => {
  const secrets = join(folder, 'state/paws-top/theirs/secrets.env');
  mkdirSync(join(secrets, '..'), { recursive: true });
  writeFileSync(secrets, 'A=b');
  const remaining = async (volumes: boolean, fake = fakeDocker([]), local = true) => {
    await downWith(fake, { volumes, connect: async () => ({ ...(await fake.engine.connect()), local }) });
    return (await import('node:fs')).existsSync(secrets);
  };
  expect(await remaining(false)).toBe(true);
  expect(await remaining(true, fakeDocker([], [], { 'docker volume ls': 1 }))).toBe(true); // volumes may still exist
  expect(stderr).toContain('volume ls --quiet failed: it went wrong');
  expect(await remaining(true, fakeDocker([]), false)).toBe(true); // a remote engine's volumes were not created with these secrets
  expect(await remaining(true)).toBe(false);
});

test('each service state has a short label and a tone', () => {
  const rowOf = (state?: State) => listServiceRows('db', state === undefined ? [] : [member('db', state)])[0];
  expect(rowOf()).toMatchObject({ state: 'missing', tone: 'bad' });
  expect(rowOf({ state: 'exited', exitCode: 137 })).toMatchObject({ state: 'exited (137)', tone: 'bad' });
  expect(rowOf({ state: 'restarting' })).toMatchObject({ state: 'restarting', tone: 'busy' });
  expect(rowOf({ health: 'none' })).toMatchObject({ state: 'running', tone: 'good' });
  expect(rowOf({ health: 'starting' })).toMatchObject({ state: 'starting', tone: 'busy' });
});

test('Sentinels are removed before Redis, Redis before Patroni, and etcd last', () => {
  const services = ['etcd9', 'patroni9', 'redis9', 'sentinel9', 'app9'];
  const stack = parseComposeFile(`services: {${services.map((name) => `${name}: {}`).join(', ')}}`, {});
  const containers = services.map((name) => ({
    ...member(name),
    ...labelled({ 'paws-top.system': name.replace('9', '') }),
  }));
  if (stack === null) throw new Error('invalid compose file in the test');
  const order = listDepartures({ name: 'theirs', file: stack }, [], containers).map(({ service }) => service);
  expect(order).toEqual(['app9', 'sentinel9', 'redis9', 'patroni9', 'etcd9']);
});

function awaiting(list: Platform['list'], timeoutMs?: number, log = ''): Promise<void> {
  const output = {
    write: (text: string) => {
      stderr += text;
    },
  };
  return waitForHealthyServices({
    platform: { list, logs: logsOf(log) },
    timeoutMs,
    project: { name: 'theirs' },
    services: servicesInProfile(file, 'small'),
    progress: createProgressReporter({ output, env: {}, color: false }),
    intervalMs: 1,
  });
}

test('health is polled until all containers are healthy', async () => {
  const engine = fakeEngine([member('db', { health: 'starting' })]);
  const connected = await engine.connect();
  const waiting = awaiting(async () => {
    const listed = await connected.list();
    if (engine.calls.list === 2) engine.put(member('db'));
    return listed;
  });
  await waiting;
  expect(engine.calls.list).toBe(3);
  expect(stderr).toMatch(/^db: starting\ndb: healthy\nhealth: 1 of 1 healthy/);
});

test('an unhealthy container is reported with its last log lines, without passwords or escape sequences', async () => {
  const log = '\x1b[31mFATAL postgres://app:staple@db/app\x1b[0m\n';
  const waiting = awaiting(async () => [member('db', { health: 'unhealthy' })], 0, log);
  await expect(waiting).rejects.toThrow(/\n {2}db: unhealthy\n {4}FATAL postgres:\/\/app:\*\*\*@db\/app$/);
});

test('an engine timeout is retried until the overall timeout expires', async () => {
  const missed = new StackError('timeout', 'the engine has not answered');
  const answers = [missed, [member('db')]];
  const list = async () => {
    const answer = answers.shift() ?? missed;
    if (answer instanceof StackError) throw answer;
    return answer;
  };
  await awaiting(list);
  await expect(awaiting(list, 5)).rejects.toBe(missed);
});
