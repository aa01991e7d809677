/** Provides the Debian base image of the included stack: pulls it, or builds it if no registry is reachable. */

import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { ignoreError } from '../../../base/debug.ts';
import { StackError, shellExitCodes } from '../../../base/errors.ts';
import { isProcessRunning } from '../../../base/process/is-running.ts';
import { lastOutputLines, type RunSubprocess, type SubprocessOptions } from '../../../base/process/run.ts';
import { shell } from '../../../base/quoting.ts';
import { runSetupAction } from '../setup/setup-action.ts';
import { debianMirror } from '../setup/setup-apt.ts';
import type { MachineInfo } from '../setup/setup-machine.ts';
import { aptInstallCommands } from '../setup/setup-plan.ts';

const debianImage = 'debian:trixie-slim';
/** The image built by mmdebstrap has its own name, because it is not the official Debian image. */
const localImage = 'paws-top/base:trixie';
/** The pull is abandoned sooner if the image can be built locally instead. */
const pullTimeoutMs = { buildable: 20_000, otherwise: 300_000 };
const buildFolderPrefix = 'base-image-';

export type BaseImageOptions = {
  readonly configuredImage: string | undefined; // from PAWS_BASE_IMAGE
  readonly cli: RunSubprocess;
  readonly run: RunSubprocess;
  readonly machine: MachineInfo;
  /** The folder in which the root filesystem is built; needs about 500 MB for a minute. */
  readonly workFolder: string;
  readonly log: (line: string) => void;
  /** Called repeatedly with the current step of the running subprocess. */
  readonly onDetail?: ((text: string) => void) | undefined;
  /** A root filesystem build that is already running. The caller that started it must end it. */
  readonly rootfsBuild?: RootfsBuild | null;
  readonly signal?: AbortSignal | undefined;
};

type RootfsOptions = Omit<BaseImageOptions, 'configuredImage' | 'cli' | 'rootfsBuild'>;

/** Returns a key for comparing base images. It is '' for both the official and the locally built Debian image. */
export function baseImageCacheKey(wanted: string | undefined): string {
  return wanted === undefined || wanted === debianImage || wanted === localImage ? '' : wanted;
}

export const rootfsBuildPackages = ['mmdebstrap', 'debian-archive-keyring'] as const;

/** A running build of a Debian root filesystem; it needs no engine. `archive` is the path of the resulting tar file. */
export type RootfsBuild = {
  readonly archive: Promise<string>;
  /** Stops the build if it is still running and removes its files. */
  end(): Promise<void>;
};

export function startRootfsBuild(options: RootfsOptions): RootfsBuild {
  const ended = new AbortController();
  const signal = AbortSignal.any(options.signal === undefined ? [ended.signal] : [ended.signal, options.signal]);
  const folder = createBuildFolder(options);
  const archive = folder.then((path) => bootstrap({ ...options, signal }, path));
  archive.catch(() => {}); // the error still reaches callers that await `archive`

  return {
    archive,
    async end() {
      ended.abort();
      await archive.catch(() => {});
      const path = await folder.catch(() => null);
      if (path !== null) await removeBuildFolder(options.run, path);
    },
  };
}

/**
 * Returns the base image: the configured one, else Debian's if present or pullable, else one built by mmdebstrap. If a
 * running build finishes before the pull, it is used. @throws StackError `precondition` with instructions if all fail
 */
export async function ensureBaseImage(options: BaseImageOptions): Promise<string> {
  const { configuredImage, cli, run, log, signal } = options;
  if (configuredImage && configuredImage !== debianImage) return configuredImage;
  for (const name of [debianImage, localImage]) {
    const inspection = await cli(['image', 'inspect', '--format', '{{.Id}}', name], { signal });
    if (inspection.exitCode === 0) return name;
  }

  const canBuild = options.machine.root && options.machine.has.apt;
  const pullFailure = await pull(options, canBuild ? pullTimeoutMs.buildable : pullTimeoutMs.otherwise);
  if (pullFailure === null) return debianImage;
  if (!canBuild) throw baseImageUnavailableError(pullFailure);

  log(`cannot pull ${debianImage}; building ${localImage} instead`);
  const prebuilt = (await options.rootfsBuild?.archive.catch(ignoreError('build the root file system', null))) ?? null;
  if (prebuilt !== null) {
    await importRootfs(options, prebuilt);
    return localImage;
  }

  // No build was started in advance, or it failed, so build the root filesystem now.
  const versionCheck = await run(['mmdebstrap', '--version']);
  if (versionCheck.exitCode === shellExitCodes.commandNotFound) await installMmdebstrap(options);

  const build = startRootfsBuild(options);
  try {
    await importRootfs(options, await build.archive);
  } finally {
    await build.end();
  }
  return localImage;
}

/** Pulls the Debian image; returns null on success, else the reason. Gives up once the local build has finished. */
async function pull({ cli, log, signal, rootfsBuild }: BaseImageOptions, timeoutMs: number): Promise<string | null> {
  const ended = new AbortController();
  log(`pulling ${debianImage}`);
  const pullSignal = AbortSignal.any(signal === undefined ? [ended.signal] : [ended.signal, signal]);
  const pulling = cli(['pull', '--quiet', debianImage], { timeoutMs, signal: pullSignal });

  // A finished build wins the race with null. A failed build leaves the result to the pull.
  const built = rootfsBuild?.archive.then(
    () => null,
    () => pulling,
  );
  const pulled = await Promise.race(built === undefined ? [pulling] : [pulling, built]);
  if (pulled === null) {
    pulling.catch(() => {}); // aborted on purpose
    ended.abort();
    return 'the local build finished first';
  }
  if (pulled.exitCode === 0) return null;
  return pulled.exitCode === shellExitCodes.timedOut
    ? `timed out after ${timeoutMs / 1000} s`
    : lastOutputLines(pulled, 1);
}

