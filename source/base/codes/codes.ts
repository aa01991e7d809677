/** The one table of the findings' codes. The tables in manual/codes.md are generated from it. */
import type { SystemName } from '../topology.ts';
import { containersCodes } from './containers.ts';
import { engineCodes } from './engine.ts';
import { etcdCodes } from './etcd.ts';
import { haproxyCodes } from './haproxy.ts';
import { machineCodes } from './machine.ts';
import { patroniCodes } from './patroni.ts';
import { pgbouncerCodes } from './pgbouncer.ts';
import { postgresCodes } from './postgres.ts';
import { redisCodes } from './redis.ts';
import type { CodeRow, Kind, Trait } from './row.ts';
import { sentinelCodes } from './sentinel.ts';
import { sharedCodes } from './shared.ts';

export const codeTable = {
  ...sharedCodes,
  ...engineCodes,
  ...machineCodes,
  ...containersCodes,
  ...etcdCodes,
  ...patroniCodes,
  ...postgresCodes,
  ...redisCodes,
  ...sentinelCodes,
  ...haproxyCodes,
  ...pgbouncerCodes,
};

type Key = keyof typeof codeTable;
type OtherCode = Extract<(typeof codeTable)[Key], { also: unknown }>['also'][number];
type ForEachSystem<Code> = Code extends `SYSTEM.${infer Rest}` ? `${SystemName}.${Rest}` : Code;
type WithoutPrefix<Code> = Code extends `${string}.${infer Rest}` ? Rest : never;

/** A stable identifier such as `patroni.no-leader`. */
export type FindingCode = ForEachSystem<Key | OtherCode>;
/** The codes that begin with a prefix, such as `haproxy`. */
export type CodeOf<Prefix extends string> = Extract<FindingCode, `${Prefix}.${string}`>;
/** The part of a code that follows its prefix, such as `no-leader`. */
export type Condition<Prefix extends string = string> = WithoutPrefix<CodeOf<Prefix>>;

export const conditionOf = (code: FindingCode): Condition => code.slice(code.indexOf('.') + 1) as Condition;

/** The row of each code, in which `SYSTEM` may stand for any system's name. */
export const rowsByCode: ReadonlyMap<string, CodeRow> = new Map(
  Object.entries<CodeRow>(codeTable).flatMap(([key, row]) => [key, ...(row.also ?? [])].map((code) => [code, row])),
);

/** A recording from a later version may have a code that the table lacks. */
const unknownRow: CodeRow = { levels: [], meaning: 'The stack is not healthy.', fix: 'Read the logs: paws-top logs' };

const findRow = (code: string): CodeRow | undefined =>
  rowsByCode.get(code) ?? rowsByCode.get(code.replace(/^\w+/, 'SYSTEM'));

export const isFindingCode = (code: string): code is FindingCode => findRow(code) !== undefined;

export const describeCode = (code: FindingCode): CodeRow => findRow(code) ?? unknownRow;

type Coded = { readonly code: FindingCode };

export const kindOf = ({ code }: Coded): Kind | undefined => describeCode(code).kind;

export const hasTrait = ({ code }: Coded, trait: Trait): boolean => describeCode(code).traits?.includes(trait) === true;
