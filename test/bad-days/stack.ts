/** The stack under test, as Docker sees it. */
import Docker from 'dockerode';
import { execa } from 'execa';
import { type CliResult, runCli } from '../helpers/cli.ts';
import { allMembers, allServices } from './members.ts';

export type Stack = {
  readonly project: string;
  readonly subnetPrefix: string;
  /** The path of the build's cli.js. */
  readonly program: string;
};

export type ContainerFacts = {
  readonly id: string;
  readonly state: string;
  readonly isConnected: boolean;
};

/** By service. A removed container has no entry. */
export type Containers = Readonly<Record<string, ContainerFacts>>;

const engine = new Docker({ timeout: 120_000 });

export const docker = async (...args: readonly string[]): Promise<string> =>
  (await execa('docker', args, { timeout: 180_000, all: true })).all;

export const runProduct = (
  { program, project }: Stack,
  args: readonly string[],
  timeoutMs: number,
): Promise<CliResult> => runCli([program, ...args, '--project', project], { command: process.execPath, timeoutMs });

export const containerName = ({ project }: Stack, service: string): string => `${project}-${service}-1`;
export const volumeName = ({ project }: Stack, member: string): string => `${project}_${member}`;

export async function readContainers({ project }: Stack): Promise<Containers> {
  const label = [`com.docker.compose.project=${project}`, 'com.docker.compose.container-number'];
  const containers = await engine.listContainers({ all: true, filters: { label } });
  return Object.fromEntries(
    containers.map(({ Id, State, Labels, NetworkSettings }) => [
      Labels['com.docker.compose.service'],
      {
        id: Id,
        state: State,
        isConnected: [project, `${project}_default`].some((name) => name in NetworkSettings.Networks),
      },
    ]),
  );
}

export const isReachable = (container: ContainerFacts | undefined): boolean =>
  container?.state === 'running' && container.isConnected;

export const listUnreachable = (containers: Containers): string[] =>
  allServices.filter((service) => !isReachable(containers[service]));

export const isUp = (container: ContainerFacts | undefined): boolean =>
  container !== undefined && ['running', 'paused', 'restarting'].includes(container.state);

export async function hasNetwork({ project }: Stack): Promise<boolean> {
  const networks = await engine.listNetworks();
  return networks.some(({ Name }) => Name === project);
}

/** Describes the containers, volumes and network, so that any change of them changes the text. */
export async function describeResources(stack: Stack): Promise<string> {
  const containers = await readContainers(stack);
  const ids = Object.values(containers).map(({ id }) => id);
  const format = '{{.Name}} {{.Id}} {{.State.Status}} {{.State.StartedAt}} networks={{len .NetworkSettings.Networks}}';
  const filter = ['--quiet', '--filter', `label=com.docker.compose.project=${stack.project}`];
  const listings = await Promise.all([
    ids.length === 0 ? '' : docker('inspect', '--format', format, ...ids),
    docker('volume', 'ls', ...filter),
    docker('network', 'ls', ...filter),
  ]);
  return listings.join('\n').split('\n').sort().join('\n');
}

export async function readVariable(stack: Stack, service: string, name: string): Promise<string> {
  const { Config } = await engine.getContainer(containerName(stack, service)).inspect();
  const entry = Config.Env.find((text) => text.startsWith(`${name}=`));
  if (entry === undefined) throw new Error(`${service} has no variable ${name}`);
  return entry.slice(name.length + 1);
}

/** Docker 20.10 can miscount a network's endpoints, and then keeps the empty network until it restarts. */
export function ignoreStuckNetwork(error: unknown): void {
  if (!String(error).includes('has active endpoints')) throw error;
  process.stdout.write('Docker cannot remove a network, which stays: it has active endpoints\n');
}

/** Removes the containers and the data, from any state. */
export async function eraseStack(stack: Stack): Promise<void> {
  const ids = Object.values(await readContainers(stack)).map(({ id }) => id);
  if (ids.length > 0) await docker('rm', '--force', ...ids);
  await docker('volume', 'rm', '--force', ...allMembers.map((member) => volumeName(stack, member)));
  // paws-top forgets what it knew about the data.
  await runOrThrow(stack, ['down', '--volumes', '--yes']).catch(ignoreStuckNetwork);
}

export const startStack = (stack: Stack): Promise<void> => runOrThrow(stack, ['up', 'full', '--yes']);

async function runOrThrow(stack: Stack, args: readonly string[]): Promise<void> {
  const { code, stdout, stderr } = await runProduct(stack, args, 900_000);
  if (code !== 0) throw new Error(`paws-top ${args.join(' ')} exited with ${code}:\n${stdout}${stderr}`);
}
