import { StackError } from '../../base/errors.ts';
import { candidates } from '../address.ts';
import { findCompose } from '../compose/compose.ts';
import { createRun, createRunInteractive, type Run, type RunInteractive } from '../run.ts';
import { surroundings } from '../surroundings.ts';
import type { Engine } from '../types.ts';
import { act } from './setup-act.ts';
import { advice } from './setup-advice.ts';
import { startDaemon } from './setup-daemon.ts';
import { type Machine, readMachine, withSystemPath } from './setup-machine.ts';
import { finishInterrupted, type Lack, planInstall } from './setup-plan.ts';

export type SetupOptions = {
  /** `--host`, or null. */
  readonly host: string | null;
  readonly env: NodeJS.ProcessEnv;
  /** Prints one progress line. */
  readonly say: (line: string) => void;
  /** Whether packages may be installed. An engine that is already installed is started regardless. */
  readonly install: boolean;
  readonly connect: (options: { host: string | null; env: NodeJS.ProcessEnv }) => Promise<Engine>;
  /** Called repeatedly with the current step of the running subprocess. */
  readonly onDetail?: ((text: string) => void) | undefined;
  /** Work that needs no engine. If the engine is missing, `packages` are installed before it and then `begin` is called. */
  readonly early?: { readonly packages: readonly string[]; readonly begin: () => void } | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly machine?: Machine;
  readonly run?: Run;
  readonly start?: typeof startDaemon;
};

/** A connected engine and the programs that control it. */
export type EngineSetup = {
  readonly engine: Engine;
  /** Runs `docker` or `podman` against this engine. */
  readonly cli: Run;
  readonly compose: { readonly command: readonly string[]; readonly version: string };
  /** Runs any program with environment variables that point to this engine. */
  readonly run: Run;
};

/**
 * Connects to Docker, or else to Podman's socket. If neither responds and this process is root on Linux, starts
 * dockerd, first installing Debian's or Ubuntu's packages if needed and `install` is set. A configured engine
 * (`--host`, DOCKER_HOST, a context) is never replaced. @throws StackError `no-engine` with the commands to run by hand
 */
export async function ensureEngine(options: SetupOptions): Promise<EngineSetup> {
  const env = withSystemPath(options.env);
  const run = options.run ?? createRun(env);
  const machine = options.machine ?? readMachine(env);
  const given: Given = { ...options, env, run, machine };
  const engine = await engineOf(given);
  const tools = engineTools(engine, { ...options, run });
  return { engine, ...tools, compose: await composeOfMachine(given, tools.run) };
}

type Given = SetupOptions & { readonly run: Run; readonly machine: Machine };

async function engineOf(given: Given): Promise<Engine> {
  const { machine, host, env } = given;
  const first = await attempt(given);
  if (!(first instanceof StackError)) return first;
  if (first.kind !== 'no-engine' || isNamed(host, env)) throw first;
  const mayAct = machine.root && machine.platform === 'linux';
  const lack = { engine: true, compose: (await findCompose(given.run)) === null };
  const mayInstall = mayAct && given.install && planInstall(machine, lack) !== null;
  if (!machine.has.dockerd && mayInstall) await install(given, lack);
  else if (!machine.has.dockerd || !mayAct) throw new StackError('no-engine', advice(machine, lack), { cause: first });
  const answers = async () => {
    const engine = await attempt(given);
    if (engine instanceof StackError) return false;
    engine.close();
    return true;
  };
  // The package's install script may have started the engine.
  if (await answers()) return given.connect({ host, env });
  // An interrupted installation can leave a dockerd that does not start.
  if (given.install && machine.has.apt) await act(given, finishInterrupted, 'no-engine');
  await (given.start ?? startDaemon)({ ...given, systemd: machine.systemd, answers });
  return given.connect({ host, env });
}

/** Whether the user explicitly selected an engine. */
function isNamed(host: string | null, env: NodeJS.ProcessEnv): boolean {
  return candidates(host, surroundings(env))[0]?.source !== 'usual place';
}

async function attempt({ connect, host, env }: Given): Promise<Engine | StackError> {
  try {
    return await connect({ host, env });
  } catch (error) {
    if (error instanceof StackError) return error;
    throw error;
  }
}

async function composeOfMachine(given: Given, run: Run): Promise<EngineSetup['compose']> {
  const found = await findCompose(run);
  if (found !== null) return found;
  const lack = { engine: false, compose: true };
  if (!given.install || !given.machine.root || planInstall(given.machine, lack) === null) {
    throw new StackError('no-engine', advice(given.machine, lack));
  }
  await install(given, lack);
  const installed = await findCompose(run);
  if (installed === null) throw new StackError('no-engine', advice(given.machine, lack));
  return installed;
}

async function install(given: Given, lack: Lack): Promise<void> {
  const early = lack.engine ? given.early : undefined;
  for (const [index, { title, actions }] of (planInstall(given.machine, lack, early?.packages) ?? []).entries()) {
    if (index > 0) early?.begin();
    given.say(title);
    for (const action of actions) await act(given, action, 'no-engine');
  }
}

/** Returns program runners that target the given engine instead of their own default. */
export function engineTools(
  engine: Pick<Engine, 'clientEnvironment'>,
  options: { readonly env: NodeJS.ProcessEnv; readonly run?: Run },
): Pick<EngineSetup, 'cli' | 'run'> & {
  /** Like `cli`, but attached to this process's terminal. */
  readonly interactive: RunInteractive;
} {
  const env = withSystemPath(options.env);
  const base = options.run ?? createRun(env);
  const told = async (more?: Readonly<Record<string, string>>) => ({ ...(await engine.clientEnvironment()), ...more });
  const run: Run = async (argv, runOptions = {}) => base(argv, { ...runOptions, env: await told(runOptions.env) });
  const { docker, podman } = readMachine(env).has;
  const program = docker || !podman ? ['docker'] : ['podman', '--remote'];
  const takeTerminal = createRunInteractive(env);
  return {
    run,
    cli: (argv, runOptions) => run([...program, ...argv], runOptions),
    interactive: async (argv, runOptions) =>
      takeTerminal([...program, ...argv], { ...runOptions, env: await told(runOptions.env) }),
  };
}
