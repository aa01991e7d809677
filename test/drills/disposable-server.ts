import { afterAll } from 'vitest';
import type { MemberAccess } from '../../source/model/access.ts';
import { docker } from '../helpers/stack.ts';
import { accessTo } from '../systems/fake-server.ts';

/** A standalone server from one of the shipped images, without a password. It is removed after the test file. */
export type ThrowAwayServer = {
  /** The id of its container. */
  readonly id: string;
  readonly access: MemberAccess;
  /** The server's IP address on the engine's default network. */
  readonly address: string;
  /** Runs a query with the system's CLI client inside the container and returns its output. Rejects if it fails. */
  query(...query: string[]): Promise<string>;
  kill(): Promise<void>;
  pause(): Promise<void>;
  unpause(): Promise<void>;
};

const containerIds = new Set<string>();
afterAll(async () => {
  await Promise.all([...containerIds].map((id) => docker.getContainer(id).remove({ force: true, v: true })));
});

const data = '/var/lib/postgresql/throw-away';
const postgres = `exec postgres -D ${data} -c listen_addresses=* -c shared_buffers=16MB -c unix_socket_directories=/tmp`;
const primary = `initdb -D ${data} -A trust -U postgres --no-sync > /tmp/initdb
echo 'host all all all trust' >> ${data}/pg_hba.conf
echo 'host replication all all trust' >> ${data}/pg_hba.conf
${postgres}`;
const standbyOf = (address: string) => `pg_basebackup -R -c fast -D ${data} -h ${address} -U postgres && ${postgres}`;

/** Starts PostgreSQL without Patroni, queried through psql. With `follows`, it is a standby of that server. */
export function throwAwayPostgres(name: string, upstream?: ThrowAwayServer): Promise<ThrowAwayServer> {
  return throwAway(name, {
    system: 'patroni',
    port: 5432,
    server: ['sh', '-c', upstream === undefined ? primary : standbyOf(upstream.address)],
    client: ['psql', '-h', '/tmp', '-U', 'postgres', '--pset', 'pager=off', '-Atc'],
    hello: ['select 1'],
  });
}

/** Starts Redis without Sentinel, queried through redis-cli. With `follows`, it is a replica of that server. */
export function throwAwayRedis(name: string, upstream?: ThrowAwayServer): Promise<ThrowAwayServer> {
  const replicaOf = upstream === undefined ? [] : ['--replicaof', upstream.address, '6379'];
  return throwAway(name, {
    system: 'redis',
    port: 6379,
    server: ['redis-server', '--save', '', '--protected-mode', 'no', '--repl-diskless-sync-delay', '0', ...replicaOf],
    client: ['redis-cli', '-e', '--raw'],
    hello: ['ping'],
  });
}

type Recipe = {
  readonly system: 'patroni' | 'redis';
  readonly port: number;
  readonly server: readonly string[];
  readonly client: readonly string[];
  readonly hello: readonly string[];
};

async function throwAway(name: string, { system, port, server, client, hello }: Recipe): Promise<ThrowAwayServer> {
  const container = await docker.createContainer({
    Image: `paws-top/${system}`,
    // The timeout stops the container even if the test process is killed.
    Cmd: ['timeout', '900', ...server],
    Healthcheck: { Test: ['NONE'] },
    ExposedPorts: { [`${port}/tcp`]: {} },
    HostConfig: {
      PortBindings: { [`${port}/tcp`]: [{ HostIp: '127.0.0.1', HostPort: '' }] },
      Init: true,
      AutoRemove: true,
    },
  });
  containerIds.add(container.id);
  await container.start();

  const runQuery = async (...query: string[]): Promise<string> => {
    const { exitCode, output } = await run(container.id, [...client, ...query]);
    if (exitCode !== 0) throw new Error(output);
    return output.trim();
  };
  // Wait inside the container, because each attempt from outside costs an exec.
  const waitUntilReady = ['timeout', '60', 'sh', '-c', 'until "$@"; do sleep 0.3; done', 'sh', ...client, ...hello];
  const { exitCode, output } = await run(container.id, waitUntilReady);
  if (exitCode !== 0) throw new Error(`${name} did not start: ${output}`);
  const { NetworkSettings } = await container.inspect();
  const memberAccess = accessTo(Number(NetworkSettings.Ports[`${port}/tcp`]?.[0]?.HostPort), system);
  return {
    id: container.id,
    access: { ...memberAccess, member: { ...memberAccess.member, name } },
    address: NetworkSettings.Networks.bridge?.IPAddress ?? '',
    query: runQuery,
    async kill() {
      containerIds.delete(container.id);
      await container.kill();
    },
    pause: () => container.pause(),
    unpause: () => container.unpause(),
  };
}

async function run(id: string, Cmd: string[]): Promise<{ exitCode: number | null; output: string }> {
  const exec = await docker.getContainer(id).exec({ Cmd, AttachStdout: true, AttachStderr: true, Tty: true });
  const stream = await exec.start({ Tty: true });
  let output = '';
  for await (const chunk of stream) output += String(chunk);
  return { exitCode: (await exec.inspect()).ExitCode, output: output.replaceAll('\r\n', '\n') };
}
