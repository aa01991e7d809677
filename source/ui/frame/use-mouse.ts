import { useEffect, useEffectEvent } from 'react';
import type { MouseAction } from '../../keys/mouse.ts';
import { withoutNote } from '../connections/state-connections.ts';
import type { FeatureContext } from '../feature.ts';
import type { InputQueue } from '../input-queue.ts';
import { withoutLogMessage } from '../logs/state-logs.ts';
import type { Mouse } from '../mouse.ts';
import { focusMouseTarget, reduceClick, reduceWheel } from '../state-mouse.ts';

/** Lets the mouse select and scroll. It never triggers an action; only keys do. */
export function useMouse(
  mouse: Mouse | null,
  { state, change, shown }: FeatureContext,
  take: InputQueue['take'],
): void {
  const follow = useEffectEvent(({ row, column, turns }: MouseAction) => {
    const now = shown();
    const spot = now.spotAt(row, column);
    if (spot === null) return;
    const before = withoutNote(withoutLogMessage(state()));
    if (turns === 0) {
      change(reduceClick(before, spot, now));
      return;
    }
    const next = focusMouseTarget(before, spot, now);
    // A pane that is collapsed to one line has nothing to scroll.
    if (next !== before && spot.pane !== null && spot.summary) return;
    change(next);
    change(reduceWheel(next, turns, shown()));
  });
  useEffect(() => mouse?.subscribe((event) => take(() => follow(event))), [mouse, take]);
}
