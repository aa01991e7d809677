import { findCommand } from './command-table.ts';
import { type FlagSpec, flagTable } from './flag-table.ts';
import type { Flags } from './flags.ts';

export type FlagName = keyof typeof flagTable;

/** A flag's line in the help text: its usage, such as `--context N`, and its description. */
export type FlagHelpLine = { readonly usage: string; readonly description: string };

export function flagHelpLine(name: FlagName, command: string | null): FlagHelpLine {
  const spec = resolveFlagSpec(name, command);
  const defaultNote = spec.type === 'boolean' || spec.default === undefined ? '' : ` (default ${spec.default})`;
  const usage = [formatFlagName(name, command), spec.placeholder].filter(Boolean).join(' ');
  return { usage, description: `${spec.description}${defaultNote}` };
}

/** Returns a flag's definition, with this command's overrides applied. */
export function resolveFlagSpec(name: FlagName, command: string | null): FlagSpec {
  return { ...flagTable[name], ...findCommand(command)?.flagOverrides?.[name as keyof Flags] };
}

/** Returns a flag as it is typed. A flag that is on by default is shown in its `--no-` form. */
export function formatFlagName(name: FlagName, command: string | null): string {
  const { type, default: defaultValue, spelling = toKebabCase(name) }: FlagSpec = flagTable[name];
  // `logs` follows by default and `events` does not, so the table has no default for `follow`.
  const isOnByDefault = (type === 'boolean' && defaultValue === true) || (name === 'follow' && command === 'logs');
  return `--${isOnByDefault ? 'no-' : ''}${spelling}`;
}

export function toKebabCase(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}
