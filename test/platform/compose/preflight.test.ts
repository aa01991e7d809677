import { createServer } from 'node:net';
import { expect, test } from 'vitest';
import type { ComposeProject } from '../../../source/platform/compose/compose.ts';
import { servicesInProfile } from '../../../source/platform/compose/compose-file.ts';
import {
  checkFreeDisk,
  checkFreeMemory,
  findSubnetConflicts,
  type PreflightInput,
  runPreflightChecks,
} from '../../../source/platform/compose/preflight.ts';
import { parseEngineNetworks } from '../../../source/platform/docker/networks.ts';
import { findProcessListeningOn, parseListeningInodes } from '../../../source/platform/listeners/port-holder.ts';
import { cidrsOverlap, parseRoutes } from '../../../source/platform/networks.ts';
import { parseComposeFile } from '../../helpers/compose-file.ts';
import { hasProc } from '../../helpers/proc.ts';
import { containerWith } from '../containers.ts';
import { errorWith } from '../error-with.ts';

function project(text: string): ComposeProject {
  const file = parseComposeFile(text, { PORT: '0' });
  if (file === null) throw new Error('not a compose file');
  const files = { path: '/c/compose.yaml', overrides: [], folder: '/c', envFiles: [] };
  return { name: 'paws', ...files, isShipped: true, file, variables: {} };
}

const withMemory = project(`
services:
  core: { profiles: [minimal, full], mem_limit: 400m }
  more: { profiles: [full], mem_limit: 800m }
networks: { paws: { ipam: { config: [{ subnet: '\${PAWS_SUBNET_PREFIX:-172.28}.0.0/16' }] } } }
`);

function facts(change: Partial<PreflightInput> = {}): PreflightInput {
  const { file } = withMemory;
  const base = {
    project: withMemory,
    profile: 'full',
    services: servicesInProfile(file, 'full'),
    containers: [],
    networks: [],
  };
  return {
    ...base,
    local: true,
    hasLocalPorts: true,
    willBuild: false,
    dataFolder: null,
    availableBytes: null,
    ...change,
  };
}

/** Starts a server on a free local port. */
async function listening(): Promise<{ port: number; close: () => Promise<void> }> {
  const server = createServer().listen(0, '127.0.0.1');
  await new Promise((resolve) => server.once('listening', resolve));
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('the TCP server has no port');
  return { port: address.port, close: () => new Promise((resolve) => server.close(() => resolve())) };
}

function onPort(port: number): Partial<PreflightInput> {
  const redis = project(`services: { redis1: { ports: ['127.0.0.1:\${PAWS_REDIS1_PORT:-${port}}:6379'] } }`);
  return { project: redis, services: redis.file.services, profile: null };
}

test('a port conflict names the process that holds the port and the variable that changes it', async () => {
  const { port, close } = await listening();
  const [finding, ...others] = await runPreflightChecks(facts(onPort(port)));
  await close();
  expect(others).toEqual([]);
  expect(finding).toMatchObject({ id: 'port', code: 'precondition.port-in-use' });
  const holder = hasProc ? `\\(pid ${process.pid}\\)` : '';
  expect(finding?.message).toMatch(new RegExp(`${port} \\(redis1\\).*${holder}.*PAWS_REDIS1_PORT=\\d+ `));
});

test('a free port causes no problem', async () => {
  const { port, close } = await listening();
  await close();
  expect(await runPreflightChecks(facts(onPort(port)))).toEqual([]);
});

test("ports held by the project's own containers are not conflicts, even if they are paused", async () => {
  const { port, close } = await listening();
  const ports = [{ port: 6379, hostIp: '127.0.0.1', hostPort: port }];
  const own = containerWith({ ports, container: { project: 'paws', state: 'paused' } });
  const findings = await runPreflightChecks(facts({ ...onPort(port), containers: [own] }));
  await close();
  expect(findings).toEqual([]);
});

test('if Docker holds a port for an unlisted container, the advice is to restart the engine', async () => {
  const { title } = process;
  const { port, close } = await listening();
  process.title = 'docker-proxy';
  const [finding] = await runPreflightChecks(facts(onPort(port)));
  process.title = title;
  await close();
  expect(finding).toMatchObject(hasProc ? { id: 'port', isHeldByDockerProxy: true } : { id: 'port' });
  if (hasProc) expect(finding?.message).toMatch(/docker-proxy \(pid \d+\).*restart the engine.*PAWS_REDIS1_PORT=/);
});

test('a port published by another container is detected on a remote engine too', async () => {
  const ports = [{ port: 1, hostIp: '0.0.0.0', hostPort: 4711 }];
  const other = containerWith({ ports, container: { name: 'their-redis', project: 'theirs' } });
  const [finding] = await runPreflightChecks(facts({ ...onPort(4711), containers: [other], hasLocalPorts: false }));
  expect(finding).toEqual(errorWith('precondition.port-in-use', 'container their-redis'));
});

