import * as format from '../../base/format.ts';
import type { System } from '../../base/topology.ts';
import { amountOf, clustersIn } from '../../stack/clusters.ts';
import { labelOf } from '../../stack/container-rules.ts';
import { hostTolerance } from '../../stack/hosts.ts';
import type { ContainerRow, Report } from '../../stack/report.ts';
import { systemNames } from '../../systems/by-system.ts';
import type { StatusPart } from '../../systems/kit/status.ts';
import type { System as Listed } from '../../systems/system.ts';
import { type Reports, systems } from '../../systems/systems.ts';
import {
  cell,
  finish,
  heading,
  levelColours,
  paint,
  right,
  type TextOptions,
  table,
  wrap,
} from '../../text/plain-table.ts';

/**
 * Formats the report for `paws-top status`: verdict and tolerances, reasons, and one table per system. Lines are at
 * most `width` wide (minimum 40), with no trailing spaces and no final newline. Each member's data is on one line, for
 * grep.
 */
export async function statusText(report: Report, options: TextOptions): Promise<string> {
  const width = Math.max(40, options.width);
  const opts = { ...options, width };
  const parts = await Promise.all(
    systemNames.flatMap((system) =>
      clustersIn(report, system).map((cluster) => systemLines(system, cluster.name, cluster.report, opts)),
    ),
  );
  const blocks = [
    verdictLines(report, opts),
    ...parts.filter((lines) => lines.length > 0),
    ...(report.containers.length === 0 ? [] : [containerLines(report.containers, opts)]),
  ];
  return finish(blocks, options);
}

async function systemLines(
  name: System,
  cluster: string,
  report: Reports[System],
  opts: TextOptions,
): Promise<string[]> {
  const { facts, columns, cells }: StatusPart = await systems[name].status();
  const rows = report.members.map((row) => cells(row, report));
  return [
    heading([name, cluster].filter(Boolean).join(' '), report.verdict, facts(report), opts),
    ...table(columns, rows, opts),
  ];
}

function verdictLines(report: Report, { color, width }: TextOptions): string[] {
  const { level, reasons } = report.verdict;
  const canLose = systemNames.flatMap((system) =>
    clustersIn(report, system).flatMap(({ name, report: part }) => {
      const many = (systems[system] as Listed).canLose?.(part);
      return many === undefined ? [] : [`${[system, name].filter(Boolean).join(' ')} ${many}`];
    }),
  );
  const hosts = hostTolerance(report);
  const where = [report.stack, report.profile ?? '', amountOf(report)];
  const verdict = paint(level.toUpperCase(), levelColours[level], color);
  const place = where.filter((part) => part !== '').join(' · ');
  return [
    `${verdict}  ${format.clip(place, width - level.length - 2)}`,
    ...(canLose.length === 0 ? [] : [format.clip(`  can lose  ${canLose.join(' · ')}`, width)]),
    ...(hosts === null ? [] : [format.clip(`  ${hosts}`, width)]),
    ...reasons.flatMap((reason) => {
      const mark = paint(reason.level.padEnd(8), levelColours[reason.level], color);
      const lines = wrap(reason.text, width - 12);
      return lines.map((line, index) => (index === 0 ? `  ${mark}  ${line}` : `${' '.repeat(12)}${line}`));
    }),
  ];
}

function containerLines(containers: readonly ContainerRow[], opts: TextOptions): string[] {
  const running = containers.filter((row) => row.state === 'running').length;
  const hasHosts = containers.some(({ host }) => host !== undefined);
  return [
    heading('containers', null, [`${running}/${containers.length} running`], opts),
    ...table(
      [
        'CONTAINER',
        ...(hasHosts ? ['HOST'] : []),
        'STATE',
        'HEALTH',
        right('CPU%'),
        right('MEM'),
        right('LIMIT'),
        right('NET/s'),
        right('UP'),
        'NOTE',
      ],
      containers.map((row) => {
        const net =
          row.receivedBytesPerSecond === null ? null : row.receivedBytesPerSecond + (row.sentBytesPerSecond ?? 0);
        const odd = row.state !== 'running' || row.health === 'unhealthy';
        return [
          cell(labelOf(row)),
          ...(hasHosts ? [cell(format.plain(row.host ?? format.none))] : []),
          cell(row.state, odd ? 'red' : undefined),
          cell(row.health === 'none' ? format.none : row.health, row.health === 'unhealthy' ? 'red' : undefined),
          right(format.percent(row.cpuPercent)),
          right(format.bytes(row.memoryBytes)),
          right(format.bytes(row.memoryLimitBytes)),
          right(format.bytes(net)),
          right(format.age(row.uptimeMs)),
          cell(
            row.state === 'running'
              ? row.restarts > 0
                ? format.plural(row.restarts, 'restart')
                : ''
              : (row.error ?? ''),
            'red',
          ),
        ];
      }),
      opts,
    ),
  ];
}
