import { drillCatalogue } from '../../drills/catalogue.ts';
import { readDrillHistory, readReportsSince } from '../../drills/report/history.ts';
import type { TextOptions } from '../../text/plain-table.ts';
import { formatDrillHistory } from './drill-runs-text.ts';

/** `drill [ID] --history`: prints recent runs of one or all drills, and whether the latest run was faster. */
export async function printDrillHistory(
  options: TextOptions & {
    readonly env: NodeJS.ProcessEnv;
    readonly project: string;
    readonly drill: string | null;
    readonly write: (text: string) => Promise<void>;
  },
): Promise<number> {
  const { env, project, drill, write } = options;
  // Steps of drill files have ids that are not in the catalogue.
  const stored = drill === null ? (await readReportsSince(env, project, 0)).map((report) => report.drill) : [];
  const ids = drill === null ? new Set([...drillCatalogue.map(({ id }) => id), ...stored]) : [drill];
  let printed = 0;
  for (const id of ids) {
    const history = await readDrillHistory(env, project, id);
    if (drill === null && history.reports.length === 0) continue;
    await write(`${printed === 0 ? '' : '\n'}${formatDrillHistory(id, history, options)}\n`);
    printed += 1;
  }
  if (printed === 0) await write(`project "${project}" has no saved drill reports on this machine\n`);
  return 0;
}
