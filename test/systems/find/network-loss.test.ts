import { expect, test } from 'vitest';
import type { ContainerRole } from '../../../source/base/topology.ts';
import { listClientConnections } from '../../../source/commands/cluster-connections.ts';
import type { DiscoveredStack } from '../../../source/model/access.ts';
import type { ContainerDetails } from '../../../source/platform/container.ts';
import { toContainerDetails } from '../../../source/platform/docker/details.ts';
import { withNetworkLosses } from '../../../source/systems/find/network-loss.ts';
import { parseComposeFile } from '../../helpers/compose-file.ts';

const file = parseComposeFile(
  `
services:
  db:
    networks: { back: { ipv4_address: 10.5.0.10, aliases: [sql] }, watch: {} }
  standby: { networks: [back] }
  exporter: { networks: [watch] }
networks: { back: {}, watch: { name: metrics } }`,
  {},
);

type Options = { readonly mode?: string; readonly hasName?: boolean; readonly env?: string[]; readonly pid?: number };

function inspect(service: string, addresses: Record<string, string>, options: Options = {}): ContainerDetails {
  const { mode = 'shop_back', hasName = true, env = [], pid = 7 } = options;
  const networks = Object.entries(addresses).map(([name, IPAddress]) => [
    name,
    { IPAddress, Aliases: hasName ? [service] : [] },
  ]);
  const Labels = {
    'com.docker.compose.project': 'shop',
    'com.docker.compose.service': service,
    'com.docker.compose.container-number': '1',
  };
  return toContainerDetails({
    Id: service,
    Name: `/shop-${service}-1`,
    State: { Status: pid === 0 ? 'exited' : 'running', Pid: pid },
    Config: { Labels, Env: env },
    HostConfig: { NetworkMode: mode },
    NetworkSettings: { Networks: Object.fromEntries(networks) },
  });
}

const standby = inspect('standby', { shop_back: '10.5.0.2' });
const exporter = inspect('exporter', { metrics: '10.6.0.2' }, { mode: 'metrics' });

function discover(
  all: readonly ContainerDetails[],
  upCommand?: string,
  definition = file,
  matchesFiles = true,
): DiscoveredStack {
  const roleOf = (service: string | null): ContainerRole => (service === 'exporter' ? null : 'postgres');
  const containers = all.map(({ container }) => ({ ...container, role: roleOf(container.service) }));
  const members = [{ name: 'db', system: 'postgres', container: 'shop-db-1', aliases: ['db'] }] as const;
  const project = { profiles: [], inactiveServices: [], ...(upCommand !== undefined && { upCommand }) };
  const topology = { stack: 'shop', profile: null, containers, members, project };
  return withNetworkLosses({ topology, access: [] }, all, definition, () => matchesFiles);
}

const lossOf = ({ topology }: DiscoveredStack) => topology.containers[0]?.networkLoss;
const commandOf = (stack: DiscoveredStack) => lossOf(stack)?.fix.split('\n').at(-1);
const declared = { shop_back: '10.5.0.10', metrics: '10.6.0.3' };
const elsewhere = { ...declared, shop_back: '10.5.0.3' };

test.each([
  ['is on its networks', inspect('db', declared), undefined],
  ['has no network', inspect('db', {}), 'network'],
  ['keeps only a network that its peers are not on', inspect('db', { metrics: '10.6.0.3' }), 'network'],
  ['keeps the network of its peers', inspect('db', { shop_back: '10.5.0.10' }), undefined],
  ['is stopped', inspect('db', {}, { pid: 0 }), undefined],
  ['has neither its address nor its name', inspect('db', elsewhere, { hasName: false }), 'address'],
  ['lacks both, but joins bridge', inspect('db', { ...elsewhere, bridge: '10.7.0.2' }, { hasName: false }), 'address'],
  ['lacks an address that it advertises', inspect('db', elsewhere, { env: ['URL=//10.5.0.10:5432'] }), 'address'],
  ['lacks an address that only the edited files have', inspect('db', elsewhere, { env: ['A=10.5.0.100'] }), undefined],
  ['has lost only its name', inspect('db', declared, { hasName: false }), 'name'],
  ['has network_mode none', inspect('db', {}, { mode: 'none' }), undefined],
  ['has network_mode host', inspect('db', {}, { mode: 'host' }), undefined],
  ['shares the network of another', inspect('db', {}, { mode: 'container:standby' }), undefined],
])('what a container has lost if it %s', (_, db, kind) => {
  expect(lossOf(discover([db, standby, exporter]))?.kind).toBe(kind);
});

