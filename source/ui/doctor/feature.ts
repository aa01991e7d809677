import { ignoreError } from '../../base/debug.ts';
import { actionBusyReason } from '../actions/state-actions.ts';
import { drillBusyReason } from '../drills/state-drills.ts';
import type { Feature } from '../feature.ts';
import { toggleLayer, type UiState } from '../layers.ts';

/** How long the verdict must be other than ok before the doctor runs automatically, so that brief problems pass. */
const autoRunDelayMs = 4_000;
const minAutoRunIntervalMs = 30_000;

const isOpen = ({ layers }: UiState): boolean => layers.at(-1)?.kind === 'doctor';

/**
 * Runs the doctor when its screen is opened or refreshed. To suggest fixes, the doctor also runs automatically, once,
 * when the stack has been unhealthy for a few seconds. It never starts automatically during a drill or an action.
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
      doctor?.examine().catch(ignoreError('run the doctor'));
    };

    let unhealthySince: number | null = null;
    let hasAutoRun = false;
    let lastAutoRunAt = -Infinity;

    const autoRunIfDue = (): void => {
      const { verdict, project } = store.get()?.report ?? {};
      const now = clock.now();
      if ((verdict?.level ?? 'ok') === 'ok' || project?.state === 'stopped') {
        unhealthySince = null;
        hasAutoRun = false;
        return;
      }

      unhealthySince ??= now;
      const isBusy = (drillBusyReason(drills) ?? actionBusyReason(actions)) !== null;
      const isTooEarly = now - unhealthySince < autoRunDelayMs || now - lastAutoRunAt < minAutoRunIntervalMs;
      if (hasAutoRun || isTooEarly || isBusy) return;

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
