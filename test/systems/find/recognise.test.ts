import { expect, test } from 'vitest';
import type { ContainerRole } from '../../../source/base/topology.ts';
import { recogniseContainerRole } from '../../../source/systems/find/recognise.ts';
import { containerWith } from '../../platform/containers.ts';

type Case = {
  what: string;
  image: string;
  argv: string[];
  env?: Record<string, string>;
  ports?: number[];
  labels?: Record<string, string>;
  role: ContainerRole;
};

const bitnami = (name: string) => [`/opt/bitnami/scripts/${name}/entrypoint.sh`, `/opt/bitnami/scripts/${name}/run.sh`];
const patroniDemo = {
  PATRONI_SCOPE: 'demo',
  PATRONI_ETCD3_HOSTS: "'etcd1:2379'",
  ETCDCTL_ENDPOINTS: 'http://etcd1:2379',
};
const entrypoint = 'docker-entrypoint.sh';

const cases: Case[] = [
  // Patroni's own demo: one image, three kinds of container.
  {
    what: "etcd in Patroni's image",
    image: 'patroni',
    argv: [
      '/bin/sh',
      '/entrypoint.sh',
      'etcd',
      '--name',
      'etcd1',
      '--initial-advertise-peer-urls',
      'http://etcd1:2380',
    ],
    env: { ETCD_LISTEN_CLIENT_URLS: 'http://0.0.0.0:2379' },
    role: 'etcd',
  },
  {
    what: "HAProxy in Patroni's image",
    image: 'patroni',
    argv: ['/bin/sh', '/entrypoint.sh', 'haproxy'],
    env: patroniDemo,
    role: 'haproxy',
  },
  {
    what: "Patroni in Patroni's image",
    image: 'patroni',
    argv: ['/bin/sh', '/entrypoint.sh'],
    env: { ...patroniDemo, PATRONI_NAME: 'patroni1' },
    role: 'patroni',
  },
  // etcd
  {
    what: 'CoreOS etcd with flags',
    image: 'registry.example/coreos/etcd:v3.5.11',
    argv: ['/usr/local/bin/etcd', '--name=etcd1', '--listen-client-urls=http://0.0.0.0:2379'],
    role: 'etcd',
  },
  {
    what: 'etcd pinned by digest',
    image: 'registry.example/etcd-development/etcd:v3.5.0@sha256:abc',
    argv: ['etcd'],
    role: 'etcd',
  },
  {
    what: 'Bitnami etcd',
    image: 'bitnami/etcd:3.5',
    argv: bitnami('etcd'),
    env: { ALLOW_NONE_AUTHENTICATION: 'yes' },
    role: 'etcd',
  },
  {
    what: 'etcd behind a shell that waits first',
    image: 'acme/base',
    argv: ['sh', '-c', 'until etcdctl endpoint health; do sleep 1; done; exec etcd --name "$ETCD_NAME"'],
    role: 'etcd',
  },
  {
    what: 'etcd by its ports alone',
    image: 'acme/coordination',
    argv: ['/srv/boot'],
    ports: [2379, 2380],
    role: 'etcd',
  },
  { what: 'etcdctl in the etcd image', image: 'bitnami/etcd', argv: ['etcdctl', 'member', 'list'], role: null },
  { what: 'etcd-browser', image: 'buddho/etcd-browser', argv: ['nodejs', 'server.js'], ports: [8000], role: null },
  { what: 'etcdkeeper', image: 'evildecay/etcdkeeper', argv: ['./etcdkeeper.bin', '-p', '8080'], role: null },
  // Patroni
  {
    what: 'Patroni as a program',
    image: 'acme/pg',
    argv: ['tini', '--', 'patroni', '/etc/patroni.yml'],
    role: 'patroni',
  },
  {
    what: 'Patroni by its interpreter',
    image: 'acme/pg',
    argv: ['/usr/bin/python3', '/usr/local/bin/patroni', '/p.yml'],
    role: 'patroni',
  },
  { what: 'Patroni as a module', image: 'acme/pg', argv: ['python3', '-m', 'patroni', '/p.yml'], role: 'patroni' },
  {
    what: 'Patroni as another user',
    image: 'acme/pg',
    argv: ['gosu', 'postgres', 'patroni', '/p.yml'],
    role: 'patroni',
  },
  {
    what: 'Spilo',
    image: 'registry.example/zalando/spilo-16:3.2-p2',
    argv: ['/bin/sh', '/launch.sh', 'init'],
    env: { SCOPE: 'batman', PGVERSION: '16' },
    ports: [5432, 8008, 8080],
    role: 'patroni',
  },
  {
    what: 'Patroni by its ports alone',
    image: 'acme/db',
    argv: ['/srv/boot'],
    ports: [5432, 8008],
    role: 'patroni',
  },
  {
    what: 'patronictl in the Patroni image',
    image: 'patroni',
    argv: ['patronictl', 'list'],
    env: { PATRONI_NAME: 'x' },
    role: null,
  },
  {
    what: 'patroni_exporter',
    image: 'acme/patroni-exporter:1',
    argv: ['/patroni_exporter'],
    env: { PATRONI_SCOPE: 'x' },
    role: null,
  },
  {
    what: 'PostgreSQL on its own',
    image: 'postgres:16',
    argv: [entrypoint, 'postgres'],
    ports: [5432],
    role: 'postgres',
  },
  {
    what: 'PostgreSQL with options only',
    image: 'postgis/postgis',
    argv: [entrypoint, '-c', 'fsync=off'],
    role: 'postgres',
  },
  { what: 'a PostgreSQL service without a container', image: 'postgres:16', argv: [], role: 'postgres' },
  {
    what: 'PostgreSQL started by pg_ctl',
    image: 'debian',
    argv: ['sh', '-c', 'pg_ctl -w start; tail -f log'],
    role: 'postgres',
  },
  {
    what: "a migration in PostgreSQL's image",
    image: 'postgres:16',
    argv: [entrypoint, '/migrate.sh'],
    ports: [5432],
    role: null,
  },
  {
    what: 'an application that waits for the host postgres',
    image: 'shop',
    argv: ['./wait-for.sh', 'postgres', 'npm', 'start'],
    role: null,
  },
  { what: "psql in PostgreSQL's image", image: 'postgres:16', argv: [entrypoint, 'psql', '-f', 'x.sql'], role: null },
  { what: "PostgreSQL's exporter", image: 'prometheuscommunity/postgres-exporter', argv: [], role: null },
  {
    what: 'Patroni after a temporary PostgreSQL',
    image: 'postgres:16',
    argv: ['sh', '-c', 'postgres --single; patroni /p.yml'],
    role: 'patroni',
  },
  {
    what: 'PostgreSQL that is labelled as none',
    image: 'postgres:16',
    argv: ['postgres'],
    labels: { 'paws-top.system': 'none' },
    role: null,
  },
  {
    what: 'PostgreSQL with repmgr',
    image: 'bitnami/postgresql-repmgr',
    argv: bitnami('postgresql-repmgr'),
    ports: [5432],
    role: 'postgres',
  },
  {
    what: 'PgBouncer',
    image: 'edoburu/pgbouncer',
    argv: ['/entrypoint.sh', '/usr/bin/pgbouncer', '/etc/p.ini'],
    ports: [5432],
    role: 'pgbouncer',
  },
  {
    what: 'HAProxy',
    image: 'haproxy:2.9',
    argv: [entrypoint, 'haproxy', '-f', '/h.cfg'],
    ports: [5432, 8008],
    role: 'haproxy',
  },
  // Redis
  {
    what: 'Redis',
    image: 'redis:7-alpine',
    argv: [entrypoint, 'redis-server', '--appendonly', 'yes'],
    ports: [6379],
    role: 'redis',
  },
  {
    what: 'Redis started by a shell command',
    image: 'redis:7',
    argv: [entrypoint, 'sh', '-c', 'redis-server --requirepass "$REDIS_PASSWORD" --replicaof redis-master 6379'],
    role: 'redis',
  },
  { what: 'Bitnami Redis', image: 'bitnamilegacy/redis:7.2', argv: bitnami('redis'), role: 'redis' },
  { what: 'Valkey', image: 'valkey/valkey:8', argv: [entrypoint, 'valkey-server'], role: 'redis' },
  {
    what: 'Redis with a custom start script',
    image: 'acme/redis-node',
    argv: ['/start'],
    ports: [6379],
    role: 'redis',
  },
  {
    what: 'redis-cli creating a cluster',
    image: 'redis:7',
    argv: [entrypoint, 'redis-cli', '--cluster', 'create'],
    ports: [6379],
    role: null,
  },
  { what: 'redis_exporter', image: 'oliver006/redis_exporter', argv: ['/redis_exporter'], ports: [9121], role: null },
  {
    what: 'redis-commander',
    image: 'rediscommander/redis-commander',
    argv: ['/usr/bin/dumb-init', '--', '/redis-commander/docker/entrypoint.sh'],
    role: null,
  },
  {
    what: 'RedisInsight',
    image: 'redis/redisinsight:2',
    argv: ['./docker-entry.sh', 'node', 'main'],
    ports: [5540],
    role: null,
  },
  // Sentinel
  {
    what: 'Sentinel by program',
    image: 'redis:7',
    argv: [entrypoint, 'redis-sentinel', '/etc/sentinel.conf'],
    ports: [6379],
    role: 'sentinel',
  },
  {
    what: 'Sentinel by flag',
    image: 'redis:7',
    argv: ['redis-server', '/s.conf', '--sentinel'],
    ports: [6379],
    role: 'sentinel',
  },
  {
    what: 'Bitnami Sentinel',
    image: 'bitnami/redis-sentinel:7.2',
    argv: bitnami('redis-sentinel'),
    ports: [26379],
    role: 'sentinel',
  },
  {
    what: 'Sentinel that writes its configuration at each start',
    image: 'redis:7.2-alpine',
    argv: [
      entrypoint,
      'sh',
      '-c',
      'mkdir -p /tmp/s && echo "port 26379" > /tmp/s/sentinel.conf\nredis-sentinel /tmp/s/sentinel.conf\n',
    ],
    ports: [6379],
    role: 'sentinel',
  },
  {
    what: 'Sentinel with a custom start script',
    image: 'acme/redis',
    argv: ['/etc/sentinel/start'],
    ports: [6379],
    role: 'sentinel',
  },
  // Others, and labels
  {
    what: 'a client application',
    image: 'acme/shop-api',
    argv: ['node', 'server.js'],
    env: { REDIS_HOST: 'redis' },
    ports: [8080],
    role: null,
  },
  { what: 'a container without an image name or command', image: '', argv: [], role: null },
  {
    what: 'a system from the paws-top label',
    image: 'x',
    argv: ['/x'],
    labels: { 'paws-top.system': 'sentinel' },
    role: 'sentinel',
  },
  {
    what: 'a backend from the paws-top label',
    image: 'x',
    argv: ['node'],
    labels: { 'paws-top.system': 'backend' },
    role: 'backend',
  },
  {
    what: 'a non-member from the paws-top label',
    image: 'redis',
    argv: ['redis-server'],
    labels: { 'paws-top.system': 'none' },
    role: null,
  },
];

