/** What a server spends its time on. Statements are read only while they are shown, and are never recorded. */

/** Enough of a session to show and explain its query. `id` is '' if the text did not come from a session. */
export type QueryExample = {
  readonly id: string;
  readonly user: string;
  readonly database: string;
  /** Unredacted and never displayed. `partial` means that the text is truncated. */
  readonly statement?: { readonly text: string; readonly partial: boolean } | undefined;
};

/** All recent calls of one statement, whatever their values. */
export type StatementLoad = {
  readonly id: string;
  /** One redacted line. */
  readonly text: string;
  /** Samples miss calls, so their rate is a lower bound. */
  readonly source: 'pg_stat_statements' | 'samples' | 'commandstats' | 'trace';
  readonly callsPerSecond: number;
  /** Null until a call has ended. */
  readonly meanMs: number | null;
  /** The mean number of sessions that were running it. */
  readonly load: number;
  /** The calls that are blocked now or, if there are none, that have been running for over a second. */
  readonly current?: { readonly count: number; readonly ms: number; readonly blockedBy: readonly string[] } | undefined;
  readonly example?: QueryExample | undefined;
};

export const statementWindowMs = 30_000;
/** The most statements that are listed for one member. */
export const maxStatements = 100;

type Amounts<Field extends string> = Readonly<Record<Field, number>>;

/** Sums amounts by key over the last `statementWindowMs`. Times are ms on any one clock. */
export class AmountWindow<Field extends string> {
  readonly #totals = new Map<string, Record<Field, number>>();
  /** The number of periods in which each key occurs. */
  readonly #occurrences = new Map<string, number>();
  readonly #periods: { readonly ms: number; readonly amounts: ReadonlyMap<string, Amounts<Field>> }[] = [];
  #spanMs = 0;

  get totals(): ReadonlyMap<string, Amounts<Field>> {
    return this.#totals;
  }

  get spanMs(): number {
    return this.#spanMs;
  }

  /** Adds what happened in the last `ms`. */
  add(ms: number, amounts: ReadonlyMap<string, Amounts<Field>>): void {
    this.#periods.push({ ms, amounts });
    this.#spanMs += ms;
    this.#apply(amounts, 1);
    while (this.#periods.length > 1 && this.#spanMs > statementWindowMs) {
      for (const oldest of this.#periods.splice(0, 1)) {
        this.#spanMs -= oldest.ms;
        this.#apply(oldest.amounts, -1);
      }
    }
  }

  /** Adds a period's amounts to the totals, or subtracts them. A key is dropped with the last period that has it. */
  #apply(amounts: ReadonlyMap<string, Amounts<Field>>, sign: 1 | -1): void {
    for (const [key, amount] of amounts) {
      const occurrences = (this.#occurrences.get(key) ?? 0) + sign;
      if (occurrences === 0) {
        this.#occurrences.delete(key);
        this.#totals.delete(key);
        continue;
      }

      this.#occurrences.set(key, occurrences);
      const total = this.#totals.get(key);
      if (total === undefined) this.#totals.set(key, { ...amount });
      else for (const field in total) total[field] += sign * amount[field];
    }
  }
}

const isBlocked = ({ current }: StatementLoad): boolean => (current?.blockedBy.length ?? 0) > 0;

/** Blocked statements come first, then the busiest. */
export const compareStatements = (a: StatementLoad, b: StatementLoad): number =>
  Number(isBlocked(b)) - Number(isBlocked(a)) || b.load - a.load;

/** Sorts statements, and gives each its share of the load, except sampled rows, as sampling misses statements. */
export function rankStatements<Row extends StatementLoad>(
  rows: readonly Row[],
): readonly (Row & { share: number | null })[] {
  const countedLoad = rows.filter(({ source }) => source !== 'samples').reduce((sum, { load }) => sum + load, 0);
  return rows
    .map((row) => ({ ...row, share: row.source === 'samples' ? null : row.load / (countedLoad || 1) }))
    .sort(compareStatements);
}
