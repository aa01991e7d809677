import { describe, expect, test } from 'vitest';
import { type ConsoleDependencies, createConsoleFinder } from '../../source/actions/consoles.ts';
import type { ErrorCode } from '../../source/base/errors.ts';
import type { SystemName } from '../../source/base/topology.ts';
import type { MemberAccess } from '../../source/model/access.ts';
import type { ContainerDetails } from '../../source/platform/container.ts';
import type { CleanupUndo } from '../../source/platform/faults/undo-steps.ts';
import type { ConsoleKind } from '../../source/systems/contract/actions/console-types.ts';
import type { ActionTarget } from '../../source/systems/contract/actions/types.ts';
import { containerWith } from '../platform/containers.ts';
import { errorWith } from '../platform/error-with.ts';

const redis: ActionTarget = { name: 'redis1', system: 'redis', member: 'redis1', container: 'paws-redis1-1' };

type Scenario = {
  readonly container?: Partial<ContainerDetails['container']>;
  readonly system?: SystemName | null;
  /** The programs installed in the image. */
  readonly programs?: readonly string[];
  /** The exit code of `docker --version`. */
  readonly cli?: number;
  /** The console's exit code (`ends`) and the container's state afterwards (`after`). */
  readonly ends?: number;
  readonly after?: Partial<ContainerDetails['container']> | null;
};

function setUp({
  container,
  system = 'redis',
  programs = ['sh', 'bash', 'redis-cli'],
  cli = 0,
  ends = 0,
  after = {},
}: Scenario = {}) {
  const details = containerWith({ container: { id: 'id1', name: 'paws-redis1-1', ...container } });
  const access: MemberAccess[] =
    system === null
      ? []
      : [
          {
            member: { name: 'redis1', system, container: 'paws-redis1-1', aliases: [] },
            endpoint: null,
            credentials: { username: null, password: 's3cret' },
            postgres: null,
            tls: false,
          },
        ];
  const ran: { argv: readonly string[]; env: Readonly<Record<string, string>> }[] = [];
  const cleanups: CleanupUndo[] = [];
  const dependencies: ConsoleDependencies = {
    registerCleanup: async (undo) => ({ start: () => void cleanups.push(undo), cancel: async () => {} }),
    env: {},
    platform: {
      inspect: async () => (after === null ? null : { ...details, container: { ...details.container, ...after } }),
      control: {
        command: async (_id, argv) => {
          if (!programs.includes(argv[0] ?? '')) return { exitCode: 126, output: 'executable file not found in $PATH' };
          return { exitCode: 0, output: programs.join('\n') };
        },
      },
    },
    discover: async () => ({ access, containers: container?.name === 'another' ? [] : [details] }),
    toolsFor: () => ({
      cli: async () => ({ exitCode: cli, stdout: '', stderr: '' }),
      interactive: async (argv, { env }) => {
        ran.push({ argv, env });
        return { exitCode: ends };
      },
    }),
  };
  const consoles = createConsoleFinder(async () => dependencies);
  const opened = async (kind: ConsoleKind, subject: ActionTarget = redis) => {
    const found = await consoles.find(kind, subject);
    return { found, end: await found.run(new AbortController().signal) };
  };
  return { consoles, opened, ran, cleanups, dependencies };
}

describe('the best available shell is chosen', () => {
  test.each([
    [['sh', 'bash', 'ash'], ['bash']],
    [['sh', 'ash'], ['ash']],
    [['sh'], ['sh']],
    [['busybox'], ['busybox', 'sh']],
    [['bash'], ['bash']],
  ])('%j: %j', async (programs, shell) => {
    const { opened, ran } = setUp({ programs });
    const { found } = await opened('shell');
    expect(ran[0]?.argv.slice(3, 4 + shell.length)).toEqual(['paws-redis1-1', ...shell]);
    expect(ran[0]?.argv.slice(-shell.length)).toEqual(shell);
    expect(found).toMatchObject({ title: `${shell.join(' ')} on redis1`, exitHint: 'exit or Ctrl+D' });
  });

  test('an image without a shell is reported', async () => {
    await expect(setUp({ programs: [] }).opened('shell')).rejects.toThrow(
      errorWith('precondition.no-shell', /redis1.*example\/image/),
    );
  });
});

test('the system’s client opens even without a shell, and its password is not in any argument', async () => {
  for (const programs of [['sh', 'redis-cli'], ['valkey-cli']]) {
    const { opened, ran } = setUp({ programs });
    const { found } = await opened('client');
    expect(found.title).toBe(`${programs.at(-1)} on redis1`);
    expect(ran[0]?.argv.join(' ')).not.toContain('s3cret');
    expect(ran[0]?.env).toEqual({ REDISCLI_AUTH: 's3cret' });
  }
});

test('the cluster console is patronictl if it is installed, and otherwise the database client', async () => {
  const patroni: ActionTarget = { ...redis, system: 'patroni' };
  const both = setUp({ system: 'patroni', programs: ['sh', 'psql', 'patronictl'] });
  expect((await both.opened('cluster', patroni)).found.title).toBe('patronictl on redis1');
  expect((await both.opened('client', patroni)).found.title).toBe('psql on redis1');
  const psql = setUp({ system: 'patroni', programs: ['sh', 'psql'] });
  expect((await psql.opened('cluster', patroni)).found.title).toBe('psql on redis1');
  expect((await setUp().opened('cluster')).found.title).toBe('redis-cli on redis1');
});