test.each(cases)('recognises $what', ({ image, argv, env = {}, ports = [], labels = {}, role }) => {
  const details = containerWith({
    container: { image },
    argv,
    env,
    labels,
    ports: ports.map((port) => ({ port, hostIp: null, hostPort: null })),
  });
  expect(recogniseContainerRole(details)).toBe(role);
});

const running = (...lines: string[]) => lines.map((line) => ({ owner: '0:0', argv: line.split(' ') }));

test.each<[string, string[], ContainerRole]>([
  ['Patroni under supervisord', ['supervisord -n', '/usr/bin/python3 /usr/bin/patroni /patroni.yml'], 'patroni'],
  ['Patroni next to etcd and HAProxy', ['haproxy -f /h.cfg', 'etcd', 'python3 -m patroni /p.yml'], 'patroni'],
  ['Redis by its process title', ['bash /boot', 'redis-server *:6379'], 'redis'],
  ['a Sentinel by its process title', ['bash /boot', 'redis-server *:26379 [sentinel]'], 'sentinel'],
  ['an idle container is no member, despite its image name', ['bash /boot', 'sleep infinity'], null],
])('the running processes determine the role: %s', (_, lines, role) => {
  const details = containerWith({ container: { image: 'my-patroni-template' }, argv: ['supervisord', '-n'] });
  expect(recogniseContainerRole({ ...details, processes: running(...lines) })).toBe(role);
  const justStarted = { ...details.container, startedAt: Date.now() };
  expect(recogniseContainerRole({ ...details, container: justStarted, processes: running('bash /boot') })).toBe(
    'patroni',
  );
});

