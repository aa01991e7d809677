import type { RunSubprocess } from '../../../base/process/run.ts';
import type { Deployer } from '../../deployment.ts';
import type { Platform } from '../../platform.ts';
import { deploySwarmStack } from './deploy.ts';
import { inspectSwarm, type SwarmOptions } from './nodes.ts';
import { removeSwarmStack } from './remove.ts';

/** @throws StackError `precondition` if no connected engine is a manager */
export async function createSwarmDeployer(
  engine: Platform,
  options: SwarmOptions,
): Promise<{ readonly deployer: Deployer; readonly cli: RunSubprocess }> {
  const swarm = await inspectSwarm(engine, options);
  const deployer: Deployer = {
    deploy: (request) => deploySwarmStack({ ...options, ...swarm, ...request }),
    remove: (request) => removeSwarmStack({ ...options, ...swarm, ...request }, request.volumes),
  };
  return { deployer, cli: swarm.manager.cli };
}
