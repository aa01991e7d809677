import { useEffect, useEffectEvent } from 'react';
import type { MouseAction, MouseEmitter } from '../../keys/mouse.ts';
import { withoutStatusMessage } from '../connections/state-connections.ts';
import type { FeatureContext } from '../feature.ts';
import type { InputQueue } from '../input-queue.ts';
import { withoutLogMessage } from '../logs/state-logs.ts';
import { focusMouseTarget, reduceClick, reduceWheel } from '../state-mouse.ts';

/** Lets the mouse select and scroll. It never triggers an action; only keys do. */
export function useMouse(
  mouse: MouseEmitter | null,
  { state, setState, layout }: FeatureContext,
  take: InputQueue['enqueue'],
): void {
  const follow = useEffectEvent(({ row, column, wheelSteps }: MouseAction) => {
    const now = layout();
    const spot = now.mouseTargetAt(row, column);
    if (spot === null) return;
    const before = withoutStatusMessage(withoutLogMessage(state()));
    if (wheelSteps === 0) {
      setState(reduceClick(before, spot, now));
      return;
    }
    const next = focusMouseTarget(before, spot, now);
    // A pane that is collapsed to one line has nothing to scroll.
    if (next !== before && spot.pane !== null && spot.summary) return;
    setState(next);
    setState(reduceWheel(next, wheelSteps, layout()));
  });
  useEffect(() => mouse?.subscribe((event) => take(() => follow(event))), [mouse, take]);
}
