/** Generates the manual's reference tables from the code that they describe. */

import * as z from 'zod';
import { codeTable } from '../../source/base/codes/codes.ts';
import type { CodeRow } from '../../source/base/codes/row.ts';
import { doctorChecks } from '../../source/doctor/checks.ts';
import { drillCatalogue } from '../../source/drills/plan/catalogue.ts';
import { formatKeysAsMarkdown } from '../../source/keys/key-reference.ts';
import { systemNames } from '../../source/systems/by-system.ts';
import {
  type Build,
  etcdRows,
  nodeVersions,
  patroniRows,
  postgresRows,
  redisRows,
} from '../systems/versions/matrix.ts';

const table = (heading: readonly string[], rows: readonly (readonly string[])[]): string =>
  [heading, heading.map(() => '---'), ...rows]
    .map((row) => `| ${row.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`)
    .join('\n');

export const drillsMarkdown = (): string =>
  table(
    ['drill', 'description'],
    drillCatalogue.map(({ id, does }) => [`\`${id}\``, does]),
  );

/** Checks that matter for the same reason share a row, unless they expect different things. */
export function checksMarkdown(): string {
  const verdictReason = doctorChecks.find(({ id }) => id === 'machine.status')?.why;
  const described = doctorChecks.map(({ id, what, why }) => ({
    id,
    cells: [why === verdictReason ? '`status` finds no problem in this part of the stack' : what, why],
  }));
  const groups = Map.groupBy(described, ({ cells }) => cells.join('|'));
  const rows = [...groups.values()].map((group) => [
    group.map(({ id }) => `\`${id}\``).join(', '),
    ...(group[0]?.cells ?? []),
  ]);
  return table(['check', 'expects', 'why it matters'], rows);
}

const codeRows = Object.entries<CodeRow>(codeTable).map(([key, row]) => ({
  ...row,
  codes: [key, ...(row.also ?? [])].map((code) => `\`${code}\``).join(', '),
  meaning: row.see === undefined ? row.meaning : `${row.meaning} [Details](${row.see})`,
  acceptable: row.traits?.includes('acceptable') ? 'yes' : '',
}));

export const reasonsMarkdown = (): string =>
  table(
    ['code', 'level', 'acceptable', 'meaning', 'what to do'],
    codeRows
      .filter(({ levels }) => levels.length > 0)
      .map(({ codes, levels, acceptable, meaning, fix = '' }) => [codes, levels.join(', '), acceptable, meaning, fix]),
  );

export const doctorCodesMarkdown = (): string =>
  table(
    ['code', 'acceptable', 'meaning'],
    codeRows
      .filter(({ levels }) => levels.length === 0)
      .map(({ codes, acceptable, meaning }) => [codes, acceptable, meaning]),
  );

/** Turns the table of `paws-top keys --markdown` into one table for each context. */
export function keyBindingsMarkdown(): string {
  const [, , ...lines] = formatKeysAsMarkdown().trim().split('\n');
  const contextOf = (line: string): string => line.split(' | ')[0]?.slice(2) ?? '';
  const sections = [...Map.groupBy(lines, contextOf)].map(([context, rows]) => {
    const shortRows = rows.map((row) => row.replace(`| ${context} `, ''));
    return [`## ${context}`, '', table(['keys', 'action'], []), ...shortRows].join('\n');
  });
  return sections.join('\n\n');
}

const origins: Readonly<Record<Build['from'], string>> = {
  'conda-forge': 'conda-forge',
  bookworm: 'Debian 12',
  trixie: 'Debian 13',
};

export function versionsMarkdown(): string {
  const redisBuilds = (title: string) => redisRows.filter((row) => row.title === title).map(({ build }) => build);
  const programs: Readonly<Record<string, readonly Build[]>> = {
    PostgreSQL: postgresRows.map(({ postgres }) => postgres),
    Patroni: patroniRows.map(({ patroni }) => patroni),
    etcd: etcdRows.map(({ etcd }) => etcd),
    'Redis and Sentinel': redisBuilds('Redis'),
    'Valkey and Sentinel': redisBuilds('Valkey'),
    HAProxy: patroniRows.map(({ haproxy }) => haproxy),
    PgBouncer: patroniRows.map(({ pgbouncer }) => pgbouncer),
  };
  const list = (values: readonly string[]) =>
    [...new Set(values)].toSorted(new Intl.Collator('en', { numeric: true }).compare).join(', ');
  const rows = Object.entries(programs).map(([program, builds]) => [
    program,
    list(builds.map(({ version }) => version)),
    list(builds.map(({ from }) => origins[from])),
  ]);
  const node = ['Node.js, which runs paws-top', list(nodeVersions), 'npm'];
  return table(['program', 'tested versions', 'builds from'], [...rows, node]);
}

