import { StackError } from '../../../base/errors.ts';
import { lastOutputLines, type RunSubprocess } from '../../../base/run.ts';
import { requireZeroExitCode } from '../../compose/compose.ts';
import type { EngineInventory, ProjectResources, RemovalOptions, ResourceRemover } from '../../compose/engine.ts';
import type { Platform } from '../../platform.ts';
import { listProjectVolumes, projectLabelFilter, stackResourceListArgs } from '../cli-queries.ts';
import { swarmNodeOf } from '../docker.ts';

export function createEngineInventory(cli: RunSubprocess): EngineInventory {
  return {
    listVolumes: (project) => listProjectVolumes(cli, project),
  };
}

export function createResourceRemover(engine: Platform, cli: RunSubprocess): ResourceRemover {
  return {
    list: (project, label) => listResources(cli, project, label),
    remove: (resources, options) => removeByLabels(cli, resources, options),
    async assertComposeProject(project, withVolumes) {
      if (swarmNodeOf(engine) !== undefined) await rejectSwarmStack(cli, project, withVolumes);
    },
  };
}

const listTimeoutMs = 30_000;

async function listResources(cli: RunSubprocess, project: string, label?: string): Promise<ProjectResources> {
  const filterArgs = ['--filter', projectLabelFilter(project)];
  if (label !== undefined) filterArgs.push('--filter', `label=${label}`);

  const listIds = async (argv: readonly string[]) => {
    const result = await cli([...argv, ...filterArgs], { timeoutMs: listTimeoutMs });
    // Mistaking a failed listing for an empty one would delete the secrets of volumes that still exist.
    return requireZeroExitCode(result, argv.join(' ')).stdout.split(/\s+/).filter(Boolean);
  };

  const [containers, networks, volumes] = await Promise.all([
    listIds(['ps', '--all', '--quiet']),
    listIds(['network', 'ls', '--quiet']),
    listIds(['volume', 'ls', '--quiet']),
  ]);
  return { containers, networks, volumes };
}

async function removeByLabels(
  cli: RunSubprocess,
  remaining: ProjectResources,
  { volumes, signal, progress }: RemovalOptions,
): Promise<void> {
  const removals = [
    { argv: ['stop'], ids: remaining.containers },
    { argv: ['rm', '--force'], ids: remaining.containers },
    { argv: ['network', 'rm'], ids: remaining.networks },
    { argv: ['volume', 'rm'], ids: volumes ? remaining.volumes : [] },
  ];
  for (const { argv, ids } of removals) {
    if (ids.length === 0) continue;
    progress.detail(`${argv.join(' ')} (${ids.length})`);
    const result = await cli([...argv, ...ids], { signal });
    if (result.exitCode !== 0)
      throw new StackError('rejected.command-failed', `${argv.join(' ')} failed: ${lastOutputLines(result, 5)}`);
  }
}

/** Throws `rejected` for a Swarm stack, because `down` without `--swarm` would find no resources and delete the passwords. */
async function rejectSwarmStack(cli: RunSubprocess, name: string, withVolumes: boolean): Promise<void> {
  const kinds = withVolumes ? ['service', 'container', 'volume'] : ['service', 'container'];
  for (const kind of kinds) {
    const { stdout } = await cli(stackResourceListArgs(kind, name), { timeoutMs: listTimeoutMs });
    if (stdout.trim() !== '') {
      throw new StackError('rejected.swarm-stack', `"${name}" is a Swarm stack: add --swarm`);
    }
  }
}
