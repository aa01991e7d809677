import { type FindingLine, formatDiagnosisSummary, formatFindings } from '../../doctor/doctor-format.ts';
import type { Diagnosis } from '../../systems/kit/check.ts';
import {
  type Colour,
  colourize,
  joinBlocks,
  type TextOptions,
  wrapWithHangingIndent,
  wrapWords,
} from '../../text/plain-table.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { runDoctorChecks } from './run-checks.ts';

/** 69 is EX_UNAVAILABLE from sysexits.h. */
const exitCodes = { none: 0, findings: 1, noEngine: 69 } as const;

/** `paws-top doctor`. Exits 0 without findings, 1 with findings, or 69 without an engine (host checks still run). */
export async function doctor({ flags, env, stdout, openDrillMonitor }: CommandDependencies): Promise<number> {
  const stackState = async () => {
    const monitor = await openDrillMonitor();
    try {
      await monitor.refresh();
      // Poll twice: lock waits and their blockers are only queried over an already open connection.
      await monitor.refresh();
      await monitor.inspect?.();
      return monitor.latest();
    } finally {
      await monitor.stop();
    }
  };
  const diagnosis = await runDoctorChecks({ flags, env, project: flags.project ?? null, stackState });
  await stdout.write(`${flags.json ? JSON.stringify(diagnosis, null, 2) : formatDoctorOutput(diagnosis, stdout)}\n`);
  if (diagnosis.findings.some(({ check }) => check === 'machine.engine')) return exitCodes.noEngine;
  return diagnosis.findings.length === 0 ? exitCodes.none : exitCodes.findings;
}

const colours: Readonly<Record<FindingLine['level'], Colour>> = { bad: 'red', warning: 'yellow' };

/** Formats the output of `paws-top doctor`, without a trailing newline. Suggested commands are never wrapped. */
export function formatDoctorOutput(diagnosis: Diagnosis, options: TextOptions): string {
  const { color } = options;
  const width = Math.max(40, options.width);
  const { findings, unread, stack } = diagnosis;
  const scope =
    stack === null ? 'checked this machine only (no stack found)' : `checked this machine and the stack "${stack}"`;
  const lines = [
    ...formatFindings(findings).flatMap((block) => [
      ...block.flatMap((findingLine) => findingLines(findingLine, width, color)),
      '',
    ]),
    ...wrapWords(`${formatDiagnosisSummary(diagnosis)}; ${scope}`, width),
    ...(unread.length === 0
      ? []
      : ['Not checked:', ...unread.flatMap((text) => wrapWithHangingIndent('  - ', text, width))]),
  ];
  return joinBlocks([lines], options);
}

function findingLines({ label, level, text, isCommand }: FindingLine, width: number, color: boolean): string[] {
  const prefix = label === null ? level.padEnd(9) : `  ${label.padEnd(7)}`;
  const [first = '', ...rest] = wrapWithHangingIndent(prefix, text, isCommand ? Infinity : width);
  if (label !== null) return [first, ...rest];
  return [`${colourize(level, colours[level], color)}${first.slice(level.length)}`, ...rest];
}
