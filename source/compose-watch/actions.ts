/** The screen's actions that switch watching on and off, and the start dialog's offer to watch. */

import { StackError } from '../base/errors.ts';
import { formatFullList } from '../base/format.ts';
import { formatComposeCommand } from '../platform/compose/project/config.ts';
import { createActionPreview, refusedPreview } from '../systems/contract/actions/preview.ts';
import type { Action, ActionContext, ActionPreview, ActionRunContext } from '../systems/contract/actions/types.ts';
import { planWatch } from './plan.ts';
import { listWatchArguments } from './process.ts';
import type { WatchSession } from './session.ts';

export type WatchSwitch = {
  isOn(): boolean;
  /** Whether a service declares `develop.watch`. An action's `stackState` cannot tell while the project has no containers. */
  isDeclared(): boolean;
  /** Resolves once the earlier edits are applied and the watch runs, or if there is nothing to watch. @throws StackError */
  start(project: string, log: (text: string) => void, signal: AbortSignal): Promise<WatchSession>;
  stop(signal: AbortSignal): Promise<void>;
  /** Pauses the watch, if it is on, while `change` runs. */
  yieldTo<T>(change: () => Promise<T>, signal: AbortSignal): Promise<T>;
};

const onStack = { scope: 'stack', system: null, acceptsMultiple: false, prompt: null, needs: 'lifecycle' } as const;
const nothingToWatch = 'no service that declares develop.watch has a container; start the project first';
const startAndWatchChoice = { id: 'watch', label: 'start, and watch the files' };

/** Makes every action pause the watch while it runs, and adds the actions that switch watching on and off. */
export function extendActions(actions: readonly Action[], watch: WatchSwitch): readonly Action[] {
  const yielding = actions.map(
    (action): Action => ({ ...action, run: (running) => watch.yieldTo(() => action.run(running), running.signal) }),
  );
  return [
    ...yielding.map((action) => (action.id === 'stack.up' ? offerWatching(action, watch) : action)),
    {
      ...onStack,
      id: 'stack.watch',
      label: 'Watch files',
      description: 'Runs `docker compose watch`, which syncs or rebuilds a service when you save one of its files.',
      danger: 'disrupts',
      unavailable: () => (watch.isOn() ? 'the files are already being watched' : null),
      preview: previewWatch,
      run: (running) => startWatching(running, watch),
    },
    {
      ...onStack,
      id: 'stack.unwatch',
      label: 'Stop watching',
      description: 'Ends `docker compose watch`. The containers keep running.',
      danger: 'safe',
      unavailable: () => (watch.isOn() ? null : 'the files are not being watched'),
      preview: async () =>
        createActionPreview({
          effects: ['Saved files will no longer reach the containers, which keep running.'],
          commands: [],
          choices: [{ id: 'go', label: 'stop watching' }],
        }),
      run: ({ signal }) => watch.stop(signal).then(() => 'no longer watching the files'),
    },
  ];
}

/**
 * Adds "start, and watch" after the plain start (`go`), which stays the default. It is not offered if the start would
 * do harm, such as losing data: the guard then gives that choice another id.
 */
function offerWatching(start: Action, watch: WatchSwitch): Action {
  return {
    ...start,
    async preview(context) {
      const preview = await start.preview(context);
      const position = preview.choices.findIndex(({ id }) => id === 'go');
      const isOffered = !watch.isOn() && position !== -1 && watch.isDeclared();
      if (!isOffered || preview.refused !== null) return preview;
      return { ...preview, choices: preview.choices.toSpliced(position + 1, 0, startAndWatchChoice) };
    },
    async run(running) {
      if (running.choice !== startAndWatchChoice.id) return start.run(running);
      running.log(await start.run({ ...running, choice: 'go' }));
      return startWatching(running, watch);
    },
  };
}

async function previewWatch({ dependencies }: ActionContext): Promise<ActionPreview> {
  const { engine } = dependencies;
  const openDependencies = async () => ({ dependencies, close: () => {} });
  const plan = await planWatch({ ...(await dependencies.compose()), engine, openDependencies, services: null });
  if (plan === null) return refusedPreview(nothingToWatch);

  const { call, catchUp, notices } = plan;
  const catchingUp = catchUp === null ? [] : ['First brings in the earlier edits:', ...catchUp.plan.effects];
  return createActionPreview({
    effects: [
      `Syncs or rebuilds ${formatFullList(call.services)} at each save, until you stop watching or quit.`,
      ...notices,
      ...catchingUp,
    ],
    losses: catchUp?.plan.losses ?? [],
    commands: [
      formatComposeCommand(call.input.project, call.profiles, listWatchArguments(call)),
      ...(catchUp?.plan.commands ?? []),
    ],
    choices: [{ id: 'go', label: 'watch' }],
  });
}

async function startWatching({ dependencies, log, signal }: ActionRunContext, watch: WatchSwitch): Promise<string> {
  const { state, activities } = await watch.start(dependencies.project, log, signal);
  if (state === 'ended') throw new StackError('precondition.nothing-to-watch', nothingToWatch);

  const result = `watching ${formatFullList(activities.list().map(({ service }) => service))}`;
  const failed = activities.listFailures().map(({ service }) => service);
  return failed.length === 0 ? result : `${result}, but ${formatFullList(failed)} could not be rebuilt; press f`;
}