describe('a console that cannot open reports why and what to do', () => {
  const cluster: ActionTarget = { ...redis, name: 'redis', container: null };
  test.each<[string, Scenario, ConsoleKind, ActionTarget, ErrorCode, RegExp]>([
    ['a cluster', {}, 'shell', cluster, 'precondition.no-container', /^redis /],
    ['stopped', { container: { state: 'exited' } }, 'shell', redis, 'not-running.console', /redis1.*stopped.* S /],
    ['paused', { container: { state: 'paused' } }, 'client', redis, 'not-running.console', /redis1.*paused.* S /],
    ['missing', { container: { name: 'another' } }, 'shell', redis, 'not-running.console', /redis1.* S /],
    ['no database', { system: null }, 'client', redis, 'precondition.not-a-database', /redis1.* e /],
    ['no client', { programs: ['sh'] }, 'client', redis, 'precondition.no-client', /redis1.*redis-cli.* o /],
    ['no docker', { cli: 127 }, 'shell', redis, 'precondition.no-cli', /docker.*podman/],
  ])('%s', async (_name, given, kind, subject, code, values) => {
    const { opened, ran } = setUp(given);
    await expect(opened(kind, subject)).rejects.toThrow(errorWith(code, values));
    expect(ran).toEqual([]);
  });
});

describe('the exit of a console is reported', () => {
  test.each<[string, Scenario, ConsoleKind, boolean]>([
    ['a normal exit', { ends: 0 }, 'client', false],
    ['the client failed', { ends: 2 }, 'client', true],
    ['the shell failed immediately', { ends: 1 }, 'shell', true],
    ['its container was killed', { ends: 137, after: { state: 'exited', exitCode: 137 } }, 'shell', false],
    ['its container stopped', { ends: 1, after: { state: 'exited', exitCode: 0 } }, 'client', false],
    ['its container was restarted', { ends: 137, after: { startedAt: 2_000 } }, 'shell', false],
    ['its container was removed', { ends: 137, after: null }, 'shell', false],
  ])('%s', async (_name, given, kind, unread) => {
    const { end } = await setUp(given).opened(kind);
    expect(end.hasUnreadOutput).toBe(unread);
    expect(end.message).toMatchSnapshot();
  });

  test('a table that has not been read yet stays on screen', async () => {
    const etcd: ActionTarget = { ...redis, system: 'etcd' };
    const { end } = await setUp({ system: 'etcd', programs: ['etcdctl'] }).opened('client', etcd);
    expect(end).toEqual({ message: null, hasUnreadOutput: true });
  });

  test('no message is shown when the console is aborted', async () => {
    const found = await setUp({ ends: 143 }).consoles.find('client', redis);
    expect(await found.run(AbortSignal.abort())).toEqual({ message: null, hasUnreadOutput: false });
  });
});

test.each([
  { state: 'exited', restarts: 0, uptimeMs: 0, isOneOff: true },
  { state: 'restarting', restarts: 5, uptimeMs: 0, isOneOff: true },
  { state: 'running', restarts: 5, uptimeMs: 0, isOneOff: true },
  { state: 'running', restarts: 5, uptimeMs: 60_000, isOneOff: false },
  { state: 'running', restarts: 0, uptimeMs: 0, isOneOff: false },
] as const)(
  'a service that is $state, $uptimeMs ms after $restarts restarts, gets a one-off shell: $isOneOff',
  async (row) => {
    const { state, restarts, uptimeMs, isOneOff } = row;
    const details = containerWith({
      container: { name: 'paws-redis1-1', state, restarts, startedAt: Date.now() - uptimeMs },
    });
    const discover = async () => ({ access: [], containers: [{ ...details, origin: { folder: '/shop' } }] });
    const oneOff = { title: 'one-off', exitHint: '', run: async () => ({ message: null, hasUnreadOutput: false }) };
    const finder = createConsoleFinder(
      async () => ({ ...setUp().dependencies, discover }),
      async () => oneOff,
    );
    expect((await finder.find('shell', redis)).title).toBe(isOneOff ? 'one-off' : 'bash on redis1');
  },
);

test.each<[ConsoleKind, string[], object[]]>([
  ['client', ['sh', 'redis-cli'], [{ op: 'end-console', container: 'id1', mayFinish: false, adoptsOrphans: false }]],
  ['shell', ['sh', 'zsh', 'env'], [{ shell: ['sh'], adoptsOrphans: true }]],
  [{ name: 'migrate', service: 'redis1', run: 'true' }, ['sh'], [{ mayFinish: true }]],
  ['client', ['redis-cli'], []],
])('the console %j in an image with %j is followed by its cleanup', async (kind, programs, expected) => {
  const { opened, cleanups } = setUp({ programs });
  await opened(kind);
  expect(cleanups).toMatchObject(expected);
});
