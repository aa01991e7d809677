import { useInput, usePaste } from 'ink';
import { useEffect, useEffectEvent, useState } from 'react';
import { toProblem } from '../base/errors.ts';
import { reportInternalError } from '../base/internal-errors.ts';
import { parseChords } from '../keys/chord.ts';
import type { MouseEmitter, TerminalMouseEvent } from '../keys/mouse.ts';
import { resolveChord } from '../keys/resolve.ts';
import type { KeyIntent } from '../keys/types.ts';
import { sanitizeText } from '../text/text.ts';
import { WriterContext } from './components/Canvas.tsx';
import { KeyLayoutContext } from './components/key-layout.ts';
import { withoutStatusMessage, withStatusMessage } from './connections/state-connections.ts';
import type { FeatureContext, FeatureEffects } from './feature.ts';
import { type ScreenProps, useScreen } from './frame/use-screen.ts';
import { createInputQueue, type InputQueue } from './input-queue.ts';
import { withoutLogMessage } from './logs/state-logs.ts';
import { isTooSmall } from './overview/layout.ts';
import { lacksCapabilityFor } from './overview/panes.ts';
import { Screen } from './Screen.tsx';
import { insertText, isChangingStack, reduceUiState } from './state.ts';
import { activeKeyScopes, isIntentEnabled } from './state-keys.ts';
import { focusMouseTarget, reduceClick, reduceWheel } from './state-mouse.ts';
import type { RowWriter } from './terminal/row-writer.ts';

type AppProps = ScreenProps & {
  /** The source of mouse events, or null if the terminal handles the mouse itself. */
  readonly mouse: MouseEmitter | null;
  /** Null if Ink itself writes to the terminal, as it does for a screen reader. */
  readonly writer: RowWriter | null;
  readonly onQuit: () => void;
  readonly onFirstFrame: () => void;
};

/** Holds the state, translates all keys into intents, and renders the screen from a single model. */
export function App({ mouse, writer, onQuit, onFirstFrame, ...props }: AppProps) {
  const { context, effects, layoutParts, isDraft, model } = useScreen(props);
  const { state, setState, layout } = context;

  const [{ enqueue, wait }] = useState(createInputQueue);
  const showError = (error: unknown): void => setState(withStatusMessage(state(), toProblem(error).message, true));

  /**
   * Performs an intent, which is what a key stands for, such as `quit`. If a feature must load code for it, all input
   * waits and the intent is retried. The features' effects see it first, and then the reducer unless one consumed it.
   */
  const perform = (intent: KeyIntent): void => {
    for (const handler of effects) {
      const loading = handler.load?.(intent) ?? null;
      if (loading !== null) {
        wait(loading, () => perform(intent), showError);
        return;
      }
    }

    // `layout()` first renders the previous key's state, whose effects may change it again, so call it before
    // `state()`.
    const { isUndrawn } = layout();
    // A dialog that could not be drawn must not be confirmed.
    if (isUndrawn && intent.ui === 'accept') return;

    const before = state();
    const { isConsumed, followUp } = offerIntent(effects, intent);
    if (!isConsumed) setState(reduceUiState(state(), intent, layout()));
    for (const handler of effects) handler.afterIntent?.(before, state());

    if (followUp !== null) perform(followUp);
    // While waiting for a drill to heal, a second `quit-now` exits immediately; a second q does not.
    else if (state().shouldQuit && (!before.shouldQuit || intent.ui === 'quit-now')) onQuit();
  };

  const press = (chord: string): void => {
    const resolved = resolveChord(chord, activeKeyScopes(state()), ({ intent }) => isIntentEnabled(state(), intent));
    if (resolved === null) return;
    if ('text' in resolved) {
      setState(insertText(state(), resolved.text));
      return;
    }

    const { binding } = resolved;
    // In a replay, the history feature refuses live-only keys with a message of its own.
    const isUnsupported = lacksCapabilityFor(binding, { view: context.view(), state: state() }) && !state().replay;
    if (isUnsupported) {
      setState(withStatusMessage(state(), `"${binding.label}" is not available for this stack; press ? for the keys`));
      return;
    }
    perform(binding.intent);
  };

  /** The user must be able to quit even if a bug makes the handling of the key fail. */
  const quitEvenOnError = (quit: () => void): void => {
    try {
      quit();
    } catch (error) {
      reportInternalError('handle a key', error);
      onQuit();
    }
  };

  useInput((input, key) => {
    for (const chord of parseChords(input, key)) {
      if (isQuitNowKey(chord)) quitEvenOnError(() => press(chord));
      // The "terminal too small" notice accepts only the quit keys, so that a hidden dialog cannot be confirmed.
      else if (!isTooSmall(model)) enqueue(() => press(chord));
      else if (chord === 'q' && !state().shouldQuit && !isChangingStack(layout()))
        quitEvenOnError(() => perform({ ui: 'quit-now' }));
    }
  });
  useMouse(mouse, context, enqueue);

  // Pasted text is never treated as key presses; it is used only in a text input. A password may be a long token.
  usePaste((text) =>
    enqueue(() => {
      if (activeKeyScopes(state())[0] === 'text') setState(insertText(state(), sanitizeText(text, 4_000)));
    }),
  );

  // biome-ignore lint/correctness/useExhaustiveDependencies: runs once, after the first frame is drawn
  useEffect(() => {
    writer?.invalidate(); // until `useInput` enabled raw mode just now, the terminal echoed keys into the frame
    setImmediate(onFirstFrame);
  }, []);
  return (
    <WriterContext value={writer}>
      <KeyLayoutContext value={layoutParts}>
        <Screen model={model} isDraft={isDraft} />
      </KeyLayoutContext>
    </WriterContext>
  );
}

