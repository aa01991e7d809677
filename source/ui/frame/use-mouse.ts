import { useEffect, useEffectEvent } from 'react';
import type { MouseDeed } from '../../keys/mouse.ts';
import { unnoted } from '../connections/state-connections.ts';
import type { Ground } from '../feature.ts';
import { hushed } from '../logs/state-logs.ts';
import type { Mouse } from '../mouse.ts';
import { clicked, focusedOn, wheeled } from '../state-mouse.ts';
import type { Turns } from '../turns.ts';

/** Lets the mouse select and scroll. It never triggers an action; only keys do. */
export function useMouse(mouse: Mouse | null, { state, change, shown }: Ground, take: Turns['take']): void {
  const follow = useEffectEvent(({ row, column, turns }: MouseDeed) => {
    const now = shown();
    const spot = now.spotAt(row, column);
    if (spot === null) return;
    const before = unnoted(hushed(state()));
    if (turns === 0) {
      change(clicked(before, spot, now));
      return;
    }
    const next = focusedOn(before, spot, now);
    // A pane that is collapsed to one line has nothing to scroll.
    if (next !== before && spot.pane !== null && spot.summary) return;
    change(next);
    change(wheeled(next, turns, shown()));
  });
  useEffect(() => mouse?.subscribe((deed) => take(() => follow(deed))), [mouse, take]);
}
