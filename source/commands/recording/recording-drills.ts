import { ignoreError } from '../../base/debug.ts';
import { readDrillReportsSince } from '../../drills/report/history.ts';
import type { DrillReport } from '../../model/drills/report.ts';

const pollIntervalMs = 5_000;

/**
 * Returns a function that watches for the project's drills to end, in any process, and passes on each new report. It
 * polls the saved report files, for the last time on close. `project` returns '' while the project is unknown.
 */
export function createDrillReportWatcher(env: NodeJS.ProcessEnv, project: () => string) {
  return (onReport: (report: DrillReport) => void): { close(): Promise<void> } => {
    const since = Date.now();
    const reported = new Set<string>();
    let polling: Promise<void> = Promise.resolve();

    async function poll(): Promise<void> {
      const name = project();
      if (name === '') return;
      // If the reports cannot be read, skip this poll.
      const reports = await readDrillReportsSince(env, name, since).catch(ignoreError('read the drill reports', []));
      for (const report of reports) {
        const key = `${report.drill} ${report.startedAt}`;
        if (!reported.has(key)) onReport(report);
        reported.add(key);
      }
    }

    function queuePoll(): Promise<void> {
      polling = polling.then(poll);
      return polling;
    }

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
