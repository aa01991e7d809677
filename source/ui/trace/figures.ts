/** Counts the calls and the time of every traced statement, so that the statements pane can show exact figures. */

import type { StackView } from '../../model/view.ts';
import type { LiveStatement } from '../../rehearsal/attach/types.ts';
import type { QueryRow, SessionsState, StatementRow } from '../../systems/contract/sessions.ts';
import { AmountWindow, maxStatements, rankStatements } from '../../systems/contract/statements.ts';
import { findTargetByName } from '../detail/targets.ts';
import { isTruncated } from './text.ts';

/** Statements beyond this many distinct ones are counted together, under `othersId`. */
const maxDistinctStatements = 1_000;
const othersId = 'others';

export class TraceFigures {
  /** Each statement's totals over the recent periods. */
  readonly #window = new AmountWindow<'calls' | 'ms'>();
  /** The latest call of each statement. */
  readonly #examples = new Map<string, LiveStatement>();
  /** The amounts since the last `endPeriod`. */
  #period = new Map<string, { calls: number; ms: number }>();
  /** Whether a period has ended since `#cache` was built. */
  #hasNewPeriod = false;
  #cache: { readonly polled: SessionsState; readonly merged: SessionsState } | null = null;

  count(statement: LiveStatement): void {
    const ownId = `${statement.member} ${statement.database} ${statement.text}`;
    const id = this.#examples.has(ownId) || this.#examples.size < maxDistinctStatements ? ownId : othersId;
    const amounts = this.#period.get(id) ?? { calls: 0, ms: 0 };
    amounts.calls += 1;
    amounts.ms += statement.durationMs ?? 0;
    this.#period.set(id, amounts);
    this.#examples.set(id, statement);
  }

  /** Publishes what was counted in the last `ms`. */
  endPeriod(ms: number): void {
    this.#window.add(ms, this.#period);
    this.#period = new Map();
    this.#hasNewPeriod = true;
    for (const id of this.#examples.keys()) if (!this.#window.totals.has(id)) this.#examples.delete(id);
  }

  /** Replaces the polled statements with traced ones. Running statements are kept, as the trace has only ended ones. */
  mergeInto(polled: SessionsState, client: string, view: StackView, isPaused: boolean): SessionsState {
    if (this.#cache?.polled !== polled || (this.#hasNewPeriod && !isPaused)) {
      this.#hasNewPeriod = false;
      const running = (polled.statements ?? []).filter(({ current }) => current !== undefined);
      const traced = rankStatements(this.#listRows(view)).slice(0, maxStatements);
      const statements = [...running.map((row) => ({ ...row, share: null })), ...traced];
      this.#cache = { polled, merged: { ...polled, statements, tracedClient: client } };
    }
    return this.#cache.merged;
  }

  #listRows(view: StackView): readonly Omit<StatementRow, 'share'>[] {
    const { totals, spanMs } = this.#window;
    const rows: Omit<StatementRow, 'share'>[] = [];
    for (const [id, { calls, ms }] of totals) {
      const statement = this.#examples.get(id);
      if (statement === undefined) continue;

      const query = toQueryRow(statement, view);
      rows.push({
        id,
        key: `trace ${id}`,
        system: query.system,
        member: query.member,
        isLeader: false,
        role: '',
        text: id === othersId ? '(other statements)' : statement.text,
        source: 'trace',
        callsPerSecond: (1_000 * calls) / spanMs,
        meanMs: ms / calls,
        load: ms / spanMs,
        example: id === othersId || statement.user === null ? undefined : query,
      });
    }
    return rows;
  }
}

/** Converts a traced statement to the form in which the session monitor can explain it. */
export function toQueryRow(statement: LiveStatement, view: StackView): QueryRow {
  const { text, member, user, database } = statement;
  const system = findTargetByName(view, member, statement.system)?.system ?? 'postgres';
  const sql = statement.sql ?? '';
  const login = { user: user ?? '', database: database ?? '' };
  return {
    system,
    member,
    ...login,
    id: '',
    query: text,
    statement: { text: sql, partial: isTruncated(sql) },
  };
}
