import { runningActionReason } from '../actions/state-actions.ts';
import { drillBusyReason } from '../drills/state-drills.ts';
import type { Feature } from '../feature.ts';
import { toggleLayer, type UiState } from '../layers.ts';

/** The delays below let transient problems clear first and limit reruns, because the doctor costs more than the UI. */
const autoRunDelayMs = 4_000;
const minAutoRunIntervalMs = 30_000;

const isOpen = ({ layers }: UiState): boolean => layers.at(-1)?.kind === 'doctor';

/**
 * Runs the doctor when its screen is opened or refreshed. It also runs once when the verdict stops being ok and stays
 * that way, to provide hints for the verdict's reasons; that automatic run never starts during a drill or action.
 */
export const doctorFeature: Feature = {
  keys: {
    doctor: {
      isAvailable: ({ doctor }) => doctor,
      reduce: (state) => toggleLayer(state, { kind: 'doctor', top: 0, filter: '' }),
    },
  },
  createEffects: ({ dependencies, monitor: { store }, clock, state, redraw }) => {
    const { doctor, drills, actions } = dependencies;
    // The result and any error are published through `latest` and `status`.
    const examine = (): void => {
      doctor?.examine().catch(() => {});
    };
    let unhealthySince: number | null = null;
    let hasAutoRun = false;
    let lastAutoRunAt = -Infinity;
    const autoRunIfDue = (): void => {
      const level = store.get()?.report.verdict.level ?? 'ok';
      const now = clock.now();
      if (level === 'ok') {
        unhealthySince = null;
        hasAutoRun = false;
        return;
      }
      unhealthySince ??= now;
      const busy = (drillBusyReason(drills) ?? runningActionReason(actions)) !== null;
      if (hasAutoRun || now - unhealthySince < autoRunDelayMs || now - lastAutoRunAt < minAutoRunIntervalMs || busy)
        return;
      hasAutoRun = true;
      lastAutoRunAt = now;
      examine();
    };
    return {
      perform({ ui }) {
        if (ui === 'refresh' && isOpen(state())) examine();
        return false;
      },
      afterIntent(before, after) {
        if (isOpen(after) && !isOpen(before)) examine();
      },
      start() {
        if (doctor === null) return;
        const unsubscribe = [store.subscribe(autoRunIfDue), doctor.latest.subscribe(redraw)];
        return () => {
          for (const stop of unsubscribe) stop();
        };
      },
    };
  },
};
