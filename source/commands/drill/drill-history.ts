import { drillCatalogue } from '../../drills/plan/catalogue.ts';
import { readDrillHistory, readDrillReportsSince } from '../../drills/report/history.ts';
import { buildHistoryDocument } from '../../drills/report/history-document.ts';
import { printTerminal } from '../../drills/report/print/terminal.ts';
import type { TextOptions } from '../../text/plain-table.ts';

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
  const storedReports = drill === null ? await readDrillReportsSince(env, project, 0) : [];
  const storedIds = storedReports.map((report) => report.drill);
  const ids = drill === null ? new Set([...drillCatalogue.map(({ id }) => id), ...storedIds]) : [drill];
  let printed = 0;

  for (const id of ids) {
    const history = await readDrillHistory(env, project, id);
    if (drill === null && history.reports.length === 0) continue;

    const separator = printed === 0 ? '' : '\n';
    await write(`${separator}${printTerminal(buildHistoryDocument(id, history), options)}\n`);
    printed += 1;
  }
  if (printed === 0) await write(`project "${project}" has no saved drill reports on this machine\n`);
  return 0;
}
