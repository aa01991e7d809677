/**
 * Judges a *race*: two equal requests that overlapped. They must store what they would have stored in sequence. If both
 * read `sold = 7` and write back 8, the rows show a rise of 1 where two requests in sequence make 2. Such an unusual
 * amount is a *deviation* (deviations.ts). The code is pure.
 */
import type { WriteComparison, WriteDifference } from '../../model/drills/rehearsal.ts';
import { listStoredWrites } from '../trace/stored.ts';
import { idValue } from '../trace/values.ts';
import {
  countsRows,
  type Deviation,
  describeDeviation,
  isAboutValues,
  isStep,
  isUsualLink,
  listDeviations,
  selectWorstPerColumn,
} from './deviations.ts';
import { NetChange } from './judge.ts';
import { isConstant, type Profile } from './profile.ts';
import { allTables, type ObservedRequest, toTableId } from './types.ts';

/** The profiles of one clean request, and of a clean request that was sent twice in sequence. */
export type RaceProfiles = { readonly single: Profile; readonly pair: Profile };

/** A deviation proves damage only if the clean requests all have the same amount (`isConstant`). */
function judgeDeviation(deviation: Deviation): Pick<WriteDifference, 'kind' | 'weight'> {
  // A column that no clean request changes may only count the contention.
  if (deviation.quantity === 'updated' && deviation.max === 0) return { kind: 'unexpected', weight: 'unknown' };
  const weight = isConstant(deviation) ? 'damage' : 'unknown';
  if (isAboutValues(deviation)) return { kind: 'changed', weight };
  return { kind: deviation.amount > deviation.max ? 'repeated' : 'missing', weight };
}

/**
 * Compares the rows that the race changed with `profile`, table by table. An `excuse` is a table's purpose, such as a
 * cache, that makes its differences harmless.
 */
function listDifferences(profile: Profile, race: ObservedRequest): WriteDifference[] {
  const change = new NetChange(profile, race);
  return [...change.tables].flatMap(([tableId, measures]) => {
    const table = profile.tables.get(tableId);
    const excuse = change.findExcuse(tableId);
    if (!table?.isAlwaysChanged && !race.statements.some(({ tables }) => tables?.includes(tableId))) return [];
    // Ignore the step of a column that holds a new row's key, an amount that varies anyway (unless it counts rows), and
    // more distinct values than usual.
    const deviations = listDeviations(table, measures)
      .filter((deviation) => !(isStep(deviation) && isUsualLink(deviation, table, measures)))
      .filter((deviation) => isConstant(deviation) || countsRows(deviation))
      .filter(({ quantity, amount, min }) => quantity !== 'distinct' || amount < min);
    const differences = deviations.map((deviation): WriteDifference => {
      const difference = { ...judgeDeviation(deviation), ...describeDeviation(deviation), statement: '' };
      if (excuse !== null) return { ...difference, weight: 'harmless', reason: excuse };
      return table === undefined ? { ...difference, kind: 'unexpected', weight: 'unknown' } : difference;
    });
    return selectWorstPerColumn(differences);
  });
}

/**
 * Lists the writes for which the race may have done unseen damage. A lost update has the usual statements, so only rows
 * that are read, and that do not vary, can rule it out.
 */
function listBlindSpots({ pair }: RaceProfiles, race: ObservedRequest): WriteDifference[] {
  const change = new NetChange(pair, race);
  const isClear = (tableId: string): boolean =>
    change.findExcuse(tableId) !== null || (change.isReadable(tableId) && pair.tables.get(tableId)?.isExact !== false);
  const important = pair.writes.filter(({ isJudged, isRequired }) => isJudged && isRequired);
  const unclear = important.filter(({ example, purpose }) => {
    const { server, tables = [] } = example.statement;
    if (purpose !== 'transient')
      return pair.tables.size === 0 || ![toTableId({ server, table: allTables }), ...tables].every(isClear);
    // A job leaves no row, so count its statements: the race may have added more jobs than any pair does.
    const count = (request: ObservedRequest) =>
      listStoredWrites(request).filter(({ key }) => key === example.key).length;
    return example.action === 'add' && count(race) > Math.max(...pair.samples.map(count));
  });
  const byTarget = new Map(unclear.map(({ example }) => [example.target, example.statement]));
  return [...byTarget].map(([target, { system, summary }]) => ({
    kind: 'unobserved',
    weight: 'unknown',
    system,
    target,
    statement: summary,
  }));
}

const countSerious = (differences: readonly WriteDifference[]): number =>
  differences.filter(({ weight }) => weight !== 'harmless').length;

/**
 * `race` has the statements and the rows of both requests, and `acknowledged` counts those that succeeded. One that
 * failed may have stored all or nothing, so the race may also match a single request, or none.
 */
export function compareRace(profiles: RaceProfiles, race: ObservedRequest, acknowledged: number): WriteComparison {
  const { single, pair } = profiles;
  // The differences from each allowed outcome: both requests are stored, one is, or neither is.
  const candidates = [listDifferences(pair, race)];
  if (acknowledged < 2) candidates.push(listDifferences(single, race));
  if (acknowledged === 0) candidates.push(listDifferences({ ...single, tables: new Map() }, race));
  const closest = candidates.find((candidate) => countSerious(candidate) === 0) ?? candidates[0] ?? [];

  if (closest.some(({ weight }) => weight === 'damage'))
    return { result: 'raced', committed: [], differences: closest };
  const differences = [...closest, ...listBlindSpots(profiles, race)];
  return { result: countSerious(differences) > 0 ? 'unknown' : 'all', committed: [], differences };
}

/** Lists the tables in which a request that is sent twice in sequence stores its id twice. */
export function listDoubledTables({ single, pair }: RaceProfiles): string[] {
  const names = new Set<string>();
  for (const [tableId, { measures, purpose }] of single.tables) {
    for (const [id, { table, quantity, value, max }] of measures) {
      // The measure `initial` counts the new rows that have `value` in one column. `idValue` stands for the id.
      const isDoubled = pair.tables.get(tableId)?.measures.get(id)?.min === 2 * max;
      if (isDoubled && purpose === 'data' && quantity === 'initial' && value?.includes(idValue)) names.add(table);
    }
  }
  return [...names];
}