test('a listening socket and its process are found through /proc', async () => {
  const table = `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 0100007F:18EB 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 4455 1 0
   1: 0100007F:18EB 0100007F:9999 01 00000000:00000000 00:00000000 00000000     0        0 4456 1 0
`;
  expect(parseListeningInodes(table, 6379)).toEqual(['4455']);
  expect(parseListeningInodes(table, 6380)).toEqual([]);
  const { port, close } = await listening();
  expect(findProcessListeningOn(port)).toEqual(hasProc ? expect.stringContaining(`(pid ${process.pid})`) : null);
  await close();
  expect(findProcessListeningOn(port)).toBeNull();
});

test('networks overlap when they share an address', () => {
  expect(cidrsOverlap('172.28.0.0/16', '172.28.4.0/24')).toBe(true);
  expect(cidrsOverlap('172.16.0.0/12', '172.28.0.0/16')).toBe(true);
  expect(cidrsOverlap('172.28.0.0/16', '172.29.0.0/16')).toBe(false);
  expect(cidrsOverlap('172.28.7.9/16', '172.28.0.0/16')).toBe(true);
  expect(cidrsOverlap('fd00::/8', '172.28.0.0/16')).toBe(false);
});

test('a subnet conflict names the other network and suggests a free prefix', () => {
  const theirs = { name: 'theirs', project: 'theirs', subnets: ['172.28.0.0/20'], bridge: 'br-1' };
  const [finding] = findSubnetConflicts({ project: withMemory, networks: [theirs] }, [
    { cidr: '172.31.5.0/24', device: 'eth0' },
  ]);
  expect(finding).toEqual(
    errorWith(
      'precondition.subnet-conflict',
      /172\.28\.0\.0\/16.*"theirs" \(172\.28\.0\.0\/20\).*PAWS_SUBNET_PREFIX=172\.30$/,
    ),
  );
});

test("a local route conflicts with the subnet, but the project's own network and bridge do not", () => {
  const own = { name: 'paws', project: 'paws', subnets: ['172.28.0.0/16'], bridge: 'br-1' };
  const clash = (device: string) =>
    findSubnetConflicts({ project: withMemory, networks: [own] }, [{ cidr: '172.28.0.0/16', device }]);
  expect(clash('br-1')).toEqual([]);
  expect(clash('podman1')).toEqual([]);
  expect(clash('tun0')).toEqual([errorWith('precondition.subnet-conflict', 'tun0')]);
});

test('networks are parsed from Docker and Podman output', () => {
  const docker = {
    Name: 'a',
    Id: '0123456789abcdef',
    Labels: { 'com.docker.compose.project': 'p' },
    IPAM: { Config: [{ Subnet: '10.1.0.0/16' }] },
  };
  const podman = { name: 'b', id: 'x', network_interface: 'podman1', subnets: [{ subnet: '10.89.0.0/24' }] };
  expect(parseEngineNetworks(JSON.stringify([docker, podman]))).toEqual([
    { id: '0123456789abcdef', name: 'a', project: 'p', subnets: ['10.1.0.0/16'], bridge: 'br-0123456789ab' },
    { id: 'x', name: 'b', project: null, subnets: ['10.89.0.0/24'], bridge: 'podman1' },
  ]);
  expect(parseEngineNetworks('')).toEqual([]);
});

test("kernel routes are parsed, skipping the default route and a VPN's two /1 routes", () => {
  const table = `Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT
eth0\t00000000\t0100000A\t0003\t0\t0\t0\t00000000\t0\t0\t0
tun0\t00000000\t0100080A\t0003\t0\t0\t0\t00000080\t0\t0\t0
tun0\t00000080\t0100080A\t0003\t0\t0\t0\t00000080\t0\t0\t0
docker0\t000011AC\t00000000\t0001\t0\t0\t0\t0000FFFF\t0\t0\t0
`;
  expect(parseRoutes(table)).toEqual([{ cidr: '172.17.0.0/16', device: 'docker0' }]);
});

test('a memory shortage reports the amount needed and a profile that fits', () => {
  const [finding] = checkFreeMemory(facts({ availableBytes: 200 * 1024 ** 2 }));
  expect(finding).toEqual(
    errorWith('precondition.low-memory', /"full".*300 MB.*200 MB.*100 MB.*start that profile instead$/),
  );
  expect(checkFreeMemory(facts({ availableBytes: 50 * 1024 ** 2 }))).toEqual([
    errorWith('precondition.low-memory', /50 MB.*minimal.*100 MB\)$/),
  ]);
  expect(checkFreeMemory(facts({ availableBytes: 300 * 1024 ** 2 }))).toEqual([]);
});

test('running services need no additional memory', () => {
  const running = containerWith({ container: { project: 'paws', service: 'more' } });
  expect(checkFreeMemory(facts({ availableBytes: 100 * 1024 ** 2, containers: [running] }))).toEqual([]);
});

test('building needs more disk than starting', () => {
  const free = 1024 ** 3;
  const dataFolder = '/var/lib/docker';
  expect(checkFreeDisk(free, { willBuild: true, dataFolder })).toEqual([
    errorWith('precondition.low-disk', /^\/var\/lib\/docker .*1024 MB/),
  ]);
  expect(checkFreeDisk(free, { willBuild: false, dataFolder })).toEqual([]);
  expect(checkFreeDisk(null, { willBuild: true, dataFolder })).toEqual([]);
});
