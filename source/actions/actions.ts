import { StackError, toProblem } from '../base/errors.ts';
import type { EventCode, StackEvent } from '../base/events.ts';
import { sanitizeLine } from '../base/format.ts';
import { createStore } from '../monitor/store.ts';
import { namesOf } from '../systems/kit/actions/targets.ts';
import type {
  Action,
  ActionContext,
  ActionController,
  ActionDependencies,
  ActionProgress,
} from '../systems/kit/types.ts';

export type ActionsOptions = {
  /** Returns the built-in actions, once they have been loaded. */
  readonly table: () => readonly Action[];
  readonly open: () => Promise<{ readonly means: ActionDependencies; readonly close: () => Promise<void> }>;
  /** Loads the actions for the compose file's profiles. */
  readonly more: (means: ActionDependencies) => Promise<readonly Action[]>;
  /** Returns the reason why changes are blocked right now, or null if they are allowed. */
  readonly obstacle: (means: ActionDependencies) => Promise<string | null>;
  /** Adds an event to the timeline. `ends` is the text of the `action.started` event that this event concludes. */
  readonly tell: (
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

/** Idle time after which the connection is closed; while open, it polls the stack twice as often as the UI does. */
const idleMs = 30_000;

/** Runs actions for the UI, one at a time, and logs each to the timeline. Connects lazily on first use. */
export function createActions({ table, open, more, obstacle, tell, now }: ActionsOptions): ActionController {
  let profileActionList: readonly Action[] = [];
  let opened: ReturnType<typeof open> | null = null;
  const progress = createStore<ActionProgress>();
  let running: { readonly stop: AbortController; readonly ended: Promise<void> } | null = null;

  let users = 0;
  let idle: NodeJS.Timeout | undefined;

  /** Runs `use` with a shared connection, which stays open until it has been idle for `idleMs`. */
  async function withDependencies<T>(use: (means: ActionDependencies) => Promise<T>): Promise<T> {
    clearTimeout(idle);
    users += 1;
    opened ??= open();
    const connection = opened;
    try {
      return await use((await connection).means);
    } finally {
      users -= 1;
      const failed = await connection.then(
        () => false,
        () => true,
      );
      if (failed && opened === connection) opened = null;
      if (users === 0 && !failed) idle = setTimeout(closeIdleConnection, idleMs).unref();
    }
  }
  function closeIdleConnection(): void {
    const connection = opened;
    opened = null;
    connection?.then(({ close }) => close()).catch(() => {}); // safe to ignore: the connection was only used for reading
  }
  const change = (parts: Partial<ActionProgress>): void => {
    const current = progress.get();
    if (current !== null) progress.publish({ ...current, ...parts });
  };

  /** Runs the action and logs its start, steps and result to the timeline. Never rejects. */
  async function perform(action: Action, startOptions: StartOptions, signal: AbortSignal): Promise<void> {
    const { targets, preview, choice } = startOptions;
    const subject = targets.length === 1 ? (targets[0]?.member ?? targets[0]?.name ?? null) : null;
    const title = `${action.label.toLowerCase()} ${namesOf(targets)}`.trim();
    const say = (text: string): void => {
      change({ steps: [...(progress.get()?.steps ?? []), { at: now(), text }] });
      tell(text, subject, 'info', 'action.step');
    };
    let hasStarted = false;
    try {
      const result = await withDependencies(async (means) => {
        const context = await checkPreconditions(means, action, startOptions);
        hasStarted = true;
        tell(title, subject, 'warning', 'action.started');
        for (const line of preview.kept ?? preview.literal) tell(line, subject, 'info', 'action.command');
        return action.run({ ...context, choice, say, signal });
      });
      tell(`${title}: ${result}`, subject, 'good', 'action.finished', title);
      change({ stage: 'done', endedAt: now(), result });
    } catch (error) {
      const result = sanitizeLine(toProblem(error).message);
      if (hasStarted) tell(`${title} failed: ${result}`, subject, 'bad', 'action.failed', title);
      else tell(`${title} was not started: ${result}`, subject, 'info', 'action.not-started');
      change({ stage: 'failed', endedAt: now(), result });
    }
  }

  /** Returns the action's input if the preview the user confirmed is still valid. @throws StackError `precondition` */
  async function checkPreconditions(
    connected: ActionDependencies,
    action: Action,
    { targets, input, choice, preview }: StartOptions,
  ): Promise<ActionContext> {
    const reason = await obstacle(connected);
    if (reason !== null) throw new StackError('precondition.busy', reason);
    const seen = connected.seen();
    if (seen === null) throw new StackError('precondition.not-polled', 'the stack has not been polled yet; try again');
    const context: ActionContext = { targets, input, seen, means: connected };
    for (const target of targets) {
      const why = action.unavailable(target, seen);
      if (why !== null) throw new StackError('precondition.action-unavailable', `${target.name}: ${why}`);
    }
    const fresh = await action.preview(context);
    if (fresh.refused !== null) throw new StackError('precondition.action-refused', fresh.refused);
    if (JSON.stringify(fresh) !== JSON.stringify(preview)) {
      change({ fresh });
      const detail = fresh.effects[0] ?? 'review the action again';
      throw new StackError('precondition.stack-changed', `the stack has changed since the preview: ${detail}`);
    }
    if (!fresh.choices.some(({ id }) => id === choice)) throw new StackError('internal', `unknown choice "${choice}"`);
    return context;
  }

  return {
    list: () => [...table(), ...profileActionList],
    async refresh() {
      profileActionList = await withDependencies(more);
    },
    preview: (action, targets, input, seen) =>
      withDependencies((means) => action.preview({ targets, input, seen, means })),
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
        literal: preview.literal,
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
      if (progress.get()?.stage === 'running') change({ stage: 'stopping' });
      await running.ended;
    },
    dismiss() {
      if (running === null) progress.publish(null);
    },
  };
}
