import type { SystemName } from '../../base/topology.ts';
import type { ReportsBySystem } from '../../model/by-system.ts';
import { problemsOf } from '../../model/finding.ts';
import type { Report } from '../../model/report.ts';
import { clustersIn } from '../../stack/clusters.ts';
import { isKnownStopped } from '../../stack/project-rules.ts';
import { systemNames } from '../../systems/by-system.ts';
import type { StatusTableSpec } from '../../systems/contract/status.ts';
import { systems } from '../../systems/systems.ts';
import { formatHeading, formatTable, joinBlocks, type TextOptions } from '../../text/plain-table.ts';
import { evidenceBlocks } from './status-evidence.ts';
import { formatContainers, summarizeServices } from './status-services.ts';
import { summarizeStatus } from './status-summary.ts';
import { type VerdictOptions, verdictLines } from './status-verdict.ts';

/** With `isBrief`, only the systems that have a problem are shown in full. */
export type StatusTextOptions = VerdictOptions & {
  readonly isBrief?: boolean;
  /** The value of `--project`, which a suggested `status` must repeat. */
  readonly project?: string | undefined;
};

/**
 * Formats the report for `paws-top status`: the verdict, the problems, the services and the clusters. Lines are at most
 * `width` wide (minimum 40), without trailing spaces or a final newline. Each member is on one line, for grep.
 */
export async function formatStatusReport(report: Report, options: StatusTextOptions): Promise<string> {
  const width = Math.max(40, options.width);
  const opts = { ...options, width };
  const sections = await Promise.all(
    systemNames.flatMap((system) =>
      clustersIn(report, system).map(async (cluster) => ({
        lines: await systemLines(system, cluster.name, cluster.report, opts),
        isAffected: cluster.report.verdict !== 'ok' || hasProblem(report, system, cluster.name),
      })),
    ),
  );

  const blocks = [verdictLines(report, opts)];
  if (options.isBrief) {
    blocks.push(summarizeServices(report, opts));
    if (!isKnownStopped(report)) blocks.push(...summarizeStatus(report, sections, opts));
  } else {
    blocks.push(formatContainers(report, opts), ...sections.map(({ lines }) => lines), ...evidenceBlocks(report, opts));
  }
  const filled = blocks.filter((lines) => lines.length > 0);
  return joinBlocks(filled, options);
}

const hasProblem = ({ verdict }: Report, system: SystemName, cluster: string): boolean =>
  problemsOf(verdict).some((reason) => reason.system === system && [undefined, cluster].includes(reason.cluster));

async function systemLines(
  name: SystemName,
  cluster: string,
  report: ReportsBySystem[SystemName],
  opts: TextOptions,
): Promise<string[]> {
  const { facts, columns, cells }: StatusTableSpec = await systems[name].status();
  const rows = report.members.map((row) => cells(row, report));
  return [
    formatHeading([name, cluster].filter(Boolean).join(' '), report.verdict, facts(report), opts),
    ...formatTable(columns, rows, opts),
  ];
}
