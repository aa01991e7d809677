import { expect, test } from 'vitest';
import { certificatesFor } from '../helpers/certificates.ts';
import { etcdService, foreignStackForFile } from '../helpers/foreign-stack.ts';

// A typical third-party stack, whose database settings exist only in Patroni's config file. Its PostgreSQL
// supports TLS, but pg_hba.conf rejects it.

const composeFile = `
services:${etcdService}
  db:
    image: paws-top/patroni
    volumes: ["./patroni.yml:/patroni.yml:ro", "./node.pem:/certs/node.pem:ro", "./node.key:/certs/node.key:ro"]
    command: [sh, -c, "umask 077; cp /certs/node.key /tmp/node.key; exec patroni /patroni.yml"]
`;
const patroniFile = `
scope: elsewhere
name: db
restapi: { listen: "0.0.0.0:8010", connect_address: "db:8010" }
etcd3: { hosts: "etcd:2379" }
bootstrap:
  dcs: { loop_wait: 1, synchronous_mode: quorum }
  initdb: [ { encoding: UTF8 }, no-sync ]
  pg_hba: [ hostssl all all all reject, hostnossl all all all md5 ]
postgresql:
  listen: 0.0.0.0:5444
  connect_address: db:5444
  data_dir: /tmp/postgres
  bin_dir: /usr/lib/postgresql/15/bin
  parameters: { unix_socket_directories: /tmp, fsync: off, ssl: on, ssl_cert_file: /certs/node.pem, ssl_key_file: /tmp/node.key }
  authentication: { superuser: { username: boss, password: hidden1 }, replication: { username: rep, password: hidden2 } }
`;

const stack = foreignStackForFile('foreign-patroni-file', {
  ...certificatesFor('db'),
  'compose.yaml': composeFile,
  'patroni.yml': patroniFile,
});

test("the built CLI reads the ports and password from Patroni's config file, and falls back to plaintext", async () => {
  const report = await stack.waitForReport(
    ({ verdict, patroni }) =>
      verdict.level === 'ok' && patroni?.members[0]?.postgres.reading === 'ok' && patroni.leader !== null,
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
