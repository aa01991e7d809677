import { list } from '../base/format.ts';
import { displayName } from '../base/replicas.ts';
import { withReplicaNames } from '../engine/replicas.ts';
import { containerRow } from '../systems/kit/actions/targets.ts';
import type { Action, ActionContext, ActionPreview, StackState, Target } from '../systems/kit/types.ts';
import { requireContainerState, targetContainerName } from './container-actions.ts';
import { type ContainerOperation, previewContainerOperation, runContainerOperation } from './container-operation.ts';

/** Imported lazily, because the action table is loaded before the first frame is drawn. */
const importComposeRunner = () => import('../systems/kit/actions/by-compose.ts');

const recreateArgs = (service: string): readonly string[] => [
  ...['up', '--detach', '--no-build', '--force-recreate'],
  service,
];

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
  begins: 'is recreated',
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
    await (await importComposeRunner()).runEngineCli(means, ['rm', targetContainerName(target)], {
      what: `removing ${target.name}`,
      signal,
    });
  },
  done: 'removed',
};

const isRunning = (target: Target, seen: StackState): boolean =>
  ['running', 'restarting'].includes(containerRow(target, seen)?.state ?? 'missing');

async function previewWithDataLoss(operation: ContainerOperation, given: ActionContext): Promise<ActionPreview> {
  const [{ servicesWithoutDataVolume, withDataLossWarning, withWarning }, preview, all] = await Promise.all([
    import('./data-loss.ts'),
    previewContainerOperation(operation, given),
    given.means.containers(),
  ]);
  const names = given.targets.map(targetContainerName);
  // Compose cannot recreate one replica: `up --force-recreate` takes a service.
  const services = operation === recreate ? given.targets.map((target) => serviceOf(target, given.seen)) : [];
  const siblings = given.seen.report.containers.filter(
    ({ name, service, replica }) => replica !== undefined && services.includes(service) && !names.includes(name),
  );
  const affected = [...names, ...siblings.map(({ name }) => name)];
  const containers = withReplicaNames(all).filter(({ container }) => affected.includes(container.name));
  const warning = `${list(siblings.map(displayName))} will be recreated at the same time: Compose recreates all replicas of a service.`;
  const whole = siblings.length === 0 ? preview : withWarning(preview, warning);
  return withDataLossWarning(whole, servicesWithoutDataVolume(containers, { inherits: operation === recreate }));
}

async function previewRemove(given: ActionContext): Promise<ActionPreview> {
  const preview = await previewWithDataLoss(remove, given);
  const kept = 'The container and what was written in it are gone; its volumes stay, and recreating it brings it back.';
  return { ...preview, effects: [...preview.effects, kept] };
}

export const recreateActions: readonly Action[] = [
  {
    id: 'container.recreate',
    label: 'Recreate',
    does: 'Makes the container anew by the compose file, on the volumes that it has, and waits until it is healthy.',
    scope: 'container',
    system: null,
    danger: 'disrupts',
    many: true,
    ask: null,
    unavailable: (target, seen) => (serviceOf(target, seen) === null ? 'no Compose service made it' : null),
    preview: (given) => previewWithDataLoss(recreate, given),
    run: (running) => runContainerOperation(recreate, running),
  },
  {
    id: 'container.remove',
    label: 'Remove',
    does: 'Stops and removes the container; its volumes stay.',
    scope: 'container',
    system: null,
    danger: 'destroys',
    many: true,
    ask: null,
    unavailable: requireContainerState(['running', 'restarting', 'exited', 'created', 'dead']),
    preview: previewRemove,
    run: (running) => runContainerOperation(remove, running),
  },
];
