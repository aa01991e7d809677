import { volumesOf } from '../../actions/profile/roster.ts';
import { StackError } from '../../base/errors.ts';
import { list, plural } from '../../base/format.ts';
import { removeSecrets } from '../../engine/compose/secrets.ts';
import type { Run } from '../../engine/run.ts';
import { nodeName } from '../../engine/swarm/task.ts';
import { until } from '../../systems/kit/until.ts';
import { type Ground, hasLabel, listing, onSwarm, placeLabels, type SwarmOptions } from './nodes.ts';

/** `down --swarm`. Volumes can only be removed by the engine of their own node. */
export const down = (options: SwarmOptions & { readonly volumes: boolean }): Promise<number> =>
  onSwarm(options, async (ground) => {
    const { project, progress, manager, connected } = ground;
    if (options.volumes) requireAllNodes(ground);
    progress.step('down');
    const services = await manager.docker(...listing('service', project.name));
    const left = async (): Promise<number> => {
      const containers = connected.map(({ docker }) => docker(...listing('container', project.name), '--all'));
      return (await Promise.all([manager.docker(...listing('network', project.name)), ...containers])).flat().length;
    };
    if (services.length > 0) await manager.docker('stack', 'rm', project.name);
    // Until then volumes are in use, and the next deployment would take a network that is about to go.
    await until(async () => ((await left()) === 0 ? true : null), {
      everyMs: 1_000,
      deadlineMs: 120_000,
      what: 'the tasks to end',
    });
    const data = options.volumes ? `, ${plural(await removeData(options, ground), 'volume')}` : '; volumes stay';
    progress.done(`removed ${plural(services.length, 'service')}${data}`);
    return 0;
  });

/** Data that is removed on some nodes only makes no cluster any more. */
function requireAllNodes({ nodes, connected }: Ground): void {
  const unnamed = nodes.filter(
    (node) =>
      placeLabels.some((label) => hasLabel(node, label)) &&
      !connected.some(({ engine }) => engine.node?.id === node.ID),
  );
  if (unnamed.length === 0) return;
  throw new StackError(
    'precondition',
    `there is data on ${list(unnamed.map(nodeName))} too: give a --host for each node`,
  );
}

async function removeData({ env }: SwarmOptions, { project, manager, connected }: Ground): Promise<number> {
  let removed = 0;
  for (const { docker } of connected) {
    const volumes = await docker(...listing('volume', project.name));
    if (volumes.length > 0) await docker('volume', 'rm', ...volumes);
    removed += volumes.length;
  }
  // A Compose project of the same name has the same passwords.
  if ((await volumesOf(manager.cli, project.name)).size === 0) await removeSecrets(env, project.name, manager.engine);
  return removed;
}

/** For a plain `down`, which would find nothing of a stack, and forget the passwords of its data. @throws StackError `rejected` */
export async function refuseStack(cli: Run, name: string, withVolumes: boolean): Promise<void> {
  for (const kind of ['service', 'container', ...(withVolumes ? ['volume'] : [])]) {
    if ((await cli(listing(kind, name), { timeoutMs: 30_000 })).stdout.trim() !== '') {
      throw new StackError('rejected', `"${name}" is a stack of Swarm: add --swarm`);
    }
  }
}
