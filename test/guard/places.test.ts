/** The guard follows data to where it is, whichever server keeps it. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import { StackError } from '../../source/base/errors.ts';
import { describeReplacement } from '../../source/changes/compose/next-container.ts';
import { checkPlannedStart } from '../../source/changes/compose/planned-start.ts';
import { findDataInUse } from '../../source/changes/compose/shared-data.ts';
import { describeRefusal, guardChanges } from '../../source/guard/guard.ts';
import { readStackStorage, toMemberData } from '../../source/guard/storage.ts';
import type { MemberAccess } from '../../source/model/access.ts';
import type { ContainerChange } from '../../source/model/guard.ts';
import type { ResolvedLaunchService } from '../../source/platform/compose/project/compare.ts';
import type { ContainerDetails } from '../../source/platform/container.ts';
import { toContainerDetails } from '../../source/platform/docker/details.ts';
import { describeEngineStorage } from '../../source/platform/docker/storage.ts';
import type { FileInspector } from '../../source/platform/files.ts';
import type { Platform } from '../../source/platform/platform.ts';
import { patroniDataRules } from '../../source/systems/patroni/data.ts';
import { postgresDataRules } from '../../source/systems/postgres/data.ts';
import { redisDataRules } from '../../source/systems/redis/data.ts';
import * as sessions from '../../source/systems/redis/probes/session.ts';
import { parseComposeFile } from '../helpers/compose-file.ts';

/**
 * `mount` is `SOURCE:TARGET[:SUBPATH]`, and has no source for an anonymous volume. `env` comes from the image, and
 * `files` are mounted at /conf.
 */
type Server = {
  command: string;
  /** One more argument, which may have spaces. */
  script?: string;
  isBuilt?: true;
  /** By default, the engine generates it. */
  hostname?: string;
  isStopped?: true;
  /** What a running Redis answers to CONFIG GET. */
  reports?: Record<string, string>;
  image?: string;
  env?: Record<string, string>;
  mount?: string;
  isPulled?: false;
  files?: Record<string, string>;
};

const root = mkdtempSync(join(tmpdir(), 'paws-top-places-'));
afterAll(() => rmSync(root, { recursive: true }));
afterEach(() => void vi.restoreAllMocks());

const toArgv = ({ command, script }: Server): string[] => command.split(' ').concat(script ?? []);

function mountFiles(files: Record<string, string>) {
  const source = mkdtempSync(join(root, 'conf-'));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(source, name), text);
  return { type: 'bind', source, target: '/conf', volume: { subpath: '' } };
}

function listVolumes({ mount, files }: Server) {
  if (!mount) return [];
  const [source = '', target = '', subpath = ''] = mount.split(':');
  return [
    { type: source.startsWith('/') ? 'bind' : 'volume', source, target, volume: { subpath } },
    ...(files ? [mountFiles(files)] : []),
  ];
}

function inspect(server: Server): ContainerDetails {
  const volumes = listVolumes(server);
  // The fake engine finds the container's files by its id.
  const id = volumes.find(({ target }) => target === '/conf')?.source ?? root;
  return toContainerDetails({
    Id: id,
    Name: 'old',
    Args: toArgv(server),
    State: { Status: server.isStopped ? 'exited' : 'running' },
    Config: {
      Image: server.image ?? 'own',
      WorkingDir: '/data',
      Hostname: server.hostname ?? id.slice(0, 12),
      Env: Object.entries(server.env ?? {}).map((pair) => pair.join('=')),
    },
    Mounts: volumes.map(({ type, source, target }) => ({
      Type: type,
      Destination: target,
      Source: source,
      Name: source || 'a'.repeat(64),
    })),
    HostConfig: {
      Mounts: volumes.map(({ target, volume }) => ({ Target: target, VolumeOptions: { Subpath: volume.subpath } })),
    },
  });
}

function define(server: Server): ResolvedLaunchService {
  const { image = 'own', env = {}, isPulled = true } = server;
  return {
    declared: parseComposeFile('services: { next: {} }', {})?.services[0],
    resolved: {
      image,
      hostname: server.hostname,
      command: toArgv(server),
      build: server.isBuilt && {},
      volumes: listVolumes(server),
    },
    config: { services: {} },
    imageName: image,
    image: isPulled ? { id: 'image', env, volumes: [], entrypoint: [], workingDirectory: '/data' } : null,
    containers: [],
    project: { name: 'shop' },
  } as unknown as ResolvedLaunchService;
}

