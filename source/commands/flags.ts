import { StackError } from '../base/errors.ts';
import type { Level } from '../logs/types.ts';
import { flagTable } from './flag-table.ts';

type Said = Omit<typeof flagTable, 'help' | 'version'>;
type Values = { boolean: boolean; number: number; string: string };
/** What is more than meow makes of it. */
type Read = {
  /** Lines of each service before following; undefined: all. */
  readonly tail: number | undefined;
  readonly level: Level | undefined;
  readonly notify: readonly string[];
  readonly app: readonly string[];
  readonly appHeader: readonly string[];
  /** Bytes, as `logBytes`. */
  readonly archiveSize: number;
  readonly logBytes: number;
};

/** What the command line can say, of each flag in the table. Times in ms. */
export type Flags = Read & {
  readonly [Name in Exclude<keyof Said, keyof Read>]:
    | Values[Said[Name]['type']]
    | (Said[Name] extends { readonly default: unknown } ? never : undefined);
};

const { help: _, version: __, ...said } = flagTable;

/** A bare `paws-top`: known without loading the parser, so that the first frame is not kept waiting. */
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
/** What the bare command takes beside those. */
export const screenFlags = ['logLines', 'logBytes', 'notify', 'mouse', 'heartbeat'] as const;

/** For what changes the stack. @throws StackError `usage` */
export function refuseReadOnly({ readOnly }: Flags): void {
  if (readOnly) throw new StackError('usage', 'with --read-only nothing is changed; leave one of the two out');
}