test.each([
  ['its first network', 'metrics', true, 'network'],
  ['its first network', 'metrics', false, undefined],
  ['a network of Podman', 'bridge', true, 'network'],
  ['a network of Podman', 'bridge', false, undefined],
  ['a later network', 'shop_back', false, 'network'],
])('a container that keeps only %s (mode %s, known to match its files: %s)', (_, mode, matchesFiles, kind) => {
  const db = inspect('db', { metrics: '10.6.0.3' }, { mode });
  expect(lossOf(discover([db, standby], undefined, file, matchesFiles))?.kind).toBe(kind);
});

test('a container loses the network that it shares when its owner does', () => {
  const stack = discover([inspect('db', {}, { mode: 'container:standby' }), inspect('standby', {})]);
  expect(commandOf(stack)).toBe('docker network connect --alias standby shop_back shop-standby-1');
});

test('a single server is cut off if its other network leads to none of its stack', () => {
  const app = inspect('exporter', { shop_back: '10.5.0.2' });
  expect(lossOf(discover([inspect('db', { bridge: '172.17.0.2' }), app]))?.kind).toBe('network');
});

test('the fix is up if the files can be applied, and peers still find the member by its declared address', () => {
  const stack = discover([inspect('db', {}), standby], 'paws-top up .');
  expect(commandOf(stack)).toBe('paws-top up .');
  expect(stack.topology.members[0]?.aliases).toContain('10.5.0.10');
});

test('otherwise the fix has every value that is known', () => {
  const connect = 'docker network connect --alias db --alias sql --ip 10.5.0.10 shop_back shop-db-1';
  expect(commandOf(discover([inspect('db', {})]))).toBe(
    `${connect} && docker network connect --alias db metrics shop-db-1`,
  );
  expect(commandOf(discover([inspect('db', elsewhere, { hasName: false })]))).toBe(
    `docker network disconnect shop_back shop-db-1 && ${connect}`,
  );
  expect(commandOf(discover([inspect('db', {})], 'paws-top up .', null))).toBe(
    'docker network connect --alias db shop_back shop-db-1',
  );
});

test('actions and measurements get no route to a member without its network', () => {
  const endpoint = { via: 'exec', host: '127.0.0.1', port: 1 } as const;
  const listEndpoints = ({ topology }: DiscoveredStack) => {
    const login = { credentials: { username: null, password: null }, postgres: null, tls: false };
    const access = topology.members.map((member) => ({ member, endpoint, ...login }));
    return listClientConnections({ topology, access }).map((entry) => entry.endpoint);
  };
  expect(listEndpoints(discover([inspect('db', declared)]))).toEqual([endpoint]);
  expect(listEndpoints(discover([inspect('db', {})]))).toEqual([null]);
});

test.each([
  ['no network', {}, 'shop_back', true],
  ['its networks', { shop_back: '', metrics: '' }, 'shop_back', undefined],
  ['network_mode none', {}, 'none', undefined],
])('whether a stopped container with %s would start cut off', (_, networks, mode, expected) => {
  const { topology } = discover([inspect('db', networks, { pid: 0, mode }), standby]);
  expect(topology.containers[0]?.startsCutOff).toBe(expected);
});
