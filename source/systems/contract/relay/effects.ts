/** What a statement does to the data, in terms that all systems share. */

/**
 * | action | a second run | examples |
 * | --- | --- | --- |
 * | `add` | stores another copy | INSERT, LPUSH |
 * | `adjust` | changes the value again | `SET n = n + 1`, INCR |
 * | `set` | changes nothing, if its values are the same | `SET n = 1`, HSET |
 * | `remove` | finds nothing, or removes something else | DELETE, RPOP |
 * | `opaque` | has an unknown effect | a function, a script |
 */
export type ChangeAction = 'add' | 'adjust' | 'set' | 'remove' | 'opaque';

/**
 * One change that a command makes. `exactKey`, `selector` and `values` are the application's data, and must reach no
 * report and no file.
 */
export type Change = {
  readonly action: ChangeAction;
  /** Such as UPDATE or LPUSH. */
  readonly verb: string;
  /** A table, a function, or a key without its ids. */
  readonly target: string;
  /** The key with its ids. A table has none. */
  readonly exactKey?: string;
  /** The columns that an UPDATE assigns. */
  readonly columns: readonly string[];
  /** The `columns` that a second run changes again, as in `n = n + 1`. */
  readonly adjusted?: readonly string[];
  /** The values that choose the rows or the key. */
  readonly selector: readonly string[];
  /** The values that are stored. For an adjustment such as `n = n - 2`, this is the signed step. */
  readonly values: readonly string[];
  /** The answer counts the affected rows, so 0 rows means that nothing has changed. */
  readonly isCounted: boolean;
  /** The command gives its key a time to live. */
  readonly expires?: boolean;
};

/** These stand for values that the server computes. */
export const timeValue = '{time}';
export const computedValue = '{computed}';

export type StatementEffect = {
  /** `end` is a commit or a rollback. `prepare` and `resolve` are the phases of a two-phase commit. */
  readonly role: 'begin' | 'end' | 'prepare' | 'resolve' | 'read' | 'write';
  /** The statement without its values, which is the same for each execution. The ids of trials depend on it. */
  readonly text: string;
  /** The same without its list of columns, such as `SELECT … FROM orders`. */
  readonly summary: string;
  /** The changes of each of the statement's commands, in the order of their results. */
  readonly commands: readonly (readonly Change[])[];
};

/**
 * What became of a command's changes. `open`: its transaction has not ended. `unknown`: the server may have run it, but
 * the relay did not see the answer.
 */
export type Fate = 'open' | 'committed' | 'rolled-back' | 'unknown';

/** The server's answer to one command. */
export type CommandResult = {
  readonly rows: number | null;
  /** A SQLSTATE, or the first word of a Redis error. The message may quote data, so it is left out. */
  readonly error: string | null;
  fate: Fate;
};