type IntentOutcome = {
  /** Whether a feature has handled the intent completely, so that the reducer must not see it. */
  readonly isConsumed: boolean;
  /** An intent to perform after this one. */
  readonly followUp: KeyIntent | null;
};

/** Offers an intent to the features in turn, until one of them responds. */
function offerIntent(effects: readonly FeatureEffects[], intent: KeyIntent): IntentOutcome {
  for (const handler of effects) {
    const response = handler.perform?.(intent);
    if (response === true) return { isConsumed: true, followUp: null };
    if (response) return { isConsumed: false, followUp: response };
  }
  return { isConsumed: false, followUp: null };
}

/** Whether the key quits immediately. Such a key bypasses the input queue, because a pending load may never finish. */
function isQuitNowKey(chord: string): boolean {
  const resolved = resolveChord(chord, ['global']);
  return resolved !== null && 'binding' in resolved && resolved.binding.intent.ui === 'quit-now';
}

/** Lets the mouse select and scroll. It never triggers an action; only keys do. */
function useMouse(mouse: MouseEmitter | null, context: FeatureContext, enqueue: InputQueue['enqueue']): void {
  const { state, setState, layout } = context;
  const handleMouse = useEffectEvent(({ row, column, wheelSteps }: TerminalMouseEvent) => {
    const current = layout();
    const target = current.mouseTargetAt(row, column);
    if (target === null) return;

    const before = withoutStatusMessage(withoutLogMessage(state()));
    if (wheelSteps === 0) {
      setState(reduceClick(before, target, current));
      return;
    }

    const next = focusMouseTarget(before, target, current);
    const changesFocus = next !== before;
    // A pane that is collapsed to one line (a summary) has nothing to scroll.
    if (changesFocus && target.pane !== null && target.summary) return;

    // Store the new focus first, so that `layout()` describes the pane that is about to scroll.
    setState(next);
    setState(reduceWheel(next, wheelSteps, layout()));
  });
  useEffect(() => mouse?.subscribe((event) => enqueue(() => handleMouse(event))), [mouse, enqueue]);
}
