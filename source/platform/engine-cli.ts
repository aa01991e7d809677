/** The `docker` or `podman` command line, for any platform with the `clientEnvironment` capability. */

import {
  createInteractiveRunner,
  createSubprocessRunner,
  type RunInteractive,
  type RunSubprocess,
} from '../base/process/run.ts';
import { shell } from '../base/quoting.ts';
import { type Platform, requireCapability } from './platform.ts';
import { appendSystemDirsToPath, isInstalled } from './programs.ts';

export type EngineWithTools = {
  readonly platform: Platform;
  /** Runs `docker` or `podman` against this engine. */
  readonly cli: RunSubprocess;
  readonly compose: { readonly command: readonly string[]; readonly version: string };
  /** Runs any program with environment variables that point to this engine. */
  readonly run: RunSubprocess;
};

/** Returns program runners that target the given engine instead of their own default. */
export function createEngineCliRunners(
  platform: Pick<Platform, 'clientEnvironment'>,
  options: { readonly env: NodeJS.ProcessEnv; readonly run?: RunSubprocess },
): Pick<EngineWithTools, 'cli' | 'run'> & {
  /** Like `cli`, but attached to this process's terminal. */
  readonly interactive: RunInteractive;
} {
  const env = appendSystemDirsToPath(options.env);
  const runSubprocess = options.run ?? createSubprocessRunner(env);

  async function withEngineEnv(overrides?: Readonly<Record<string, string>>): Promise<Record<string, string>> {
    const readEngineEnv = requireCapability(platform, 'clientEnvironment');
    return { ...(await readEngineEnv()), ...overrides };
  }

  const run: RunSubprocess = async (argv, runOptions = {}) =>
    runSubprocess(argv, { ...runOptions, env: await withEngineEnv(runOptions.env) });
  const hasOnlyPodman = !isInstalled('docker', env) && isInstalled('podman', env);
  const program = hasOnlyPodman ? ['podman', '--remote'] : ['docker'];
  const runInteractive = createInteractiveRunner(env);

  return {
    run,
    cli: (argv, runOptions) => run([...program, ...argv], runOptions),
    interactive: async (argv, runOptions) =>
      runInteractive([...program, ...argv], { ...runOptions, env: await withEngineEnv(runOptions.env) }),
  };
}

export const healthLogCommand = (container: string): string =>
  shell`docker inspect --format "{{json .State.Health.Log}}" ${container}`;

const inspectFields = {
  arguments: 'Args',
  environment: 'Config.Env',
  networks: 'NetworkSettings.Networks',
  memoryLimit: 'HostConfig.Memory',
  restarts: 'RestartCount',
  health: 'State.Health',
  outOfMemory: 'State.OOMKilled',
};

/** Tells a user where to see a fact about a container, or about each one. */
export function whereToInspect(fact: keyof typeof inspectFields, container?: string): string {
  const command = container === undefined ? 'docker inspect' : shell`docker inspect ${container}`;
  return `${command}: ${inspectFields[fact]}`;
}
