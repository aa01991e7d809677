/** Assigns each write of a request to the expected write that it is, and cancels those that the request took back. */
import type { ExpectedWrite } from './expected.ts';
import { areEqual, listAllValues, nameObject, type Write } from './stored.ts';

export type Matching = {
  /** The runs of each expected write that still count, in order. */
  readonly runs: ReadonlyMap<ExpectedWrite, readonly Write[]>;
  readonly takenBack: readonly Write[];
  /** No clean request made these. */
  readonly unexpected: readonly Write[];
};

/** Whether it has the values that all clean requests had. */
export function hasUsualValues(write: Write, { constants }: ExpectedWrite): boolean {
  const values = listAllValues(write);
  return constants.every((constant, index) => constant === null || constant === values[index]);
}

/** A debit and a credit may be the same statement, and differ only in their constants. */
function measureLikeness(write: Write, { constants, example }: ExpectedWrite): number {
  const values = listAllValues(write);
  let likeness = write.statement.text === example.statement.text ? 1 : 0;
  for (const [index, constant] of constants.entries()) {
    if (constant !== null) likeness += constant === values[index] ? 1 : -1;
  }
  return likeness;
}

const isZero = (number: number): boolean => Math.abs(number) < 1e-6;

/** Whether one of its numbers differs from that of `earlier` by what `count` clean requests add. */
export function differsBySteps(write: Write, earlier: Write, { steps }: ExpectedWrite, count: number): boolean {
  return steps.some(
    (step, index) =>
      !isZero(step) && isZero(Number(write.values[index]) - Number(earlier.values[index]) - count * step),
  );
}

/** Whether `write` reverses `earlier`, which was a run of `expected`. */
function reverses(write: Write, earlier: Write, expected: ExpectedWrite): boolean {
  if (write.action !== earlier.action || nameObject(write) !== nameObject(earlier)) return false;
  if (!areEqual(write.selector, earlier.selector) || !areEqual(write.columns, earlier.columns)) return false;
  if (write.action === 'set') return differsBySteps(write, earlier, expected, -1);

  const isOpposite = (value: string, index: number): boolean =>
    value !== earlier.values[index] && isZero(Number(value) + Number(earlier.values[index]));
  return write.action === 'adjust' && write.values.some(isOpposite);
}

class Matcher implements Matching {
  readonly runs: Map<ExpectedWrite, Write[]>;
  readonly takenBack: Write[] = [];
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
    if (this.#takeBack(write, related, best)) return;

    // After an error, an application may store the same data with another statement, such as an upsert.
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

  #findBest(write: Write, related: readonly ExpectedWrite[]): ExpectedWrite | undefined {
    const candidates = related
      .filter(({ example }) => example.key === write.key)
      .map((expected) => ({ expected, likeness: measureLikeness(write, expected), runs: this.#listRuns(expected) }));
    candidates.sort((a, b) => b.likeness - a.likeness || a.runs.length - b.runs.length);
    return candidates[0]?.expected;
  }

  /** Returns whether the write only cancels earlier ones. */
  #takeBack(write: Write, related: readonly ExpectedWrite[], best: ExpectedWrite | undefined): boolean {
    const isDue = best !== undefined && (!best.isRegular || this.#listRuns(best).length === 0);
    if (write.action === 'remove') return !isDue && this.#removeAdded(write, related);

    for (const expected of related) {
      // A clean request may itself raise a value, and lower it again.
      if (best !== undefined && reverses(best.example, expected.example, expected)) continue;
      const runs = this.#listRuns(expected);
      const index = runs.findLastIndex((earlier) => reverses(write, earlier, expected));
      if (index < 0) continue;
      this.takenBack.push(...runs.splice(index, 1));
      return true;
    }
    return false;
  }

  #removeAdded(removal: Write, related: readonly ExpectedWrite[]): boolean {
    const createsRow = ({ verb }: Write): boolean => verb !== 'UPDATE';
    const lists = related.filter(({ example, purpose }) => example.action !== 'remove' && purpose !== 'transient');
    const runLists = lists.map((expected) => this.#listRuns(expected));
    const earlier = runLists.flat().filter((run) => nameObject(run) === nameObject(removal));
    const created = earlier.filter(createsRow);
    if (created.length === 0) return false;

    // The updates of the new rows go with the last of them.
    const removesAll = removal.exactKey !== undefined || (removal.rows ?? 0) >= created.length;
    const removed = removesAll ? earlier : created.slice(0, removal.rows ?? 0);
    for (const runs of runLists) runs.splice(0, runs.length, ...runs.filter((run) => !removed.includes(run)));
    this.takenBack.push(...removed);
    return true;
  }
}

export function matchWrites(expected: readonly ExpectedWrite[], writes: readonly Write[]): Matching {
  const matcher = new Matcher(expected);
  for (const write of writes) matcher.add(write);
  return matcher;
}
