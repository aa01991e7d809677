import { type CommandSpec, commandOf, commands } from './command-table.ts';
import { type FlagLine, flagLine, flagText } from './flag-line.ts';
import { type Flags, globalFlags, screenFlags } from './flags.ts';

export const usageOf = (name: string, { words }: CommandSpec): string =>
  ['paws-top', name, words].filter(Boolean).join(' ');

export const exitsText = (exits: CommandSpec['exits']): string =>
  Object.entries(exits)
    .map(([code, meaning]) => `${code} ${meaning}`)
    .join(', ');

/** Returns a command's full description as one paragraph. */
export const aboutText = ({ does, more }: CommandSpec): string =>
  [`${does.charAt(0).toUpperCase()}${does.slice(1)}.`, ...more].join(' ');

/** Returns the general help: all commands with their flags. */
export function helpText(): string {
  const all = [
    {
      left: 'paws-top',
      does: 'open the full-screen monitor; without a terminal, print one report',
      flags: screenFlags,
      name: null,
    },
    ...Object.entries(commands).map(([name, command]) => ({ ...command, left: usageOf(name, command), name })),
  ];
  const width = Math.max(...all.map(({ left }) => left.length));
  const typed = (flags: readonly (keyof Flags)[], name: string | null) =>
    flags.map((flag) => `[${flagLine(flag, name).typed}]`);
  return [
    'paws-top: monitor and test the failover of etcd, Patroni/PostgreSQL and Redis with Sentinel',
    '',
    ...all.flatMap(({ left, does, flags, name }) => [
      `  ${left.padEnd(width)}  ${does}`,
      ...wrapped(typed(flags, name), 76 - width).map((line) => `  ${' '.repeat(width)}  ${line}`),
    ]),
    '',
    ...table([...globalFlags, 'version' as const, 'help' as const].map((flag) => flagLine(flag, null))),
    '',
    `Exits: status ${exitsText(commands.status?.exits ?? {})}`,
    `       drill ${exitsText(commands.drill?.exits ?? {})}`,
    '       other commands 0 done, 1 failed, 69 no engine, 130 interrupted; 64 wrong usage',
    'More: paws-top help COMMAND',
  ].join('\n');
}

/** Returns a command's help (description, flags, exit codes, examples); null for an unknown command. */
export function commandHelp(name: string | null): string | null {
  const command = commandOf(name);
  if (command === null || name === null) return null;
  return [
    `${usageOf(name, command)}${command.flags.length > 0 ? ' [FLAG…]' : ''}`,
    '',
    ...wrapped(aboutText(command).split(' '), columns),
    '',
    ...table(command.flags.map((flag) => flagLine(flag, name))),
    ...(command.flags.length > 0 ? [''] : []),
    ...wrapped(`Global flags:${globalFlags.map((flag) => flagText(flag, null)).join(' ')}`.split(' '), columns),
    ...wrapped(`Exits: ${exitsText(command.exits)}, 64 wrong usage`.split(' '), columns),
    '',
    ...command.examples.map((example) => `  ${example}`),
  ].join('\n');
}

const columns = 100;

function table(lines: readonly FlagLine[]): readonly string[] {
  const width = Math.max(0, ...lines.map(({ typed }) => typed.length));
  return lines.flatMap(({ typed, does }) =>
    wrapped(does.split(' '), columns - width - 4).map(
      (line, index) => `  ${(index === 0 ? typed : '').padEnd(width)}  ${line}`,
    ),
  );
}

function wrapped(words: readonly string[], width: number): readonly string[] {
  const lines: string[] = [];
  for (const word of words) {
    const last = lines.at(-1);
    if (last === undefined || last.length + word.length >= width) lines.push(word);
    else lines[lines.length - 1] = `${last} ${word}`;
  }
  return lines;
}
