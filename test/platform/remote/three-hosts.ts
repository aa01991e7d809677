import type { Server } from './site.ts';

/** Deploys one typical compose file per host: etcd and Patroni publish ports, Redis and Sentinel use the host network. */
export async function deploy(servers: readonly Server[]): Promise<void> {
  const master = servers[0]?.address;
  const up = ({ name, address, sh }: Server): Promise<string> => {
    const patroni = {
      scope: 'shop',
      name: `pg-${name}`,
      restapi: { listen: '0.0.0.0:8008', connect_address: `${address}:8008` },
      etcd3: { hosts: servers.map((server) => `${server.address}:2379`) },
      bootstrap: {
        dcs: { ttl: 20, loop_wait: 2, retry_timeout: 7, synchronous_mode: true },
        initdb: ['data-checksums', 'no-sync'],
      },
      postgresql: {
        listen: '0.0.0.0:5432',
        connect_address: `${address}:5432`,
        data_dir: '/tmp/postgres',
        bin_dir: '/usr/lib/postgresql/15/bin',
        pgpass: '/tmp/pgpass',
        use_pg_rewind: true,
        basebackup: ['no-sync', { checkpoint: 'fast' }],
        parameters: { unix_socket_directories: '/tmp', fsync: 'off' },
        pg_hba: ['host all all all md5', 'host replication all all md5'],
        authentication: {
          superuser: { username: 'postgres', password: 'hidden1' },
          replication: { username: 'rep', password: 'hidden2' },
        },
      },
    };
    return sh(`mkdir -p /srv/shop; cd /srv/shop
echo '${JSON.stringify(patroni)}' >patroni.yml
cat >compose.yaml <<'END'
services:
  etcd:
    image: paws-top/etcd
    ports: ["2379:2379", "2380:2380"]
    command: >
      etcd --name ${name} --data-dir /tmp/etcd --listen-client-urls http://0.0.0.0:2379 --listen-peer-urls http://0.0.0.0:2380
      --advertise-client-urls http://${address}:2379 --initial-advertise-peer-urls http://${address}:2380
      --initial-cluster ${servers.map((peer) => `${peer.name}=http://${peer.address}:2380`)}
  db:
    image: paws-top/patroni
    init: true
    ports: ["5432:5432", "8008:8008"]
    volumes: [./patroni.yml:/patroni.yml]
    command: patroni /patroni.yml
  redis:
    image: paws-top/redis
    network_mode: host
    command: redis-server --dir /tmp --protected-mode no --repl-diskless-sync-delay 0 ${address === master ? '' : `--replicaof ${master} 6379`}
  sentinel:
    image: paws-top/redis
    network_mode: host
    command:
      - sh
      - -c
      - |
        printf '%s\\n' 'sentinel monitor shop ${master} 6379 2' 'sentinel down-after-milliseconds shop 2000' 'sentinel failover-timeout shop 5000' >/tmp/sentinel.conf
        exec redis-server /tmp/sentinel.conf --sentinel
END
docker compose up --detach`);
  };
  await Promise.all(servers.map(up));
}