test.each([
  ['shop-test', 'shop-test-patroni1'],
  ['student-app', 'student-app_patroni'],
  [null, 'student-app-patroni'],
  ['patroni-test', 'patroni-test-redis'],
])('the project name %s does not cause the image %s to be classified as a helper', (project, image) => {
  const role = image.includes('redis') ? 'redis' : 'patroni';
  expect(recogniseContainerRole(containerWith({ container: { project, image }, argv: ['/srv/boot'] }))).toBe(role);
});

test('ignores user-chosen container and service names', () => {
  const named = containerWith({
    container: { name: 'redis-master', service: 'redis', image: 'busybox' },
    argv: ['httpd', '-f'],
  });
  expect(recogniseContainerRole(named)).toBe(null);
});

test.each([
  [['chown', '-R', '999', '/var/lib/postgresql/data'], null],
  [['/init-replica.sh'], null],
  [['/start-replica.sh'], 'postgres'],
])("%j in PostgreSQL's image, stopped and with a data volume, is %s", (argv, role) => {
  const mounts = [{ destination: '/var/lib/postgresql/data', type: 'volume', name: 'shop_data' }];
  expect(recogniseContainerRole({ ...containerWith({ container: { image: 'postgres:16' }, argv }), mounts })).toBe(
    role,
  );
});
