/** The step of `up` that decides on the stack's ports and subnet. */
import { setTimeout as sleep } from 'node:timers/promises';
import { applyAddressChoices, choosePorts, chooseSubnet } from '../../compose/choose-addresses.ts';
import { type ComposeProject, loadComposeProject } from '../../compose/compose.ts';
import type { EngineInstallerOptions } from '../../compose/engine.ts';
import {
  findPortConflicts,
  listUsedSubnets,
  type PortCheckInput,
  type PreflightInput,
  publishesOnThisMachine,
} from '../../compose/preflight.ts';
import type { ContainerDetails } from '../../container.ts';
import type { EngineWithTools } from '../../engine-cli.ts';
import { readLocalRoutes } from '../../networks.ts';
import { listProjectVolumes } from '../cli-queries.ts';

type Context = Pick<EngineInstallerOptions, 'env' | 'progress' | 'signal'> & {
  readonly project: ComposeProject;
  readonly setup: EngineWithTools;
};

/** A newly started engine binds ports, through docker-proxy, before it lists their containers. */
const proxiedPortTimeoutMs = 15_000;
/** A forwarded port can outlive its container: Lima looks for changes every 3 s (cmd/lima-guestagent, `--tick`). */
const forwardedPortTimeoutMs = 4_000;

/** Returns the project and these services with the addresses to use, and the current containers. */
export async function settleAddresses(
  context: Context,
  input: Pick<PreflightInput, 'services' | 'containers' | 'networks'>,
): Promise<Pick<PreflightInput, 'project' | 'services' | 'containers' | 'hasData'>> {
  const { platform, cli } = context.setup;
  const { name, isShipped } = context.project;
  const hasLocalPorts = publishesOnThisMachine(platform);
  // Only the included stack gets its addresses chosen. A user's project keeps those of its files.
  if (!isShipped) {
    const check = { ...input, project: context.project, hasLocalPorts };
    return { ...check, containers: await waitForReleasedPorts(context, check) };
  }

  // An engine that `up` has just started may not be the one for which the project was loaded.
  const owner = { env: context.env, stack: name, engine: platform.address };
  const project = await loadComposeProject({ ...owner, project: name, composeFile: context.project });
  const volumes = await listProjectVolumes(cli, name);
  const hasData = volumes.size > 0;
  const names = input.services.map((service) => service.name);
  const selectServices = ({ file }: ComposeProject) => file.services.filter((service) => names.includes(service.name));
  // A member outside the profile may be started temporarily if it has data.
  const services = project.file.services.filter(
    (service) => names.includes(service.name) || service.volumes.some((volume) => volumes.has(volume.name)),
  );
  const containers = await waitForReleasedPorts(context, { ...input, project, services, hasLocalPorts });

  const { networks } = input;
  const ownSubnets = networks.filter((network) => network.project === name).flatMap(({ subnets }) => subnets);
  const usedSubnets = listUsedSubnets({ project, networks }, platform.local ? readLocalRoutes() : []);
  const choices = [
    ...(await chooseSubnet(owner, { project, ownSubnets, usedSubnets, hasData })),
    ...(await choosePorts(owner, { project, services, containers, hasLocalPorts })),
  ];
  const settled = await applyAddressChoices(owner, project, choices, context.progress.note);
  return { project: settled, services: selectServices(settled), containers, hasData };
}

/** Waits briefly for port conflicts that the engine itself may be causing to clear. Returns the latest list of containers. */
async function waitForReleasedPorts(
  { setup: { platform }, signal }: Context,
  input: PortCheckInput,
): Promise<readonly ContainerDetails[]> {
  const startedAt = performance.now();
  const otherTimeoutMs = platform.machine.forwardsPorts ? forwardedPortTimeoutMs : 0;
  let { containers } = input;
  while (true) {
    const conflicts = await findPortConflicts({ ...input, containers });
    const isProxied = conflicts.some(({ isHeldByDockerProxy }) => isHeldByDockerProxy);
    const timeoutMs = isProxied ? proxiedPortTimeoutMs : otherTimeoutMs;
    if (conflicts.length === 0 || performance.now() - startedAt >= timeoutMs) return containers;

    await sleep(500, undefined, { signal });
    containers = await platform.list(input.project.name);
  }
}
