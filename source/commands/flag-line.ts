import { commandOf } from './command-table.ts';
import { type FlagWords, flagTable } from './flag-table.ts';
import type { Flags } from './flags.ts';

type FlagName = keyof typeof flagTable;

/** A flag's line in the help text: its usage, such as `--context N`, and its description. */
export type FlagLine = { readonly typed: string; readonly does: string };

export function flagLine(name: FlagName, command: string | null): FlagLine {
  const words = flagWords(name, command);
  const usual = words.type === 'boolean' || words.default === undefined ? '' : ` (default ${words.default})`;
  return { typed: [flagText(name, command), words.value].filter(Boolean).join(' '), does: `${words.does}${usual}` };
}

/** Returns a flag's definition, with this command's overrides applied. */
export function flagWords(name: FlagName, command: string | null): FlagWords {
  return { ...flagTable[name], ...commandOf(command)?.own?.[name as keyof Flags] };
}

/** Returns a flag as it is typed. A flag that is on by default is shown in its `--no-` form. */
export function flagText(name: FlagName, command: string | null): string {
  const { type, default: usual }: FlagWords = flagTable[name];
  const isOn = (type === 'boolean' && usual === true) || (name === 'follow' && command === 'logs');
  return `--${isOn ? 'no-' : ''}${kebab(name)}`;
}

export function kebab(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}