type Schema = z.core.JSONSchema.BaseSchema;
type KeyRow = { values: Set<string>; description: string };

const alternativesOf = (schema: Schema): Schema[] =>
  schema.anyOf?.flatMap((each) => alternativesOf(each as Schema)) ?? [schema];

const typeNames: Record<string, string> = { object: 'mapping', array: 'list', string: 'text' };

function valuesOf(schema: Schema): string[] {
  if (schema.enum !== undefined) return schema.enum.map((value) => `\`${value}\``);
  if (schema.pattern?.includes('%')) return ['percentage'];
  if (schema.pattern !== undefined && new RegExp(schema.pattern).test('1.5 s')) return ['duration'];
  if (schema.maximum !== undefined) return [`${schema.minimum} to ${schema.maximum}`];
  return [schema.type ?? 'any'].flat().flatMap((type) => (type === 'null' ? [] : (typeNames[type] ?? type)));
}

/** Fewer repeated keys are easier to read in place. */
const minKeysToReferTo = 3;

/** Replaces the keys that a mapping has in common with an earlier one by one row that refers to it. */
function referToEarlierKeys(lines: readonly (readonly string[])[]): (readonly string[])[] {
  const keys = lines.map((line) => {
    const [, parent = '', name = ''] = /^`(?:(.*)\.)?(.*)`$/.exec(line[0] ?? '') ?? [];
    return { line, parent, name, content: [name, ...line.slice(1)].join('|') };
  });
  const firstParentOf = (content: string) => keys.find((key) => key.content === content)?.parent;

  const result: (readonly string[])[] = [];
  for (const key of keys) {
    const source = firstParentOf(key.content);
    const repeated = keys.filter(({ parent, content }) => parent === key.parent && firstParentOf(content) === source);
    if (source === key.parent || repeated.length < minKeysToReferTo) {
      result.push(key.line);
    } else if (key === repeated[0]) {
      const names = repeated.map(({ name }) => `\`${name}\``).join(', ');
      result.push([`\`${key.parent}.…\``, '', `${names}, as under \`${source}\`.`]);
    }
  }
  return result;
}

/** Gives one row to the keys below a top-level key that have the same values and description. */
function mergeEqualKeys(lines: readonly (readonly string[])[]): (readonly string[])[] {
  const groups = Map.groupBy(lines, ([key = '', ...cells]) => [key.split('.')[0], ...cells].join('|'));
  return [...groups.values()].map((group) => {
    const [, ...cells] = group[0] ?? [];
    return [group.map(([key]) => key).join(', '), ...cells];
  });
}

/**
 * Lists the keys of a schema, except for those below `omitted`. Keys that are named after a system share their rows,
 * as `SYSTEM`.
 */
export function keysOfSchemaMarkdown(root: z.ZodType, omitted?: string): string {
  const rows = new Map<string, KeyRow>();
  const systems = new Set<string>();
  const visit = (schema: Schema, path: readonly string[], isListItem = false): void => {
    const alternatives = alternativesOf(schema);
    if (path.length > 0 && !isListItem) {
      const row = rows.get(path.join('.')) ?? { values: new Set<string>(), description: '' };
      rows.set(path.join('.'), row);
      row.description ||= schema.description ?? '';
      for (const value of alternatives.flatMap(valuesOf)) row.values.add(value);
    }
    if (path.join('.') === omitted) return;
    for (const { properties = {}, additionalProperties, items } of alternatives) {
      for (const [key, child] of Object.entries(properties)) {
        // Below a system or a service, `postgres` is the PostgreSQL of a Patroni member.
        const isSystem =
          (systemNames as readonly string[]).includes(key) && !['SYSTEM', 'NAME'].includes(path.at(-1) ?? '');
        if (isSystem) systems.add(`\`${key}\``);
        visit(child as Schema, [...path, isSystem ? 'SYSTEM' : key]);
      }
      const named = typeof additionalProperties === 'object' ? (additionalProperties as Schema) : null;
      if (named !== null && alternativesOf(named).some((each) => each.properties)) visit(named, [...path, 'NAME']);
      if (items !== undefined) visit(items as Schema, path, true);
    }
  };
  visit(z.toJSONSchema(root, { io: 'input', target: 'draft-7' }), []);
  const lines = [...rows].map(([key, { values, description }]) => [`\`${key}\``, [...values].join(', '), description]);
  const shortLines = mergeEqualKeys(referToEarlierKeys(lines));
  return `\`SYSTEM\` is one of ${[...systems].join(', ')}.\n\n${table(['key', 'value', 'description'], shortLines)}`;
}
