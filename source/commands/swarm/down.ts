import { volumesOf } from '../../actions/profile/roster.ts';
import { StackError } from '../../base/errors.ts';
import { list, plural } from '../../base/format.ts';
import { removeSecrets } from '../../engine/compose/secrets.ts';
import type { Run } from '../../engine/run.ts';
import { nodeName } from '../../engine/swarm/task.ts';
import { until } from '../../systems/kit/until.ts';
import { type Ground, hasLabel, listing, onSwarm, placeLabels, type SwarmOptions } from './nodes.ts';

/** `down --swarm`: removes the stack. A volume can only be removed through the engine of its own node. */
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
    // Wait for the tasks to end. Until then volumes are in use, and a new deployment would reuse a network being
    // removed.
    await until(async () => ((await left()) === 0 ? true : null), {
      everyMs: 1_000,
      deadlineMs: 120_000,
      what: 'the tasks to end',
    });
    const data = options.volumes ? `, ${plural(await removeData(options, ground), 'volume')}` : '; volumes stay';
    progress.done(`removed ${plural(services.length, 'service')}${data}`);
    return 0;
  });

/** Requires a connection to every node with data, because removing the data on only some nodes breaks the cluster. */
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
  // Keep the secrets if a Compose project of the same name still has volumes: it shares the passwords.
  if ((await volumesOf(manager.cli, project.name)).size === 0) await removeSecrets(env, project.name, manager.engine);
  return removed;
}

/** Stops a plain `down` on a Swarm stack: it would find nothing and delete the passwords. @throws StackError `rejected` */
export async function refuseStack(cli: Run, name: string, withVolumes: boolean): Promise<void> {
  for (const kind of ['service', 'container', ...(withVolumes ? ['volume'] : [])]) {
    if ((await cli(listing(kind, name), { timeoutMs: 30_000 })).stdout.trim() !== '') {
      throw new StackError('rejected', `"${name}" is a stack of Swarm: add --swarm`);
    }
  }
}
