/** Matches each write of a request with the corresponding write of clean requests. */
import type { ExpectedWrite } from './expected.ts';
import { listAllValues, type Write } from './stored.ts';

export type Matching = {
  /** The *runs* of each expected write, which are the request's writes that were matched with it, in order. */
  readonly runs: ReadonlyMap<ExpectedWrite, readonly Write[]>;
  /** No clean request made these. */
  readonly unexpected: readonly Write[];
};

/** Whether the write has the values that all clean requests had. A constant is null where their values varied. */
export function hasUsualValues(write: Write, { constants }: ExpectedWrite): boolean {
  const values = listAllValues(write);
  return constants.every((constant, index) => constant === null || constant === values[index]);
}

/**
 * Scores how closely a write resembles an expected one, by its text and its constant values. The text is not enough,
 * because a debit and a credit may be the same statement with different values.
 */
function measureLikeness(write: Write, { constants, example }: ExpectedWrite): number {
  const values = listAllValues(write);
  let likeness = write.statement.text === example.statement.text ? 1 : 0;
  for (const [index, constant] of constants.entries()) {
    if (constant !== null) likeness += constant === values[index] ? 1 : -1;
  }
  return likeness;
}

class Matcher implements Matching {
  readonly runs: Map<ExpectedWrite, Write[]>;
  readonly unexpected: Write[] = [];
  readonly #byTarget: ReadonlyMap<string, readonly ExpectedWrite[]>;

  constructor(expected: readonly ExpectedWrite[]) {
    this.runs = new Map(expected.map((write) => [write, []]));
    this.#byTarget = Map.groupBy(expected, ({ example }) => example.target);
  }

  add(write: Write): void {
    const onTarget = this.#byTarget.get(write.target) ?? [];
    const related = onTarget.filter(({ example }) => example.statement.server === write.statement.server);
    const best = this.#findBest(write, related);

    // After an error, an application may store the same data with another statement, such as an upsert for an INSERT.
    // That may stand in for an expected write that has no run yet.
    const canReplace = (expected: ExpectedWrite): boolean =>
      this.#listRuns(expected).length === 0 &&
      write.action !== 'remove' &&
      expected.example.verb === write.verb &&
      expected.example.columns.every((column) => write.columns.includes(column));
    const match = best ?? related.find(canReplace);
    if (match === undefined) this.unexpected.push(write);
    else this.#listRuns(match).push(write);
  }

  #listRuns(expected: ExpectedWrite): Write[] {
    return this.runs.get(expected) ?? [];
  }

  /** Among the writes of the same kind and columns (`key`), picks the most alike, then the one with the fewest runs. */
  #findBest(write: Write, related: readonly ExpectedWrite[]): ExpectedWrite | undefined {
    const candidates = related
      .filter(({ example }) => example.key === write.key)
      .map((expected) => ({ expected, likeness: measureLikeness(write, expected), runs: this.#listRuns(expected) }));
    candidates.sort((a, b) => b.likeness - a.likeness || a.runs.length - b.runs.length);
    return candidates[0]?.expected;
  }
}

export function matchWrites(expected: readonly ExpectedWrite[], writes: readonly Write[]): Matching {
  const matcher = new Matcher(expected);
  for (const write of writes) matcher.add(write);
  return matcher;
}
