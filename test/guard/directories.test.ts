import { expect, test } from 'vitest';
import {
  findDataDirectory,
  findHostDirectory,
  findSystemRules,
  isCustomaryDataPath,
  listStoreDirectories,
  listVolumeDirectories,
  needsOwnDirectory,
  readDataSetup,
} from '../../source/guard/directories.ts';
import { mayLoseDataLater } from '../../source/guard/later-loss.ts';
import { toMemberData } from '../../source/guard/storage.ts';
import type { ContainerData } from '../../source/model/guard.ts';
import type { ContainerDetails } from '../../source/platform/container.ts';
import { containerWith } from '../platform/containers.ts';

type Variables = Record<string, string>;
type Mount = NonNullable<ContainerDetails['mounts']>[number];

function start(command: string, env: Variables = {}, image = 'own', mounts?: Mount[]): ContainerDetails {
  const argv = command.split(' ').filter(Boolean);
  return containerWith({ argv, env, hostname: 'mq.shop.local', container: { image }, ...(mounts && { mounts }) });
}

const stores = [
  ['mysqld', 'mysql', '/var/lib/mysql'],
  ['mysqld_safe', 'percona-server', '/var/lib/mysql'],
  ['mongod', 'mongo', '/data/db'],
  ['mongod', 'mongodb', '/data/db'],
  ['mongod', 'mongodb-community-server', '/data/db'],
  ['rabbitmq-server', 'rabbitmq', '/var/lib/rabbitmq/mnesia'],
  ['eswrapper', 'elasticsearch', '/usr/share/elasticsearch/data'],
  ['opensearch', 'opensearch', '/usr/share/opensearch/data'],
  ['sqlservr', 'mssql-server', '/var/opt/mssql/data'],
] as const;

test.each(stores)('the program %s and the image %s keep their data in %s', (program, image, directory) => {
  expect(findDataDirectory(start(program))).toBe(directory);
  expect(findDataDirectory(start('', {}, `example/${image}:1.2`))).toBe(directory);
});

test.each([...stores, ['minio', 'minio', ''] as const])(
  'only the whole names %s and %s are those of a server',
  (program, image) => {
    const isServer = (command: string, name: string): boolean => needsOwnDirectory(start(command, {}, name));
    expect([isServer(program, 'own'), isServer('', image)]).toEqual([true, true]);
    expect([isServer(`x${program}`, 'own'), isServer(`${program}x`, 'own'), isServer('', `x${image}`)]).toEqual([
      false,
      false,
      false,
    ]);
    expect(isServer('', `${image}x`)).toBe(program === 'sqlservr');
  },
);

test.each<[string, Variables, string | null]>([
  ['mysqld --datadir=/a', {}, '/a'],
  ['mysqld --datadir=a', {}, '/a'],
  ['mongod --dbpath /a', {}, '/a'],
  ['rabbitmq-server', { RABBITMQ_MNESIA_DIR: '/a', RABBITMQ_MNESIA_BASE: '/b' }, '/a'],
  ['rabbitmq-server', { RABBITMQ_MNESIA_BASE: '/b' }, '/b'],
  ['elasticsearch', { 'path.data': '/a' }, '/a'],
  ['opensearch', { 'path.data': '/a' }, '/a'],
  ['sqlservr', { MSSQL_DATA_DIR: '/a' }, '/a'],
  ['/bin/minio server /a', {}, '/a'],
  ['minio server ./a', {}, '/a'],
  ['minio server certs/a -S /b -C /c --config /d --certs-dir /e /a', {}, '/a'],
  ['minio server --no-Such /a', {}, '/a'],
  ['minio server --config-less /a', {}, '/a'],
  ['minio gateway /a', {}, null],
  ['minio server', { MINIO_ARGS: '/a' }, '/a'],
  ['minio server', { MINIO_ENDPOINTS: '/a' }, '/a'],
  ['minio server', { MINIO_VOLUMES: 'http://ann:hush@minio/a' }, null],
  ['app --dir relative', { DATA_DIR: '/a' }, '/a'],
  ['app', { DB_PATH: '/b', APP_DATADIR: '/a' }, '/a'],
  ['app', { KAFKA_LOG_DIRS: '/a' }, '/a'],
  ['app', { KAFKA_CFG_LOG_DIRS: '/a' }, '/a'],
  ['app', { METADATA_DIR: '/a', DATA_DIR_MODE: '/b', MY_KAFKA_LOG_DIRS: '/c', KAFKA_LOG_DIRS_OLD: '/d' }, null],
])('the directory of "%s" with %j', (command, env, directory) => {
  expect(findDataDirectory(start(command, env))).toBe(directory);
});

test.each(['data-dir', 'datadir', 'data-path', 'dbpath', 'db-path', 'store_dir', 'storage.tsdb.path', 'dir'])(
  'an unknown program names its directory with --%s',
  (option) => expect(findDataDirectory(start(`app --${option}=/a`))).toBe('/a'),
);

test.each<[string, Variables, string | null]>([
  ['rabbitmq-server', {}, 'rabbit@mq'],
  ['rabbitmq-server', { RABBITMQ_NODENAME: 'hare' }, 'hare@mq'],
  ['rabbitmq-server', { RABBITMQ_USE_LONGNAME: 'true' }, 'rabbit@mq.shop.local'],
  ['rabbitmq-server', { RABBITMQ_MNESIA_DIR: '/a' }, null],
  ['rabbitmq-server', { RABBITMQ_MNESIA_BASE: '' }, null],
  ['mysqld', {}, null],
])('the folder that %s with %j names after its host', (command, env, folder) => {
  expect(findHostDirectory(start(command, env))).toBe(folder && `/var/lib/rabbitmq/mnesia/${folder}`);
});

