/** The smallest stacks for the table. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import pg from 'pg';
import { waitUntil } from '../../../source/base/wait.ts';
import type { ClientFault } from '../../../source/model/drills/client-libraries.ts';
import { databaseLogin, singleServerFiles } from '../../drills/imitation/single-servers.ts';
import { runCli } from '../../helpers/cli.ts';
import { ensureDebianPackages, freePort } from '../../helpers/programs.ts';

export type Address = { readonly host: string; readonly port: number };
export type ClientStack = Readonly<Record<'postgres' | 'redis', Address> & { project: string; folder: string }>;

const patroniFile = (name: string): string => `
scope: clients
name: ${name}
restapi: { listen: "0.0.0.0:8008", connect_address: "${name}:8008" }
etcd3: { hosts: "etcd:2379" }
bootstrap:
  dcs: { loop_wait: 1, synchronous_mode: true, postgresql: { parameters: { max_connections: 200 } } }
  initdb: [no-sync]
  pg_hba: [host all all all md5, host replication all all md5]
postgresql:
  listen: 0.0.0.0:5432
  connect_address: ${name}:5432
  data_dir: /var/lib/postgresql/data
  bin_dir: /usr/lib/postgresql/15/bin
  basebackup: [no-sync, { checkpoint: fast }]
  parameters: { unix_socket_directories: /tmp }
  authentication:
    superuser: { username: ${databaseLogin.user}, password: ${databaseLogin.password} }
    replication: { username: replicator, password: hidden2 }
`;

const patroni = (name: string): string =>
  `${name}: { image: paws-top/patroni, command: [patroni, /patroni.yml], volumes: ["./${name}.yml:/patroni.yml"] }`;
const redis = 'redis-server --protected-mode no --appendonly yes --repl-diskless-sync-delay 0';
const sentinel = 'echo sentinel monitor clients $$(getent hosts cache1 | cut -d\\" \\" -f1) 6379 1 > sentinel.conf';

const replicatedFiles = {
  'db1.yml': patroniFile('db1'),
  'db2.yml': patroniFile('db2'),
  'compose.yaml': `
services:
  etcd:
    image: paws-top/etcd
    command: etcd --data-dir /var/lib/etcd/data --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://etcd:2379
  ${patroni('db1')}
  ${patroni('db2')}
  cache1: { image: paws-top/redis, command: ${redis} }
  cache2: { image: paws-top/redis, command: ${redis} --replicaof cache1 6379, depends_on: [cache1] }
  sentinel:
    image: paws-top/redis
    command: [sh, -c, "${sentinel}; exec redis-server sentinel.conf --sentinel"]
    depends_on: [cache2]
`,
};

/** Runs `use` on one server of each system, or for a switchover on two behind HAProxy. */
export async function withStack<T>(fault: ClientFault, use: (stack: ClientStack) => Promise<T>): Promise<T> {
  const project = `paws-bench-clients-${process.pid}`;
  const folder = mkdtempSync(join(tmpdir(), `${project}-`));
  const ports = { db: await freePort(), cache: await freePort() };
  const files = fault === 'switchover' ? replicatedFiles : singleServerFiles(ports);
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text, { mode: 0o644 });
  const compose = (...args: string[]) => execa('docker', ['compose', '-p', project, ...args], { cwd: folder });

  async function findHost(service: string): Promise<string> {
    const { stdout: id } = await compose('ps', '--quiet', service);
    return (await execa('docker', ['inspect', '-f', '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}', id]))
      .stdout;
  }

  const stopping = new AbortController();
  async function findAddresses(): Promise<Pick<ClientStack, 'postgres' | 'redis'>> {
    if (fault === 'switchover') return startProxy(folder, findHost, stopping.signal);
    // A restart may change a container's address, but the proxy of a published port would hide a black hole from TCP.
    if (fault === 'crash')
      return { postgres: { host: '127.0.0.1', port: ports.db }, redis: { host: '127.0.0.1', port: ports.cache } };
    return {
      postgres: { host: await findHost('db'), port: 5432 },
      redis: { host: await findHost('cache'), port: 6379 },
    };
  }

  try {
    await compose('up', '--detach');
    const addresses = await findAddresses();
    await waitUntil(() => createTable(addresses.postgres), { intervalMs: 1_000, timeoutMs: 120_000 });
    const status = await runCli(['status', '--wait', '--timeout', '90', '--project', project], { timeoutMs: 100_000 });
    if (status.code !== 0) throw new Error(`the stack did not become healthy:\n${status.stdout}${status.stderr}`);
    return await use({ ...addresses, project, folder });
  } finally {
    stopping.abort();
    await compose('down', '--volumes', '--timeout', '0');
    rmSync(folder, { recursive: true });
  }
}

async function createTable(address: Address): Promise<boolean> {
  const client = new pg.Client({ ...databaseLogin, ...address }).on('error', () => {});
  try {
    await client.connect();
    await client.query('create table if not exists orders (id serial)');
    return true;
  } catch {
    return false; // the server is still starting
  } finally {
    await client.end();
  }
}

/** Like the endpoint of a managed service, the proxy follows the leader, and closes the connections to the former one. */
async function startProxy(folder: string, findHost: (service: string) => Promise<string>, cancelSignal: AbortSignal) {
  await ensureDebianPackages('haproxy');
  const postgres = { host: '127.0.0.1', port: await freePort() };
  const redis = { host: '127.0.0.1', port: await freePort() };
  const configuration = `
defaults
  mode tcp
  timeout connect 2s
  timeout client 1h
  timeout server 1h
  timeout check 3s
  default-server inter 500ms fall 2 rise 1 on-marked-down shutdown-sessions
listen postgres
  bind ${postgres.host}:${postgres.port}
  option httpchk GET /primary
  server db1 ${await findHost('db1')}:5432 check port 8008
  server db2 ${await findHost('db2')}:5432 check port 8008
listen redis
  bind ${redis.host}:${redis.port}
  option tcp-check
  tcp-check send ROLE\\r\\n
  tcp-check expect string master
  server cache1 ${await findHost('cache1')}:6379 check
  server cache2 ${await findHost('cache2')}:6379 check
`;
  writeFileSync(join(folder, 'haproxy.cfg'), configuration);
  void execa('/usr/sbin/haproxy', ['-db', '-f', 'haproxy.cfg'], { cwd: folder, cancelSignal, reject: false });
  return { postgres, redis };
}
