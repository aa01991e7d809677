import { list } from '../base/format.ts';
import { displayName } from '../base/replicas.ts';
import { withReplicaNames } from '../engine/replicas.ts';
import { containerRow } from '../systems/kit/actions/targets.ts';
import type { Action, ActionContext, ActionPreview, StackState, Target } from '../systems/kit/types.ts';
import { requireContainerState, targetContainerName } from './container-actions.ts';
import { type ContainerOperation, previewContainerOperation, runContainerOperation } from './container-operation.ts';

/** Imported lazily, because the action table is loaded before the first frame is drawn. */
const importComposeRunner = () => import('../systems/kit/actions/by-compose.ts');

const recreateArgs = (service: string): string[] => ['up', '--detach', '--no-build', '--force-recreate', service];

const serviceOf = (target: Target, seen: StackState): string | null => containerRow(target, seen)?.service ?? null;

const recreate: ContainerOperation = {
  verb: 'recreate',
  passing: true,
  orderly: true,
  literal: (target, { seen }) => [`docker compose ${recreateArgs(serviceOf(target, seen) ?? target.name).join(' ')}`],
  async does(target, { means, seen, signal }) {
    const args = recreateArgs(serviceOf(target, seen) ?? target.name);
    const { runComposeCommand, reachesFurther } = await importComposeRunner();
    // `--no-deps` makes the next `up` recreate this container, so use it only if other containers would be affected.
    const noDepsFlag = (await reachesFurther(means, args, targetContainerName(target))) ? ['--no-deps'] : [];
    await runComposeCommand(means, [...args, ...noDepsFlag], { what: `recreating ${target.name}`, signal });
  },
  done: 'recreated',
  begins: 'is being recreated',
};

/** Returns the name of the engine's CLI; both take the same arguments. */
const cliName = ({ snapshot }: StackState): string =>
  snapshot.engine.version?.startsWith('Podman') ? 'podman' : 'docker';

const remove: ContainerOperation = {
  verb: 'remove',
  passing: false,
  orderly: true,
  literal: (target, { seen }) => [
    ...(isRunning(target, seen) ? [`POST /containers/${targetContainerName(target)}/stop`] : []),
    `${cliName(seen)} rm ${targetContainerName(target)}`,
  ],
  async does(target, { means, seen, signal }) {
    if (isRunning(target, means.seen() ?? seen)) await means.engine.control.stop(targetContainerName(target));
    const { runEngineCli } = await importComposeRunner();
    await runEngineCli(means, ['rm', targetContainerName(target)], { what: `removing ${target.name}`, signal });
  },
  done: 'removed',
};

const isRunning = (target: Target, seen: StackState): boolean =>
  ['running', 'restarting'].includes(containerRow(target, seen)?.state ?? 'missing');

async function previewWithDataLoss(operation: ContainerOperation, context: ActionContext): Promise<ActionPreview> {
  const [{ servicesWithoutDataVolume, withDataLossWarning, withWarning }, preview, all] = await Promise.all([
    import('./data-loss.ts'),
    previewContainerOperation(operation, context),
    context.means.containers(),
  ]);
  const names = context.targets.map(targetContainerName);
  // Compose cannot recreate one replica: `up --force-recreate` takes a service.
  const services = operation === recreate ? context.targets.map((target) => serviceOf(target, context.seen)) : [];
  const siblings = context.seen.report.containers.filter(
    ({ name, service, replica }) => replica !== undefined && services.includes(service) && !names.includes(name),
  );
  const affected = [...names, ...siblings.map(({ name }) => name)];
  const containers = withReplicaNames(all).filter(({ container }) => affected.includes(container.name));
  const warning = `${list(siblings.map(displayName))} will be recreated at the same time: Compose recreates all replicas of a service.`;
  const warned = siblings.length === 0 ? preview : withWarning(preview, warning);
  return withDataLossWarning(warned, servicesWithoutDataVolume(containers, { inherits: operation === recreate }));
}

async function previewRemove(context: ActionContext): Promise<ActionPreview> {
  const preview = await previewWithDataLoss(remove, context);
  const note = 'The container and the files in it are deleted. Its volumes are kept, and Recreate brings it back.';
  return { ...preview, effects: [...preview.effects, note] };
}

const base = { scope: 'container', system: null, many: true, ask: null } as const;

export const recreateActions: readonly Action[] = [
  {
    ...base,
    id: 'container.recreate',
    label: 'Recreate',
    does: 'Recreates the container from the compose file, keeps its volumes, and waits until it is healthy.',
    danger: 'disrupts',
    unavailable: (target, seen) => (serviceOf(target, seen) === null ? 'it was not created by Compose' : null),
    preview: (context) => previewWithDataLoss(recreate, context),
    run: (running) => runContainerOperation(recreate, running),
  },
  {
    ...base,
    id: 'container.remove',
    label: 'Remove',
    does: 'Stops and removes the container. Its volumes are kept.',
    danger: 'destroys',
    unavailable: requireContainerState(['running', 'restarting', 'exited', 'created', 'dead']),
    preview: previewRemove,
    run: (running) => runContainerOperation(remove, running),
  },
];
