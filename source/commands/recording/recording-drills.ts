import { readReportsSince } from '../../drills/report/history.ts';
import type { DrillReport } from '../../systems/kit/drills/types.ts';

const lookEveryMs = 5_000;

/**
 * Tells a recorder the report of every drill of the project that ends from now on, whoever runs it: they are kept as files,
 * which are looked at now and then, and once more in the end. `project`: empty while none is known.
 */
export function watchDrillReports(env: NodeJS.ProcessEnv, project: () => string) {
  return (tell: (report: DrillReport) => void): { close(): Promise<void> } => {
    const since = Date.now();
    const told = new Set<string>();
    let looking: Promise<void> = Promise.resolve();

    async function look(): Promise<void> {
      const name = project();
      if (name === '') return;
      // Where nothing can be read there are none to tell.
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
