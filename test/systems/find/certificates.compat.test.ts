import { expect, test } from 'vitest';
import { certificatesFor } from '../../helpers/certificates.ts';
import { foreignStack, waitForReport } from '../../helpers/foreign-stack.ts';

const project = 'foreign-certificates';
const mounts = ['ca.pem', 'node.pem', 'node.key'].map((name) => `"./${name}:/certs/${name}:ro"`).join(', ');
const redisTls =
  '--protected-mode no --port 0 --tls-cert-file /certs/node.pem --tls-key-file /certs/node.key --tls-ca-cert-file /certs/ca.pem --tls-replication yes --repl-diskless-sync-delay 0';

const composeFile = `
services:
  etcd:
    image: paws-top/etcd
    volumes: [${mounts}]
    command: >-
      etcd --data-dir /tmp/etcd --listen-client-urls https://0.0.0.0:2379 --advertise-client-urls https://etcd:2379
      --cert-file /certs/node.pem --key-file /certs/node.key --client-cert-auth --trusted-ca-file /certs/ca.pem
  db:
    image: paws-top/patroni
    volumes: [${mounts}, "./patroni.yml:/patroni.yml:ro"]
    command: [sh, -c, "umask 077; cp /certs/node.key /tmp/node.key; exec patroni /patroni.yml"]
  cache1:
    image: paws-top/redis
    volumes: [${mounts}]
    command: redis-server --tls-port 6379 ${redisTls}
  cache2:
    image: paws-top/redis
    volumes: [${mounts}]
    command: redis-server --tls-port 6379 ${redisTls} --replicaof cache1 6379
    depends_on: [cache1]
  watcher:
    image: paws-top/redis
    volumes: [${mounts}, "./sentinel.conf:/sentinel.conf:ro"]
    command: [sh, -c, "cp /sentinel.conf /tmp/sentinel.conf; exec redis-server /tmp/sentinel.conf --sentinel"]
    depends_on: [cache2] # it exits if it cannot resolve the master's name
`;

const patroniFile = `
scope: demo
name: db
restapi:
  listen: 0.0.0.0:8008
  connect_address: db:8008
  certfile: /certs/node.pem
  keyfile: /certs/node.key
  cafile: /certs/ca.pem
  verify_client: required
ctl: { cacert: /certs/ca.pem, certfile: /certs/node.pem, keyfile: /certs/node.key }
etcd3: { hosts: "etcd:2379", protocol: https, cacert: /certs/ca.pem, cert: /certs/node.pem, key: /certs/node.key }
bootstrap:
  dcs: { loop_wait: 1 }
  initdb: [ { encoding: UTF8 }, no-sync ]
  pg_hba: [ hostnossl all all all reject, hostssl all all all md5 clientcert=verify-ca ]
postgresql:
  listen: 0.0.0.0:5432
  connect_address: db:5432
  data_dir: /tmp/postgres
  bin_dir: /usr/lib/postgresql/15/bin
  parameters:
    unix_socket_directories: /tmp
    fsync: off
    ssl: on
    ssl_ca_file: /certs/ca.pem
    ssl_cert_file: /certs/node.pem
    ssl_key_file: /tmp/node.key
  authentication:
    superuser: { username: postgres, password: hidden1, sslcert: /certs/node.pem, sslkey: /tmp/node.key }
    replication: { username: rep, password: hidden2, sslcert: /certs/node.pem, sslkey: /tmp/node.key }
`;

const sentinelFile = `
port 0
tls-port 26379
tls-cert-file /certs/node.pem
tls-key-file /certs/node.key
tls-ca-cert-file /certs/ca.pem
tls-replication yes
sentinel resolve-hostnames yes
sentinel monitor main cache1 6379 1
`;

test('connects to all four systems when they accept only TLS and require a client certificate', async () => {
  await foreignStack(project, {
    ...certificatesFor('etcd', 'db', 'cache1', 'cache2', 'watcher'),
    'compose.yaml': composeFile,
    'patroni.yml': patroniFile,
    'sentinel.conf': sentinelFile,
  });
  const { patroni, redis, sentinel } = await waitForReport(
    project,
    (report) =>
      report.verdict.reasons.map(({ code }) => code).join() === 'sentinel.host-names' &&
      report.patroni?.writable === true &&
      report.redis?.canLoseAtBest === 1,
  );
  expect(patroni).toMatchObject({ leader: 'db', writable: true, members: [{ postgres: { reading: 'ok' } }] });
  expect(redis).toMatchObject({ master: 'cache1', canLose: 0 });
  expect(sentinel?.members[0]).toMatchObject({ reading: 'ok', masterSeen: 'cache1' });
});
