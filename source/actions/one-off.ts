/** Containers of `docker compose run`: for `paws-top run`, and for a shell in a service that does not run. */

import { randomBytes } from 'node:crypto';
import { toProblem } from '../base/errors.ts';
import { sanitizeLine } from '../base/format.ts';
import { createInteractiveRunner, type RunSubprocess } from '../base/process/run.ts';
import { resolveServices, type ValueChoice } from '../platform/compose/project/compare.ts';
import {
  type ComposeInput,
  createInputRunner,
  openProjectEngine,
  type ProjectEngine,
} from '../platform/compose/project/config.ts';
import { findComposeProject, type ProjectQuery } from '../platform/compose/project/find.ts';
import { readLaunch } from '../platform/compose/project/launch.ts';
import type { RegisterCleanup } from '../platform/faults/undo-steps.ts';
import type { Platform } from '../platform/platform.ts';
import { appendSystemDirsToPath } from '../platform/programs.ts';
import { shellCommand } from '../systems/contract/actions/console.ts';
import type { ConsoleExit, FoundConsole } from '../systems/contract/actions/console-types.ts';

/**
 * The image may not exist yet, so it cannot be searched beforehand, and this script picks the shell. A shell exits with
 * the status of its last command, which `exit 0` discards. Any other status thus means that the run itself failed.
 */
const shellScript = 'for p in bash zsh ash sh; do command -v "$p" >/dev/null && break; done; "$p"; exit 0';

type Dependencies = { readonly platform: Platform; readonly registerCleanup: RegisterCleanup };
type Query = Omit<ProjectQuery, 'containers' | 'mayFetch'>;

type RunRequest = {
  /** Further flags of `docker compose run`. */
  readonly flags: readonly string[];
  readonly argv: readonly string[];
  readonly removes: boolean;
  readonly name?: string | undefined;
  readonly isDetached?: boolean;
};

export type OneOff = {
  readonly service: string;
  readonly hasVolumes: boolean;
  /** The entry point and the command, as far as they are known before the image is present. */
  readonly defaultArgv: readonly string[];
  /** The services that it depends on. `run` does not start them. */
  readonly dependencies: readonly string[];
  /** Resolves with the exit code. */
  run(request: RunRequest, signal: AbortSignal): Promise<number>;
};

/** Returns null unless the service belongs to a user's Compose project. @throws StackError if its files are invalid */
export async function findOneOff(
  { platform, registerCleanup }: Dependencies,
  query: Query,
  service: string,
  values: ValueChoice,
): Promise<OneOff | null> {
  // `docker compose run` needs a platform that deploys with Compose, and a single engine.
  if (platform.deployer !== undefined || platform.hosts !== undefined) return null;
  const containers = await platform.list(query.project);
  const projectContainers = containers.filter(({ container }) => container.project === query.project);
  // Replaceable containers belong to an orchestrator, such as Swarm, and not to Compose.
  if (projectContainers.some(({ origin }) => origin.isReplaceable)) return null;
  const project = await findComposeProject({ ...query, containers, mayFetch: true });
  // The included stack's services have fixed addresses, which a one-off container would occupy.
  if (project.isShipped) return null;

  const engine = openProjectEngine(platform, { env: query.env, mayFetch: true });
  const launch = await readLaunch(engine, project, containers, query.composeFile ? 'given' : 'labels');
  const ownProfiles = launch.services.find(({ declared }) => declared.name === service)?.declared.profiles ?? [];
  const profiles = [...launch.profiles, ...ownProfiles];
  const services = await resolveServices(engine, launch, profiles, values);
  const found = services.find(({ declared }) => declared.name === service);
  if (found === undefined) return null; // The files do not define the service.

  const { input, resolved, image } = found;
  const isOn = (name: string): boolean =>
    services.some(
      ({ declared }) =>
        declared.name === name &&
        (declared.profiles.length === 0 || declared.profiles.some((profile) => profiles.includes(profile))),
    );
  return {
    service,
    hasVolumes: Boolean(resolved.volumes?.length),
    defaultArgv: [...(resolved.entrypoint ?? image?.entrypoint ?? []), ...(resolved.command ?? image?.command ?? [])],
    dependencies: Object.keys(resolved.depends_on ?? {}).filter(isOn),
    run: (request, signal) => runOneOff(engine, { input, profiles, service, registerCleanup }, request, signal),
  };
}

/** Returns null as `findOneOff` does. @throws StackError */
export async function findOneOffShell(
  dependencies: Dependencies,
  query: Query,
  service: string,
): Promise<FoundConsole | null> {
  // `keep`: variables that came from the shell of an earlier start keep their values.
  const oneOff = await findOneOff(dependencies, query, service, 'keep');
  if (oneOff === null) return null;

  const title = `shell in a one-off container of ${sanitizeLine(service)}`;
  return {
    title,
    exitHint: shellCommand(['sh']).exitHint,
    async run(signal): Promise<ConsoleExit> {
      try {
        const exitCode = await oneOff.run(
          { flags: ['--entrypoint', 'sh'], argv: ['-c', shellScript], removes: true },
          signal,
        );
        if (exitCode === 0 || signal.aborted) return { message: null, hasUnreadOutput: false };
        return { message: `${title} exited with status ${exitCode}`, hasUnreadOutput: true };
      } catch (error) {
        return { message: `${title} ended: ${toProblem(error).message}`, hasUnreadOutput: true };
      }
    },
  };
}

type Target = Pick<Dependencies, 'registerCleanup'> & {
  readonly input: ComposeInput;
  readonly profiles: readonly string[];
  readonly service: string;
};

async function runOneOff(
  engine: ProjectEngine,
  { input, profiles, service, registerCleanup }: Target,
  { flags, argv, removes, name: givenName, isDetached }: RunRequest,
  signal: AbortSignal,
): Promise<number> {
  const runInteractive = createInteractiveRunner(appendSystemDirsToPath(engine.env));
  const runInTerminal: RunSubprocess = async (argv, options) => {
    const env = { ...(await engine.platform.clientEnvironment?.()), ...options?.env };
    const { exitCode } = await runInteractive(argv, { env, cwd: input.project.folder, signal });
    return { exitCode, stdout: '', stderr: '' };
  };
  const compose = createInputRunner({ ...engine, run: runInTerminal }, input, profiles);
  const name = givenName ?? `${input.project.name}-${service}-run-${randomBytes(6).toString('hex')}`;

  // `--rm` acts only when the program exits. It outlives a killed or detached Compose, so a cleanup is needed too.
  // A name that the user gave may be that of another container, which must stay.
  const needsCleanup = removes && !isDetached && givenName === undefined;
  const cleanup = needsCleanup ? await registerCleanup({ op: 'remove-container', container: name, name }) : null;
  const args = ['run', ...(removes ? ['--rm'] : []), '--no-deps', '--name', name, ...flags, '--', service, ...argv];
  const { exitCode } = await compose(args).finally(cleanup?.start);
  return exitCode;
}
