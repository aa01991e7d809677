import { useEffect } from 'react';
import { ignoreError } from '../../base/debug.ts';
import type { Feature } from '../feature.ts';

/** An idle screen is rarely redrawn, so a log line that follows this much silence triggers a redraw. */
const minSilenceMs = 1_500;

/** Follows the logs for the overview's log pane and the applications' errors. */
export const overviewLogFeature: Feature = {
  createEffects({ dependencies: { services, isByAddress }, loaded, clock, view, redraw }) {
    let changedAt = 0;

    function onChange(): void {
      const isAfterSilence = clock.now() - changedAt >= minSilenceMs;
      changedAt = clock.now();
      if (isAfterSilence && view()?.isIdle) redraw();
    }

    return {
      useFrame({ shown }) {
        const hasContainers = (view()?.report.containers.length ?? 0) > 0;
        useEffect(() => {
          if (services === null || isByAddress || !hasContainers) return;
          const opening = services.openLogFeed(onChange).catch(ignoreError('follow the logs', undefined));
          void opening.then((logFeed) => {
            loaded.current = { ...loaded.current, logFeed };
            redraw();
          });
          return () => void opening.then((logFeed) => logFeed?.stop());
        }, [hasContainers]);

        useEffect(() => {
          const { logContainer } = shown();
          if (logContainer !== undefined) loaded.current.logFeed?.show(logContainer);
        });
      },
    };
  },
};
