import { quoteForShell } from '../base/quoting.ts';
import type { StackState } from '../model/view.ts';
import { requireCapability } from '../platform/platform.ts';
import { containerRowOfTarget } from '../systems/contract/actions/targets.ts';
import type { Action, ActionContext, ActionPreview, ActionTarget } from '../systems/contract/actions/types.ts';
import { createContainerStateCheck, targetContainerName, toSingleContainerGroups } from './container-actions.ts';
import {
  type ContainerOperation,
  describeContainerChanges,
  previewContainerOperation,
  runContainerOperation,
} from './container-operation.ts';

/** Imported lazily, because the action table is loaded before the first frame is drawn. */
const importComposeRunner = () => import('../systems/contract/actions/compose-commands.ts');

/** Returns the name of the engine's CLI; docker and podman take the same arguments. */
const cliName = ({ snapshot }: StackState): string =>
  snapshot.engine.version?.startsWith('Podman') ? 'podman' : 'docker';

const remove: ContainerOperation = {
  verb: 'remove',
  isTemporary: false,
  isGraceful: true,
  commands: (target, { stackState }) => [
    ...(isRunning(target, stackState) ? [`POST /containers/${targetContainerName(target)}/stop`] : []),
    `${cliName(stackState)} rm ${quoteForShell(targetContainerName(target))}`,
  ],
  async apply(target, { dependencies, stackState, signal }) {
    if (isRunning(target, dependencies.stackState() ?? stackState))
      await requireCapability(dependencies.platform, 'control').stop(targetContainerName(target));
    const { runEngineCli } = await importComposeRunner();
    await runEngineCli(dependencies, ['rm', targetContainerName(target)], { what: `removing ${target.name}`, signal });
  },
  pastParticiple: 'removed',
};

const isRunning = (target: ActionTarget, state: StackState): boolean =>
  ['running', 'restarting'].includes(containerRowOfTarget(target, state)?.state ?? 'missing');

async function previewRemove(context: ActionContext): Promise<ActionPreview> {
  const preview = await previewContainerOperation(remove, context);
  const note =
    'The container and its files are deleted, but named volumes are kept. Use Start service to create it again.';
  return { ...preview, effects: [...preview.effects, note], losses: [note, ...(preview.losses ?? [])] };
}

export const removeAction: Action = {
  id: 'container.remove',
  label: 'Remove',
  description: 'Stops and removes the container. Named volumes are kept.',
  scope: 'container',
  system: null,
  acceptsMultiple: true,
  prompt: null,
  danger: 'destroys',
  unavailable: createContainerStateCheck(['running', 'restarting', 'exited', 'created', 'dead']),
  changes: async ({ targets }, choice) => describeContainerChanges(remove, toSingleContainerGroups(targets), choice),
  preview: previewRemove,
  run: (running) => runContainerOperation(remove, running),
};
