import { expect, test } from 'vitest';
import { foreignStackForFile } from '../helpers/foreign-stack.ts';

// A typical third-party stack, whose database settings exist only in Patroni's config file.

const composeFile = `
services:
  etcd:
    image: paws-top/etcd
    command: etcd --data-dir /tmp/etcd --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://etcd:2379
  db:
    image: paws-top/patroni
    volumes: ["./patroni.yml:/patroni.yml:ro"]
    command: [patroni, /patroni.yml]
`;
const patroniFile = `
scope: elsewhere
name: db
restapi: { listen: "0.0.0.0:8010", connect_address: "db:8010" }
etcd3: { hosts: "etcd:2379" }
bootstrap: { dcs: { loop_wait: 1, synchronous_mode: quorum }, initdb: [ { encoding: UTF8 } ], pg_hba: [ host all all all md5 ] }
postgresql:
  listen: 0.0.0.0:5444
  connect_address: db:5444
  data_dir: /tmp/postgres
  bin_dir: /usr/lib/postgresql/15/bin
  parameters: { unix_socket_directories: /tmp, fsync: off }
  authentication: { superuser: { username: boss, password: hidden1 }, replication: { username: rep, password: hidden2 } }
`;

const stack = foreignStackForFile('patroni-file', { 'compose.yaml': composeFile, 'patroni.yml': patroniFile });

test("the built CLI reads the ports and password from Patroni's config file", async () => {
  const report = await stack.waitForReport(
    ({ patroni }) => patroni?.members[0]?.postgres.reading === 'ok' && patroni.leader !== null,
    100_000,
  );
  expect(report.patroni).toMatchObject({
    verdict: 'ok',
    leader: 'db',
    syncMode: 'quorum',
    canLose: 0,
    members: [{ name: 'db', postgres: { maxConnections: 100 } }],
  });
  expect(JSON.stringify(report)).not.toContain('hidden');
});
