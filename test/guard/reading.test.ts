/** How the guard combines the platform's and a system's answers about a container's storage. */
import { afterEach, expect, test, vi } from 'vitest';
import { StackError } from '../../source/base/errors.ts';
import { readStackStorage } from '../../source/guard/storage.ts';
import type { MemberAccess } from '../../source/model/access.ts';
import type { ContainerDetails } from '../../source/platform/container.ts';
import type { Platform } from '../../source/platform/platform.ts';
import type { DataLocation, DataSetup } from '../../source/systems/contract/data-rules.ts';
import { etcdDataRules } from '../../source/systems/etcd/data.ts';
import { redisDataRules } from '../../source/systems/redis/data.ts';
import { containerWith } from '../platform/containers.ts';

afterEach(() => void vi.restoreAllMocks());

const refuse = () => Promise.reject(new StackError('rejected', 'refused'));
const accessOf = (system: string, container: string, name = container) =>
  ({ member: { system, name, container } }) as MemberAccess;
const toPlatform = (parts: object) => parts as Platform;

type Situation = {
  readonly details?: Parameters<typeof containerWith>[0];
  readonly platform?: object;
  readonly access?: readonly MemberAccess[];
  /** Null if the system fails to tell. */
  readonly location?: DataLocation | null;
  readonly setup?: Partial<DataSetup>;
};

/** By default, a Redis named `db` keeps its data in /data, and nothing else is known. */
async function read({ details, platform = {}, access = [], location = { directories: ['/data'] }, setup }: Situation) {
  for (const rules of [redisDataRules, etcdDataRules]) {
    vi.spyOn(rules, 'locate').mockImplementation(async () => location ?? refuse());
    vi.spyOn(rules, 'readSetup').mockResolvedValue(
      setup ? { directory: '/data', source: '/a.conf', isCertain: true, ...setup } : null,
    );
  }
  vi.spyOn(redisDataRules, 'isEmpty').mockImplementation(async ({ member }) => member.name === 'empty' || refuse());
  vi.spyOn(redisDataRules, 'askSetup').mockResolvedValue(null);
  vi.spyOn(redisDataRules, 'findFiles').mockResolvedValue(null);
  const container = { id: crypto.randomUUID(), name: 'db', ...details?.container };
  const storage = await readStackStorage(
    toPlatform(platform),
    [containerWith({ argv: ['redis-server'], ...details, container })],
    access,
  );
  return storage.db;
}

const withAreas = (lostOn: string[], more: object = {}) => ({
  storage: async () => ({
    areas: [{ path: '/', description: 'a disk', lostOn }],
    isRemovedOnStop: false,
    unit: 'pod',
    ...more,
  }),
});
const inState = (state: ContainerDetails['container']['state']) => ({ container: { state } });

test.each<[string, Situation, object]>([
  [
    'nothing',
    { details: { container: { id: 'c1' } } },
    { isRunning: true, isRemovedOnStop: false, unit: 'c1', hasNoVolume: false },
  ],
  ['a pause', { details: inState('paused') }, { isRunning: true }],
  ['an exit', { details: inState('exited') }, { isRunning: false }],
  ['--rm', { details: { isAutoRemoved: true } }, { isRemovedOnStop: true }],
  [
    'lasting storage',
    { platform: withAreas([], { isRemovedOnStop: true }) },
    { isRemovedOnStop: true, unit: 'pod', hasNoVolume: false },
  ],
  ['no volume', { platform: withAreas(['remove']) }, { hasNoVolume: true }],
])('a container of which %s is known', async (_, situation, expected) => {
  expect(await read(situation)).toMatchObject(expected);
});

test.each<[string, Situation, boolean]>([
  ['says so', { access: [accessOf('redis', 'db', 'empty')] }, true],
  ['does not answer', { access: [accessOf('redis', 'db')] }, false],
  ['has stopped', { access: [accessOf('redis', 'db', 'empty')], details: inState('exited') }, false],
  ['is not the one that says so', { access: [accessOf('redis', 'other', 'empty')] }, false],
  ['cannot be asked', { access: [accessOf('etcd', 'db')] }, false],
])('whether a member is empty if it %s', async (_, situation, isEmpty) => {
  expect(Object.values((await read(situation))?.data ?? {})).toMatchObject([{ isEmpty }]);
});

const app = { argv: ['app'], mounts: [{ type: 'volume', name: 'files', destination: '/data' }] };
const isAlwaysEmpty = { isFolderEmpty: async () => true };

test.each<[string, Situation, number]>([
  ['an empty, volatile folder', { details: app, platform: { ...withAreas(['remove']), ...isAlwaysEmpty } }, 0],
  ['an empty, lasting folder', { details: app, platform: { ...withAreas([]), ...isAlwaysEmpty } }, 1],
  ['a folder that cannot be read', { details: app, platform: { ...withAreas(['remove']), isFolderEmpty: refuse } }, 1],
  ['a platform that reads no folders', { details: app, platform: withAreas(['remove']) }, 1],
  ['an application that is labelled as one', { details: { ...app, labels: { 'paws-top.system': 'backend' } } }, 1],
  ['a member that only discovery has found', { details: app, access: [accessOf('redis', 'db')] }, 0],
])('the number of other stores with %s', async (_, situation, count) => {
  expect((await read(situation))?.stores).toHaveLength(count);
});

