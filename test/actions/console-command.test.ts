import { describe, expect, test } from 'vitest';
import { consoleExecArgs } from '../../source/actions/console-session.ts';
import type { SystemName } from '../../source/base/topology.ts';
import { loadSystemOperations } from '../../source/changes/operable-systems.ts';
import type { MemberAccess } from '../../source/model/access.ts';
import type { Endpoint } from '../../source/platform/platform.ts';
import type { ConsoleCommand, ConsoleContext } from '../../source/systems/contract/actions/console.ts';
import { shellCommand } from '../../source/systems/contract/actions/console.ts';
import { patronictlConsole } from '../../source/systems/patroni/console.ts';
import { containerWith } from '../platform/containers.ts';

const published = (port: number): Endpoint => ({ via: 'published', host: '127.0.0.1', port });

function accessTo(system: SystemName, parts: Partial<MemberAccess> = {}): MemberAccess {
  return {
    member: { name: 'one', system, container: 'one', aliases: [] },
    endpoint: null,
    credentials: { username: null, password: null },
    postgres: null,
    tls: false,
    ...parts,
  };
}

const consoleContext = (access: MemberAccess, parts: Partial<ConsoleContext> = {}): ConsoleContext => ({
  access,
  details: containerWith({ networks: [{ name: 'paws', address: '172.28.2.1', aliases: [] }] }),
  client: 'client',
  shell: ['bash'],
  ...parts,
});

const systems = await loadSystemOperations();

function clientCommand(given: ConsoleContext): ConsoleCommand {
  const own = systems.find(({ system }) => system === given.access.member.system);
  if (own?.console === undefined) throw new Error('the system has no console');
  return own.console.command(given);
}

const superuser = { username: 'postgres', password: 's3cret' };

test('psql gets its user, host and container port from environment variables', () => {
  const access = accessTo('patroni', {
    postgres: { endpoint: published(5433), credentials: superuser, database: 'postgres' },
  });
  const details = containerWith({
    ports: [
      { port: 8008, hostIp: '', hostPort: 8009 },
      { port: 5432, hostIp: '', hostPort: 5433 },
    ],
    networks: [{ name: 'paws', address: '172.28.2.1', aliases: [] }],
  });
  const command = clientCommand(consoleContext(access, { client: 'psql', details }));
  expect(command.argv).toEqual(['psql']);
  expect(command.env).toEqual({
    PGHOST: '127.0.0.1,172.28.2.1',
    PGPORT: '5432',
    PGDATABASE: 'postgres',
    PGCONNECT_TIMEOUT: '3',
    PGUSER: 'postgres',
    PGPASSWORD: 's3cret',
  });
});

test.each(['redis', 'sentinel'] as const)(
  'the %s client gets the password from a variable and the user as an argument',
  (system) => {
    const access = accessTo(system, {
      credentials: { username: 'ops', password: 's3cret' },
      endpoint: published(7777),
    });
    const command = clientCommand(consoleContext(access, { client: 'valkey-cli' }));
    expect(command.argv).toEqual(['valkey-cli', '-p', system === 'redis' ? '6379' : '26379', '--user', 'ops']);
    expect(command.env).toEqual({ REDISCLI_AUTH: 's3cret' });
  },
);

test('redis-cli gets no password if there is none, the default port behind a tunnel, and TLS if required', () => {
  const access = accessTo('redis', { endpoint: { via: 'exec', host: '127.0.0.1', port: 40_123 }, tls: true });
  const { argv, env } = clientCommand(consoleContext(access, { client: 'redis-cli' }));
  expect(argv).toEqual(['redis-cli', '-p', '6379', '--tls', '--insecure']);
  expect(env).toEqual({});
});

describe('etcd', () => {
  const access = accessTo('etcd', {
    endpoint: { via: 'address', host: '172.28.1.1', port: 2379 },
    credentials: { username: 'root', password: 's3cret' },
    tls: { cert: 'secret', key: 'secret', files: { cert: '/c.pem', key: '/k.pem' } },
  });
  const details = containerWith({});

  test('prints the status table and member list, then opens a shell with etcdctl configured', () => {
    const command = clientCommand(consoleContext(access, { details }));
    expect(command.argv).toEqual([
      'sh',
      '-c',
      'etcdctl --command-timeout=3s endpoint status --cluster -w table; etcdctl member list -w table; exec bash',
    ]);
    expect(command.env).toEqual({
      ETCDCTL_API: '3',
      ETCDCTL_ENDPOINTS: 'https://127.0.0.1:2379',
      ETCDCTL_INSECURE_SKIP_TLS_VERIFY: 'true',
      ETCDCTL_CERT: '/c.pem',
      ETCDCTL_KEY: '/k.pem',
      ETCDCTL_USER: 'root',
      ETCDCTL_PASSWORD: 's3cret',
    });
  });

  test('without a shell, prints only the status table, which stays visible until it is read', () => {
    const command = clientCommand(consoleContext(access, { details, shell: null }));
    expect(command.argv).toEqual('etcdctl --command-timeout=3s endpoint status --cluster -w table'.split(' '));
    expect(command.exitHint).toBe('');
  });
});

test('patronictl gets Patroni’s config file, and psql in the same shell gets the database credentials', () => {
  const access = accessTo('patroni', { postgres: { endpoint: null, credentials: superuser, database: 'postgres' } });
  const details = containerWith({ argv: ['tini', '--', 'patroni', '/etc/patroni.yml'] });
  const command = patronictlConsole.command(consoleContext(access, { details, shell: ['busybox', 'sh'] }));
  expect(command.argv).toEqual(['busybox', 'sh', '-c', 'patronictl list; exec busybox sh']);
  expect(command.env).toMatchObject({ PATRONICTL_CONFIG_FILE: '/etc/patroni.yml', PGPASSWORD: 's3cret' });
  const withOwnConfig = containerWith({ ...details, env: { PATRONICTL_CONFIG_FILE: '/its/own.yml' } });
  expect(patronictlConsole.command(consoleContext(access, { details: withOwnConfig })).env).not.toHaveProperty(
    'PATRONICTL_CONFIG_FILE',
  );
});

test('the command line has variable names but no values, and Ctrl+P reaches the shell', () => {
  const argv = consoleExecArgs('paws-redis1-1', {
    argv: ['redis-cli', '-p', '6379'],
    env: { REDISCLI_AUTH: 's3cret' },
  });
  expect(argv).toEqual([
    'exec',
    '-it',
    '--detach-keys=ctrl-@,ctrl-@',
    '-e',
    'REDISCLI_AUTH',
    'paws-redis1-1',
    'redis-cli',
    '-p',
    '6379',
  ]);
  expect(consoleExecArgs('x', shellCommand(['busybox', 'sh']))).toEqual([...argv.slice(0, 3), 'x', 'busybox', 'sh']);
});
