/** What every live test needs: the engine, the build and the images. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import Docker from 'dockerode';
import { execa } from 'execa';
import { StackError } from '../../source/base/errors.ts';
import { loadComposeProject } from '../../source/platform/compose/compose.ts';
import { connectPlatform } from '../../source/platform/connect.ts';
import { checkImageFreshness } from '../../source/platform/docker/deploy/images.ts';
import { ensureNettoolsImage } from '../../source/platform/docker/faults/nettools.ts';
import { ensureEngine } from '../../source/platform/docker/setup/setup.ts';
import type { EngineWithTools } from '../../source/platform/engine-cli.ts';
import { removeSnapshots } from '../changes/compose/own-project.ts';
import { type AddressBlock, reserveAddresses, stackEnvironment, stateHome } from '../helpers/addresses.ts';
import { runCli } from '../helpers/cli.ts';

type Machine = { readonly hasEngine: true } | { readonly hasEngine: false; readonly advice: string };

const log = (text: string): void => void process.stdout.write(`setup: ${text}\n`);

/** Starts or installs the engine, builds paws-top, and builds the images that are missing or stale. */
export async function prepareMachine(): Promise<Machine> {
  let engine: EngineWithTools;
  try {
    engine = await ensureEngine({ env: process.env, host: null, install: true, log, connect: connectPlatform });
  } catch (error) {
    if (error instanceof StackError) return { hasEngine: false, advice: error.message };
    throw error;
  }

  const { platform } = engine;
  try {
    await execa(process.execPath, [join(import.meta.dirname, '../../source/build/build.mjs')], { stdio: 'inherit' });
    // `new Docker()` ignores contexts, and knows neither Podman's socket nor a rootless one (docker-modem, lib/modem.js).
    if (platform.address !== 'unix:///var/run/docker.sock')
      Object.assign(process.env, await platform.clientEnvironment?.());
    await ensureImages(engine);
    return { hasEngine: true };
  } finally {
    platform.close();
  }
}

async function ensureImages({ platform, cli }: EngineWithTools): Promise<void> {
  const { env } = process;
  const project = await loadComposeProject({ project: 'paws-test', composeFile: null, env });
  const images = await checkImageFreshness({ project, services: project.file.services, cli });
  const usable = env.PAWS_TEST_KEEP_IMAGES === '1' ? ['current', 'stale'] : ['current'];
  if (images.some(({ state }) => !usable.includes(state))) {
    log('building the images');
    const stack = await reserveAddresses();
    await runOnStack(stack, 'up', 'proxy', '--install');
    await removeStack(stack);
  }
  await ensureNettoolsImage({ platform, env, project: project.name, onStep: () => {} });
  const attacher = await platform.openAttacher?.();
  await attacher?.setUp({ env, project: project.name, onStep: () => {}, signal: new AbortController().signal });
}

/** Returns false if Docker keeps the stack's network, in which case the next run uses other addresses. */
export async function removeStack(stack: AddressBlock): Promise<boolean> {
  const docker = new Docker();
  const filters = { label: [`com.docker.compose.project=${stack.project}`] };
  const [containers, networks, { Volumes }] = await Promise.all([
    docker.listContainers({ all: true, filters }),
    docker.listNetworks({ filters }),
    docker.listVolumes({ filters }),
  ]);
  // The data is discarded, so the seconds that a clean shutdown takes would be wasted.
  await Promise.all(containers.map(({ Id }) => docker.getContainer(Id).remove({ force: true })));
  await removeSnapshots(stack.project);
  try {
    if (networks.length + Volumes.length > 0)
      await runOnStack(stack, 'down', '--volumes', '--yes', '--allow-data-loss');
  } catch (error) {
    // Docker can miscount a network's endpoints, and then refuses to remove it until it restarts (moby/moby#42119).
    if (!String(error).includes('has active endpoints')) throw error;
    log(`Docker cannot remove the network ${stack.project}: it has active endpoints. If it is empty, restart Docker.`);
    return false;
  }
  await rm(stateHome(stack), { recursive: true, force: true });
  return true;
}

async function runOnStack(stack: AddressBlock, ...args: readonly string[]): Promise<void> {
  const env = { ...stackEnvironment(stack), XDG_STATE_HOME: stateHome(stack) };
  const { code, stderr } = await runCli(args, { env, timeoutMs: 900_000 });
  if (code !== 0) throw new Error(`paws-top ${args.join(' ')} exited with ${code}:\n${stderr}`);
}
