/** Builds the images of the helper containers that work in another container's network namespace. */

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { StackError } from '../../../base/errors.ts';
import {
  lastOutputLines,
  type RunSubprocess,
  type SubprocessOptions,
  type SubprocessResult,
} from '../../../base/process/run.ts';
import { shell } from '../../../base/quoting.ts';
import { findCompose, loadComposeProject } from '../../compose/compose.ts';
import { buildContextHashLabel } from '../../compose/shipped.ts';
import { createEngineCliRunners, type EngineWithTools } from '../../engine-cli.ts';
import type { Platform } from '../../platform.ts';
import { projectStateDir } from '../../state-dir.ts';
import { baseImageCacheKey, ensureBaseImage } from '../deploy/base-image.ts';
import { canUseBuildKit, classicBuilderEnv } from '../deploy/builder.ts';
import { inspectImageLabels, parseBuildStep } from '../deploy/images.ts';
import { hashBuildContext, stripUnusedStages } from '../deploy/images-context.ts';
import { readMachineInfo } from '../setup/setup-machine.ts';
import { nettoolsImage } from './network.ts';

/** `target` is its stage in the included Dockerfile. */
type HelperImage = Readonly<Record<'name' | 'target' | 'packages', string>>;

export type NettoolsImageOptions = {
  readonly platform: Pick<Platform, 'clientEnvironment' | 'hosts'>;
  readonly env: NodeJS.ProcessEnv;
  /** The project whose state directory is used as the work folder. */
  readonly project: string;
  /** Receives progress lines; not called if the image is already up to date. */
  readonly onStep: (text: string) => void;
  readonly signal?: AbortSignal | undefined;
  readonly tools?: Pick<EngineWithTools, 'cli' | 'run'>;
};

export const ensureNettoolsImage = (options: NettoolsImageOptions): Promise<void> =>
  ensureHelperImage({ name: nettoolsImage, target: 'nettools', packages: 'iptables and iproute2' }, options);

/**
 * Builds the image unless it is up to date. Takes a few seconds if the stack's images are built, else about 30 s.
 * @throws StackError `rejected` with the builder's last lines, or `precondition` if there is no base image
 */
export async function ensureHelperImage(image: HelperImage, options: NettoolsImageOptions): Promise<void> {
  const { name, target } = image;
  const download = `downloads ${image.packages} from Debian's mirror`;
  const { platform: engine, env, project, onStep, signal } = options;
  if (engine.hosts !== undefined) {
    for (const host of await engine.hosts.all()) await ensureHelperImage(image, { ...options, platform: host });
    return;
  }

  const { cli, run } = options.tools ?? createEngineCliRunners(engine, options);
  // Always use the shipped files, even if the stack has its own compose file.
  const { folder, variables } = await loadComposeProject({ project, composeFile: null, env });
  const configuredImage = variables.PAWS_BASE_IMAGE;
  const hash = await hashBuildContext(folder, target, baseImageCacheKey(configuredImage));
  const labelsByImage = await inspectImageLabels(cli, [name]);
  const builtHash = labelsByImage.get(name)?.[buildContextHashLabel];
  if (builtHash === hash) return;

  onStep(`building ${name} once, which ${download}`);
  const workFolder = projectStateDir(env, project);
  const machine = readMachineInfo(env);
  const base = await ensureBaseImage({ configuredImage, cli, run, machine, workFolder, log: onStep, signal });

  const version = await cli(['version'], { signal });
  const isPodman = version.stdout.includes('Podman');
  const compose = await findCompose(run);
  const hasBuildKit = await canUseBuildKit({ cli, env, isPodman, composeVersion: compose?.version ?? null });
  const builderEnv = hasBuildKit ? {} : classicBuilderEnv;

  const onLine = (line: string) => {
    const step = parseBuildStep(line);
    if (step !== null) onStep(step);
  };

  const buildInput = { ...image, folder, base, hash, options: { signal, env: builderEnv, onLine } };
  const built =
    compose === null ? await buildWithCli(cli, buildInput) : await buildWithCompose(run, compose.command, buildInput);
  if (built.exitCode === 0) return;

  const lines = [
    `building ${name} failed. Network faults need this image, and its build ${download}.`,
    'If the engine has no network, run this fault once on a machine that has, with the same version of paws-top.',
    `Then copy the image: \`${shell`docker save -o ${target}.tar ${name}`}\` there, and \`${shell`docker load -i ${target}.tar`}\` here.`,
    lastOutputLines(built, 20),
  ];
  throw new StackError('rejected.build-failed', lines.join('\n'));
}

type BuildInput = HelperImage & Readonly<{ folder: string; base: string; hash: string; options: SubprocessOptions }>;

/** Builds through Compose, so that the image shares the builder and layers of the stack's images. */
function buildWithCompose(
  run: RunSubprocess,
  command: readonly string[],
  { name, target, folder, base, hash, options }: BuildInput,
): Promise<SubprocessResult> {
  const build = { context: folder, target, args: { BASE_IMAGE: base }, labels: { [buildContextHashLabel]: hash } };
  const input = JSON.stringify({ services: { [target]: { image: name, build } } });
  return run([...command, '--project-name', 'paws-top-nettools', '--file', '-', 'build'], { ...options, input });
}

async function buildWithCli(
  cli: RunSubprocess,
  { name, target, folder, base, hash, options }: BuildInput,
): Promise<SubprocessResult> {
  const imageArgs = ['--target', target, '--tag', name, '--label', `${buildContextHashLabel}=${hash}`];
  // Docker's classic builder would also build every stage that precedes the target.
  const input = stripUnusedStages(await readFile(join(folder, 'Dockerfile'), 'utf8'), target);
  return cli(['build', '--file', '-', ...imageArgs, '--build-arg', `BASE_IMAGE=${base}`, folder], {
    ...options,
    input,
  });
}
