/** Small clusters with a fault that only a log explains. */

export type ClusterCase = {
  readonly services: Readonly<Record<string, object>>;
  /** Arguments of `docker compose` that bring the fault, once the cluster is healthy. Without them, it starts broken. */
  readonly steps?: readonly (readonly string[])[];
};

const script = (image: string, text: string) => ({ image, init: true, entrypoint: ['sh', '-c', text] });
const shell = (service: string, text: string) => ['exec', '-T', service, 'sh', '-c', text];
const sql = (service: string, ...statements: string[]) =>
  shell(service, `psql -h /tmp ${statements.map((statement) => `-c "${statement}"`).join(' ')}`);

const data = '/var/lib/postgresql/data';
const postgres = (prepare: string) =>
  script(
    'paws-top/patroni',
    `[ -e ${data}/PG_VERSION ] || { ${prepare}; }; chmod 700 ${data}; exec postgres -D ${data} -k /tmp -h '*'`,
  );
const db = postgres(
  `initdb -N ${data}; printf 'host all all all trust\\nhost replication all all trust\\n' >> ${data}/pg_hba.conf`,
);
const standby = postgres(`until pg_basebackup -h db -D ${data} -RN -c fast; do sleep 1; done`);

const redis = (options = '') => ({
  image: 'paws-top/redis',
  command: `redis-server --protected-mode no --repl-diskless-sync-delay 0 ${options}`,
});
const withFile = (image: string, path: string, lines: readonly string[], command: string) =>
  script(image, `[ -e ${path} ] || cat > ${path} <<END\n${lines.join('\n')}\nEND\nexec ${command} ${path}`);

const etcd = (name: string, names: readonly string[], options = '') => ({
  image: 'paws-top/etcd',
  command: `etcd --name ${name} --data-dir /var/lib/etcd/data --listen-client-urls http://0.0.0.0:2379
    --advertise-client-urls http://${name}:2379 --listen-peer-urls http://0.0.0.0:2380
    --initial-advertise-peer-urls http://${name}:2380 ${options}
    --initial-cluster ${names.map((peer) => `${peer}=http://${peer}:2380`).join()}`,
});
const voters = ['e1', 'e2', 'e3'];
const threeVoters = Object.fromEntries(voters.map((name) => [name, etcd(name, voters)]));

const patroni = (name: string, settings: string) =>
  withFile(
    'paws-top/patroni',
    '/tmp/patroni.yml',
    [
      `name: ${name}`,
      'scope: shop',
      settings,
      `restapi: { listen: "0.0.0.0:8008", connect_address: "${name}:8008" }`,
      'bootstrap: { dcs: { ttl: 20, loop_wait: 2, retry_timeout: 7 } }',
      `postgresql: { listen: "0.0.0.0:5432", connect_address: "${name}:5432", data_dir: ${data},`,
      '  basebackup: { checkpoint: fast }, pg_hba: [local all all trust, host all all all md5, host replication all all md5],',
      '  authentication: { superuser: { username: postgres, password: example }, replication: { username: copier, password: example } } }',
    ],
    'patroni',
  );
const patroniPair = (settings = 'etcd3: { host: "etcd:2379" }') => ({
  etcd: etcd('etcd', ['etcd']),
  pg1: patroni('pg1', settings),
  pg2: patroni('pg2', settings),
});

export const clusterCases: Readonly<Record<string, ClusterCase>> = {
  'standby-setting-too-low': {
    services: { db, standby },
    steps: [sql('db', 'alter system set max_connections = 200'), ['restart', 'db']],
  },
  'standby-of-another-cluster': {
    services: { db, standby },
    steps: [['up', '--detach', '--force-recreate', '--renew-anon-volumes', 'db']],
  },
  'standby-reached-its-target': {
    services: { db, standby },
    steps: [
      sql(
        'standby',
        "alter system set recovery_target_name = 'noon'",
        'alter system set recovery_target_action = shutdown',
      ),
      ['restart', 'standby'],
      sql('db', "select pg_create_restore_point('noon')", 'create table orders ()'),
    ],
  },
  'etcd-other-token': { services: { ...threeVoters, e3: etcd('e3', voters, '--initial-cluster-token other') } },
  'etcd-member-removed': {
    services: threeVoters,
    steps: [
      shell('e1', 'until etcdctl member remove $(etcdctl member list | grep //e3 | cut -d, -f1); do sleep 1; done'),
    ],
  },
  'replica-with-fewer-databases': {
    services: { redis1: redis(), redis2: redis('--replicaof redis1 6379 --databases 2') },
    steps: [
      ['stop', 'redis2'],
      shell('redis1', 'redis-cli -n 5 set a 1; redis-cli save'),
      ['up', '-dV', '--force-recreate', 'redis2'],
    ],
  },
  'haproxy-expects-other-answer': {
    services: {
      redis1: redis(),
      haproxy: {
        ...withFile(
          'paws-top/proxy',
          '/tmp/haproxy.cfg',
          [
            'defaults\n timeout connect 2s\n timeout client 1m\n timeout server 1m',
            'listen stats\n mode http\n bind :7000\n stats uri /',
            'listen redis\n bind :6379\n option tcp-check\n tcp-check send "info\\r\\n"',
            ' tcp-check expect string role:primary\n server redis1 redis1:6379 check',
          ],
          'haproxy -W -db -f',
        ),
        depends_on: ['redis1'],
      },
    },
  },
  'patroni-lost-all-volumes': {
    services: patroniPair(),
    steps: [
      ['rm', '--stop', '--force', '--volumes', 'pg1', 'pg2'],
      ['up', '--detach'],
    ],
  },
  'patroni-without-v2-api': { services: patroniPair('etcd: { host: "etcd:2379" }') },
  'patroni-requires-watchdog': {
    services: patroniPair(),
    steps: [
      ...['pg1', 'pg2'].map((name) => shell(name, 'echo "watchdog: { mode: required }" >> /tmp/patroni.yml')),
      ['restart', 'pg1', 'pg2'],
    ],
  },
};
