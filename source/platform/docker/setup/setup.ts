import { StackError } from '../../../base/errors.ts';
import { createSubprocessRunner, type RunSubprocess } from '../../../base/process/run.ts';
import { createEngineSearchContext, engineAddressCandidates } from '../../address.ts';
import { findCompose } from '../../compose/compose.ts';
import { createEngineCliRunners, type EngineWithTools } from '../../engine-cli.ts';
import type { Platform } from '../../platform.ts';
import { appendSystemDirsToPath } from '../../programs.ts';
import { runSetupAction } from './setup-action.ts';
import { formatInstallInstructions } from './setup-advice.ts';
import { startDockerd } from './setup-daemon.ts';
import { type MachineInfo, readMachineInfo } from './setup-machine.ts';
import { finishInterruptedDpkgCommand, type MissingComponents, planInstall } from './setup-plan.ts';

export type SetupOptions = {
  readonly host: string | null;
  readonly env: NodeJS.ProcessEnv;
  readonly log: (line: string) => void;
  /** Whether packages may be installed. An engine that is already installed is started regardless. */
  readonly install: boolean;
  readonly connect: (options: { host: string | null; env: NodeJS.ProcessEnv }) => Promise<Platform>;
  /** Called repeatedly with the current step of the running subprocess. */
  readonly onDetail?: ((text: string) => void) | undefined;
  /** If the engine must be installed, `packages` are installed first; `begin` then starts work that needs no engine. */
  readonly early?: { readonly packages: readonly string[]; readonly begin: () => void } | undefined;
  readonly signal?: AbortSignal | undefined;
  /** This field and the next two let tests replace the real implementations. */
  readonly machine?: MachineInfo;
  readonly run?: RunSubprocess;
  readonly start?: typeof startDockerd;
};

/**
 * Connects to Docker, or else to Podman's socket. If neither responds and this process is root on Linux, starts
 * dockerd, first installing Debian's or Ubuntu's packages if needed and `install` is set. A configured engine
 * (`--host`, DOCKER_HOST, a context) is never replaced. @throws StackError `no-engine` with the commands to run by hand
 */
export async function ensureEngine(options: SetupOptions): Promise<EngineWithTools> {
  const env = appendSystemDirsToPath(options.env);
  const run = options.run ?? createSubprocessRunner(env);
  const machine = options.machine ?? readMachineInfo(env);
  const context: SetupContext = { ...options, env, run, machine };
  const engine = await connectOrStartEngine(context);
  const tools = createEngineCliRunners(engine, { ...options, run });
  return { platform: engine, ...tools, compose: await ensureCompose(context, tools.run) };
}

type SetupContext = SetupOptions & { readonly run: RunSubprocess; readonly machine: MachineInfo };

async function connectOrStartEngine(context: SetupContext): Promise<Platform> {
  const { machine, host, env } = context;
  const firstAttempt = await tryConnect(context);
  if (!(firstAttempt instanceof StackError)) return firstAttempt;
  if (firstAttempt.kind !== 'no-engine' || isEngineConfigured(host, env)) throw firstAttempt;

  const isLinuxRoot = machine.root && machine.platform === 'linux';
  const missing = { engine: true, compose: (await findCompose(context.run)) === null };
  const mayInstall = isLinuxRoot && context.install && planInstall(machine, missing) !== null;
  if (!machine.has.dockerd && mayInstall) await install(context, missing);
  else if (!machine.has.dockerd || !isLinuxRoot)
    throw new StackError('no-engine.setup-required', formatInstallInstructions(machine, missing), {
      cause: firstAttempt,
    });

  const isResponding = async () => {
    const engine = await tryConnect(context);
    if (engine instanceof StackError) return false;
    engine.close();
    return true;
  };

  // The package's install script may have started the engine.
  if (await isResponding()) return context.connect({ host, env });

  // An interrupted installation can leave a dockerd that does not start.
  if (context.install && machine.has.apt) await runSetupAction(context, finishInterruptedDpkgCommand, 'no-engine');
  const start = context.start ?? startDockerd;
  await start({ ...context, systemd: machine.systemd, isResponding });
  return context.connect({ host, env });
}

function isEngineConfigured(host: string | null, env: NodeJS.ProcessEnv): boolean {
  return engineAddressCandidates(host, createEngineSearchContext(env))[0]?.source !== 'default';
}

async function tryConnect({ connect, host, env }: SetupContext): Promise<Platform | StackError> {
  try {
    return await connect({ host, env });
  } catch (error) {
    if (error instanceof StackError) return error;
    throw error;
  }
}

async function ensureCompose(context: SetupContext, run: RunSubprocess): Promise<EngineWithTools['compose']> {
  const existing = await findCompose(run);
  if (existing !== null) return existing;

  const missing = { engine: false, compose: true };
  if (!context.install || !context.machine.root || planInstall(context.machine, missing) === null) {
    throw new StackError('no-engine.no-compose', formatInstallInstructions(context.machine, missing));
  }

  await install(context, missing);
  const installed = await findCompose(run);
  if (installed === null)
    throw new StackError('no-engine.no-compose', formatInstallInstructions(context.machine, missing));
  return installed;
}

async function install(context: SetupContext, missing: MissingComponents): Promise<void> {
  const early = missing.engine ? context.early : undefined;
  const steps = planInstall(context.machine, missing, early?.packages) ?? [];
  for (const [index, { title, actions }] of steps.entries()) {
    // If there are two steps, the first one has installed the early packages.
    if (index > 0) early?.begin();
    context.log(title);
    for (const action of actions) await runSetupAction(context, action, 'no-engine');
  }
}
