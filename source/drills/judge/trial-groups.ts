/** Groups failed trials by the damage that they caused, so that one bug is confirmed and reported only once. */
import type { TrialOutcome, TrialResult, WriteComparison, WriteDifference } from '../../model/drills/rehearsal.ts';
import { removeSchema } from '../../systems/contract/relay/rows.ts';

/**
 * The order of outcomes in the report. Wrong or lost data comes first, then an application that stays down. A partial
 * write comes last, because its client has at least seen an error.
 */
const worstFirst: readonly TrialOutcome[] = [
  'duplicated',
  'repeated',
  'lost',
  'dropped',
  'raced',
  'check-failed',
  'exited',
  'stalled',
  'hanging',
  'failing',
  'partial',
];

/** Lists the differences between a trial's writes and those of a fault-free request that decided the result. */
export function listDecisive({ result, differences }: WriteComparison) {
  return differences.filter(({ weight }) => weight === (result === 'unknown' ? 'unknown' : 'damage'));
}

/** Lists the jobs and locks that the trial left behind, although a clean request removes them. */
export const listLeftovers = (data: WriteComparison | undefined): readonly WriteDifference[] =>
  data?.differences.filter(({ kind, weight }) => kind === 'left' && weight !== 'harmless') ?? [];

/** Lists the rows that differ from those of a clean request, without proof of any damage. */
export const listOtherRows = (data: WriteComparison | undefined): readonly WriteDifference[] =>
  data?.differences.filter(
    ({ kind, weight, rows }) => rows !== undefined && weight === 'unknown' && ['changed', 'unexpected'].includes(kind),
  ) ?? [];

/** If differing rows alone make the trial inconclusive, returns whether a row is extra or changed; otherwise null. */
export function classifyOtherRows({
  outcome,
  data,
}: Pick<TrialResult, 'outcome' | 'data'>): 'extra' | 'changed' | null {
  if (outcome !== 'unverified' || data?.result !== 'unknown') return null;
  const others = listOtherRows(data);
  if (others.length === 0 || others.length < listDecisive(data).length) return null;
  return others.some(isExtraRow) ? 'extra' : 'changed';
}

/** `rows.clean` is a text such as `3 rows`. If it ends in "row" or "rows", the difference is in the number of rows. */
const isExtraRow = ({ kind, rows }: WriteDifference): boolean =>
  kind === 'unexpected' && rows?.column === null && /rows?$/.test(rows.clean);

function listDamagedTables(data: WriteComparison | null | undefined): ReadonlySet<string> {
  const decisive = data ? listDecisive(data) : [];
  return new Set(decisive.map(({ system, target }) => (system === 'postgres' ? removeSchema(target) : target)));
}

/**
 * A trial joins the group of another that has the same result and damaged at least the same tables, because one bug
 * damages fewer tables the later the request is cut. Each group begins with the trial that damaged the most.
 */
export function groupByDamage<Item>(
  items: readonly Item[],
  readData: (item: Item) => WriteComparison | null | undefined,
): Item[][] {
  const described = items.map((item) => ({
    item,
    result: readData(item)?.result,
    tables: listDamagedTables(readData(item)),
  }));
  described.sort((a, b) => b.tables.size - a.tables.size);
  // The key is the first trial whose damage covers this one's. A trial without damaged tables joins the first group.
  const groups = Map.groupBy(described, ({ result, tables }) =>
    described.find(
      (other) =>
        (tables.size === 0 || other.result === result) && [...tables].every((table) => other.tables.has(table)),
    ),
  );
  return [...groups.values()].map((group) => group.map(({ item }) => item));
}

/**
 * Returns the key to group by, which is usually the outcome. A trial that has no statement injects a fault, and gets a
 * group of its own if the application did not recover. Missing columns are kept apart from missing rows.
 */
function identifyProblem({ id, outcome, statement, health, data }: TrialResult): string {
  if (health !== 'working') return statement === undefined ? id : outcome;
  const lacksOnlyColumns =
    data?.result === outcome && listDecisive(data).every(({ kind, rows }) => kind === 'missing' && rows?.column);
  return lacksOnlyColumns ? `${outcome} columns` : outcome;
}

/** Whether the trial's statement says little about where the bug is: a read, a BEGIN or an empty COMMIT. */
const isVague = ({ statement }: TrialResult): boolean =>
  statement === undefined ||
  statement.isRead === true ||
  (!statement.tables && /^(begin|start|multi|commit|rollback)\b/i.test(statement.text));

/** Groups the trials that did not pass, with the worst first. */
export function groupTrials(trials: readonly TrialResult[]): TrialResult[][] {
  const rank = ({ outcome }: TrialResult): number =>
    worstFirst.includes(outcome) ? worstFirst.indexOf(outcome) : worstFirst.length;
  const problems = trials.filter(({ verdict }) => verdict !== 'passed');
  problems.sort((a, b) => rank(a) - rank(b) || Number(isVague(a)) - Number(isVague(b)));
  return [...Map.groupBy(problems, identifyProblem).values()].flatMap((alike) =>
    groupByDamage(alike, ({ health, data }) => (health === 'working' ? data : null)),
  );
}
