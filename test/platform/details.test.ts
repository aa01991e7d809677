import { expect, test } from 'vitest';
import { toContainerDetails } from '../../source/platform/docker/details.ts';
import { fullStack, loadCapturedInspects } from './containers.ts';

const compose = { 'com.docker.compose.project': 'shop', 'com.docker.compose.service': 'cache' };

test('parses a running member of the stack', () => {
  const patroni = fullStack().find(({ container }) => container.service === 'patroni2');
  expect(patroni).toMatchObject({
    container: { name: 'paws-patroni2-1', state: 'running', health: 'healthy', exitCode: null, restarts: 0 },
    hostname: 'patroni2',
    env: { PATRONI_SCOPE: 'paws' },
  });
  expect(patroni?.container.startedAt).toBeGreaterThan(Date.parse('2026-01-01'));
  expect(patroni?.container.memoryLimitBytes).toBe(384 * 1024 * 1024);
  expect(patroni?.ports).toEqual([
    { port: 5432, hostIp: '127.0.0.1', hostPort: 5433 },
    { port: 8008, hostIp: '127.0.0.1', hostPort: 8009 },
  ]);
});

test('a killed container keeps its configured port and static address, and has an exit code', () => {
  expect(loadCapturedInspects('killed').map(toContainerDetails)[0]).toMatchObject({
    container: { name: 'paws-redis1-1', state: 'exited', exitCode: 137, startedAt: null },
    pid: null,
    ports: [{ port: 6379, hostIp: '127.0.0.1', hostPort: 6379 }],
    networks: [{ name: 'paws', address: '172.28.3.1' }],
  });
});

test('a container without a name gets its short ID as name', () => {
  for (const Name of ['', '/', null]) {
    expect(toContainerDetails({ Id: '0123456789abcdef', Name }).container.name).toBe('0123456789ab');
  }
});

test('every field may be missing or null', () => {
  const empty = toContainerDetails({});
  expect(empty).toMatchObject({ argv: [], env: {}, ports: [], networks: [], pid: null, container: { state: 'dead' } });
  const nulls = { Name: null, Args: null, State: null, Config: null, HostConfig: null, NetworkSettings: null };
  expect(toContainerDetails(nulls)).toEqual(empty);
});

test('non-ASCII names are preserved', () => {
  expect(toContainerDetails({ Id: 'a', Name: '/数据库-🐘' }).container.name).toBe('数据库-🐘');
});

test('only containers created by Compose belong to its project, not those that merely use its images', () => {
  const made = { ...compose, 'com.docker.compose.container-number': '1' };
  expect(toContainerDetails({ Id: 'a', Config: { Labels: made } }).container).toMatchObject({
    project: 'shop',
    service: 'cache',
  });
  expect(toContainerDetails({ Id: 'a', Config: { Labels: compose } }).container).toMatchObject({
    project: null,
    service: null,
  });
});

test('the project labels of podman-compose and Swarm are recognized', () => {
  const podman = { 'io.podman.compose.project': 'pod', 'io.podman.compose.service': 'db' };
  expect(toContainerDetails({ Id: 'a', Config: { Labels: podman } }).container).toMatchObject({
    project: 'pod',
    service: 'db',
  });
  expect(
    toContainerDetails({ Id: 'a', Config: { Labels: { 'com.docker.stack.namespace': 's' } } }).container.project,
  ).toBe('s');
});

test('Podman’s states and health are translated', () => {
  expect(toContainerDetails({ State: { Status: 'configured' } }).container.state).toBe('created');
  expect(toContainerDetails({ State: { Status: 'stopped', ExitCode: 3 } }).container).toMatchObject({
    state: 'exited',
    exitCode: 3,
  });
  expect(
    toContainerDetails({ State: { Status: 'running', Healthcheck: { Status: 'healthy' } } }).container.health,
  ).toBe('healthy');
});

test('an unhealthy container with no failed check, as after a pause, is reported as starting', () => {
  const health = (Health: object) => toContainerDetails({ State: { Status: 'running', Health } }).container.health;
  expect(health({ Status: 'unhealthy', FailingStreak: 0 })).toBe('starting');
  expect(health({ Status: 'unhealthy', FailingStreak: 1 })).toBe('unhealthy');
  expect(health({ Status: 'unhealthy' })).toBe('unhealthy');
});

test('the IPv4 binding of a port is preferred, and UDP ports are ignored', () => {
  const Ports = {
    '6379/tcp': [
      { HostIp: '::', HostPort: '7001' },
      { HostIp: '0.0.0.0', HostPort: '7000' },
    ],
    '53/udp': [{ HostIp: '0.0.0.0', HostPort: '53' }],
    '9/tcp': null,
  };
  expect(toContainerDetails({ State: { Pid: 1 }, NetworkSettings: { Ports } }).ports).toEqual([
    { port: 9, hostIp: null, hostPort: null },
    { port: 6379, hostIp: '0.0.0.0', hostPort: 7000 },
  ]);
});

test('a running container disconnected from its network has no published ports, whatever is configured', () => {
  const PortBindings = { '6379/tcp': [{ HostIp: '', HostPort: '6379' }] };
  const cut = toContainerDetails({
    State: { Pid: 1 },
    HostConfig: { PortBindings },
    NetworkSettings: { Ports: {}, Networks: {} },
  });
  expect(cut.ports).toEqual([]);
});

test('mounts are sorted by destination', () => {
  const Mounts = [
    { Type: 'volume', Name: 'paws_redis1', Destination: '/data' },
    { Type: 'bind', Destination: '/conf' },
  ];
  expect(toContainerDetails({ Id: 'a', Mounts }).mounts).toEqual([
    { destination: '/conf', type: 'bind', name: null },
    { destination: '/data', type: 'volume', name: 'paws_redis1' },
  ]);
  expect(toContainerDetails({ Id: 'a', Mounts: null })).not.toHaveProperty('mounts');
});
