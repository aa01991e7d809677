/** The two projects whose writes are checked: the included stack, and an ordinary Sentinel set-up without start scripts. */
import type { TestContext } from 'vitest';
import { createProject } from '../../changes/compose/own-project.ts';
import { type AddressBlock, reserveAddresses } from '../../helpers/addresses.ts';
import { cli } from '../../helpers/pty.ts';
import { eventually } from '../../helpers/stack.ts';
import { resolveImage } from '../../platform/images/stand-ins.ts';
import { allServices, listMembers, type Store } from '../members.ts';
import { readStack } from '../series.ts';
import { eraseStack, ignoreStuckNetwork, readVariable, runProduct, type Stack, startStack } from '../stack.ts';
import { type Client, createClient } from './client.ts';

export type Project = Stack & {
  readonly stores: readonly Store[];
  readonly services: readonly string[];
  /** Where paws-top runs, with the arguments that select the project, and those that start all of it. */
  readonly folder: string;
  readonly selection: readonly string[];
  readonly up: readonly string[];
  readonly client: Client;
};

export type OpenProject = (context: Pick<TestContext, 'onTestFinished'>) => Promise<Project>;

const startTimeoutMs = 120_000;

/** Builds the stack anew if a test has left it stopped or unhealthy. */
export async function repairIncludedStack(): Promise<void> {
  const stack = readStack();
  const { code } = await runProduct(stack, ['status'], startTimeoutMs);
  if (code === 0) return;
  await eraseStack(stack);
  await startStack(stack);
}

export const openIncludedStack: OpenProject = async () => {
  await repairIncludedStack();
  const stack = readStack();
  const client = createClient({
    subnetPrefix: stack.subnetPrefix,
    findPort: (member) => Number(process.env[`PAWS_${member.replace('patroni', 'postgres').toUpperCase()}_PORT`]),
    redisPassword: await readVariable(stack, 'backend', 'REDIS_PASSWORD'),
    postgresPassword: await readVariable(stack, 'backend', 'POSTGRES_PASSWORD'),
  });
  const selection = ['--project', stack.project];
  return {
    ...stack,
    stores: ['redis', 'patroni'],
    services: allServices,
    folder: process.cwd(),
    selection,
    up: ['up', 'full'],
    client,
  };
};

const nodes = listMembers('redis');
const sentinels = listMembers('sentinel');
const sentinelServices = [...nodes, ...sentinels];
/** A block stays reserved until the process ends, so later tests use it again. */
const freeBlocks: AddressBlock[] = [];
let image: Promise<string> | undefined;

/** The roles are on the command lines, and each Sentinel writes its file once. */
function defineSentinelProject(image: string, prefix: string, findPort: (member: string) => number): object {
  const master = `${prefix}.3.1`;
  const place = (name: string, address: string, port: number) => ({
    image,
    volumes: [`${name}:/data`],
    ports: [`127.0.0.1:${findPort(name)}:${port}`],
    networks: { default: { ipv4_address: `${prefix}.3.${address}` } },
  });
  const settings = `port 26379\\nsentinel monitor paws ${master} 6379 2\\nsentinel down-after-milliseconds paws 3000\\nsentinel failover-timeout paws 6000\\n`;
  const script = `[ -s /data/s.conf ] || printf '${settings}' > /data/s.conf; exec redis-server /data/s.conf --sentinel --protected-mode no`;

  const services: Record<string, object> = {};
  for (const [index, name] of nodes.entries()) {
    const role = index === 0 ? '' : ` --replicaof ${master} 6379`;
    const command = `--appendonly yes --protected-mode no --repl-diskless-sync-delay 0${role}`;
    services[name] = { ...place(name, `${index + 1}`, 6379), command };
  }
  for (const [index, name] of sentinels.entries())
    services[name] = { ...place(name, `1${index + 1}`, 26379), command: ['sh', '-c', script] };
  return {
    services,
    volumes: Object.fromEntries(sentinelServices.map((name) => [name, null])),
    networks: { default: { ipam: { config: [{ subnet: `${prefix}.0.0/16` }] } } },
  };
}

/** Each test gets a project of its own, so that several can run at once. */
export const openSentinelProject: OpenProject = async ({ onTestFinished }) => {
  const block = freeBlocks.pop() ?? (await reserveAddresses());
  const { subnetPrefix, firstPort } = block;
  const findPort = (member: string): number => firstPort + sentinelServices.indexOf(member);
  image ??= resolveImage('redis:7.4');
  const own = createProject({ 'compose.yaml': defineSentinelProject(await image, subnetPrefix, findPort) });
  onTestFinished(async () => {
    await own.remove().then(() => freeBlocks.push(block), ignoreStuckNetwork);
  }, startTimeoutMs);

  const client = createClient({ subnetPrefix, findPort });
  // A Sentinel that starts before the replicas learns of them only 10 s later.
  await own.compose(`up --detach ${nodes.join(' ')}`);
  await eventually(async () => (await client.countReplicas()) === 2 || null, startTimeoutMs);
  await own.compose('up --detach');
  await eventually(async () => (await client.areSentinelsReady()) || null, startTimeoutMs);
  const stack = { project: own.name, subnetPrefix, program: process.env.PAWS_TEST_CLI ?? cli };
  return {
    ...stack,
    stores: ['redis'],
    services: sentinelServices,
    folder: own.folder,
    selection: [],
    up: ['up', '.'],
    client,
  };
};
