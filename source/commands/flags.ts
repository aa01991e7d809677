import { existsSync } from 'node:fs';
import { StackError } from '../base/errors.ts';
import { projectFileNames } from '../config/startup.ts';
import type { LogLevel } from '../logs/types.ts';
import type { ScreenPreferences } from '../ui/dependencies.ts';
import { flagTable, type pullPolicies } from './flag-table.ts';

type FlagDefinitions = Omit<typeof flagTable, 'help' | 'version'>;
type Values = { boolean: boolean; number: number; string: string };
/** Flags that need further parsing after meow. */
type ParsedFlags = {
  /** The number of past lines to print per service; undefined for all. */
  readonly tail: number | undefined;
  readonly level: LogLevel | undefined;
  readonly pull: (typeof pullPolicies)[number] | undefined;
  readonly varsFile: readonly string[];
  readonly notify: readonly string[];
  readonly app: readonly string[];
  readonly attach: readonly string[];
  readonly service: readonly string[];
  readonly add: readonly string[];
  readonly remove: readonly string[];
  readonly appHeader: readonly string[];
  readonly archiveSize: number;
  readonly logBytes: number;
};

/** The parsed value of every flag in the table. Durations are in ms and sizes are in bytes. */
export type Flags = ParsedFlags & {
  readonly [Name in Exclude<keyof FlagDefinitions, keyof ParsedFlags>]:
    | Values[FlagDefinitions[Name]['type']]
    | (FlagDefinitions[Name] extends { readonly default: unknown } ? never : undefined);
};

const { help: _, version: __, ...flagDefinitions } = flagTable;

/** The flag values when no arguments are given. Using them avoids loading the parser, which would delay the first frame. */
export const defaultFlags = {
  ...Object.fromEntries(
    Object.entries(flagDefinitions).map(([name, spec]) => [name, 'default' in spec ? spec.default : undefined]),
  ),
  timeout: 120_000,
  varsFile: [],
  app: [],
  attach: [],
  service: [],
  add: [],
  remove: [],
  appHeader: [],
  notify: [],
  archiveSize: 2 ** 30,
  logBytes: 64 * 2 ** 20,
} as unknown as Flags;

export const globalFlagNames = [
  'project',
  'cluster',
  'config',
  'varsFile',
  'patroniConfig',
  'host',
  'kubeContext',
  'namespace',
  'kubeconfig',
  'sslmode',
  'sslrootcert',
  'composeFile',
  'interval',
  'readOnly',
  'clientProbes',
  'heal',
  'color',
  'debug',
] as const;
/** Flags that `paws-top` accepts without a subcommand, in addition to the global ones. */
export const screenFlagNames = ['logLines', 'logBytes', 'notify', 'mouse', 'heartbeat'] as const;

/** The flags, and those of the user's settings that have no flag. */
export type ScreenFlags = Flags & {
  readonly preferences?: ScreenPreferences;
  /** True if the user chose the poll interval, which then also applies while the screen is unattended. */
  readonly hasFixedInterval?: boolean;
};

/** The screen (null) and the read-only commands. These give Compose a `--vars-file` that has no database address. */
export const watchingCommands: readonly (string | null)[] = [null, 'status', 'logs', 'doctor'];

export const invalidValueError = (message: string): StackError => new StackError('usage.invalid-value', message);
export const conflictingFlagsError = (message: string): StackError =>
  new StackError('usage.conflicting-flags', message);

/** Guards commands that change the stack. @throws StackError `usage` if `--read-only` is set */
export function rejectIfReadOnly({ readOnly }: Flags): void {
  if (readOnly) throw new StackError('usage.read-only', 'cannot use --read-only with a command that changes the stack');
}

/**
 * Returns the configuration file that may say where the stack runs: `--config`, or else the project file in this
 * directory. Returns undefined if there is none, or if another flag already says where.
 */
export function findSelectingFile({ config, host, composeFile, swarm }: Flags): string | undefined {
  if (config !== undefined) return config;

  const isSelectedByFlag = host !== undefined || composeFile !== undefined || swarm;
  return isSelectedByFlag ? undefined : projectFileNames.find(existsSync);
}

export function supportsColor(stream: NodeJS.WriteStream, flags: Flags, env: NodeJS.ProcessEnv): boolean {
  if (!flags.color || env.NO_COLOR || env.TERM === 'dumb') return false;
  return stream.isTTY === true || (env.FORCE_COLOR !== undefined && !['0', 'false'].includes(env.FORCE_COLOR));
}
