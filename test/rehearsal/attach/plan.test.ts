import type Docker from 'dockerode';
import { expect, test } from 'vitest';
import type { SystemName } from '../../../source/base/topology.ts';
import { parseComposeUp, rejectRunningServices } from '../../../source/commands/rehearse/compose-command.ts';
import type { MemberAccess } from '../../../source/model/access.ts';
import type { ContainerDetails } from '../../../source/platform/container.ts';
import { createEngineAttacher } from '../../../source/platform/docker/attach/attacher.ts';
import { describeEngineStorage } from '../../../source/platform/docker/storage.ts';
import type { ContainerPlatform } from '../../../source/platform/platform.ts';
import { type AttachContext, planAttachment, planAttachments } from '../../../source/rehearsal/attach/plan.ts';
import { listRoutes } from '../../../source/rehearsal/attach/servers.ts';
import { rejectsOnlyRelay } from '../../../source/systems/postgres/relay/attach-support.ts';
import { details, fakeEngine } from '../../helpers/fake-engine.ts';

const onNetwork = (name: string, host: number): ContainerDetails => ({
  ...details(name),
  mounts: [],
  networks: [{ name: 'shop', address: `192.0.2.${host}`, aliases: [name] }],
});
const change = (base: ContainerDetails, fields: Partial<ContainerDetails['container']>): ContainerDetails => ({
  ...base,
  container: { ...base.container, ...fields },
});
const web = onNetwork('web', 9);

/** No member has an endpoint, so none is contacted. */
const member = (name: string, system: SystemName, more: Partial<MemberAccess> = {}): MemberAccess => ({
  member: { name, system, container: `paws-${name}-1`, aliases: [name] },
  endpoint: null,
  credentials: { username: null, password: null },
  postgres: null,
  tls: false,
  ...more,
});
const configured = {
  writes: { port: 5000, servers: { db: 'db:5432' } },
  site: { port: 80, servers: { web: 'web:3000' } },
};
const access = [
  member('db', 'patroni'),
  member('cache', 'redis', { tls: true }),
  member('sentinel', 'sentinel'),
  member('proxy', 'haproxy', { configured }),
];

async function createContext(
  clients: readonly ContainerDetails[],
  traits: Partial<ContainerPlatform> = {},
): Promise<AttachContext> {
  const all = [...access.map(({ member }, index) => onNetwork(member.name, index + 1)), ...clients];
  const platform: ContainerPlatform = {
    ...(await fakeEngine(all).connect()),
    local: true,
    storage: (container) => describeEngineStorage(container, async () => false),
    openAttacher: async () => createEngineAttacher({} as Docker, platform),
    ...traits,
  };
  const containers = all
    .map(({ container }) => ({ ...container, role: null }))
    .filter(({ project }) => project === 'paws');
  const topology = { stack: 'paws', profile: null, containers, members: [] };
  return {
    platform,
    host: null,
    env: {},
    program: [],
    agentFile: new URL(import.meta.url),
    allowed: [],
    discover: async () => ({ topology, access }),
  };
}

test('the routes lead to the servers and their proxies, and a namesake in another project is left alone', async () => {
  const withExternalTls = { ...web, env: { REPORTS_URL: 'postgres://reports.example/app?sslmode=require' } };
  const context = await createContext([
    withExternalTls,
    change(web, { id: 'other', name: 'other-web-1', project: 'other' }),
  ]);
  const { plan, servers } = await planAttachment(context, 'web', 'trace');
  expect(plan.containerId).toBe('web');
  expect(listRoutes(servers)).toEqual([
    { system: 'postgres', member: 'db', address: '192.0.2.1', port: 5432 },
    { system: 'redis', member: 'cache', address: '192.0.2.2', port: 6379 },
    { system: 'postgres', member: 'proxy', address: '192.0.2.4', port: 5000 },
  ]);
});

test.each<[string, string, ...ContainerDetails[]]>([
  ['sslmode=require', 'attach-tls', { ...web, env: { URL: 'postgres://db/app?sslmode=require' } }],
  ['PGSSLMODE to a proxy', 'attach-tls', { ...web, env: { PGHOST: 'proxy', PGSSLMODE: 'verify-full' } }],
  ['channel binding', 'attach-tls', { ...web, env: { URL: 'postgres://db/app?channel_binding=require' } }],
  ['a Redis with TLS', 'attach-tls', { ...web, env: { REDIS_HOST: 'cache' } }],
  ["the host's network", 'no-own-network', change(web, { network: 'host' })],
  ["another's network", 'no-own-network', change(web, { network: 'container:paws-db-1' })],
  ['a guest in its network', 'no-own-network', web, change(details('sidecar'), { network: 'container:paws-web-1' })],
  ['no network with a server', 'attach-no-server', { ...web, networks: [] }],
  ['a Swarm service', 'attach-unsupported', { ...web, origin: { isReplaceable: true } }],
  ['--rm', 'volatile-data', { ...web, isAutoRemoved: true }],
  ['no running container', 'container-not-running', change(web, { state: 'paused' })],
])('a client with %s is refused as %s', async (_, code, ...clients) => {
  await expect(planAttachment(await createContext(clients), 'web', 'trace')).rejects.toMatchObject({
    code: `precondition.${code}`,
  });
});

test('a remote engine is refused, and so is a platform without the capability, such as Kubernetes', async () => {
  const remote = await createContext([web], { local: false });
  await expect(planAttachment(remote, 'web', 'trace')).rejects.toMatchObject({ code: 'precondition.attach-remote' });
  const { openAttacher: _, ...platform } = remote.platform;
  await expect(planAttachment({ ...remote, platform }, 'web', 'trace')).rejects.toMatchObject({
    code: 'precondition.attach-unsupported',
  });
});

test('a rehearsal takes each replica once, and a trace needs one client', async () => {
  const context = await createContext([web, change(web, { id: 'second', name: 'paws-web-2' })]);
  const targets = await planAttachments(context, ['web', 'web-2'], 'rehearsal');
  expect(targets.map(({ plan }) => plan.client)).toEqual(['web-1', 'web-2']);
  for (const name of ['web', 'db', 'missing', ''])
    await expect(planAttachment(context, name, 'trace')).rejects.toMatchObject({ code: 'usage.unknown-client' });
});

test.each([
  ['cert', true],
  ['ident', true],
  ['trust', false],
  ['scram-sha-256', false],
  ['reject', false],
])("whether %s for the client's address alone rejects only the relay: %s", (auth_method, expected) => {
  const rule = {
    type: 'hostssl',
    database: ['all'],
    user_name: ['app'],
    address: '192.0.2.9',
    netmask: '255.255.255.255',
    auth_method,
    error: null,
  };
  expect(rejectsOnlyRelay([rule], { addresses: ['192.0.2.9'], logins: [{ user: 'app', database: null }] })).toBe(
    expected,
  );
});

test.each([
  'docker compose up web',
  'sudo /usr/bin/docker-compose -f dev.yaml up --build',
  'podman compose restart web',
])('rehearsing "%s" names --attach, unless the service can reach the relay', (command) => {
  const words = parseComposeUp(command.split(' ')) ?? ['none'];
  expect(() => rejectRunningServices(words, [web])).toThrow('--attach web');
  expect(() => rejectRunningServices(words, [change(web, { network: 'host' })])).not.toThrow();
});

test.each(['npm start', 'docker compose run -e DATABASE_URL web npm start'])('"%s" can be rehearsed', (command) => {
  expect(parseComposeUp(command.split(' '))).toBeNull();
});
