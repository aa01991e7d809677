import { StackError } from '../../base/errors.ts';
import type { RunSubprocess } from '../../base/run.ts';
import { connectPlatform } from '../../platform/connect.ts';
import { type ComposeProject, loadComposeProject, requireZeroExitCode } from '../../platform/docker/compose/compose.ts';
import { swarmNodeOf } from '../../platform/docker/docker.ts';
import { createEngineCliRunners } from '../../platform/docker/setup/setup.ts';
import type { SwarmNode } from '../../platform/docker/swarm/manager.ts';
import type { Platform } from '../../platform/platform.ts';
import { conflictingFlagsError } from '../flags.ts';
import { createProgressReporter, type ProgressReporter } from '../stack/progress.ts';
import type { UpOptions } from '../stack/up.ts';
import { runStackCommand } from '../until-aborted.ts';

export type SwarmCommandOptions = Pick<
  UpOptions,
  'project' | 'composeFile' | 'host' | 'env' | 'stderr' | 'color' | 'signal'
>;

/** A swarm node to whose engine paws-top has a direct connection. */
export type ConnectedNode = {
  readonly engine: Platform;
  readonly cli: RunSubprocess;
  /** Runs a docker command on this node and returns its output lines. @throws StackError `rejected` */
  readonly docker: (...argv: readonly string[]) => Promise<string[]>;
};

export type SwarmContext = {
  readonly project: ComposeProject;
  readonly progress: ProgressReporter;
  /** The engine that represents the whole swarm. */
  readonly engine: Platform;
  readonly manager: ConnectedNode;
  readonly connected: readonly ConnectedNode[];
  readonly nodes: readonly SwarmNode[];
};

/** The node labels that swarm.yaml uses to pin the first, second and third member of each system. */
export const placementLabels = ['paws-top.1', 'paws-top.2', 'paws-top.3'] as const;
export const hasNodeLabel = ({ Spec }: SwarmNode, label: string): boolean => Spec.Labels?.[label] === 'true';

/** Runs a command on the swarm and returns its exit code. Throws the same errors as `up`. */
export async function runSwarmCommand(
  options: SwarmCommandOptions,
  work: (context: SwarmContext) => Promise<number>,
): Promise<number> {
  const { env, stderr, signal, color } = options;
  if (options.composeFile !== null)
    throw conflictingFlagsError(
      '--swarm works only with the included stack; for your own stack, use docker stack deploy',
    );
  const project = await loadComposeProject(options);
  const progress = createProgressReporter({ output: stderr, env, color });
  const connect = (engine: Platform): ConnectedNode => {
    const { cli } = createEngineCliRunners(engine, { env });
    const docker = async (...argv: readonly string[]) =>
      requireZeroExitCode(await cli(argv, { signal, timeoutMs: 600_000 }), `docker ${argv.slice(0, 2).join(' ')}`)
        .stdout.split('\n')
        .filter(Boolean);
    return { engine, cli, docker };
  };
  let engine: Platform | undefined;
  const interruptHint = 'run the same command again to continue';
  return runStackCommand({ stderr, signal, progress, interruptHint }, async () => {
    engine = await connectPlatform(options);
    const connected = ((await engine.hosts?.all()) ?? [engine]).map(connect);
    const manager = connected.find((node) => swarmNodeOf(node.engine)?.isManager);
    if (manager === undefined) {
      const message = 'this engine is not a swarm manager: run docker swarm init, or select a manager with --host';
      throw new StackError('precondition.no-swarm-manager', message);
    }
    const ids = await manager.docker('node', 'ls', '--quiet');
    const nodes: SwarmNode[] = JSON.parse((await manager.docker('node', 'inspect', ...ids)).join(''));
    return work({ project, progress, engine, manager, connected, nodes });
  }).finally(() => engine?.close());
}
