/** Formats the output of `paws-top trace`, which never includes the values in a statement. */
import { formatTimeOfDay, plural, sanitizeLine } from '../../base/format.ts';
import type { LiveStatement } from '../../rehearsal/attach/types.ts';

/** Holds statements until their transaction ends, so that each is printed once, with its outcome (`fate`). */
export function createStatementQueue() {
  const waiting = new Map<number, { statement: LiveStatement; readonly since: number }>();
  return {
    add(statements: readonly LiveStatement[], now: number): void {
      for (const statement of statements) {
        const entry = waiting.get(statement.number);
        // An update of a statement that has already been printed is dropped.
        if (entry !== undefined) entry.statement = statement;
        else if (!statement.isUpdate) waiting.set(statement.number, { statement, since: now });
      }
    },
    /** Removes and returns statements in the order sent, up to the first uncommitted one added after `heldAfter`. */
    take(heldAfter: number): readonly LiveStatement[] {
      const entries = [...waiting.values()].sort((a, b) => a.statement.number - b.statement.number);
      const firstHeld = entries.findIndex(({ statement, since }) => statement.fate === 'open' && since > heldAfter);
      const due = entries.slice(0, firstHeld < 0 ? entries.length : firstHeld).map(({ statement }) => statement);
      for (const { number } of due) waiting.delete(number);
      return due;
    },
  };
}

function toJson(statement: LiveStatement): object {
  const { number, system, member, user, database, connection, transaction, text, rows, error, fate } = statement;
  const at = new Date(statement.sentAt).toISOString();
  const durationMs = Number((statement.durationMs ?? 0).toFixed(3));
  return {
    schema: 1,
    at,
    number,
    system,
    member,
    user,
    database,
    connection,
    transaction,
    text,
    durationMs,
    rows,
    error,
    fate,
  };
}

export const formatJsonLines = (statements: readonly LiveStatement[]): string =>
  statements.map((statement) => `${JSON.stringify(toJson(statement))}\n`).join('');

/** A statement and its immediate repeats. `transaction` is null if no other statement of it is being printed. */
type Line = {
  readonly first: LiveStatement;
  readonly transaction: number | null;
  count: number;
  durationMs: number;
  rows: number | null;
};

const isRepeat = (a: LiveStatement, b: LiveStatement): boolean =>
  a.text === b.text && a.member === b.member && a.error === b.error && a.fate === b.fate;

function foldRepeats(statements: readonly LiveStatement[]): readonly Line[] {
  const lines: Line[] = [];
  for (const [number, group] of Map.groupBy(statements, ({ transaction }) => transaction)) {
    const transaction = group.length > 1 ? number : null;
    for (const statement of group) {
      let line = lines.at(-1);
      if (line?.transaction !== transaction || !isRepeat(line.first, statement)) {
        line = { first: statement, transaction, count: 0, durationMs: 0, rows: null };
        lines.push(line);
      }
      line.count++;
      line.durationMs += statement.durationMs ?? 0;
      if (statement.rows !== null) line.rows = (line.rows ?? 0) + statement.rows;
    }
  }
  return lines;
}

const fateNotes = {
  committed: '',
  open: '  (not committed yet)',
  'rolled-back': '  (rolled back)',
  unknown: '  (outcome unknown)',
};

export function formatTextLines(
  statements: readonly LiveStatement[],
  members: readonly string[],
  ascii = false,
): string {
  const memberWidth = Math.max(...members.map(({ length }) => length));
  const lines = foldRepeats(statements).map(({ first, transaction, count, durationMs, rows }, index, all) => {
    const time = formatTimeOfDay(first.sentAt, true);
    const duration = `${durationMs.toFixed(1)} ms`;
    const rowCount = rows === null ? '' : plural(rows, 'row');
    // Indent the statements between a transaction's first one and its COMMIT or ROLLBACK.
    const isInside = transaction !== null && all[index - 1]?.transaction === transaction && first.role !== 'end';
    const repeats = count === 1 ? '' : `${ascii ? 'x' : '×'}${count} `;
    const note = first.error === null ? fateNotes[first.fate] : `  (error ${first.error})`;
    const text = `${isInside ? '  ' : ''}${repeats}${sanitizeLine(first.text)}${note}`;
    return `${time}  ${first.member.padEnd(memberWidth)} ${duration.padStart(9)} ${rowCount.padStart(9)}  ${text}\n`;
  });
  return lines.join('');
}
