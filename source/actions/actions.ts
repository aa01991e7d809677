import { StackError, toProblem } from '../base/errors.ts';
import type { StackEvent } from '../base/events.ts';
import { sanitizeLine } from '../base/format.ts';
import { createStore } from '../monitor/store.ts';
import { namesOf } from '../systems/kit/actions/targets.ts';
import type {
  Action,
  ActionContext,
  ActionController,
  ActionDependencies,
  ActionPreview,
  ActionProgress,
} from '../systems/kit/types.ts';

export type ActionsOptions = {
  /** Returns the built-in actions, once they have been loaded. */
  readonly table: () => readonly Action[];
  readonly open: () => Promise<{ readonly means: ActionDependencies; readonly close: () => Promise<void> }>;
  /** Loads the actions for the compose file's profiles. */
  readonly more: (means: ActionDependencies) => Promise<readonly Action[]>;
  /** Returns a sentence explaining why changes are blocked right now, or null if they are allowed. */
  readonly obstacle: (means: ActionDependencies) => Promise<string | null>;
  /** Adds an event to the timeline. */
  readonly tell: (text: string, subject: string | null, level: StackEvent['level']) => void;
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
    const now = progress.get();
    if (now !== null) progress.publish({ ...now, ...parts });
  };

  /** Runs the action and logs its start, steps and result to the timeline. Never rejects. */
  async function perform(action: Action, startOptions: StartOptions, signal: AbortSignal): Promise<void> {
    const subject =
      startOptions.targets.length === 1
        ? (startOptions.targets[0]?.member ?? startOptions.targets[0]?.name ?? null)
        : null;
    const what = `${action.label.toLowerCase()} ${namesOf(startOptions.targets)}`.trim();
    const say = (text: string): void => {
      change({ steps: [...(progress.get()?.steps ?? []), { at: now(), text }] });
      tell(text, subject, 'info');
    };
    let hasStarted = false;
    try {
      const result = await withDependencies(async (means) => {
        const given = await checkPreconditions(means, action, startOptions);
        hasStarted = true;
        tell(what, subject, 'warning');
        for (const line of startOptions.preview.kept ?? startOptions.preview.literal) tell(line, subject, 'info');
        return action.run({ ...given, choice: startOptions.choice, say, signal });
      });
      tell(`${what}: ${result}`, subject, 'good');
      change({ stage: 'done', endedAt: now(), result });
    } catch (error) {
      const result = sanitizeLine(toProblem(error).message);
      if (hasStarted) tell(`${what} failed: ${result}`, subject, 'bad');
      else tell(`${what} was not begun: ${result}`, subject, 'info');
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
    if (reason !== null) throw new StackError('precondition', reason);
    const seen = connected.seen();
    if (seen === null) throw new StackError('precondition', 'the stack has not been looked at yet: try again');
    const given: ActionContext = { targets, input, seen, means: connected };
    for (const target of targets) {
      const why = action.unavailable(target, seen);
      if (why !== null) throw new StackError('precondition', `${target.name}: ${why}`);
    }
    const fresh = await action.preview(given);
    if (fresh.refused !== null) throw new StackError('precondition', fresh.refused);
    if (JSON.stringify(fresh) !== JSON.stringify(preview)) {
      change({ fresh });
      throw stalePreviewError(fresh);
    }
    if (!fresh.choices.some(({ id }) => id === choice))
      throw new StackError('internal', `no choice is called "${choice}"`);
    return given;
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
        throw new StackError('precondition', `${progress.get()?.action.label ?? 'an action'} still runs`);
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
      running.stop.abort(new StackError('precondition', 'stopped'));
      if (progress.get()?.stage === 'running') change({ stage: 'stopping' });
      await running.ended;
    },
    dismiss() {
      if (running === null) progress.publish(null);
    },
  };
}

const stalePreviewError = ({ effects }: ActionPreview): StackError =>
  new StackError('precondition', `roles have moved since: ${effects[0] ?? 'look again'}`);
