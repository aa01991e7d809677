/** The controller through which the screen previews and runs actions, and follows their progress. */
import { ignoreError } from '../base/debug.ts';
import { StackError, toProblem } from '../base/errors.ts';
import type { EventCode, StackEvent } from '../base/events.ts';
import { sanitizeLine } from '../base/format.ts';
import { OutputError } from '../changes/progress.ts';
import { createStore } from '../monitor/store.ts';
import { formatTargetNames } from '../systems/contract/actions/targets.ts';
import type {
  Action,
  ActionContext,
  ActionController,
  ActionDependencies,
  ActionPreview,
  ActionProgress,
} from '../systems/contract/actions/types.ts';

export type ActionControllerOptions = {
  /** Returns the built-in actions, once they have been loaded. */
  readonly builtInActions: () => readonly Action[];
  readonly open: () => Promise<{ readonly dependencies: ActionDependencies; readonly close: () => Promise<void> }>;
  /** Returns the stack on the screen, which changes when a project starts or ends. */
  readonly currentStack?: () => string;
  readonly loadProfileActions: (dependencies: ActionDependencies) => Promise<readonly Action[]>;
  /** Is asked before each preview and each run. @throws StackError if the stack on the screen must not be changed */
  readonly assertMayChange: (action: Action) => Promise<void>;
  /** Returns the reason why changes are blocked right now, or null if they are allowed. */
  readonly findBlocker: (dependencies: ActionDependencies) => Promise<string | null>;
  /** Adds an event to the timeline. `ends` is the text of the `action.started` event that this event concludes. */
  readonly logEvent: (
    text: string,
    subject: string | null,
    level: StackEvent['level'],
    code: EventCode,
    ends?: string,
  ) => void;
  /** Epoch ms. */
  readonly now: () => number;
};

type StartOptions = Parameters<ActionController['start']>[1];

/** The connection is closed after this idle time, because it polls the stack twice as often as the UI does. */
const idleMs = 30_000;
const outputLineCount = 5;
/** These errors mean that an edit or a new image has made the confirmed plan obsolete, so the dialog shows a new one. */
const outdatedCodes: readonly string[] = ['precondition.plan-changed', 'precondition.volatile-data'];

type WithDependencies = <T>(use: (dependencies: ActionDependencies) => Promise<T>) => Promise<T>;

/** Returns a function that runs `use` with a shared connection, which stays open until it has been idle for `idleMs`. */
function shareConnection({ open, currentStack }: ActionControllerOptions): WithDependencies {
  let opened: ReturnType<typeof open> | null = null;
  let openedStack: string | undefined;
  let userCount = 0;
  let idleTimer: NodeJS.Timeout | undefined;

  async function withDependencies<T>(use: (dependencies: ActionDependencies) => Promise<T>): Promise<T> {
    clearTimeout(idleTimer);
    if (openedStack !== currentStack?.() && userCount === 0) closeIdleConnection();
    userCount += 1;
    if (opened === null) openedStack = currentStack?.();
    opened ??= open();

    const connection = opened;
    try {
      return await use((await connection).dependencies);
    } finally {
      userCount -= 1;
      const hasFailed = await connection.then(
        () => false,
        () => true,
      );
      // Forget a connection that could not be opened, so that the next call tries again.
      if (hasFailed && opened === connection) opened = null;
      if (userCount === 0 && !hasFailed) idleTimer = setTimeout(closeIdleConnection, idleMs).unref();
    }
  }

  function closeIdleConnection(): void {
    const connection = opened;
    opened = null;
    connection?.then(({ close }) => close()).catch(ignoreError('close a connection')); // safe to ignore: the connection was only used for reading
  }

  return withDependencies;
}

