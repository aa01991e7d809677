import { isDeepStrictEqual } from 'node:util';
import { commands } from '../../source/commands/command-table.ts';
import type { Command } from '../../source/commands/declare.ts';
import { globalFlags, screenFlags } from '../../source/commands/flags.ts';
import { type FlagHelpLine, formatCommandUsage, formatExitCodes, listFlagLines } from '../../source/commands/help.ts';
import { wrapText } from '../../source/text/text.ts';

const pageWidth = 140;

const cell = (text: string): string => text.replaceAll('|', '\\|');

const flagRows = (lines: readonly FlagHelpLine[]): string[] =>
  lines.length === 0
    ? []
    : [
        '',
        '| flag | |',
        '| --- | --- |',
        ...lines.map(({ usage, description }) => `| \`${cell(usage)}\` | ${cell(description)} |`),
      ];

/** Lists the flags that have the same help line in several commands. Of a flag with two such lines, the first is taken. */
function listSharedFlags(): FlagHelpLine[] {
  const lines = Object.values(commands).flatMap(({ flags }) => listFlagLines(flags));
  const shared = new Map<string, FlagHelpLine>();
  for (const line of lines) {
    const uses = lines.filter((other) => isDeepStrictEqual(other, line));
    if (uses.length > 1 && !shared.has(line.usage)) shared.set(line.usage, line);
  }
  return [...shared.values()].toSorted((a, b) => a.usage.localeCompare(b.usage, 'en'));
}

function section(name: string, command: Command, sharedFlags: readonly FlagHelpLine[]): string[] {
  const isShared = (line: FlagHelpLine): boolean => sharedFlags.some((other) => isDeepStrictEqual(other, line));
  const lines = listFlagLines(command.flags);
  const sharedNames = lines.filter(isShared).map(({ usage }) => `\`${usage.split(' ')[0]}\``);
  const sharedText = sharedNames.length === 0 ? '' : ` [Shared flags](#shared-flags): ${sharedNames.join(', ')}.`;
  return [
    '',
    `### ${name}`,
    '',
    ...wrapText(`\`${formatCommandUsage(name, command)}\`: ${command.description}.${sharedText}`, pageWidth, 'keep'),
    ...flagRows(lines.filter((line) => !isShared(line))),
  ];
}

/** Gives the commands with the same exit codes one row. */
function exitCodeRows(): string[] {
  const groups = Map.groupBy(Object.entries(commands), ([, { exitCodes }]) => formatExitCodes(exitCodes));
  const rows = [...groups].map(([exits, group]) => `| ${group.map(([name]) => `\`${name}\``).join(', ')} | ${exits} |`);
  return ['| command | exits with |', '| --- | --- |', ...rows, '| any | 64 wrong usage |'];
}

/** Renders the command reference. Details and examples are left to `paws-top help COMMAND` and the task pages. */
export function commandsMarkdown(): string {
  const sharedFlags = listSharedFlags();
  return [
    '### The screen',
    '',
    '`paws-top`: open the full-screen monitor. Without a terminal, it prints one report.',
    ...flagRows(listFlagLines(screenFlags)),
    ...Object.entries(commands).flatMap(([name, command]) => section(name, command, sharedFlags)),
    '',
    '### Shared flags',
    ...flagRows(sharedFlags),
    '',
    '### Global flags',
    ...flagRows(listFlagLines(globalFlags)),
    '',
    '## Exit codes',
    '',
    ...exitCodeRows(),
  ].join('\n');
}
