/**
 * The second part of `up --observe`: starts Prometheus, the exporters and Grafana as a Compose project of their own, and
 * a `paws-top metrics` process on this machine for Prometheus to scrape.
 */

import { existsSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { lastOutputLines, type RunSubprocess } from '../../base/process/run.ts';
import { retryOnce } from '../../base/wait.ts';
import { waitForHealthyServices } from '../../changes/wait/services.ts';
import { applyAddressChoices, choosePorts } from '../../platform/compose/choose-addresses.ts';
import {
  type ComposeProject,
  createComposeRunner,
  loadComposeProject,
  type RunCompose,
  startComposeContainers,
} from '../../platform/compose/compose.ts';
import { servicesInAnyProfile } from '../../platform/compose/compose-file.ts';
import { findPortConflicts, publishesOnThisMachine } from '../../platform/compose/preflight.ts';
import { secretsFilePath } from '../../platform/compose/secrets.ts';
import { requireCapability } from '../../platform/platform.ts';
import { observabilityProjectName } from '../../systems/find/dashboards.ts';
import { metricsPort, startMetricsProcess } from '../metrics/metrics-process.ts';
import { copyGrafanaFiles } from './grafana-files.ts';
import type { UpContext } from './options.ts';

const pullTimeoutMs = 300_000;

/** Starts the services in compose/observe.yaml. @throws StackError, also if they do not become healthy */
export async function startObservability(context: UpContext): Promise<void> {
  const { project: stack, progress, setup, env, signal } = context;
  const { platform } = setup;
  progress.step('observe');

  const hasGrafana = await ensureGrafanaImage(context);
  const profiles = hasGrafana ? ['grafana'] : [];
  const project = await openObserverProject(context, profiles);
  const services = servicesInAnyProfile(project.file, profiles);
  progress.done('no port conflicts');

  // Metrics are served on the stack's gateway address, or on loopback if the gateway is inside the engine's virtual machine.
  const gateway = `${stack.variables.PAWS_SUBNET_PREFIX}.0.1`;
  const localAddresses = Object.values(networkInterfaces()).flat();
  const isLocalGateway = localAddresses.some((local) => local?.address === gateway);
  const variables = { PAWS_PROJECT: stack.name, ...(isLocalGateway ? { PAWS_WATCHER_ADDRESS: gateway } : {}) };
  const run: RunSubprocess = (argv, options) => setup.run(argv, { ...options, env: { ...variables, ...options?.env } });
  const compose = createComposeRunner(run, { command: setup.compose.command, project, env, profiles });
  const imageBuild = await setup.planImageBuild(project, services);
  await imageBuild?.run(compose);

  progress.step('start');
  const startOptions = { project: project.name, signal, onDetail: progress.detail };
  if (hasGrafana) {
    // Create Grafana's container without starting it, so that its files can be copied in first.
    await startComposeContainers(compose, ['up', '--no-start', '--no-build', 'grafana'], startOptions);
    await copyGrafanaFiles(compose, project.folder, signal);
  }
  await startComposeContainers(compose, ['up', '--detach', '--no-build'], startOptions);

  const address = isLocalGateway ? gateway : '127.0.0.1';
  const pid = await startMetricsProcess({ env, project: stack.name, host: platform.address, address });
  progress.done(`started ${services.length} containers and paws-top metrics (process ${pid})`);
  await waitForHealthyServices({ platform, project, services, progress, signal });

  const all = await retryOnce(() => platform.list(project.name));
  const observers = all.filter(({ container }) => container.project === project.name);
  const createSampler = requireCapability(platform, 'usage');
  const usage = await createSampler().sample(observers.map(({ container, pid }) => ({ id: container.id, pid })));
  const used = sumInMebibytes(
    [...usage.values()].map((sample) => (sample instanceof Error ? null : sample.memoryBytes)),
  );
  const limit = sumInMebibytes(services.map(({ memoryLimitBytes }) => memoryLimitBytes));
  const urlLines = services.flatMap(({ name, ports }) =>
    ports.map(({ hostPort }) => `  ${name}: http://127.0.0.1:${hostPort}\n`),
  );
  const summary = `observe is up: ${services.length} containers use ${used} MiB of memory (limit: ${limit} MiB)`;
  context.stderr.write(`${summary}\n${urlLines.join('')}`);
  await warnIfMetricsUnreachable(context, compose, address);
}

/**
 * Tries the connection that Prometheus makes. A desktop engine leads containers to this machine's loopback address
 * (lima-vm.io/docs/config/network/user), but a rootless one blocks that by default (docker/docs, issue 21986).
 */
async function warnIfMetricsUnreachable(context: UpContext, compose: RunCompose, address: string): Promise<void> {
  const connect = ['timeout', '10', 'bash', '-c', `: </dev/tcp/paws-top/${metricsPort}`];
  const result = await compose(['exec', '-T', 'prometheus', ...connect], { signal: context.signal, timeoutMs: 60_000 });
  if (result.exitCode === 0) return;

  const reason = sanitizeLine(lastOutputLines(result, 1)) || 'the connection timed out';
  const lines = [
    `warning: Prometheus cannot reach paws-top metrics at ${address}:${metricsPort} on this machine: ${reason}`,
    "The panels and rules on paws_top_* have no data. The members' own metrics are not affected.",
    'For a rootless engine, a remote engine or a firewall, see: paws-top help quick-start',
  ];
  context.stderr.write(`${lines.join('\n  ')}\n`);
}

const sumInMebibytes = (sizes: readonly (number | null)[]): number =>
  Math.round(sizes.reduce<number>((sum, size) => sum + (size ?? 0), 0) / 2 ** 20);

/** Opens the Compose project of observe.yaml with the stack's settings and secrets, and free ports. @throws StackError */
async function openObserverProject(
  { project: stack, env, setup: { platform }, progress }: UpContext,
  profiles: readonly string[],
): Promise<ComposeProject> {
  const { name, folder } = stack;
  const envFiles = [...stack.envFiles, secretsFilePath(env, name)].filter(existsSync);
  const composeFile = { path: join(folder, 'observe.yaml'), folder, overrides: [], envFiles };
  const owner = { env, stack: name, engine: platform.address };
  const loaded = await loadComposeProject({ ...owner, project: observabilityProjectName(name), composeFile });

  const containers = await retryOnce(() => platform.list(loaded.name));
  const toPortCheck = (project: ComposeProject) => ({
    project,
    services: servicesInAnyProfile(project.file, profiles),
    containers,
    hasLocalPorts: publishesOnThisMachine(platform),
  });
  const choices = await choosePorts(owner, toPortCheck(loaded));
  const project = await applyAddressChoices(owner, loaded, choices, progress.note);
  const conflicts = await findPortConflicts(toPortCheck(project));
  if (conflicts.length === 0) return project;
  throw new StackError('precondition.port-in-use', conflicts.map(({ message }) => message).join('\n'));
}

/** Pulls the image if it is missing. Returns whether it is available. */
async function ensureGrafanaImage({ project, setup: { cli }, progress, signal }: UpContext): Promise<boolean> {
  const image = project.variables.PAWS_GRAFANA_IMAGE || 'none';
  if (image !== 'none') {
    const inspected = await cli(['image', 'inspect', image], { signal });
    if (inspected.exitCode === 0) return true;

    progress.detail(`pulling ${image}`);
    const pulled = await cli(['pull', image], { signal, timeoutMs: pullTimeoutMs });
    if (pulled.exitCode === 0) return true;
    progress.note(`cannot pull ${image}: ${sanitizeLine(lastOutputLines(pulled, 1))}`);
  }

  const dashboards = join(project.folder, 'grafana', 'dashboards');
  progress.note(`skipping Grafana; you can import the dashboards from ${dashboards} into your own Grafana`);
  return false;
}