async function createBuildFolder({ run, workFolder }: Pick<BaseImageOptions, 'run' | 'workFolder'>): Promise<string> {
  await mkdir(workFolder, { recursive: true, mode: 0o700 });
  for (const name of await readdir(workFolder))
    if (isAbandoned(name)) await removeBuildFolder(run, join(workFolder, name));
  return mkdtemp(join(workFolder, `${buildFolderPrefix}${process.pid}-`));
}

/** Builds the root filesystem with mmdebstrap and returns the path of the archive. */
async function bootstrap(options: RootfsOptions, folder: string): Promise<string> {
  const { run, machine, log, onDetail, signal } = options;
  const archive = join(folder, 'tree.tar');
  const mirror = machine.os.id === 'debian' ? debianMirror(machine.aptSources) : null;
  log('building a minimal Debian trixie with mmdebstrap (signatures are verified)');

  const exclusions = unneededPaths.map((path) => `path-exclude=${path}`);
  const settings = [...dpkgSettings, ...exclusions].map((setting) => `--dpkgopt=${setting}`);
  if (mirror !== null && (await acceptsExpiredIndexes(options))) settings.push(`--aptopt=${expiryCheck} "false"`);

  const onLine = (line: string) => {
    // For example: I: downloading packages with apt...
    const step = /^I: (.+?)\.*$/.exec(line)?.[1];
    if (step !== undefined) onDetail?.(step);
  };

  // The engine creates /dev for each container.
  const argv = ['mmdebstrap', '--variant=minbase', '--skip=output/dev', ...settings, 'trixie', archive];
  if (mirror !== null) argv.push(mirror);
  await runOrThrow(run, argv, { signal, onLine, env: { TMPDIR: folder } });
  return archive;
}

const expiryCheck = 'Acquire::Check-Valid-Until';

/**
 * Whether this machine's apt is set up for a mirror that is a snapshot (apt.conf(5)). An image that uses the same mirror
 * needs the same setting, because the index of Debian's forky expires after a week.
 */
async function acceptsExpiredIndexes({ run, signal }: RootfsOptions): Promise<boolean> {
  const { stdout } = await run(['apt-config', 'shell', 'CHECKS', `${expiryCheck}/b`], { signal });
  return stdout.trim() === "CHECKS='false'";
}

async function importRootfs({ cli, log, signal }: BaseImageOptions, archive: string): Promise<void> {
  log(`importing the root filesystem as ${localImage}`);
  await runOrThrow(cli, ['import', archive, localImage], { signal });
}

/** As in Debian's official image, dpkg skips the fsync per file: after a crash the image is simply rebuilt. */
const dpkgSettings = ['force-unsafe-io'];
/** Documentation and locales, which a container does not need. */
const unneededPaths = ['/usr/share/doc/*', '/usr/share/man/*', '/usr/share/info/*', '/usr/share/locale/*'];

async function installMmdebstrap(options: BaseImageOptions): Promise<void> {
  options.log('installing mmdebstrap with apt-get');
  for (const action of aptInstallCommands(rootfsBuildPackages)) await runSetupAction(options, action, 'rejected');
}

/** Detects a build folder left by an interrupted run. The folder name contains the PID of its creator. */
const isAbandoned = (name: string): boolean =>
  name.startsWith(buildFolderPrefix) && !isProcessRunning(Number.parseInt(name.slice(buildFolderPrefix.length), 10));

/** A killed mmdebstrap leaves /proc, /sys and /dev mounted in its folder; never delete through these mounts. */
async function removeBuildFolder(run: RunSubprocess, folder: string): Promise<void> {
  if (!existsSync(folder)) return; // already removed
  const trees = (await readdir(folder)).filter((name) => name.startsWith('mmdebstrap.'));
  const mounts = trees.flatMap((tree) => ['proc', 'sys', 'dev'].map((name) => join(folder, tree, name)));
  for (const mount of mounts) await run(['umount', '--recursive', mount]);
  await run(['rm', '--recursive', '--force', '--one-file-system', folder]); // the next run removes any leftovers
}

async function runOrThrow(run: RunSubprocess, argv: readonly string[], options: SubprocessOptions): Promise<void> {
  const result = await run(argv, options);
  if (result.exitCode === 0) return;
  throw new StackError(
    'rejected.command-failed',
    `\`${argv[0]} ${argv[1] ?? ''}\` failed:\n${lastOutputLines(result, 10)}`,
  );
}

function baseImageUnavailableError(pullFailure: string): StackError {
  const lines = [
    `cannot pull the base image ${debianImage} (${pullFailure}). Either try again when a registry is reachable, set`,
    'PAWS_BASE_IMAGE=… to a Debian trixie image that you already have, or build one on a Debian machine:',
    '  sudo apt-get install -y mmdebstrap',
    shell`  sudo mmdebstrap --variant=minbase trixie | docker import - ${localImage}`,
  ];
  return new StackError('precondition.no-base-image', lines.join('\n'));
}