/** Runs actions for the UI, one at a time, and logs each to the timeline. Connects lazily on first use. */
export function createActionController(options: ActionControllerOptions): ActionController {
  const { builtInActions, loadProfileActions, assertMayChange, findBlocker, logEvent, now } = options;
  let profileActionList: readonly Action[] = [];
  const withDependencies = shareConnection(options);
  const progress = createStore<ActionProgress>();
  let running: { readonly stop: AbortController; readonly ended: Promise<void> } | null = null;

  const updateProgress = (parts: Partial<ActionProgress>): void => {
    const current = progress.get();
    if (current !== null) progress.publish({ ...current, ...parts });
  };

  /** Runs the action and logs its start, steps and result to the timeline. Never rejects. */
  async function perform(action: Action, startOptions: StartOptions, signal: AbortSignal): Promise<void> {
    const { targets, preview, choice } = startOptions;
    const subject = targets.length === 1 ? (targets[0]?.member ?? targets[0]?.name ?? null) : null;
    const names = formatTargetNames(targets);
    const isWholeStack = targets.every(({ container }) => container == null) && names === options.currentStack?.();
    const title = `${action.label.toLowerCase()} ${isWholeStack ? '' : names}`.trim();

    const log = (text: string): void => {
      updateProgress({ steps: [...(progress.get()?.steps ?? []), { at: now(), text }], output: [] });
      logEvent(text, subject, 'info', 'action.step');
    };

    const showOutput = (line: string): void => {
      const output = progress.get()?.output ?? [];
      if (line !== '' && line !== output.at(-1))
        updateProgress({ output: [...output.slice(1 - outputLineCount), line] });
    };

    let hasStarted = false;
    try {
      await assertMayChange(action);
      const result = await withDependencies(async (dependencies) => {
        const context = await checkPreconditions(dependencies, action, startOptions, { findBlocker, updateProgress });
        hasStarted = true;
        logEvent(title, subject, 'warning', 'action.started');
        for (const line of findChosenCommands(startOptions) ?? preview.redactedCommands ?? preview.commands)
          logEvent(line, subject, 'info', 'action.command');
        return action.run({ ...context, choice, log, showOutput, signal }).catch(async (error: unknown) => {
          if (error instanceof StackError && outdatedCodes.includes(error.code))
            updateProgress({ changedPreview: await action.preview(context) });
          throw error;
        });
      });
      logEvent(`${title}: ${result}`, subject, 'good', 'action.finished', title);
      updateProgress({ stage: 'done', endedAt: now(), result, output: [] });
    } catch (error) {
      const {
        summary,
        wholeLines: output,
        whole,
      } = error instanceof OutputError
        ? error
        : { summary: toProblem(error).message, wholeLines: [], whole: undefined };
      const result = sanitizeLine(summary);
      if (hasStarted) logEvent(`${title} failed: ${result}`, subject, 'bad', 'action.failed', title);
      else logEvent(`${title} was not started: ${result}`, subject, 'info', 'action.not-started');
      updateProgress({ stage: 'failed', endedAt: now(), result, output, whole });
    }
  }

  return {
    list: () => [...builtInActions(), ...profileActionList],
    async refresh() {
      profileActionList = await withDependencies(loadProfileActions);
    },
    async preview(action, targets, input, stackState) {
      await assertMayChange(action);
      return withDependencies((dependencies) => action.preview({ targets, input, stackState, dependencies }));
    },
    progress,
    start(action, startOptions) {
      if (running !== null)
        throw new StackError('precondition.busy', `${progress.get()?.action.label ?? 'an action'} is still running`);

      const { id, label, danger } = action;
      const stop = new AbortController();
      const { targets, preview } = startOptions;
      progress.publish({
        action: { id, label, danger },
        targets,
        commands: findChosenCommands(startOptions) ?? preview.commands,
        startedAt: now(),
        steps: [],
        stage: 'running',
        endedAt: null,
        result: null,
      });

      const ended = perform(action, startOptions, stop.signal).finally(() => {
        running = null;
      });
      running = { stop, ended };
    },
    async stop() {
      if (running === null) return;
      running.stop.abort(new StackError('precondition.interrupted', 'interrupted'));
      if (progress.get()?.stage === 'running') updateProgress({ stage: 'stopping' });
      await running.ended;
    },
    dismiss() {
      if (running === null) progress.publish(null);
    },
  };
}

type PreconditionHooks = Pick<ActionControllerOptions, 'findBlocker'> & {
  readonly updateProgress: (parts: Partial<ActionProgress>) => void;
};

/** Returns the action's context if the confirmed preview is still valid. @throws StackError `precondition` */
async function checkPreconditions(
  dependencies: ActionDependencies,
  action: Action,
  { targets, input, choice, preview }: StartOptions,
  { findBlocker, updateProgress }: PreconditionHooks,
): Promise<ActionContext> {
  const reason = await findBlocker(dependencies);
  if (reason !== null) throw new StackError('precondition.busy', reason);

  // The preview was made from the screen's state, which may be newer than this connection's last poll.
  await dependencies.refresh();
  const stackState = dependencies.stackState();
  if (stackState === null)
    throw new StackError('precondition.not-polled', 'the stack has not been polled yet; try again');

  const context: ActionContext = { targets, input, stackState, dependencies };
  for (const target of targets) {
    const why = action.unavailable(target, stackState);
    if (why !== null) throw new StackError('precondition.action-unavailable', `${target.name}: ${why}`);
  }

  // The user confirmed the earlier preview, so the action may run only if a new one is equivalent.
  const currentPreview = await action.preview(context);
  if (currentPreview.refused !== null) throw new StackError('precondition.action-refused', currentPreview.refused);
  if (identifyPlan(currentPreview) !== identifyPlan(preview)) {
    updateProgress({ changedPreview: currentPreview });
    const detail = currentPreview.effects.find((text) => !preview.effects.includes(text)) ?? 'review the action again';
    throw new StackError('precondition.stack-changed', `the stack has changed since the preview: ${detail}`);
  }
  if (!currentPreview.choices.some(({ id }) => id === choice))
    throw new StackError('internal', `unknown choice "${choice}"`);
  return context;
}

const identifyPlan = ({ measurements: _, ...plan }: ActionPreview): string => plan.identity ?? JSON.stringify(plan);

const findChosenCommands = ({ preview, choice }: StartOptions): readonly string[] | undefined =>
  preview.choices.find(({ id }) => id === choice)?.commands;
