import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { applyAddressChoices, choosePorts, chooseSubnet } from '../../../source/platform/compose/choose-addresses.ts';
import { createComposeRunner, loadComposeProject } from '../../../source/platform/compose/compose.ts';
import { findSubnetConflicts } from '../../../source/platform/compose/preflight.ts';
import {
  type AddressOwner,
  readAdjustableAddresses,
  removeSavedAddresses,
  saveAddresses,
} from '../../../source/platform/compose/saved-addresses.ts';
import type { ContainerDetails } from '../../../source/platform/container.ts';
import { stackStateDir } from '../../../source/platform/state-dir.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';
import { containerWith } from '../containers.ts';
import { errorWith } from '../error-with.ts';

function createOwner(variables: NodeJS.ProcessEnv = {}): AddressOwner {
  const folder = createTestFolder();
  return { env: { XDG_STATE_HOME: folder, ...variables }, stack: 'paws' };
}

const load = ({ env, stack, engine }: AddressOwner) =>
  loadComposeProject({ env, engine, project: stack, composeFile: null });

const publishing = (hostPort: number, project = 'theirs'): ContainerDetails =>
  containerWith({ ports: [{ port: 6379, hostIp: '127.0.0.1', hostPort }], container: { project, service: 'redis1' } });

async function chooseRedisPort(owner: AddressOwner, containers: readonly ContainerDetails[], hasLocalPorts = false) {
  const project = await load(owner);
  const services = project.file.services.filter(({ name }) => name === 'redis1');
  const choices = await choosePorts(owner, { project, services, containers, hasLocalPorts });
  const { file } = await applyAddressChoices(owner, project, choices, () => {});
  return file.services.find(({ name }) => name === 'redis1')?.ports[0]?.hostPort;
}

async function choosePrefix(owner: AddressOwner, used: readonly string[], hasData = false, ownSubnets: string[] = []) {
  const project = await load(owner);
  const usedSubnets = used.map((cidr) => ({ cidr, holder: 'a network' }));
  const choices = await chooseSubnet(owner, { project, usedSubnets, ownSubnets, hasData });
  const { variables } = await applyAddressChoices(owner, project, choices, () => {});
  return variables.PAWS_SUBNET_PREFIX;
}

test('a replacement stays until it is taken too, or the data is deleted', async () => {
  const owner = createOwner();
  expect(await chooseRedisPort(owner, [publishing(6379)])).toBe(16379);
  expect(await chooseRedisPort(owner, [publishing(16379, 'paws')])).toBe(16379);
  expect(await chooseRedisPort(owner, [])).toBe(16379);
  expect(await chooseRedisPort(owner, [publishing(16379)])).toBe(17379);
  await removeSavedAddresses(owner);
  expect(await chooseRedisPort(owner, [])).toBe(6379);
});

test('Compose receives the replacement, but another engine or project does not', async () => {
  const owner = createOwner();
  await chooseRedisPort(owner, [publishing(6379)]);
  const run = vi.fn();
  await createComposeRunner(run, { command: [], project: await load(owner), env: owner.env, profiles: [] })(['up']);
  expect(run.mock.calls[0]?.[1].env).toMatchObject({ PAWS_REDIS1_PORT: '16379' });
  expect(await chooseRedisPort({ ...owner, engine: 'ssh://other' }, [])).toBe(6379);
  expect(await chooseRedisPort({ ...owner, stack: 'second' }, [publishing(6379)])).toBe(17379);
});

test("the user's values win over conflicts and saved values, even if they equal the defaults", async () => {
  const owner = createOwner({ PAWS_REDIS1_PORT: '6379', PAWS_SUBNET_PREFIX: '172.28' });
  await saveAddresses(owner, { PAWS_REDIS1_PORT: '16379', PAWS_SUBNET_PREFIX: '172.31' });
  expect(await chooseRedisPort(owner, [publishing(6379)])).toBe(6379);
  expect(await choosePrefix(owner, ['172.28.0.0/16'])).toBe('172.28');
  expect(readAdjustableAddresses(owner, `\${PAWS_A_PORT:-1}`, { PAWS_A_PORT: '2' }).defaults).toEqual({});
  expect(await chooseRedisPort(createOwner({ PAWS_REDIS2_PORT: '6379' }), [])).toBe(16379);
});

test("another compose file keeps its ports, even with the included stack's variables", async () => {
  const owner = createOwner();
  const composeFile = join(owner.env.XDG_STATE_HOME ?? '', 'compose.yaml');
  writeFileSync(composeFile, `services: { redis1: { ports: ['\${PAWS_REDIS1_PORT:-6379}:6379'] } }`);
  const project = await loadComposeProject({ env: owner.env, project: 'paws', composeFile });
  const input = { project, services: project.file.services, containers: [publishing(6379)], hasLocalPorts: false };
  expect(await choosePorts(owner, input)).toEqual([]);
});

const hasIpv6 = Object.values(networkInterfaces())
  .flat()
  .some((entry) => entry?.address === '::1');

test.each(['127.0.0.1', '0.0.0.0', ...(hasIpv6 ? ['::1', '::'] : [])])(
  'a listener on %s occupies the port, and is not contacted',
  async (host) => {
    const onConnection = vi.fn();
    const server = createServer(onConnection).listen({ host, port: 0, ipv6Only: host === '::' });
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    const owner = createOwner();
    await saveAddresses(owner, { PAWS_REDIS1_PORT: String(port) });
    expect(String(await chooseRedisPort(owner, [], true))).toMatch(/^[12]\d379$/);
    expect(onConnection).not.toHaveBeenCalled();
  },
);

test('the addresses of a running stack are recovered if their file is damaged', async () => {
  const owner = createOwner();
  await saveAddresses(owner, { PAWS_REDIS1_PORT: '18379' });
  writeFileSync(join(stackStateDir(owner.env, 'paws'), 'addresses.json'), '{');
  expect(await chooseRedisPort(owner, [publishing(6379), publishing(18379, 'paws')])).toBe(18379);
  expect(await choosePrefix(owner, [], true, ['172.30.0.0/16'])).toBe('172.30');
});

test('a new stack avoids used subnets, and that of a stack that is down', async () => {
  const owner = createOwner();
  expect(await choosePrefix(owner, [])).toBe('172.28');
  expect(await choosePrefix({ ...owner, stack: 'second' }, [])).toBe('172.31');
  expect(await choosePrefix({ ...owner, stack: 'third' }, ['172.16.0.0/12'])).toBe('10.123');
});

test('a stack with data keeps its subnet, and the conflict is an error', async () => {
  const owner = createOwner();
  const subnets = ['172.28.0.0/16'];
  expect(await choosePrefix(owner, subnets, true)).toBe('172.28');
  const networks = [{ name: 'theirs', project: null, subnets, bridge: 'br-1' }];
  expect(findSubnetConflicts({ project: await load(owner), networks, hasData: true }, [])).toEqual([
    errorWith('precondition.subnet-conflict', '--project NAME'),
  ]);
});