/** The content of each file in /data. A later one is newer, and one that ends with … is too long to read. */
type Stored = Record<string, string>;
const snapshotOf = (records: string): string => `REDIS0012\xfe\0\xfb\x01\0${records}\xffchecksum`;
const withKey = { 'dump.rdb': snapshotOf('\0\x01a\x01b') };

function inspectFiles(stored: Stored): FileInspector {
  function read(name: string) {
    const text = stored[name];
    if (text === undefined) return null;
    const modifiedAt = Object.keys(stored).indexOf(name) * 1_000;
    return { kind: 'file', head: Buffer.from(text, 'latin1'), isWhole: !text.endsWith('…'), modifiedAt };
  }
  return {
    readEntry: async (_: string, path: string) => read(path.replace(/^\/data\/(b\/)?/, '')),
    readInStorage: async (_: unknown, files: { subpath: string }[]) => files.map(({ subpath }) => read(subpath)),
  } as unknown as FileInspector;
}

const platform = {
  openFiles: async () => inspectFiles({ ...withKey, 'appendonly.aof': '' }),
  local: true,
  isFolderEmpty: async (_: string, path: string) => /[/@]new$/.test(path),
  async readFile(folder: string, path: string) {
    if (path.endsWith('entrypoint.sh')) return '# --dir stays\nexec "$@"';
    const mounted = path.replace(/^\/conf\//, `${folder}/`);
    return mounted !== path && existsSync(mounted) ? readFileSync(mounted, 'utf8') : null;
  },
  listWrittenPaths: async () => [],
  listeningPorts: async () => [],
  storage: (details: ContainerDetails) => describeEngineStorage(details, async () => false),
} as unknown as Required<Platform>;

function connect({ reports }: Server): MemberAccess[] {
  if (reports === undefined) return [];
  const settings: Record<string, string> = { dir: '/data', appendonly: 'no', save: '60 1', ...reports };
  const send = async (...commands: string[][]) => commands.map(([, , name = '']) => [name, settings[name]]);
  vi.spyOn(sessions, 'openRedisSession').mockReturnValue({ send, close() {} } as unknown as sessions.RedisSession);
  return [{ member: { system: 'redis', container: 'old' } } as MemberAccess];
}

async function ask(server: Server, change: Omit<ContainerChange, 'container'>) {
  const storage = await readStackStorage(platform, [inspect(server)], connect(server));
  return guardChanges([{ containers: [{ container: 'old', ...change }] }], null, storage);
}

async function judge(server: Server, change: Omit<ContainerChange, 'container'>): Promise<string> {
  const { dangers, warnings } = await ask(server, change);
  return (
    [...dangers.map(({ isDoubt }) => (isDoubt ? 'doubt' : 'danger')), ...warnings.map(() => 'warning')].join() || 'safe'
  );
}

const judgeEdit = async (server: Server, edit: Partial<Server>, renewsVolumes = false): Promise<string> =>
  judge(server, {
    disruption: 'recreate',
    ...(await describeReplacement(platform, define({ ...server, ...edit }), inspect(server), { renewsVolumes })),
  });

const postgres = { command: 'postgres', env: { PGDATA: '/pg/data' }, mount: 'db:/pg' };
const redis = { command: 'redis-server', mount: 'db:/data' };
const mysql = { command: 'docker-entrypoint.sh --skip-log-bin', image: 'mysql:8', mount: 'db:/var/lib/mysql' };
const rabbit = { command: 'rabbitmq-server', mount: 'mq:/var/lib/rabbitmq' };
const minio = { command: 'server --certs-dir /certs /export', image: 'minio/minio' };
const app = { command: 'node app.js', env: { DATA_DIR: '/app/fixtures' }, mount: '/shop:/app' };
const onMac = { ...postgres, mount: '/host_mnt/shop/pg:/pg' };
const inWsl = { ...postgres, mount: '/run/desktop/mnt/host/wsl/docker-desktop-bind-mounts/Ubuntu/0a1b:/pg' };

test.each<[string, string, Server, Partial<Server>]>([
  ["the image's PGDATA", 'danger', postgres, { env: { PGDATA: '/pg/18' } }],
  ['an image that is not pulled', 'safe', postgres, { isPulled: false }],
  ['-D', 'danger', postgres, { command: 'postgres -D /pg/other' }],
  ['-D for a stopped server', 'danger', { ...postgres, isStopped: true }, { command: 'postgres -D /pg/other' }],
  ['another volume for a stopped server', 'danger', { ...postgres, isStopped: true }, { mount: 'new:/pg' }],
  ['a new subpath', 'danger', postgres, { mount: 'db:/pg:b' }],
  ['another subpath', 'danger', { ...postgres, mount: 'db:/pg:a' }, { mount: 'db:/pg:b' }],
  ['the same subpath', 'safe', { ...postgres, mount: 'db:/pg:a' }, { mount: 'db:/pg:./a/' }],
  ['a directory that moves with its mount', 'safe', postgres, { env: { PGDATA: '/srv/data' }, mount: 'db:/srv' }],
  ['the same folder of a Mac', 'safe', onMac, { mount: '/shop/pg:/pg' }],
  ['another folder of a Mac', 'danger', onMac, { mount: '/shop/other:/pg' }],
  ['a folder that cannot be compared', 'danger', inWsl, { mount: '/shop/other:/pg' }],
  ['--dir', 'danger', redis, { command: 'redis-server --dir /data/new' }],
  ['the default, spelled out', 'safe', redis, { command: 'redis-server --dir /data/' }],
  ['--datadir', 'danger', mysql, { command: '--datadir=/var/lib/mysql/new' }],
  ['an unrelated option', 'safe', mysql, { command: '--port=1' }],
  ['another volume', 'danger', mysql, { mount: 'new:/var/lib/mysql' }],
  ['another drive', 'danger', { ...minio, mount: 's3:/export' }, { command: 'server /export/new' }],
  [
    'a variable that beats the drive',
    'danger',
    { ...minio, mount: 's3:/export' },
    { env: { MINIO_VOLUMES: '/export/b' } },
  ],
  ['an empty variable', 'safe', { ...minio, mount: 's3:/export' }, { env: { MINIO_VOLUMES: '' } }],
  ['another host name', 'danger', { ...rabbit, hostname: 'a' }, { hostname: 'b' }],
  ['the advised host name', 'safe', rabbit, { hostname: root.slice(0, 12) }],
  ['another host name than one without files', 'safe', { ...rabbit, hostname: 'new' }, { hostname: 'b' }],
  ['a first volume', 'danger', minio, { mount: 's3:/export' }],
  [
    "an unknown server's option",
    'danger',
    { command: 'store --data-dir /srv/a', mount: 'db:/srv' },
    { command: 'store --data-dir /srv/b' },
  ],
  [
    "an application's other volume",
    'danger',
    { command: 'node', mount: 'a:/app/uploads' },
    { mount: 'b:/app/uploads' },
  ],
  ["an application's same volume", 'safe', { command: 'node', mount: 'a:/app/uploads' }, { command: 'bun' }],
  ['new dependencies', 'safe', { command: 'node', mount: 'a:/app/node_modules' }, { mount: 'b:/app/node_modules' }],
  ["an application's folders", 'safe', app, { env: { DATA_DIR: '/app/samples' }, mount: '/other:/app' }],
])('a replacement with %s: %s', async (_, expected, server, edit) => {
  expect(await judgeEdit(server, edit)).toBe(expected);
});

test.each<[Server, string, string, string]>([
  [{ ...postgres, mount: ':/pg' }, 'safe', 'danger', 'danger'],
  [{ ...mysql, mount: ':/var/lib/mysql' }, 'safe', 'danger', 'danger'],
  [{ command: 'start.sh', mount: ':/var/lib/mysql' }, 'safe', 'danger', 'danger'],
  [{ command: 'mongod', mount: ':/data/db' }, 'safe', 'danger', 'danger'],
  [{ ...rabbit, mount: ':/var/lib/rabbitmq', hostname: 'mq' }, 'safe', 'danger', 'danger'],
  [{ ...rabbit, mount: ':/var/lib/rabbitmq' }, 'danger', 'danger,danger', 'danger'],
  [rabbit, 'danger', 'danger', 'danger'],
  [{ ...rabbit, hostname: 'mq' }, 'safe', 'safe', 'safe'],
  [{ ...rabbit, env: { RABBITMQ_NODENAME: 'rabbit@localhost' } }, 'safe', 'safe', 'safe'],
  [{ command: 'store', mount: ':/var/lib/store' }, 'safe', 'danger', 'warning'],
  [minio, 'danger', 'danger', 'danger'],
  [mysql, 'safe', 'safe', 'safe'],
  [{ command: 'n8n', mount: ':/home/node/.n8n' }, 'safe', 'danger', 'warning'],
  [{ command: 'search', mount: ':/data.ms' }, 'safe', 'danger', 'warning'],
  [{ command: 'next', mount: ':/app/.next' }, 'safe', 'safe', 'safe'],
  [{ ...app, mount: ':/data/app/node_modules' }, 'safe', 'safe', 'safe'],
])('%j when replaced: %s; with new anonymous volumes: %s; when removed: %s', async (server, ...expected) => {
  const results = [judgeEdit(server, {}), judgeEdit(server, {}, true), judge(server, { disruption: 'remove' })];
  expect(await Promise.all(results)).toEqual(expected);
});

const unusedMysql = { ...mysql, command: 'mysqld --datadir=/new', mount: 'db:/new' };

test.each<[string, Server, readonly string[] | null, string, string]>([
  ['its data', unusedMysql, ['/srv/db', '/srv/db/mysql.ibd'], 'danger', 'danger'],
  ['its data, after an edit of its file', { ...mysql, files: {} }, ['/srv/mysql/db.frm'], 'danger', 'danger'],
  ['its data, and has stopped', { ...unusedMysql, isStopped: true }, ['/mysql.ibd'], 'danger', 'danger'],
  ['no data, as after a failed start', { ...unusedMysql, isStopped: true }, ['/run/mysqld.pid'], 'safe', 'safe'],
  ['a temporary copy', { ...mysql, files: {} }, ['/tmp/copy/mysql.ibd'], 'safe', 'safe'],
  ['only to another anonymous volume', { ...unusedMysql, mount: ':/srv' }, [], 'safe', 'danger'],
  ['what the engine does not tell', unusedMysql, null, 'doubt', 'doubt'],
  ['what nothing gives a reason to ask for', mysql, null, 'safe', 'safe'],
  ['a copy, as a backup tool', { ...mysql, files: {}, command: 'xtrabackup' }, ['/copy/mysql.ibd'], 'safe', 'safe'],
])('a store that has written %s', async (_, server, written, ...expected) => {
  vi.spyOn(platform, 'listWrittenPaths').mockImplementation(
    async () => written ?? Promise.reject(new StackError('precondition.unsupported', 'not here')),
  );
  expect([await judgeEdit(server, {}), await judge(server, { disruption: 'remove' })]).toEqual(expected);
});

test.each<[Server, Partial<Server>, number]>([
  [postgres, {}, 1],
  [mysql, {}, 1],
  [redis, {}, 1],
  [onMac, { mount: '/shop/pg/data:/pg/data' }, 1],
  [{ ...postgres, mount: 'db:/pg:a' }, { mount: 'db:/pg:b' }, 0],
  [postgres, { env: { PGDATA: '/pg/second' } }, 0],
  [{ ...postgres, mount: ':/pg' }, {}, 0],
  [mysql, { command: 'docker-entrypoint.sh /backup.sh' }, 0],
  [redis, { command: 'redis-server --dbfilename second.rdb' }, 0],
  [app, {}, 0],
])('%j and a copy with %j have %d conflicts, whether they start together or not', async (first, edit, count) => {
  const second = define({ ...first, ...edit });
  expect((await findDataInUse(platform, [define(first), second], [], [])).blockers).toHaveLength(count);
  expect((await findDataInUse(platform, [second], [inspect(first)], [])).blockers).toHaveLength(count);
});

test.each([
  [postgres, 1],
  [{ ...postgres, mount: ':/pg' }, 0],
  [app, 0],
])('two replicas of %j have %d conflicts', async (server, count) => {
  const service = define(server);
  const scaled = { ...service, declared: { ...service.declared, scale: 2 } };
  expect((await findDataInUse(platform, [scaled], [], [])).blockers).toHaveLength(count);
});

test.each([onMac, inWsl])('a renamed service does not start while its old container mounts $mount', async (server) => {
  const orphans = [inspect(server)];
  const { blockers } = await findDataInUse(platform, [define({ ...server, mount: '/shop/pg:/pg' })], orphans, orphans);
  expect(blockers).toMatchObject([{ code: 'precondition.data-in-use' }]);
});

test.each([
  [false, 0],
  [true, 1],
])('stopping an empty cache after writes (%s) has %d dangers', (followsWrites, count) => {
  const data = { redis: { ...toMemberData({ directories: null, saves: 'never' }, null), isEmpty: true } };
  const cache = { name: 'cache', isRunning: true, isRemovedOnStop: false, unit: '', data };
  const containers = [{ container: 'cache', disruption: 'stop' }] as const;
  expect(guardChanges([{ containers, followsWrites }], null, { cache }).dangers).toHaveLength(count);
});

const redisWith = (text: string, more = ''): Server => ({
  ...redis,
  command: 'docker-entrypoint.sh redis-server /conf/redis.conf',
  files: { 'redis.conf': text, more },
});
const scripted = (text: string): Server => ({
  ...redis,
  image: 'redis:7',
  command: 'docker-entrypoint.sh sh /conf/start.sh',
  files: { 'start.sh': `#!/bin/sh\nset -e\n${text}` },
});
const postgresWith = (main: string, more = ''): Server => ({
  ...postgres,
  command: 'postgres -c config_file=/conf/main',
  files: { main, more },
});
const etcdWith = (main: string): Server => ({
  command: 'etcd --config-file /conf/main',
  mount: 'db:/data',
  files: { main },
});
const patroniWith = (directory: string): Server => ({
  ...postgres,
  command: 'patroni /conf/main.yml',
  files: { 'main.yml': `postgresql: { data_dir: ${directory} }` },
});
const inline = (script: string): Server => ({ ...redis, command: 'sh -c', script });
const unreadable = { ...redisWith(''), files: {} };
const built = (args: string): Server => ({
  ...redis,
  command: `docker-entrypoint.sh redis-server${args}`,
  isBuilt: true,
  isPulled: false,
});

test.each<[string, string, Server, Server]>([
  ['equal files', 'refused', redisWith('dir /data'), redisWith('dir ./')],
  ['one append-only file', 'refused', redisWith('appendonly yes'), redisWith('appendonly yes\ndbfilename b')],
  ['a plain script', 'refused', redis, scripted('exec redis-server --port 1')],
  ['other directories', '', redisWith('dir /data/a'), redisWith('dir /data/b')],
  ['other file names', '', redis, redisWith('include /conf/more', 'dbfilename b.rdb')],
  ['no persistence', '', redisWith('save ""'), unreadable],
  ["a script's own directory", '', redis, scripted('DIR=/data/b\nmkdir -p $DIR\nexec redis-server --dir "$DIR"')],
  ['a script that moves', 'doubt', redis, scripted('cd b\nredis-server')],
  ['a script that computes', 'doubt', scripted('redis-server --dir /data/$(hostname)'), redis],
  ['an unreadable file', 'doubt', redis, unreadable],
  ['an unreadable include', 'doubt', redis, redisWith('include /conf/*.part')],
  ['branches', 'doubt', redis, inline('if [ -f a ]; then redis-server; else redis-server --dir b; fi')],
  ['standard input', 'doubt', redis, inline('cat /conf/a | redis-server -')],
  ['an entry point that is yet to be built', 'doubt', redis, { ...redisWith(''), isBuilt: true }],
  ['a replica', 'doubt', redis, inline('redis-server --replicaof old 6379')],
  ['a master', 'doubt', redisWith('slaveof next 6379'), redis],
  ['other volumes', '', unreadable, { ...unreadable, mount: 'other:/data' }],
  ['another data_directory', '', postgres, postgresWith("data_directory = '/pg/b'")],
])('two configured servers with %s: %s', async (_, expected, first, second) => {
  const together = await findDataInUse(platform, [define(first), define(second)], [], []);
  const later = await findDataInUse(platform, [define(second)], [inspect(first)], []);
  for (const { blockers, doubts } of [together, later])
    expect([...blockers.map(() => 'refused'), ...doubts.map(() => 'doubt')].join()).toBe(expected);
});

test.each<[string, string, Server, Server]>([
  ['another dir', 'danger', redisWith(''), redisWith('dir /data/b')],
  ['a first file', 'danger', redis, redisWith('dir /data/b')],
  ['a former option', 'safe', { ...redis, command: 'redis-server --dir /data/b' }, redisWith('dir /data/b')],
  ['a first append-only file', 'danger', redis, { ...redis, command: 'redis-server --appendonly yes' }],
  ['a rebuild and appendonly', 'danger', built(''), built(' --appendonly yes')],
  ['no file at all', 'danger', inline('redis-server --appendonly yes --save ""'), inline('redis-server --save ""')],
  ['a variable', 'doubt', redis, { ...redis, env: { REDIS_ARGS: '--appendonly yes' } }],
  ['a computed option', 'doubt', redis, inline('redis-server --bind $(hostname -i) --appendonly yes')],
  [
    'no file and a new image',
    'danger',
    { ...redisWith('dir /data/b'), reports: { dir: '/data/b' } },
    { ...redis, isPulled: false },
  ],
  ['a new image alone', 'safe', redis, { ...redis, isPulled: false }],
  ['snapshots alone', 'safe', redisWith('appendonly yes'), redis],
  ['another dbfilename', 'danger', redis, redisWith('dbfilename b.rdb')],
  ['another setting', 'safe', redisWith(''), redisWith('maxmemory 1gb')],
  ['an unreadable file', 'doubt', redisWith('dir /data/b'), unreadable],
  ['data_directory', 'danger', postgres, postgresWith("include 'more'", "data_directory = '/pg/b' # moved")],
  ['a comment', 'safe', postgres, postgresWith("#data_directory = 'ConfigDir'")],
  ['data-dir', 'danger', etcdWith('data-dir: /data/a'), etcdWith('data-dir: /data/b')],
  ['data_dir', 'danger', patroniWith('/pg/a'), patroniWith('/pg/b')],
])('a replacement that is configured with %s: %s', async (_, expected, server, next) => {
  expect(await judgeEdit(server, next)).toBe(expected);
});

test.each<[Server, string | null, string]>([
  [redisWith('dir /data/b'), '/data', 'danger'],
  [redisWith(''), '/data/b', 'danger'],
  [redisWith('dir b/'), '/data/b', 'safe'],
  [scripted('redis-server --dir /data/b'), '/data', 'danger'],
  [scripted('cd b; redis-server'), '/data/b', 'doubt'],
  [unreadable, '/data', 'doubt'],
  [redisWith('dir /data/new'), null, 'doubt'],
  [{ ...redisWith('dir /data/new'), isStopped: true }, null, 'doubt'],
  [postgresWith("data_directory = '/pg/b'"), '/pg/data', 'danger'],
  [postgresWith(''), '/pg/data', 'safe'],
  [etcdWith('data-dir: /data/new'), null, 'danger'],
  [etcdWith('data-dir: /data/a'), null, 'safe'],
])('a new start of %j, which reports the directory %s: %s', async (server, reported, expected) => {
  if (reported !== null) {
    const location = { directories: [reported], isReported: true };
    for (const rules of [redisDataRules, postgresDataRules]) vi.spyOn(rules, 'locate').mockResolvedValue(location);
  }
  expect(await judge(server, { disruption: 'restart' })).toBe(expected);
  expect(await judgeEdit(server, {})).toBe(expected);
  // A removal starts nothing, so it needs only the server's word on where its files are.
  const isProven = expected === 'safe' || (expected === 'doubt' && reported !== null);
  expect(await judge(server, { disruption: 'remove' })).toBe(isProven ? 'safe' : 'doubt');
});

const withLog = redisWith('appendonly yes');

test.each<[Server, string, string]>([
  [withLog, 'dump.rdb', 'danger'],
  [withLog, '', 'danger'],
  [{ ...withLog, isStopped: true }, 'dump.rdb', 'danger'],
  [{ ...withLog, isStopped: true }, '', 'safe'],
  [withLog, 'appendonlydir/appendonly.aof.manifest', 'safe'],
  [withLog, 'appendonly.aof', 'safe'],
  [redisWith('dbfilename b.rdb'), 'dump.rdb', 'doubt'],
  [{ ...withLog, reports: {} }, 'appendonly.aof', 'danger'],
  [{ ...withLog, reports: { appendonly: 'yes' } }, '', 'safe'],
])('a replacement or removal of %j, with "%s" on disk: %s', async (server, file, expected) => {
  vi.spyOn(platform, 'openFiles').mockResolvedValue(inspectFiles({ [file]: withKey['dump.rdb'] }));
  expect(await judgeEdit(server, {})).toBe(expected);
  expect(await judge(server, { disruption: 'remove' })).toBe(expected);
});

test('a restart would forget an append-only file that was switched on at run time', async () => {
  const server = { ...inline('redis-server --save ""'), reports: { save: '', appendonly: 'yes' } };
  expect(await judge(server, { disruption: 'restart' })).toBe('danger');
  expect(await judgeEdit(server, inline('redis-server --save "" --appendonly yes'))).toBe('safe');
});

test('a refusal names the way out, and gives no general advice', async () => {
  const { dangers } = await ask({ ...withLog, reports: {} }, { disruption: 'restart' });
  const advice = /CONFIG SET appendonly yes(?!.*(volume|back the data up)).*--allow-data-loss/s;
  expect(dangers.map(describeRefusal).join()).toMatch(advice);
});

test.each(['$([ -n "$PW" ] && echo "--requirepass $PW")', `"\${PW:+--requirepass $PW}"`])(
  '%s is not taken for a path',
  async (argument) => {
    const argv = toArgv(inline(`exec redis-server ${argument}`));
    const setup = await redisDataRules.readSetup({ argv, env: { PW: 'secret' } }, async () => null);
    expect(setup).toMatchObject({ source: null, isCertain: false });
  },
);

test("a user's own entry point may choose the directory", async () => {
  vi.spyOn(platform, 'readFile').mockResolvedValue('exec "$@" --dir /data/$NODE');
  expect(await judge({ ...redisWith(''), reports: { dir: '/data/a' } }, { disruption: 'restart' })).toBe('doubt');
});

test.each([
  ['docker-entrypoint.sh', 'exec "$@"', true],
  ['docker-entrypoint.sh', 'export PATRONI_POSTGRESQL_DATA_DIR=/b', false],
  ['docker-entrypoint.sh', null, false],
  ['PATRONI_POSTGRESQL_DATA_DIR=/b', null, false],
])("after %s with the script %s, Patroni's directory is certain: %s", async (prefix, script, isCertain) => {
  const argv = toArgv(inline(`${prefix} patroni /main.yml`));
  const read = async (path: string) => (path === '/main.yml' ? 'postgresql: { data_dir: /a }' : script);
  expect(await patroniDataRules.readSetup({ argv, env: {} }, read)).toMatchObject({ isCertain });
});

test.each<[Server, number]>([
  [redis, 0],
  [{ ...redis, isStopped: true }, 1],
  [{ ...redis, mount: 'other:/data' }, 1],
])("a service that has the container %j and starts on another's data has %d conflicts", async (current, count) => {
  const containers = [inspect(current)];
  const all = [inspect(redis), ...containers];
  const { blockers, doubts } = await findDataInUse(platform, [{ ...define(redis), containers }], all, []);
  expect(blockers).toHaveLength(count);
  expect(doubts).toHaveLength(1 - count);
});

const withoutKeys = { 'dump.rdb': 'REDIS0012\xff\xfe\0\xfb\0\0\0\0\0' };
const setTo = (value: string, command = 'set'): string => `\r\n${command}\r\n$1\r\na\r\n$1\r\n${value}\r\n`;
const logOf = (base: string, commands: string): Stored => ({
  'appendonlydir/appendonly.aof.manifest': 'file base seq 1 type b\nfile incr seq 1 type i\n',
  'appendonlydir/base': base,
  'appendonlydir/incr': commands,
});

async function judgeStart(server: Server, awaitsBuild = false): Promise<string> {
  const change = { container: 'next', kind: 'create', outcome: 'runs' } as const;
  const { dangers, doubts, isUnproven } = await checkPlannedStart(platform, define(server), change, { awaitsBuild });
  if (isUnproven) return 'copy';
  return [...dangers.map(() => 'danger'), ...doubts.map(() => 'doubt')].join() || 'safe';
}

test.each<[string, string, Server, Stored]>([
  ['keys', 'danger', withLog, withKey],
  ['no keys', 'safe', withLog, withoutKeys],
  ['a long snapshot', 'danger', withLog, { 'dump.rdb': 'REDIS0012…' }],
  ['a newer log', 'safe', withLog, { ...withKey, ...logOf('', '') }],
  ['the log of Redis 6', 'safe', withLog, { ...withKey, 'appendonly.aof': '' }],
  ['a stale log of Redis 6', 'danger', withLog, { 'appendonly.aof': '', ...withKey }],
  ['an older log that begins with the key', 'copy', withLog, { ...logOf(withKey['dump.rdb'], ''), ...withKey }],
  ['an older log that sets the key', 'copy', withLog, { ...logOf('', setTo('b')), ...withKey }],
  ['an older log of another key', 'danger', withLog, { ...logOf('', '$2\r\nab\r\n'), ...withKey }],
  ['an older log of another value', 'danger', withLog, { ...logOf('', setTo('c')), ...withKey }],
  ['an older log that computes the value', 'copy', withLog, { ...logOf('', setTo('c', 'MODULE.SET')), ...withKey }],
  ['a long older log', 'copy', withLog, { ...logOf('', '…'), ...withKey }],
  ['an unknown type', 'copy', withLog, { ...logOf('', ''), 'dump.rdb': snapshotOf('\x63\x01a') }],
  ['a name that is cut off', 'copy', withLog, { ...logOf('', ''), 'dump.rdb': snapshotOf('\0\x14a') }],
  ['a compressible name', 'copy', withLog, { ...logOf('', ''), 'dump.rdb': snapshotOf(`\0\x20${'a'.repeat(32)}\0`) }],
  ['a master', 'safe', redisWith('appendonly yes\nreplicaof main 6379'), withKey],
  ['snapshots alone', 'safe', redis, withKey],
  ['unreadable settings', 'doubt', unreadable, withKey],
  [
    'an old snapshot that was copied last',
    'safe',
    withLog,
    { ...logOf('', ''), 'dump.rdb': snapshotOf('\xfa\x05ctime\xc2\x01\0\0\0\0\x01a\x01b') },
  ],
  [
    'unreadable settings that an option overrides',
    'safe',
    { ...unreadable, command: `${unreadable.command} --appendonly no` },
    withKey,
  ],
  ['unreadable settings and no data', 'safe', unreadable, {}],
])('the start of a removed Redis with %s: %s', async (_, expected, server, stored) => {
  vi.spyOn(platform, 'openFiles').mockResolvedValue(inspectFiles(stored));
  expect(await judgeStart(server)).toBe(expected);
});

test('a start that cannot be checked is a doubt, unless the check follows its build', async () => {
  vi.spyOn(platform, 'openFiles').mockRejectedValue(new StackError('timeout.condition', 'no answer'));
  expect(await judgeStart(withLog, true)).toBe('safe');
  expect(await judgeStart(withLog)).toBe('doubt');
  expect(await judgeStart(redis)).toBe('safe');
});

test.each<[string, string, Stored]>([
  ['', 'danger', withKey],
  ['', 'safe', withoutKeys],
  ['', 'safe', {}],
  [' --replicaof main 6379', 'safe', withKey],
])('appendonly for a stopped redis-server%s is %s with %j', async (options, expected, stored) => {
  vi.spyOn(platform, 'openFiles').mockResolvedValue(inspectFiles(stored));
  const command = `redis-server${options}`;
  expect(await judgeEdit({ ...redis, command, isStopped: true }, { command: `${command} --appendonly yes` })).toBe(
    expected,
  );
});
