/**
 * Learns which statements the application sends while it is idle, such as polls, heartbeats and clean-ups, so that they
 * are not taken for the work of a test request.
 */
import { type TracedStatement, toStatementKey } from './trace/types.ts';

const maxIdleStatements = 2_000;

/** A statement that the idle application has sent at least once. */
type IdleStatement = {
  readonly example: TracedStatement;
  runs: number;
  hasConstantValues: boolean;
  /** The answer to at least one run had data. That of a poll on an empty queue has none. */
  findsData: boolean;
};

const formatValues = ({ changes }: TracedStatement): string =>
  JSON.stringify(changes.map(({ selector, values }) => [selector, values]));

export class Background {
  readonly #idleStatements = new Map<string, IdleStatement>();

  /** Call it when the idle application sends a statement. */
  addStatement(statement: TracedStatement): void {
    const idle = this.#findOrAdd(statement);
    idle.runs++;
    idle.hasConstantValues &&= formatValues(statement) === formatValues(idle.example);
  }

  addAnswer(statement: TracedStatement, hasData: boolean): void {
    this.#findOrAdd(statement).findsData ||= hasData;
  }

  /**
   * Whether the statement is background work. A request may use the same statement as a timer. Before the response, the
   * values tell the two apart, provided that the timer's runs found data and always had the same values.
   */
  includes(statement: TracedStatement, isAfterResponse: boolean): boolean {
    const idle = this.#idleStatements.get(toStatementKey(statement));
    if (idle === undefined) return false;
    const canCompareValues = !isAfterResponse && idle.findsData && idle.hasConstantValues && idle.runs > 1;
    return !canCompareValues || formatValues(statement) === formatValues(idle.example);
  }

  findsData(statement: TracedStatement): boolean {
    return this.#idleStatements.get(toStatementKey(statement))?.findsData ?? false;
  }

  /** Lists the tables and keys in which background work visibly changes data. */
  listTargets(): string[] {
    const changes = [...this.#idleStatements.values()]
      .filter((idle) => idle.findsData)
      .flatMap(({ example }) => example.changes);
    return [...new Set(changes.filter(({ action }) => action !== 'opaque').map(({ target }) => target))];
  }

  #findOrAdd(statement: TracedStatement): IdleStatement {
    const key = toStatementKey(statement);
    const idle = this.#idleStatements.get(key) ?? {
      example: statement,
      runs: 0,
      hasConstantValues: true,
      findsData: false,
    };
    if (this.#idleStatements.size < maxIdleStatements) this.#idleStatements.set(key, idle);
    return idle;
  }
}
