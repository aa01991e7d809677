/** The guard follows data to where it is, whichever server keeps it. */
import { expect, test } from 'vitest';
import { describeReplacement } from '../../source/actions/project/next-container.ts';
import { findDataInUse } from '../../source/actions/project/shared-data.ts';
import { guardChanges } from '../../source/guard/guard.ts';
import { readStackStorage, toMemberData } from '../../source/guard/storage.ts';
import type { ContainerChange } from '../../source/model/guard.ts';
import { parseComposeFile } from '../../source/platform/compose/parse-compose-file.ts';
import type { ResolvedLaunchService } from '../../source/platform/compose/project/compare.ts';
import type { ContainerDetails } from '../../source/platform/container.ts';
import { toContainerDetails } from '../../source/platform/docker/details.ts';
import { describeEngineStorage } from '../../source/platform/docker/storage.ts';
import type { Platform } from '../../source/platform/platform.ts';

/** `mount` is `SOURCE:TARGET[:SUBPATH]`, and has no source for an anonymous volume. `env` comes from the image. */
type Server = { command: string; image?: string; env?: Record<string, string>; mount?: string; isPulled?: false };

function listVolumes({ mount }: Server) {
  if (!mount) return [];
  const [source = '', target = '', subpath = ''] = mount.split(':');
  return [{ type: source.startsWith('/') ? 'bind' : 'volume', source, target, volume: { subpath } }];
}

function inspect(server: Server): ContainerDetails {
  const volumes = listVolumes(server);
  return toContainerDetails({
    Name: 'old',
    Args: server.command.split(' '),
    State: { Status: 'running' },
    Config: {
      Image: server.image ?? 'own',
      WorkingDir: '/data',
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
  const { image = 'own', env = {}, command, isPulled = true } = server;
  return {
    declared: parseComposeFile('services: { next: {} }', {})?.services[0],
    resolved: { image, command: command.split(' '), volumes: listVolumes(server) },
    config: { services: {} },
    imageName: image,
    image: isPulled ? { env, volumes: [], entrypoint: [], workingDirectory: '/data' } : null,
    containers: [],
  } as unknown as ResolvedLaunchService;
}

const platform = {
  readFile: async () => null,
  listeningPorts: async () => [],
  storage: (details: ContainerDetails) => describeEngineStorage(details, async () => false),
} as unknown as Platform;

async function judge(server: Server, change: Omit<ContainerChange, 'container'>): Promise<string> {
  const storage = await readStackStorage(platform, [inspect(server)], []);
  const { dangers, warnings } = guardChanges([{ containers: [{ container: 'old', ...change }] }], null, storage);
  return [...dangers.map(() => 'danger'), ...warnings.map(() => 'warning')].join() || 'safe';
}

const judgeEdit = (server: Server, edit: Partial<Server>, renewsVolumes = false): Promise<string> =>
  judge(server, {
    disruption: 'recreate',
    ...describeReplacement(define({ ...server, ...edit }), inspect(server), { renewsVolumes }),
  });

const postgres = { command: 'postgres', env: { PGDATA: '/pg/data' }, mount: 'db:/pg' };
const redis = { command: 'redis-server', mount: 'db:/data' };
const mysql = { command: 'docker-entrypoint.sh --skip-log-bin', image: 'mysql:8', mount: 'db:/var/lib/mysql' };
const minio = { command: 'server --certs-dir /certs /export', image: 'minio/minio' };
const app = { command: 'node app.js', env: { DATA_DIR: '/app/fixtures' }, mount: '/shop:/app' };
const onMac = { ...postgres, mount: '/host_mnt/shop/pg:/pg' };
const inWsl = { ...postgres, mount: '/run/desktop/mnt/host/wsl/docker-desktop-bind-mounts/Ubuntu/0a1b:/pg' };

test.each<[string, string, Server, Partial<Server>]>([
  ["the image's PGDATA", 'danger', postgres, { env: { PGDATA: '/pg/18' } }],
  ['an image that is not pulled', 'safe', postgres, { isPulled: false }],
  ['-D', 'danger', postgres, { command: 'postgres -D /pg/other' }],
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
  ['a first volume', 'warning', minio, { mount: 's3:/export' }],
  [
    "an unknown server's option",
    'danger',
    { command: 'store --data-dir /srv/a', mount: 'db:/srv' },
    { command: 'store --data-dir /srv/b' },
  ],
  ["an application's folders", 'safe', app, { env: { DATA_DIR: '/app/samples' }, mount: '/other:/app' }],
])('a replacement with %s: %s', async (_, expected, server, edit) => {
  expect(await judgeEdit(server, edit)).toBe(expected);
});

test.each<[Server, string, string, string]>([
  [{ ...postgres, mount: ':/pg' }, 'safe', 'danger', 'danger'],
  [{ ...mysql, mount: ':/var/lib/mysql' }, 'safe', 'danger', 'warning'],
  [{ command: 'rabbitmq-server', mount: ':/var/lib/rabbitmq' }, 'safe', 'danger', 'warning'],
  [{ command: 'store', mount: ':/var/lib/store' }, 'safe', 'danger', 'warning'],
  [minio, 'warning', 'warning', 'warning'],
  [mysql, 'safe', 'safe', 'safe'],
  [{ command: 'n8n', mount: ':/home/node/.n8n' }, 'safe', 'warning', 'warning'],
  [{ command: 'search', mount: ':/data.ms' }, 'safe', 'warning', 'warning'],
  [{ command: 'next', mount: ':/app/.next' }, 'safe', 'safe', 'safe'],
  [{ ...app, mount: ':/data/app/node_modules' }, 'safe', 'safe', 'safe'],
])('%j when replaced: %s; with new anonymous volumes: %s; when removed: %s', async (server, ...expected) => {
  const results = [judgeEdit(server, {}), judgeEdit(server, {}, true), judge(server, { disruption: 'remove' })];
  expect(await Promise.all(results)).toEqual(expected);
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
])('%j and a copy with %j have %d conflicts, whether they start together or not', (first, edit, count) => {
  const second = define({ ...first, ...edit });
  expect(findDataInUse([define(first), second], [], [])).toHaveLength(count);
  expect(findDataInUse([second], [inspect(first)], [])).toHaveLength(count);
});

test.each([
  [postgres, 1],
  [{ ...postgres, mount: ':/pg' }, 0],
  [app, 0],
])('two replicas of %j have %d conflicts', (server, count) => {
  const service = define(server);
  expect(findDataInUse([{ ...service, declared: { ...service.declared, scale: 2 } }], [], [])).toHaveLength(count);
});

test.each([onMac, inWsl])('a renamed service does not start while its old container mounts $mount', (server) => {
  const orphans = [inspect(server)];
  const blockers = findDataInUse([define({ ...server, mount: '/shop/pg:/pg' })], orphans, orphans);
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
