import type { KeyIntent, KeyScope } from '../keys/types.ts';
import type { StackView } from '../model/view.ts';
import type { Monitor } from '../monitor/types.ts';
import type { TerminalHandover } from './connections/terminal-handover.ts';
import type { UiDependencies } from './dependencies.ts';
import type { LazyUiParts, ScreenModel } from './frame/screen.ts';
import type { Clock } from './frame/use-view.ts';
import type { Layer, ScreenLayout, UiState } from './layers.ts';
import type { FramePacer } from './terminal/frame-pacer.ts';
import type { JobControl } from './terminal/job-control.ts';

/** A self-contained part of the UI, with its own keys and side effects. */
export type Feature = {
  /** The handlers by intent. An intent is what a key stands for, and `ui` is its name, such as `heal`. */
  readonly keys?: { readonly [Ui in KeyIntent['ui']]?: KeyHandler<KeyIntent & { readonly ui: Ui }> };
  /** For each kind of layer, returns its key scopes, innermost first. Other layers use the default list keys. */
  readonly scopes?: {
    readonly [Kind in Layer['kind']]?: (layer: Extract<Layer, { kind: Kind }>, state: UiState) => readonly KeyScope[];
  };
  /** Creates the feature's side effects and background work. Called once per screen. */
  readonly createEffects: (context: FeatureContext) => FeatureEffects;
};

/** Handles one intent. All its functions are pure. */
export type KeyHandler<I> = {
  /** Whether the key is offered at all. For example, --read-only removes the keys that change the stack. */
  isAvailable(state: UiState): boolean;
  /** Whether the key can do anything in this state. If omitted, it is enabled whenever it is available. */
  isEnabled?(state: UiState, intent: I): boolean;
  /** Returns the state after the key press. If omitted, the state is unchanged. */
  reduce?(state: UiState, intent: I, layout: ScreenLayout): UiState;
};

export type FeatureEffects = {
  /** Loads the code that an intent needs, or returns null if there is nothing to load. Input waits until it is done. */
  load?(intent: KeyIntent): Promise<void> | null;
  /**
   * Handles a key. Returning true consumes it, so other features and the reducer do not see it. A returned intent is
   * dispatched after the reducer has processed this one.
   */
  perform?(intent: KeyIntent): boolean | KeyIntent;
  /** Adjusts a new state before it is stored, for example to make it match the current position in history. */
  adjust?(before: UiState, after: UiState): UiState;
  /** Runs the follow-up effects of a key press, such as starting streams or searches, or dismissing a result. */
  afterIntent?(before: UiState, after: UiState): void;
  /** Starts background work after the first frame. Returns a function that stops it. */
  start?(): (() => void) | undefined;
  /** React hooks that run on every render. Their effects can call `shown` for the layout of that frame. */
  useFrame?(drawn: { readonly state: UiState; readonly shown: () => ScreenLayout }): void;
};

export type ScreenEnvironment = {
  readonly dependencies: UiDependencies;
  readonly monitor: Pick<Monitor, 'store' | 'refresh' | 'sampleOnly'> &
    Partial<Pick<Monitor, 'readPlatform' | 'suspend'>>;
  readonly clock: Clock;
  readonly pacer: FramePacer;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** What must be undone before the screen exits. A task returns null if there is nothing to wait for. */
  readonly exitTasks?: Set<() => Promise<void> | null>;
  readonly job?: JobControl;
  /** Writes an escape sequence directly to the terminal, bypassing the renderer. */
  readonly write: (sequence: string) => void;
};

export type FeatureContext = ScreenEnvironment & {
  /** Hands the terminal over while `during` runs, then redraws the whole screen. */
  readonly handOver: (during: Parameters<TerminalHandover['handOver']>[1]) => Promise<void>;
  readonly state: () => UiState;
  readonly setState: (next: UiState) => void;
  /** Returns the stack view of the last frame. `model` and `layout` also include changes that are not drawn yet. */
  readonly view: () => StackView | null;
  readonly model: () => ScreenModel;
  readonly layout: () => ScreenLayout;
  readonly redraw: () => void;
  /** The drawing code that is imported after the first frame. A feature stores its part here once it has loaded. */
  readonly loaded: { current: LazyUiParts };
};
