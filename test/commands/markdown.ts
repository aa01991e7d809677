import { type CommandSpec, commands } from '../../source/commands/command-table.ts';
import { type FlagLine, flagLine } from '../../source/commands/flag-line.ts';
import { globalFlags, screenFlags } from '../../source/commands/flags.ts';
import { aboutText, exitsText, usageOf } from '../../source/commands/help.ts';

const cell = (text: string): string => text.replaceAll('|', '\\|');

const flagRows = (lines: readonly FlagLine[]): string[] =>
  lines.length === 0
    ? []
    : ['', '| flag | |', '| --- | --- |', ...lines.map(({ typed, does }) => `| \`${cell(typed)}\` | ${cell(does)} |`)];

const section = (name: string, command: CommandSpec): string[] => [
  '',
  `### ${name}`,
  '',
  `\`${usageOf(name, command)}\``,
  '',
  aboutText(command),
  ...flagRows(command.flags.map((flag) => flagLine(flag, name))),
  '',
  `Exits: ${exitsText(command.exits)}.`,
  '',
  '```sh',
  ...command.examples,
  '```',
];

/** Renders the help of all commands as Markdown, for the command reference page. */
export const commandsMarkdown = (): string =>
  [
    '| command | does |',
    '| --- | --- |',
    '| `paws-top` | open the full-screen monitor; without a terminal, print one report |',
    ...Object.entries(commands).map(
      ([name, command]) => `| [\`${usageOf(name, command)}\`](#${name}) | ${cell(command.does)} |`,
    ),
    '',
    '### The screen',
    ...flagRows(screenFlags.map((flag) => flagLine(flag, null))),
    '',
    '### Everywhere',
    ...flagRows([...globalFlags, 'version' as const, 'help' as const].map((flag) => flagLine(flag, null))),
    ...Object.entries(commands).flatMap(([name, command]) => section(name, command)),
  ].join('\n');
