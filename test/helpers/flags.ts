import { type CommandName, commands, type FlagsOf } from '../../source/commands/command-table.ts';
import { readFlags } from '../../source/commands/declare.ts';
import { type GlobalFlags, globalFlags, screenFlags } from '../../source/commands/flags.ts';

export type Flags<Name extends CommandName> = GlobalFlags & FlagsOf<Name>;

/** Returns the flags that a command has if none is typed. */
export const defaultFlagsOf = <Name extends CommandName>(name: Name): Flags<Name> =>
  readFlags({ ...globalFlags, ...commands[name]?.flags }) as Flags<Name>;

export const defaultScreenFlags = readFlags({ ...globalFlags, ...screenFlags });
