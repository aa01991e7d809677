import { readReportsSince } from '../../drills/report/history.ts';
import type { DrillReport } from '../../systems/kit/drills/types.ts';

const lookEveryMs = 5_000;

/**
 * Passes a recorder the report of each drill of the project that ends from now on, in any process. Polls the saved
 * report files, and once more on close. `project` returns '' while the project is unknown.
 */
export function watchDrillReports(env: NodeJS.ProcessEnv, project: () => string) {
  return (tell: (report: DrillReport) => void): { close(): Promise<void> } => {
    const since = Date.now();
    const told = new Set<string>();
    let looking: Promise<void> = Promise.resolve();

    async function look(): Promise<void> {
      const name = project();
      if (name === '') return;
      // Treat a read error as no reports.
      for (const report of await readReportsSince(env, name, since).catch(() => [])) {
        const key = `${report.drill} ${report.startedAt}`;
        if (!told.has(key)) tell(report);
        told.add(key);
      }
    }

    const lookAgain = (): Promise<void> => (looking = looking.then(look));
    const timer = setInterval(() => void lookAgain(), lookEveryMs);
    timer.unref();
    return {
      close() {
        clearInterval(timer);
        return lookAgain();
      },
    };
  };
}
