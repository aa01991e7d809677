import { existsSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { type ComposeProject, createComposeRunner, openComposeProject } from '../../engine/compose/compose.ts';
import { servicesOfProfiles } from '../../engine/compose/compose-file.ts';
import { startContainers } from '../../engine/compose/compose-start.ts';
import { imageStates } from '../../engine/compose/images.ts';
import { findPortConflicts } from '../../engine/compose/preflight.ts';
import { secretsFile } from '../../engine/compose/secrets.ts';
import { lastLines } from '../../engine/run.ts';
import { observeProjectOf } from '../../systems/find/graphs.ts';
import { retryOnce } from '../../systems/kit/until.ts';
import { startWatcher } from '../metrics/watcher.ts';
import { buildStackImages, type UpContext } from './up-prepare.ts';
import { awaitHealth } from './up-wait.ts';

const pullTimeoutMs = 300_000;

/** Starts compose/observe.yaml for a running stack. If it stays unhealthy, prints why and returns false. @throws StackError */
export async function startObservability(prepared: UpContext): Promise<boolean> {
  const { project: stack, progress, setup, env, signal } = prepared;
  const { engine, cli } = setup;
  const project = await openObserverProject(stack, env);
  progress.step('observe');
  const profiles = (await hasGrafana(prepared)) ? ['grafana'] : [];
  const services = servicesOfProfiles(project.file, profiles);
  const portConflicts = await findPortConflicts({
    project,
    services,
    containers: await retryOnce(engine.list),
    local: engine.local,
  });
  if (portConflicts.length > 0)
    throw new StackError('precondition', portConflicts.map(({ message }) => message).join('\n'));
  progress.done('nothing in the way');

  // If the engine runs in a virtual machine, its host-gateway points to this host's loopback address instead.
  const gateway = `${stack.variables.PAWS_SUBNET_PREFIX}.0.1`;
  const isLocalGateway = Object.values(networkInterfaces()).some((all) =>
    all?.some(({ address }) => address === gateway),
  );
  const variables = { PAWS_PROJECT: stack.name, ...(isLocalGateway ? { PAWS_WATCHER_ADDRESS: gateway } : {}) };
  const compose = createComposeRunner(
    (argv, options) => setup.run(argv, { ...options, env: { ...variables, ...options?.env } }),
    {
      command: setup.compose.command,
      project,
      env,
      profiles,
    },
  );
  const outdated = (await imageStates({ project, services, cli })).filter(({ state }) => state !== 'current');
  if (outdated.length > 0) await buildStackImages(prepared, compose, outdated, null);

  progress.step('start');
  await startContainers(compose, ['up', '--detach', '--no-build'], {
    project: project.name,
    signal,
    onDetail: progress.detail,
  });
  const pid = await startWatcher({
    env,
    project: stack.name,
    host: engine.address,
    address: isLocalGateway ? gateway : '127.0.0.1',
  });
  progress.done(`${services.length} containers, and paws-top metrics as process ${pid}`);
  if (!(await awaitHealth({ engine, cli, project, services, progress, stderr: prepared.stderr, signal }))) return false;

  const own = (await retryOnce(engine.list)).filter(({ container }) => container.project === project.name);
  const usage = await engine.usage().sample(own.map(({ container, pid }) => ({ id: container.id, pid })));
  const used = megabytes([...usage.values()].map((one) => (one instanceof Error ? null : one.memoryBytes)));
  const limit = megabytes(services.map(({ memoryLimitBytes }) => memoryLimitBytes));
  const urlLines = services.flatMap(({ name, ports }) =>
    ports.map(({ hostPort }) => `  ${name}: http://127.0.0.1:${hostPort}\n`),
  );
  prepared.stderr.write(
    `observe is up: ${services.length} containers with ${used} MB of memory, ${limit} MB at most\n${urlLines.join('')}`,
  );
  return true;
}

const megabytes = (sizes: readonly (number | null)[]): number =>
  Math.round(sizes.reduce<number>((sum, size) => sum + (size ?? 0), 0) / 2 ** 20);

/** Opens the Compose project of observe.yaml with the stack's settings and secrets. */
function openObserverProject(
  { name, folder, envFiles }: ComposeProject,
  env: NodeJS.ProcessEnv,
): Promise<ComposeProject> {
  const path = join(folder, 'observe.yaml');
  const composeFile = {
    path,
    folder,
    overrides: [],
    envFiles: [...envFiles, secretsFile(env, name)].filter(existsSync),
  };
  return openComposeProject({ project: observeProjectOf(name), composeFile, env });
}

async function hasGrafana({ project, setup: { cli }, progress, signal }: UpContext): Promise<boolean> {
  const image = project.variables.PAWS_GRAFANA_IMAGE || 'none';
  if (image !== 'none') {
    if ((await cli(['image', 'inspect', image], { signal })).exitCode === 0) return true;
    progress.detail(`pulling ${image}`);
    const pulled = await cli(['pull', image], { signal, timeoutMs: pullTimeoutMs });
    if (pulled.exitCode === 0) return true;
    progress.note(`${image} cannot be pulled: ${sanitizeLine(lastLines(pulled, 1))}`);
  }
  progress.note(`without Grafana; dashboards for your own are in ${join(project.folder, 'grafana', 'dashboards')}`);
  return false;
}
