/** Starts real servers on localhost for the tests of printed advice. Each is stopped when its test ends. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import type { Credentials } from '../../../source/model/access.ts';
import { certificatesFor } from '../../helpers/certificates.ts';
import { listenForTest } from '../../helpers/listen.ts';
import { startPostgres } from '../../helpers/postgres-server.ts';
import { ensureDebianPackages, freePort } from '../../helpers/programs.ts';
import { killProcess } from '../../helpers/stop-process.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';
import { run } from './runners.ts';

/** Needs escaping in URLs, shells, string literals and .properties files. */
export const oddPassword = ` p@ss/w:"o'r\\d"&?#%41+$(x)!é`;
export const longPollTimeout = { timeout: 30_000 };

export const installServers = (): Promise<void> =>
  ensureDebianPackages(
    'postgresql-15',
    'haproxy',
    'redis-server',
    'etcd-server',
    'etcd-client',
    'patroni',
    'python3-etcd',
  );

async function start(port: number, cwd: string, program: string, ...args: readonly string[]): Promise<void> {
  const child = spawn(program, args, { cwd, stdio: 'ignore' });
  onTestFinished(() => killProcess(child));
  const isOpen = async (): Promise<boolean> => {
    const socket = connect(port, '127.0.0.1');
    return once(socket, 'connect')
      .then(() => true)
      .finally(() => socket.destroy());
  };
  await expect.poll(isOpen, longPollTimeout).toBe(true);
}

/** Accepts connections and never answers, like a paused container. */
export const silentPort = (): Promise<number> =>
  listenForTest(createServer((socket) => socket.on('error', () => {}).resume()));

export const postgresUser = { username: 'shop@app', password: oddPassword };

/** The caller stops the pair. */
export async function startPostgresPair() {
  const primary = await startPostgres();
  await primary.query(`create role "${postgresUser.username}" login password $pw$${oddPassword}$pw$`);
  await primary.query(`create database "my shop" owner "${postgresUser.username}"`);
  const standby = await startPostgres({ standbyOf: primary });
  const stop = async (): Promise<void> => void (await Promise.all([primary.stop(), standby.stop()]));
  return { primary, standby, stop };
}

/** Starts HAProxy with health checks against a stub of Patroni's REST API, which responds only for the primary. */
export async function startHaproxy(standby: number, primary: number) {
  const [port, closed] = [await freePort(), await freePort()];
  const healthy = await listenForTest(createHttpServer((_, response) => response.end()));
  const configuration = `
defaults
  timeout connect 5s
  timeout client 1m
  timeout server 1m
listen primary
  bind 127.0.0.1:${port}
  option httpchk GET /primary
  server patroni1 127.0.0.1:${standby} check port ${closed} inter 100 fall 1
  server patroni3 127.0.0.1:${primary} check port ${healthy}
`;
  await start(port, createTestFolder({ 'haproxy.cfg': configuration }), 'haproxy', '-db', '-f', 'haproxy.cfg');
  return { port, configuration };
}

type RedisOptions = {
  readonly node: Credentials;
  readonly sentinel: Credentials;
  readonly hasTls: boolean;
  readonly masterHost: string;
};

/** A master, its replica, and a Sentinel that knows the master as `shop`. */
export async function startRedis({ node, sentinel, hasTls, masterHost }: RedisOptions) {
  const ports = { master: await freePort(), replica: await freePort(), sentinel: await freePort() };
  const tls = [
    'port 0',
    'tls-cert-file node.pem',
    'tls-key-file node.key',
    'tls-ca-cert-file ca.pem',
    'tls-auth-clients no',
    'tls-replication yes',
  ];
  const login = ({ username, password }: Credentials): readonly string[] =>
    username === null
      ? [`requirepass ${JSON.stringify(password)}`]
      : ['user default off', `user ${username} on ${JSON.stringify(`>${password}`)} ~* &* +@all`];
  const file = (port: number, credentials: Credentials, ...more: readonly string[]): string =>
    [
      'bind 127.0.0.1 127.0.0.2',
      ...(hasTls ? [...tls, `tls-port ${port}`] : [`port ${port}`]),
      ...login(credentials),
      ...more,
      '',
    ].join('\n');
  const folder = createTestFolder({
    ...certificatesFor(),
    'master.conf': file(ports.master, node, 'save ""'),
    'replica.conf': file(ports.replica, node, 'save ""', `replicaof 127.0.0.1 ${ports.master}`),
    'sentinel.conf': file(
      ports.sentinel,
      sentinel,
      `sentinel monitor shop ${masterHost} ${ports.master} 1`,
      `sentinel auth-pass shop ${JSON.stringify(node.password)}`,
      ...(node.username === null ? [] : [`sentinel auth-user shop ${node.username}`]),
    ),
  });
  await start(ports.master, folder, 'redis-server', './master.conf');
  await start(ports.replica, folder, 'redis-server', './replica.conf');
  await start(ports.sentinel, folder, 'redis-server', './sentinel.conf', '--sentinel');
  return { ...ports, ca: join(folder, 'ca.pem') };
}

/** With a password, authentication is enabled for the user root. */
export async function startEtcd(password: string | null): Promise<number> {
  const port = await freePort();
  const [url, peer] = [`http://127.0.0.1:${port}`, `http://127.0.0.1:${await freePort()}`];
  const peers = [
    `--listen-peer-urls=${peer}`,
    `--initial-advertise-peer-urls=${peer}`,
    `--initial-cluster=default=${peer}`,
  ];
  await start(
    port,
    createTestFolder(),
    'etcd',
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    ...peers,
  );
  const etcdctl = (...args: readonly string[]) =>
    run('etcdctl', [`--endpoints=${url}`, '--command-timeout=30s', ...args]);
  await etcdctl('put', 'ready', 'yes');
  if (password !== null) {
    await etcdctl('user', 'add', 'root', `--new-user-password=${password}`);
    await etcdctl('auth', 'enable');
  }
  return port;
}
