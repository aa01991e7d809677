import type { StackState } from '../../model/view.ts';
import type { Monitor } from '../../monitor/types.ts';
import type { DrillMonitor } from '../../systems/contract/drills/types.ts';

/** Starts the monitor and adds `until`, which resolves with the first matching state, or with null on a timeout. */
export function startDrillMonitor(monitor: Monitor): DrillMonitor {
  const { store } = monitor;
  monitor.start();
  const latest = (): StackState | null => store.get();

  return {
    latest,
    refresh: () => monitor.refresh(),
    inspect: () => monitor.inspect(),
    stop: () => monitor.stop(),
    until(isMet, timeoutMs, signal) {
      return new Promise((resolve, reject) => {
        const settle = (finish: () => void): void => {
          clearTimeout(timer);
          unsubscribe();
          signal?.removeEventListener('abort', onAbort);
          finish();
        };

        const check = (): void => {
          const state = latest();
          if (state !== null && isMet(state)) settle(() => resolve(state));
        };

        const onAbort = () => settle(() => reject(signal?.reason));
        const timer = setTimeout(() => settle(() => resolve(null)), timeoutMs);
        const unsubscribe = store.subscribe(check);
        if (signal?.aborted) return onAbort();

        signal?.addEventListener('abort', onAbort, { once: true });
        check();
      });
    },
  };
}
