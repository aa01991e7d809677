import { useEffect, useEffectEvent, useReducer } from 'react';
import type { LogPipeline } from '../../logs/types.ts';
import type { Clock } from '../frame/use-view.ts';
import type { FramePacer } from '../terminal/frame-pacer.ts';

/** Interval for merging new lines into the buffer while the log is hidden; otherwise they would pile up in the queue. */
const hiddenFlushMs = 1_000;

/**
 * Redraws when new lines arrive, as often as the frame pacing allows. Without new lines there are no timers or frames.
 * While the log is hidden, lines are merged once per second and nothing is drawn.
 */
export function useRedrawOnLogLines(
  logs: LogPipeline | null,
  isVisible: boolean,
  clock: Clock,
  pacer: FramePacer,
): void {
  const [, draw] = useReducer((count: number) => count + 1, 0);
  useEffect(() => {
    if (logs === null) return;

    let isScheduled = false;
    let cancel = () => {};

    const frame = (): void => {
      isScheduled = false;
      // `settle` moves the queued lines into the buffer.
      const hasChanged = logs.settle();
      if (hasChanged && isVisible) draw();
    };

    const scheduleFrame = (): void => {
      if (isScheduled) return;
      isScheduled = true;
      cancel = isVisible ? pacer.scheduleFrame(frame) : clock.after(hiddenFlushMs, frame);
    };

    const stopPacing = isVisible ? pacer.open() : () => {};
    const unsubscribe = logs.subscribe(scheduleFrame);
    // Process the lines that arrived before the subscription.
    scheduleFrame();

    return () => {
      unsubscribe();
      cancel();
      stopPacing();
    };
  }, [logs, isVisible, clock, pacer]);
}

/** Redraws as soon as a search finishes, so that typing does not wait for a throttled frame. '' means no search. */
export function useRedrawOnSearchResult(logs: LogPipeline | null, pattern: string, draw: () => void): void {
  const onResult = useEffectEvent(draw);
  useEffect(() => {
    if (logs === null || pattern === '') return;
    const unsubscribe = logs.finder.subscribe(() => {
      if (logs.finder.state?.caughtUp !== true) return;
      unsubscribe();
      onResult();
    });
    return unsubscribe;
  }, [logs, pattern]);
}
