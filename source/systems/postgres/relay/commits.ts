/**
 * Follows which of a connection's commands are committed, from the server's answers alone. That outcome is a command's
 * `fate`. It is `open` until the tag COMMIT or ROLLBACK, or until ReadyForQuery says "idle". The COMMIT of a failed
 * transaction has the tag ROLLBACK (src/backend/tcop/utility.c).
 */
import type { CommandResult, Fate } from '../../contract/relay/effects.ts';
import type { RelayedStatement } from '../../contract/relay/types.ts';
import { isSyntax, parseCommands, type Terms } from './sql-terms.ts';

type OpenCommand = { readonly statement: RelayedStatement; readonly result: CommandResult };
/** The commands of each prepared transaction, by its id. All connections to a server share this, as any can commit one. */
export type PreparedTransactions = Map<string, readonly OpenCommand[]>;

/** These limits bound the memory. Commands beyond them get the fate `unknown`. */
const maxOpenCommands = 2_000;
const maxPreparedTransactions = 100;

export class CommitTracker {
  readonly #onProgress: (statement: RelayedStatement) => void;
  readonly #prepared: PreparedTransactions;
  readonly #open: OpenCommand[] = [];
  /** `position` is the number of open commands that a rollback to the savepoint keeps. */
  readonly #savepoints: { readonly name: string; readonly position: number }[] = [];
  /** A command has failed since the last ReadyForQuery. */
  #hasRoundFailed = false;

  constructor(onProgress: (statement: RelayedStatement) => void, prepared: PreparedTransactions) {
    this.#onProgress = onProgress;
    this.#prepared = prepared;
  }

  /**
   * Records a command's success. `tag` is such as `UPDATE 1`. `statement` is undefined if the pipeline was too long to
   * follow.
   */
  complete(statement: RelayedStatement | undefined, tag: string): void {
    // A statement may have several commands, as in `BEGIN; SAVEPOINT a`, and gets one result for each.
    const commandIndex = statement?.results.length ?? 0;
    const count = / (\d+)$/.exec(tag)?.[1];
    const rows = count === undefined ? null : Number(count);
    if (statement !== undefined) this.#add(statement, { rows, error: null, fate: 'open' });

    if (tag === 'COMMIT') this.endTransaction('committed');
    else if (/^(SAVEPOINT|RELEASE|ROLLBACK|PREPARE TRANSACTION|COMMIT PREPARED)/.test(tag))
      this.#followTransactionCommand(tag, parseCommands(statement?.text ?? '')[commandIndex]);
  }

  /**
   * Records a command's error. An error without a statement is that of an implicit commit, as with a deferred
   * constraint.
   */
  fail(statement: RelayedStatement | undefined, error: string): void {
    this.#hasRoundFailed = true;
    if (statement !== undefined) this.#add(statement, { rows: null, error, fate: 'rolled-back' });
  }

  /** Records that the relay will see no answer to this statement. */
  abandon(statement: RelayedStatement, fate: Fate): void {
    this.#add(statement, { rows: null, error: null, fate });
  }

  /**
   * Call it for each ReadyForQuery. `isIdle` means that the server is in no transaction, so any implicit one has ended.
   */
  endRound(isIdle: boolean): void {
    if (isIdle) this.endTransaction(this.#hasRoundFailed ? 'rolled-back' : 'committed');
    this.#hasRoundFailed = false;
  }

  endTransaction(fate: Fate): void {
    this.#savepoints.length = 0;
    this.#settle(this.#open.splice(0), fate);
  }

  #add(statement: RelayedStatement, result: CommandResult): void {
    if (result.fate === 'open' && this.#open.length >= maxOpenCommands) result.fate = 'unknown';
    if (result.fate === 'open') this.#open.push({ statement, result });
    if (statement.results.length > maxOpenCommands) return;
    statement.results.push(result);
    this.#onProgress(statement);
  }

  #settle(commands: readonly OpenCommand[], fate: Fate): void {
    for (const { statement, result } of commands) {
      result.fate = fate;
      this.#onProgress(statement);
    }
  }

  /**
   * The tag alone does not name the savepoint or prepared transaction, or tell ROLLBACK from ROLLBACK TO. `terms` does.
   */
  #followTransactionCommand(tag: string, terms: Terms | undefined): void {
    const name = terms?.at(-1)?.text ?? '';
    const index = this.#savepoints.findLastIndex((savepoint) => savepoint.name === name);
    const savepoint = this.#savepoints[index];

    if (terms === undefined || this.#savepoints.length > maxOpenCommands) this.endTransaction('unknown');
    else if (tag === 'SAVEPOINT') this.#savepoints.push({ name, position: this.#open.length });
    else if (tag.includes('PREPARE')) this.#followTwoPhaseCommit(tag, name);
    else if (tag === 'ROLLBACK' && !terms.some((term) => isSyntax(term, 'to'))) this.endTransaction('rolled-back');
    else if (savepoint === undefined) this.endTransaction('unknown');
    else if (tag === 'RELEASE') this.#savepoints.length = index;
    else {
      // ROLLBACK TO keeps the savepoint itself.
      this.#savepoints.length = index + 1;
      this.#settle(this.#open.splice(savepoint.position), 'rolled-back');
    }
  }

  #followTwoPhaseCommit(tag: string, name: string): void {
    if (tag === 'PREPARE TRANSACTION') {
      // The fate stays unknown until a connection sends COMMIT PREPARED or ROLLBACK PREPARED.
      if (this.#prepared.size < maxPreparedTransactions) this.#prepared.set(name, [...this.#open]);
      this.endTransaction('unknown');
      return;
    }
    this.#settle(this.#prepared.get(name) ?? [], tag === 'COMMIT PREPARED' ? 'committed' : 'rolled-back');
    this.#prepared.delete(name);
  }
}