test.each([{}, { isFolderEmpty: refuse }])(
  "a host's folder counts unless it is known to be empty: %#",
  async (platform) => {
    const storage = await read({ details: { argv: ['rabbitmq-server'], hostname: 'mq' }, platform });
    expect(storage?.hostData).toMatchObject({ hostname: 'mq', isGenerated: false });
  },
);

const shell = (output: string, exitCode = 0) => ({ control: { command: async () => ({ exitCode, output }) } });
const relative = { directories: ['/a', 'b'] };

test.each<[string, Situation, string[] | undefined]>([
  ['a link', { platform: shell('/real\n') }, ['/real']],
  ['a failed shell', { platform: shell('/real\n', 1) }, ['/data']],
  ['a stopped container', { platform: shell('/real\n'), details: inState('exited') }, ['/data']],
  ['a relative path', { location: relative, details: { workingDirectory: '/srv' } }, ['/a', '/srv/b']],
  ['a relative path without a working directory', { location: relative }, undefined],
  ['a system that does not tell', { location: null }, undefined],
])('the directories with %s', async (_, situation, directories) => {
  const places = (await read(situation))?.data.redis?.places;
  expect(places).toEqual(directories?.map((directory) => ({ directory, mount: '/' })));
});

test('links are resolved as root, once for each start of a container', async () => {
  const command = vi.fn(shell('/real\n').control.command);
  const id = crypto.randomUUID();
  for (const startedAt of [1, 1, 2]) {
    const storage = await read({ platform: { control: { command } }, details: { container: { id, startedAt } } });
    expect(storage?.data.redis?.places).toMatchObject([{ directory: '/real' }]);
  }
  const expected = [id, ['sh', '-c', expect.stringContaining('pwd -P'), 'sh', '/data'], { user: '0' }];
  expect(command.mock.calls).toEqual([expected, expected]);
});

const reported = { directories: ['/data'], isReported: true };
const etcd = (state: 'running' | 'exited') => ({ argv: ['etcd'], container: { state } });
const linkToData = {
  control: {
    command: async (_: string, argv: string[]) => ({ exitCode: 0, output: argv.length > 4 ? '/data\n' : '' }),
  },
};
const missingFolder = {
  control: {
    command: async (_: string, argv: string[]) => ({ exitCode: 0, output: argv.includes('/data') ? '/data\n' : '\n' }),
  },
};
const lost = { outcome: 'lost', keepsFiles: false };

test.each<[string, Situation, object]>([
  ['is absent', { setup: { source: null, directory: null } }, { outcome: 'kept' }],
  ['names an empty folder of a running etcd', { setup: {}, details: etcd('running'), platform: isAlwaysEmpty }, lost],
  [
    'names one of a stopped etcd',
    { setup: {}, details: etcd('exited'), platform: isAlwaysEmpty },
    { outcome: 'unknown' },
  ],
  [
    'names a folder that cannot be read',
    { setup: {}, details: etcd('running'), platform: { isFolderEmpty: refuse } },
    { outcome: 'unknown' },
  ],
  ['names a folder on a platform that reads none', { setup: {}, details: etcd('running') }, { outcome: 'kept' }],
  ['names a missing folder', { setup: { directory: '/new' }, location: reported, platform: missingFolder }, lost],
  ['names a relative folder', { setup: { directory: 'new' }, location: reported }, { outcome: 'unknown' }],
  [
    'names the folder in use from the root',
    { setup: { directory: 'data' }, location: reported, details: etcd('running'), access: [accessOf('etcd', 'db')] },
    { outcome: 'kept' },
  ],
  [
    'names a link to the folder in use',
    { setup: { directory: '/link' }, location: reported, details: etcd('running'), platform: linkToData },
    { outcome: 'kept' },
  ],
  [
    'is compared with an unknown folder',
    { setup: {}, location: { directories: null, isReported: true }, details: etcd('running') },
    { outcome: 'kept' },
  ],
])('the next start, if the configuration file %s', async (_, situation, nextStart) => {
  expect(Object.values((await read(situation))?.data ?? {})).toMatchObject([{ nextStart }]);
});

test('a member without a container is included only if commands can affect it', async () => {
  vi.spyOn(redisDataRules, 'ask').mockImplementation(async ({ member }) =>
    member.name === 'cache' ? { directories: null, saves: 'never' } : refuse(),
  );
  const listed = [
    accessOf('redis', '', 'cache'),
    accessOf('redis', '', 'silent'),
    accessOf('etcd', '', 'store'),
    accessOf('haproxy', '', 'proxy'),
  ];
  const access = [...listed, accessOf('redis', 'gone')];
  expect(await readStackStorage(toPlatform({ membersFile: {} }), [], access)).toEqual({});

  const storage = await readStackStorage(toPlatform({ membersFile: { faults: {} } }), [], access);
  const outcomes = Object.values(storage).map(({ data }) =>
    Object.values(data).map(({ fates }) => fates.remove.outcome),
  );
  expect(outcomes).toEqual([['lost'], ['unknown'], ['kept'], []]);
  expect(storage['redis silent']).toMatchObject({
    name: 'silent',
    isRunning: true,
    isRemovedOnStop: false,
    data: { redis: { isCache: false, isSavedPeriodically: false } },
  });
});
