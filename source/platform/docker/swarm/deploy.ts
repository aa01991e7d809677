import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { StackError } from '../../../base/errors.ts';
import { formatList, plural } from '../../../base/format.ts';
import { shell } from '../../../base/quoting.ts';
import { createComposeRunner, requireZeroExitCode } from '../../compose/compose.ts';
import { servicesInProfile } from '../../compose/compose-file.ts';
import { readEnvFile } from '../../compose/env-file.ts';
import { ensureSecrets, secretsFilePath } from '../../compose/secrets.ts';
import { imageIdQuery, stackResourceListArgs } from '../cli-queries.ts';
import { checkImageFreshness } from '../deploy/images.ts';
import { buildStackImages } from '../deploy/prepare.ts';
import { swarmNodeOf } from '../docker.ts';
import { ensureEngine } from '../setup/setup.ts';
import type { SwarmNode } from './manager.ts';
import { hasNodeLabel, placementLabels, type SwarmContext } from './nodes.ts';
import { isSwarmTask } from './slots.ts';
import { nodeName } from './task.ts';

const profile = 'full';

/** Prepares secrets and images, assigns members to nodes, and deploys swarm.yaml. */
export async function deploySwarmStack(context: SwarmContext): Promise<void> {
  const { project, progress, manager } = context;
  const secrets = await loadSecrets(context);
  const images = await ensureImages(context);
  await distributeImages(images, context);
  await assignPlacementLabels(images, context);
  progress.step('deploy');

  const file = join(project.folder, 'swarm.yaml');
  const imageVariables = images.map(({ name, id }) => [toImageVariable(name), id]);
  const env = { ...secrets, ...project.variables, ...Object.fromEntries(imageVariables) };
  const deploy = ['stack', 'deploy', '--resolve-image', 'never', '--compose-file', file, project.name];
  const result = await manager.cli(deploy, { env, signal: context.signal, timeoutMs: 300_000 });
  requireZeroExitCode(result, 'docker stack deploy');
  const services = servicesInProfile(project.file, profile);
  progress.done(plural(services.length, 'service'));
}

/** For example, `paws-top/etcd:latest` gives `PAWS_ETCD_IMAGE`. */
function toImageVariable(image: string): string {
  const bareName = image.replace(/^.*\/|:.*$/g, '');
  return `PAWS_${bareName.toUpperCase()}_IMAGE`;
}

async function loadSecrets({ env, project, platform: engine, manager }: SwarmContext): Promise<object> {
  const { name, file, variables: userVariables } = project;
  const containers = (await engine.list(name)).filter(({ container }) => container.project === name);
  if (!containers.every(isSwarmTask)) {
    const message = `"${name}" is running under Compose: run ${shell`paws-top down --project ${name}`} first, or choose another name`;
    throw new StackError('precondition.compose-stack', message);
  }

  const volumes = () => manager.docker(...stackResourceListArgs('volume', name));
  await ensureSecrets({ file, project: name, env, platform: manager.platform, userVariables, containers, volumes });

  const path = secretsFilePath(env, name);
  // swarm.yaml cannot give etcd's password the default that compose.yaml has, because Swarm does not nest variables.
  return existsSync(path) ? readEnvFile(path, env) : { PAWS_ETCD_PASSWORD: userVariables.PAWS_PATRONI_PASSWORD };
}

type Images = readonly { readonly name: string; readonly id: string }[];

/** Returns the images on the manager, after building any that are missing or stale. */
async function ensureImages(context: SwarmContext): Promise<Images> {
  const { env, project, progress, manager } = context;
  const services = servicesInProfile(project.file, profile);
  const images = await checkImageFreshness({ project, services, cli: manager.cli });
  const outdated = images.filter(({ state }) => state !== 'current');
  if (outdated.length > 0) {
    const setup = await ensureEngine({ ...context, log: progress.note, connect: async () => manager.platform });
    const compose = createComposeRunner(setup.run, { ...setup.compose, project, env, profiles: [profile] });
    await buildStackImages({ ...context, setup }, compose, outdated, null);
  }

  const ids = await manager.docker(...imageIdQuery, ...images.map(({ name }) => name));
  return images.map(({ name }, index) => ({ name, id: ids[index] ?? name }));
}

/** Copies missing images to each connected node through this machine, because the nodes share no registry. */
async function distributeImages(images: Images, { manager, connected, progress }: SwarmContext): Promise<void> {
  for (const { docker, platform: engine } of connected) {
    const presentIds = await docker('image', 'ls', '--quiet', '--no-trunc');
    const missing = images.filter(({ id }) => !presentIds.includes(id)).map(({ name }) => name);
    if (missing.length === 0) continue;

    progress.step('copy');
    const folder = await mkdtemp(join(tmpdir(), 'paws-top-images-'));
    try {
      await manager.docker('image', 'save', '--output', join(folder, 'images.tar'), ...missing);
      await docker('image', 'load', '--input', join(folder, 'images.tar'));
    } finally {
      await rm(folder, { recursive: true });
    }
    progress.done(`${plural(missing.length, 'image')} to ${engine.machine.name}`);
  }
}

/**
 * swarm.yaml pins the first, second and third member of each system to the node with the matching label. This gives
 * each unassigned label to the node with the fewest labels. Assigned labels never move, because the data is there.
 */
async function assignPlacementLabels(images: Images, context: SwarmContext): Promise<void> {
  const { nodes, manager, connected, progress } = context;
  progress.step('nodes');

  /** Connected nodes come first, in the order of `connected`. All others rank above the number of nodes. */
  function rank({ ID }: SwarmNode): number {
    const index = connected.findIndex(({ platform: engine }) => swarmNodeOf(engine)?.id === ID);
    return index === -1 ? nodes.length + 1 : index + 1;
  }

  const nodeForLabel = placementLabels.map((label) => nodes.find((node) => hasNodeLabel(node, label)));
  const countLabels = (node: SwarmNode): number => nodeForLabel.filter((labelled) => labelled === node).length;

  for (const [index, label] of placementLabels.entries()) {
    if (nodeForLabel[index] !== undefined) continue;

    const [best] = nodes
      .filter(({ Spec, Status }) => Spec.Availability === 'active' && Status.State === 'ready')
      .sort((a, b) => countLabels(a) - countLabels(b) || rank(a) - rank(b));
    if (best === undefined)
      throw new StackError('precondition.no-active-node', 'no swarm node is active and ready: check docker node ls');

    await manager.docker('node', 'update', '--label-add', `${label}=true`, best.ID);
    nodeForLabel[index] = best;
  }

  const isUnconnected = (node: SwarmNode): boolean => rank(node) > nodes.length;
  const unconnected = nodes.filter((node) => countLabels(node) > 0 && isUnconnected(node)).map(nodeName);
  if (unconnected.length > 0) {
    const hint = 'to copy the images automatically, pass one --host for each node';
    progress.note(`make sure that the stack's ${images.length} images exist on ${formatList(unconnected)}; ${hint}`);
  }
  progress.done(nodeForLabel.map((node) => node && nodeName(node)).join(', '));
}
