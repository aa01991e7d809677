import { StackError } from '../../../base/errors.ts';
import type { RunSubprocess } from '../../../base/process/run.ts';
import { type ComposeProject, requireZeroExitCode } from '../../compose/compose.ts';
import type { DeployOptions } from '../../deployment.ts';
import { createEngineCliRunners } from '../../engine-cli.ts';
import type { Platform } from '../../platform.ts';
import { swarmNodeOf } from '../docker.ts';
import type { SwarmNode } from './manager.ts';

export type SwarmOptions = {
  readonly project: ComposeProject;
  readonly host: string | null;
  readonly env: NodeJS.ProcessEnv;
  /** Whether Compose may be installed, if images must be built. */
  readonly install: boolean;
  readonly signal: AbortSignal;
};

/** A swarm node to whose engine paws-top has a direct connection. */
export type ConnectedNode = {
  readonly platform: Platform;
  readonly cli: RunSubprocess;
  /** Runs a docker command on this node and returns its output lines. @throws StackError `rejected` */
  readonly docker: (...argv: readonly string[]) => Promise<string[]>;
};

export type Swarm = {
  /** The engine that represents the whole swarm. */
  readonly platform: Platform;
  readonly manager: ConnectedNode;
  readonly connected: readonly ConnectedNode[];
  readonly nodes: readonly SwarmNode[];
};

export type SwarmContext = Swarm & SwarmOptions & DeployOptions;

/** The node labels that swarm.yaml uses to pin the first, second and third member of each system. */
export const placementLabels = ['paws-top.1', 'paws-top.2', 'paws-top.3'] as const;
export const hasNodeLabel = ({ Spec }: SwarmNode, label: string): boolean => Spec.Labels?.[label] === 'true';

/** Finds the manager among the connected engines, and lists the swarm's nodes. @throws StackError */
export async function inspectSwarm(engine: Platform, { env, signal }: SwarmOptions): Promise<Swarm> {
  function toConnectedNode(platform: Platform): ConnectedNode {
    const { cli } = createEngineCliRunners(platform, { env });
    const docker = async (...argv: readonly string[]): Promise<string[]> => {
      const result = await cli(argv, { signal, timeoutMs: 600_000 });
      const subcommand = argv.slice(0, 2).join(' ');
      requireZeroExitCode(result, `docker ${subcommand}`);
      return result.stdout.split('\n').filter(Boolean);
    };
    return { platform, cli, docker };
  }

  const engines = (await engine.hosts?.all()) ?? [engine];
  const connected = engines.map(toConnectedNode);
  const manager = connected.find((node) => swarmNodeOf(node.platform)?.isManager);
  if (manager === undefined) {
    const message = 'this engine is not a swarm manager: run docker swarm init, or select a manager with --host';
    throw new StackError('precondition.no-swarm-manager', message);
  }

  const ids = await manager.docker('node', 'ls', '--quiet');
  const jsonLines = await manager.docker('node', 'inspect', ...ids);
  const nodes: SwarmNode[] = JSON.parse(jsonLines.join(''));
  return { platform: engine, manager, connected, nodes };
}
