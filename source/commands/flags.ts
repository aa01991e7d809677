import { StackError } from '../base/errors.ts';
import type { Level } from '../logs/types.ts';
import { flagTable } from './flag-table.ts';

type Said = Omit<typeof flagTable, 'help' | 'version'>;
type Values = { boolean: boolean; number: number; string: string };
/** Flags that need further parsing after meow. */
type Read = {
  /** The number of past lines to print per service; undefined for all. */
  readonly tail: number | undefined;
  readonly level: Level | undefined;
  readonly notify: readonly string[];
  readonly app: readonly string[];
  readonly appHeader: readonly string[];
  /** In bytes, like `logBytes`. */
  readonly archiveSize: number;
  readonly logBytes: number;
};

/** The parsed value of every flag in the table. Durations are in ms. */
export type Flags = Read & {
  readonly [Name in Exclude<keyof Said, keyof Read>]:
    | Values[Said[Name]['type']]
    | (Said[Name] extends { readonly default: unknown } ? never : undefined);
};

const { help: _, version: __, ...said } = flagTable;

/** The flags of a bare `paws-top`. They are available without loading the parser, which would delay the first frame. */
export const defaultFlags = {
  ...Object.fromEntries(
    Object.entries(said).map(([name, words]) => [name, 'default' in words ? words.default : undefined]),
  ),
  timeout: 120_000,
  app: [],
  appHeader: [],
  notify: [],
  archiveSize: 2 ** 30,
  logBytes: 64 * 2 ** 20,
} as unknown as Flags;

export const globalFlags = [
  'project',
  'cluster',
  'config',
  'host',
  'sslmode',
  'sslrootcert',
  'composeFile',
  'interval',
  'readOnly',
  'heal',
  'color',
] as const;
/** Flags that the bare command accepts in addition to the global ones. */
export const screenFlags = ['logLines', 'logBytes', 'notify', 'mouse', 'heartbeat'] as const;

/** Guards commands that change the stack. @throws StackError `usage` if `--read-only` is set */
export function refuseReadOnly({ readOnly }: Flags): void {
  if (readOnly) throw new StackError('usage', 'with --read-only nothing is changed; leave one of the two out');
}
