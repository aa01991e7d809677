import { createActionController } from '../../source/actions/actions.ts';
import { loadActionCatalogue } from '../../source/actions/catalogue.ts';
import type { StackState } from '../../source/model/view.ts';
import type {
  Action,
  ActionController,
  ActionPreview,
  ActionProgress,
  ActionTarget,
} from '../../source/systems/contract/actions/types.ts';
import { withActionDependencies } from './action-dependencies.ts';
import { eventually } from './stack.ts';

const catalogue = await loadActionCatalogue();

/** Runs actions on the real stack, as the screen does. */
export type ActionDriver = {
  /** The messages that were sent to the timeline. */
  readonly timelineMessages: readonly string[];
  readonly stackState: () => StackState;
  /** Resolves when the stack state satisfies the condition. */
  readonly until: (fulfilled: (state: StackState) => boolean, what: string) => Promise<StackState>;
  readonly preview: (id: string, on?: string) => Promise<ActionPreview>;
  /** Runs an action with the given choice, or else the first one, as a user would. Resolves with the outcome. */
  readonly act: (id: string, how?: ActionOptions) => Promise<ActionRunResult>;
};
type ActionOptions = { readonly on?: string | readonly string[]; readonly input?: string; readonly choice?: string };
type ActionRunResult = { readonly preview: ActionPreview; readonly progress: ActionProgress; readonly ms: number };

export async function withActions<T>(use: (acting: ActionDriver) => Promise<T>, project?: string): Promise<T> {
  return withActionDependencies((dependencies) => {
    const timelineMessages: string[] = [];
    const actions = createActionController({
      builtInActions: () => catalogue,
      now: Date.now,
      logEvent: (text) => timelineMessages.push(text),
      assertMayChange: async () => {},
      findBlocker: async () => null,
      loadProfileActions: async () => [],
      open: async () => ({ dependencies, close: async () => {} }),
    });
    const stackState = (): StackState => {
      const now = dependencies.stackState();
      if (now === null) throw new Error('the stack state is not available');
      return now;
    };
    return use({
      timelineMessages,
      stackState,
      until: (fulfilled, what) => dependencies.waitUntil(fulfilled, { timeoutMs: 60_000, what }),
      async preview(id, on) {
        await dependencies.refresh();
        const action = findAction(id);
        return actions.preview(action, [targetOf(action, on ?? null, stackState())], '', stackState());
      },
      async act(id, { on, input = '', choice } = {}) {
        const action = findAction(id);
        const targets = [on ?? null].flat().map((name) => targetOf(action, name, stackState()));
        // Retry, because one late response from a member can briefly block some actions.
        const preview = await eventually(async () => {
          const shown = await actions.preview(action, targets, input, stackState());
          return shown.refused === null ? shown : null;
        }, 10_000);
        const startedAt = performance.now();
        actions.start(action, { targets, input, choice: choice ?? preview.choices[0]?.id ?? '', preview });
        return { preview, progress: await ended(actions), ms: Math.round(performance.now() - startedAt) };
      },
    });
  }, project);
}

function findAction(id: string): Action {
  const action = catalogue.find((candidate) => candidate.id === id);
  if (action === undefined) throw new Error(`unknown action "${id}"`);
  return action;
}

function targetOf({ scope, system }: Action, on: string | null, { snapshot }: StackState): ActionTarget {
  if (on === null) return { name: system ?? snapshot.stack, system, member: null, container: null };
  const container = snapshot.containers.find(({ service }) => service === on)?.name ?? null;
  return { name: on, system, member: scope === 'member' ? on : null, container };
}

function ended({ progress }: ActionController): Promise<ActionProgress> {
  return new Promise((resolve) => {
    const check = () => {
      const now = progress.get();
      if (now === null || now.endedAt === null) return;
      unsubscribe();
      resolve(now);
    };
    const unsubscribe = progress.subscribe(check);
    check();
  });
}
