import { readDrillReportsSince } from '../../drills/report/history.ts';
import type { DrillReport } from '../../systems/kit/drills/types.ts';

const pollIntervalMs = 5_000;

/**
 * Passes a recorder the report of each drill of the project that ends from now on, in any process. Polls the saved
 * report files, and once more on close. `project` returns '' while the project is unknown.
 */
export function watchDrillReports(env: NodeJS.ProcessEnv, project: () => string) {
  return (onReport: (report: DrillReport) => void): { close(): Promise<void> } => {
    const since = Date.now();
    const reported = new Set<string>();
    let polling: Promise<void> = Promise.resolve();

    async function poll(): Promise<void> {
      const name = project();
      if (name === '') return;
      // Treat a read error as no reports.
      for (const report of await readDrillReportsSince(env, name, since).catch(() => [])) {
        const key = `${report.drill} ${report.startedAt}`;
        if (!reported.has(key)) onReport(report);
        reported.add(key);
      }
    }

    const queuePoll = (): Promise<void> => (polling = polling.then(poll));
    const timer = setInterval(() => void queuePoll(), pollIntervalMs);
    timer.unref();
    return {
      close() {
        clearInterval(timer);
        return queuePoll();
      },
    };
  };
}
