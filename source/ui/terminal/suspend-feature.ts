import { toProblem } from '../../base/errors.ts';
import { actionBusyReason } from '../actions/state-actions.ts';
import { withStatusMessage } from '../connections/state-connections.ts';
import { drillBusyReason } from '../drills/state-drills.ts';
import type { Feature, FeatureContext, FeatureEffects } from '../feature.ts';
import { hasJobControl, type JobControl } from './job-control.ts';

/** Gives the terminal back to the shell on Ctrl+Z or SIGTSTP, and draws the screen again after `fg`. */
export const suspendFeature: Feature = {
  keys: { suspend: { isAvailable: () => hasJobControl } },
  createEffects: (context) => (context.job === undefined ? {} : createSuspendEffects(context, context.job)),
};

function createSuspendEffects(context: FeatureContext, job: JobControl): FeatureEffects {
  const { monitor, dependencies, state, setState, handOver } = context;
  const showError = (text: string): void => setState(withStatusMessage(state(), text, true));
  /** True from a request until the job is in the foreground again. */
  let isSuspending = false;

  /** If paws-top must not be suspended now, shows the reason and returns true. */
  function refuseIfBusy(): boolean {
    const reason = findBusyReason(context);
    if (reason !== null) showError(`cannot suspend: ${reason}`);
    return reason !== null;
  }

  async function stopJob(): Promise<void> {
    // A key that followed Ctrl+Z may have started something.
    if (refuseIfBusy()) return;

    const { timeTravel } = dependencies;
    const runningReplay = timeTravel?.position().isAdvancing ? timeTravel.play : null;
    const resumeMonitor = monitor.suspend?.();
    runningReplay?.toggle();
    try {
      await job.stopUntilForeground();
    } finally {
      runningReplay?.toggle();
      resumeMonitor?.();
    }
  }

  function suspend(): void {
    if (isSuspending) return;
    if (refuseIfBusy()) {
      // If a console such as psql is open, Ctrl+Z has already stopped that program, so let it continue.
      if (job.isConsoleOpen()) job.continueJob();
      return;
    }

    isSuspending = true;
    // Clear `isSuspending` before the screen is redrawn, because the next Ctrl+Z may arrive during the redraw.
    const stop = (): Promise<void> =>
      stopJob().finally(() => {
        isSuspending = false;
      });
    const stopping = job.isConsoleOpen() ? stop() : handOver(stop);
    stopping.catch((error: unknown) => {
      isSuspending = false;
      showError(`cannot suspend: ${toProblem(error).message}`);
    });
  }

  return {
    perform({ ui }) {
      if (ui === 'suspend') suspend();
      return ui === 'suspend';
    },
    start: () => job.onStopSignal(suspend),
  };
}

/** Returns why paws-top must not be suspended: it could not undo a running fault, or finish a running action. */
function findBusyReason({ dependencies: { drills, actions }, loaded, monitor }: FeatureContext): string | null {
  const watched = monitor.store.get()?.snapshot.watch?.services ?? [];
  // `docker compose watch` would go on unsupervised, and could replace a container during another process's drill.
  if (watched.some(({ activity }) => activity !== 'off' && activity !== 'elsewhere'))
    return 'files are being watched; stop the watch first';
  return drillBusyReason(drills) ?? actionBusyReason(actions) ?? loaded.current.trace?.describeActiveFault() ?? null;
}
