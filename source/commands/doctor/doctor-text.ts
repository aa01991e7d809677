import { type FindingLine, formatDiagnosisSummary, formatFindings } from '../../doctor/doctor-format.ts';
import type { Diagnosis } from '../../systems/kit/check.ts';
import {
  type Colour,
  colourize,
  hangingIndent,
  joinBlocks,
  type TextOptions,
  wrapWords,
} from '../../text/plain-table.ts';

const colours: Readonly<Record<FindingLine['level'], Colour>> = { bad: 'red', warning: 'yellow' };

/** Formats the output of `paws-top doctor`, without a trailing newline. Commands are never wrapped. */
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
    ...(unread.length === 0 ? [] : ['Not checked:', ...unread.flatMap((text) => hangingIndent('  - ', text, width))]),
  ];
  return joinBlocks([lines], options);
}

function findingLines({ label, level, text, isCommand }: FindingLine, width: number, color: boolean): string[] {
  const prefix = label === null ? level.padEnd(9) : `  ${label.padEnd(7)}`;
  const [first = '', ...rest] = hangingIndent(prefix, text, isCommand ? Infinity : width);
  if (label !== null) return [first, ...rest];
  return [`${colourize(level, colours[level], color)}${first.slice(level.length)}`, ...rest];
}