test.each([
  ['redis-server', true],
  ['docker-entrypoint.sh', true],
  ['server', true],
  ['--skip-log-bin', true],
  ['mysqldump', false],
  ['server-backup', false],
])("whether %s in a server's image needs its directory for itself", (command, expected) => {
  expect(needsOwnDirectory(start(command, {}, 'mysql'))).toBe(expected);
});

test('an application has no rules for its data', () => {
  expect(findSystemRules(start('app'))).toBeUndefined();
});

test('a path is customary for data unless it is a file, or can be made again', () => {
  const customary = [
    '/var/lib/a',
    '/app/data',
    '/app/db',
    '/app/db/a',
    '/data/tmpl',
    '/data/var/lib/apt',
    '/data/.hidden',
    '/data/v1.2/a',
    '/data/.env/a',
  ];
  const reproducible = ['venv', '.venv', 'cache', '.cache', 'log', 'logs', 'tmp/a'].map((name) => `/data/${name}`);
  const others = ['/app', '/app/var/lib/a', '/app/dbx', '/var/lib/apt', '/data/a.json', '/data/.env', ...reproducible];
  expect([...customary, ...others].filter(isCustomaryDataPath)).toEqual(customary);
});

const mount = (type: string, destination: string, more: Partial<Mount> = {}): Mount => ({
  type,
  destination,
  name: null,
  ...more,
});
const declares = { DATA_DIR: '/srv/files' };

test.each<[string, ContainerDetails, string[]]>([
  ['no mounts', start('app'), []],
  [
    'customary mounts',
    start('app', {}, 'own', [
      mount('bind', '/data'),
      mount('bind', '/app'),
      mount('tmpfs', '/db'),
      mount('bind', '/storage', { isReadOnly: true }),
    ]),
    ['/data'],
  ],
  [
    'a declared directory in a volume',
    start('app', declares, 'own', [mount('volume', '/srv'), mount('bind', '/data')]),
    ['/srv/files', '/data'],
  ],
  [
    'one in its source code',
    start('app', declares, 'own', [mount('bind', '/srv'), mount('volume', '/data')]),
    ['/data'],
  ],
  [
    'one in a customary folder',
    start('app', { DATA_DIR: '/data/a' }, 'own', [mount('bind', '/data')]),
    ['/data/a', '/data'],
  ],
  ['a known server without mounts', start('mongod'), ['/data/db']],
])('the directories of a program with %s', (_, details, expected) => {
  expect(listStoreDirectories(details)).toEqual(expected);
});

test('a volume may hold data, unless it is read-only, reproducible, or hides a part of a bind mount', () => {
  const anonymous = { name: 'a'.repeat(64) };
  const mounts = [
    mount('bind', '/app'),
    mount('bind', '/etc/app'),
    mount('volume', '/app/build', anonymous),
    mount('volume', '/app/uploads', { name: 'uploads' }),
    mount('volume', '/files', anonymous),
    mount('volume', '/seed', { name: 'seed', isReadOnly: true }),
    mount('volume', '/srv/node_modules', { name: 'modules' }),
  ];
  expect(listVolumeDirectories(start('app', {}, 'own', mounts))).toEqual(['/app/uploads', '/files']);
  expect(listVolumeDirectories(start('app'))).toEqual([]);
});

test("a server's setup has an absolute directory, and the included stack has none", async () => {
  const read = async () => null;
  const redis = start('redis-server --dir files');
  expect(await readDataSetup(redis, read)).toMatchObject({ directory: '/files' });
  expect(await readDataSetup({ ...redis, workingDirectory: '/srv' }, read)).toMatchObject({ directory: '/srv/files' });
  expect(await readDataSetup({ ...redis, origin: { ...redis.origin, isShipped: true } }, read)).toBeNull();
  expect(await readDataSetup(start('app'), read)).toBeNull();
});

test("before an image is pulled, a command that has only options is taken for the server's", async () => {
  const read = async () => null;
  const setup = await readDataSetup(start('--dir /files'), read, start('redis-server'));
  expect(setup).toMatchObject({ directory: '/files' });
});

const onVolume = toMemberData({ directories: ['/data'] }, { areas: [], isRemovedOnStop: false, unit: '' });
const inMemory = toMemberData({ directories: ['/data'], saves: 'never' }, null);

test.each<[string, ContainerData['data'] | undefined, boolean, boolean]>([
  ['mongod', undefined, false, true],
  ['app', undefined, false, false],
  ['app', { redis: onVolume }, false, false],
  ['app', { redis: onVolume }, true, true],
  ['app', { postgres: onVolume, redis: inMemory }, false, true],
  ['mongod', {}, true, true],
  ['app', {}, true, false],
])('whether a later restart may lose the data of %s: %#', (command, data, followsEdit, expected) => {
  const storage = data && { name: 'db', isRunning: true, isRemovedOnStop: false, unit: 'db', data };
  expect(mayLoseDataLater(start(command), storage, { disruption: 'restart', followsEdit })).toBe(expected);
});
