import { useEffect, useEffectEvent } from 'react';
import type { MouseEmitter, TerminalMouseEvent } from '../../keys/mouse.ts';
import { withoutStatusMessage } from '../connections/state-connections.ts';
import type { FeatureContext } from '../feature.ts';
import type { InputQueue } from '../input-queue.ts';
import { withoutLogMessage } from '../logs/state-logs.ts';
import { focusMouseTarget, reduceClick, reduceWheel } from '../state-mouse.ts';

/** Lets the mouse select and scroll. It never triggers an action; only keys do. */
export function useMouse(mouse: MouseEmitter | null, context: FeatureContext, enqueue: InputQueue['enqueue']): void {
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
    // A pane that is collapsed to one line has nothing to scroll.
    if (next !== before && target.pane !== null && target.summary) return;
    setState(next);
    setState(reduceWheel(next, wheelSteps, layout()));
  });
  useEffect(() => mouse?.subscribe((event) => enqueue(() => handleMouse(event))), [mouse, enqueue]);
}
