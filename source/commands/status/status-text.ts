import * as format from '../../base/format.ts';
import type { SystemName } from '../../base/topology.ts';
import type { ReportsBySystem } from '../../model/by-system.ts';
import { problemsOf } from '../../model/finding.ts';
import type { ContainerRow, Report } from '../../model/report.ts';
import { clustersIn } from '../../stack/clusters.ts';
import { formatContainerLabel } from '../../stack/container-rules.ts';
import { systemNames } from '../../systems/by-system.ts';
import type { StatusTableSpec } from '../../systems/kit/status.ts';
import { systems } from '../../systems/systems.ts';
import {
  type Cell,
  cell,
  formatHeading,
  formatTable,
  joinBlocks,
  rightAlignedCell,
  type TextOptions,
} from '../../text/plain-table.ts';
import { evidenceBlocks } from './status-evidence.ts';
import { type StatusSection, summarizeStatus } from './status-summary.ts';
import { type VerdictOptions, verdictLines } from './status-verdict.ts';

/** With `isBrief`, only the systems that have a problem are shown in full. */
export type StatusTextOptions = VerdictOptions & { readonly isBrief?: boolean };

/**
 * Formats the report for `paws-top status`: verdict, tolerances, reasons and one table per system. Lines are at most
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
  if (options.isBrief) {
    const details = summarizeStatus(report, [...sections, ...summarizeContainers(report, opts)], opts);
    return joinBlocks([verdictLines(report, opts), ...details], options);
  }

  const blocks = [
    verdictLines(report, opts),
    ...sections.map(({ lines }) => lines),
    ...evidenceBlocks(report, opts),
    ...(report.containers.length === 0 ? [] : [containerLines(report.containers, opts)]),
  ];
  return joinBlocks(blocks, options);
}

const hasProblem = ({ verdict }: Report, system: SystemName, cluster: string): boolean =>
  problemsOf(verdict).some((reason) => reason.system === system && [undefined, cluster].includes(reason.cluster));

/** Lists only the containers that are not running, are unhealthy, or are named by a problem. */
function summarizeContainers({ containers, verdict }: Report, opts: TextOptions): StatusSection[] {
  if (containers.length === 0) return [];

  const named = new Set(problemsOf(verdict).map(({ member }) => member));
  const affected = containers.filter((row) => isAbnormal(row) || named.has(formatContainerLabel(row)));
  const isAffected = verdict.level !== 'ok' && affected.length > 0;
  return [{ lines: containerLines(containers, opts, affected), isAffected }];
}

const isAtRest = ({ isNotStarted, isJob, exitCode }: ContainerRow): boolean =>
  isNotStarted === true || (isJob === true && exitCode === 0);
const isAbnormal = (row: ContainerRow): boolean =>
  row.health === 'unhealthy' || (row.state !== 'running' && !isAtRest(row));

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

function containerLines(containers: readonly ContainerRow[], opts: TextOptions, shown = containers): string[] {
  const running = containers.filter((row) => row.state === 'running').length;
  const hasHosts = containers.some(({ host }) => host !== undefined);
  const numberColumns = ['CPU%', 'MEM', 'LIMIT', 'NET/s', 'UP'].map((title) => rightAlignedCell(title));
  const columns = ['CONTAINER', ...(hasHosts ? ['HOST'] : []), 'STATE', 'HEALTH', ...numberColumns, 'NOTE'];
  const rows = shown.map((row) => toContainerCells(row, hasHosts));

  const heading = formatHeading('containers', null, [`${running}/${containers.length} running`], opts);
  return [heading, ...formatTable(columns, rows, opts)];
}

function toContainerCells(row: ContainerRow, hasHosts: boolean): Cell[] {
  const traffic =
    row.receivedBytesPerSecond === null ? null : row.receivedBytesPerSecond + (row.sentBytesPerSecond ?? 0);
  const restarts = row.restarts > 0 ? format.plural(row.restarts, 'restart') : '';
  const health = row.health === 'none' ? format.missingValue : row.health;

  return [
    cell(formatContainerLabel(row)),
    ...(hasHosts ? [cell(format.sanitizeLine(row.host ?? format.missingValue))] : []),
    cell(row.isNotStarted ? format.missingValue : row.state, isAbnormal(row) ? 'red' : undefined),
    cell(health, row.health === 'unhealthy' ? 'red' : undefined),
    rightAlignedCell(format.formatPercent(row.cpuPercent)),
    rightAlignedCell(format.formatBytes(row.memoryBytes)),
    rightAlignedCell(format.formatBytes(row.memoryLimitBytes)),
    rightAlignedCell(format.formatBytes(traffic)),
    rightAlignedCell(format.formatAge(row.uptimeMs)),
    cell(row.state === 'running' ? restarts : (row.error ?? ''), isAtRest(row) ? undefined : 'red'),
  ];
}
