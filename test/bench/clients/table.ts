/** Turns the observed outcomes into the manual's tables. */
import { isDeepStrictEqual } from 'node:util';
import { type ByPlace, type ClientFault, describeChange } from '../../../source/model/drills/client-libraries.ts';
import { postgresLibraries } from '../../../source/systems/postgres/clients/libraries.ts';
import { redisLibraries } from '../../../source/systems/redis/clients/libraries.ts';

export const libraries = [
  ...postgresLibraries.map((library) => ({ ...library, system: 'postgres' as const })),
  ...redisLibraries.map((library) => ({ ...library, system: 'redis' as const })),
];
export type Library = (typeof libraries)[number];

export const faultTitles: Readonly<Record<ClientFault, string>> = {
  crash: 'crash',
  switchover: 'switchover',
  demotion: 'demotion',
  blackhole: 'black hole',
};
const faults = Object.keys(faultTitles) as ClientFault[];

type Observation = {
  readonly versions: string;
  readonly outcome: string;
  readonly change?: { readonly code: ByPlace; readonly outcome: string };
};
/** By the library's name. */
export type Observations = Record<string, Observation>;
export type Results = Partial<Record<ClientFault, Observations>>;

export const isApplicable = ({ system }: Library, fault: ClientFault): boolean =>
  fault !== 'demotion' || system === 'postgres';

/** The advice must be exactly what was observed to be both necessary and sufficient. */
function findProblem(library: Library, fault: ClientFault, observed: Observation | undefined): string | null {
  if (observed === undefined || !isDeepStrictEqual(observed.change?.code, library.changes[fault]))
    return 'has not been drilled with its current change';
  const { outcome, change } = observed;
  if (change === undefined) return outcome === 'recovers' ? null : `${outcome}, and has no change`;
  if (outcome === 'recovers') return 'recovers without its change';
  return change.outcome === 'recovers' ? null : `${change.outcome} despite its change`;
}

const formatRow = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;

/** Lists the changes, one row for all the faults that need the same. */
export function formatChanges(): string {
  const rows = [formatRow(['client', 'fault', 'change']), formatRow(['---', '---', '---'])];
  for (const library of libraries) {
    for (const [change, group] of Map.groupBy(faults, (fault) => describeChange(library, fault))) {
      if (change !== null)
        rows.push(formatRow([library.name, group.map((fault) => faultTitles[fault]).join(', '), change]));
    }
  }
  return rows.join('\n');
}

export function formatTables(results: Results): { readonly markdown: string; readonly problems: readonly string[] } {
  const heading = ['client', 'versions', ...Object.values(faultTitles)];
  const rows = [formatRow(heading), formatRow(heading.map(() => '---'))];
  const problems: string[] = [];
  for (const library of libraries) {
    const versions = new Set<string>();
    const cells = faults.map((fault) => {
      if (!isApplicable(library, fault)) return 'not drilled';
      const observed = results[fault]?.[library.name];
      const problem = findProblem(library, fault, observed);
      if (problem !== null) problems.push(`${fault}: ${library.name} ${problem}`);
      if (observed !== undefined) versions.add(observed.versions);
      return observed?.outcome === 'recovers' ? 'recovers' : `**${observed?.outcome}**`;
    });
    if (versions.size > 1) problems.push(`${library.name} was drilled in different versions`);
    rows.push(formatRow([library.name, [...versions].join(), ...cells]));
  }
  return { markdown: `${rows.join('\n')}\n\n${formatChanges()}`, problems };
}
