/**
 * Makes a relayed connection answer as a standby does. A *guard* before each statement turns transaction_read_only on, so
 * the server itself decides what is a write. The setting ends with the transaction, so a pooler cannot pass it to another
 * client. Before a statement that only a standby refuses, the guard fails instead. The server then aborts the
 * transaction and skips the rest of a pipeline by itself, and the relay only rewords the error.
 *
 * A `head` is a message's first bytes, which are the whole message unless it is long. The unnamed statement is called ''.
 */
import { tokenizeSql } from '../../../base/redact/sql-tokens.ts';
import {
  asksForRole,
  claimRecovery,
  findRefusal,
  outlineSql,
  type Refusal,
  serializableRefusal,
} from './standby-sql.ts';
import { type AnswerType, editBody, encodeMessage, findStringEnd, headerBytes } from './wire.ts';

export const guardName = 'paws_top_demotion';

/** The guard fails by casting this text to int. The error quotes it in any language, so `quotedRefusal` finds it again. */
const toRefusalLiteral = ({ code, message }: Refusal): string => `'${guardName} ${code} <${message}>'`;
const quotedRefusal = new RegExp(`${guardName} (\\w{5}) <([^>]{1,99})>`);

/**
 * Makes the transaction read-only, and returns no row. It calls set_config, because SET LOCAL logs a warning outside a
 * transaction block. It fails at the serializable level, which a standby refuses, and which may be a session's default.
 */
const readOnlyGuard = [
  `select 1 as ${guardName} where pg_catalog.set_config('transaction_read_only', 'on', true) is null`,
  "or (case pg_catalog.current_setting('transaction_isolation')",
  `when 'serializable' then ${toRefusalLiteral(serializableRefusal)} end)::int = 0`,
].join(' ');

/** These commands write nothing. They get no guard, because a query before SET TRANSACTION would make that fail. */
const unguardedCommand =
  /^(begin|start|commit|end|rollback|abort|savepoint|release|set|reset|discard|deallocate|show|lock|unlisten)\b/;

/** Returns the SQL to run before this statement, or null if it needs no guard. */
function chooseGuard(sql: string): string | null {
  const outline = outlineSql(sql);
  const refusal = findRefusal(outline);
  if (refusal !== null) return `select ${toRefusalLiteral(refusal)}::int`;
  return outline === '' || unguardedCommand.test(outline) ? null : readOnlyGuard;
}

/**
 * Encodes a guard for the extended protocol: Close, Parse, Bind, Execute, and Close of its portal and statement. The
 * guard has a name, so that the client's unnamed statement stays intact. The first Close is for a guard that an error
 * has left behind.
 */
const encodeGuard = (sql: string): Buffer[] => [
  encodeMessage('C', `S${guardName}\0`),
  encodeMessage('P', `${guardName}\0${sql}\0\0\0`),
  encodeMessage('B', `${guardName}\0${guardName}\0\0\0\0\0\0\0`),
  encodeMessage('E', `${guardName}\0\0\0\0\0`),
  encodeMessage('C', `P${guardName}\0`),
  encodeMessage('C', `S${guardName}\0`),
];

/** Puts the guards into a Query message of the simple protocol. */
export const demoteQuery = (head: Buffer): Buffer => editBody(head, guardEachStatement);

function guardEachStatement(sql: string): string {
  const statements = [''];
  for (const { text } of tokenizeSql(sql)) {
    statements[statements.length - 1] += text;
    if (text === ';') statements.push('');
  }
  const guarded = statements.map((text) => {
    const guard = chooseGuard(text);
    return guard === null ? text : `${guard};${claimRecovery(text)}`;
  });
  return guarded.join('');
}

const maxKeptParses = 32;
const roleSettings = ['transaction_read_only', 'in_hot_standby'];
/** A DataRow with the single value `on`. */
const rowWithOn = encodeMessage('D', '\0\x01\0\0\0\x02on');

/** Copies the Parse of a statement that asks for the server's role. The copy is unnamed, and claims to run on a standby. */
const copyRoleCheck = (parse: Buffer): Buffer =>
  editBody(parse, (body) => body.replace(/^[^\0]*\0([^\0]*)/, (_, sql: string) => `\0${claimRecovery(sql)}`));

/** The demotion of one connection: it edits the extended protocol's requests, and the server's answers. */
export class PostgresDemotion {
  isActive = false;
  /** The Parse messages of the unnamed statement, and of those that ask for the server's role. */
  readonly #parses = new Map<string, Buffer>();
  readonly #onWriteRefused: () => void;
  /** A copy from `copyRoleCheck` has overwritten the client's unnamed statement, which must be parsed again before use. */
  #isUnnamedReplaced = false;
  /** The first column of the current result is one of the `roleSettings`. */
  #hasSettingColumn = false;

  constructor(onWriteRefused: () => void) {
    this.#onWriteRefused = onWriteRefused;
  }

  /** Call it for every Parse, because a statement may be prepared long before a demotion. */
  recordParse(name: string, sql: string, head: Buffer): void {
    this.#parses.delete(name);
    if (name === '') this.#isUnnamedReplaced = false;
    const isWhole = head.length === 1 + head.readUInt32BE(1); // the length excludes the type byte before it
    if (isWhole && (name === '' || asksForRole(sql))) this.#parses.set(name, head);
    if (this.#parses.size <= maxKeptParses) return;

    const oldestNamed = [...this.#parses.keys()].find((key) => key !== '');
    this.#parses.delete(oldestNamed ?? '');
  }

  /** Returns the Bind to send, and the messages to send before it. The caller must hide the one answer to each of those. */
  changeBind(name: string, sql: string, head: Buffer): { before: Buffer[]; bind: Buffer } {
    const guard = this.isActive ? chooseGuard(sql) : null;
    const before = guard === null ? [] : encodeGuard(guard);
    const parse = this.#parses.get(name);
    if (parse === undefined) return { before, bind: head };

    // The client's prepared statement must stay unchanged for the time after the demotion, so a copy runs in its place.
    if (this.isActive && asksForRole(sql)) {
      this.#isUnnamedReplaced = true;
      const bindToUnnamed = editBody(head, (body) => body.replace(/\0[^\0]*/, '\0'));
      return { before: [...before, copyRoleCheck(parse)], bind: bindToUnnamed };
    }
    if (name === '' && this.#isUnnamedReplaced) before.push(parse);
    return { before, bind: head };
  }

  /**
   * Rewords a guard's error, and turns `off` into `on` where a client reads a role setting. `sql` is the statement
   * being answered.
   */
  changeAnswer(type: AnswerType, head: Buffer, sql: string): Buffer {
    if (type === 'ErrorResponse') return this.#changeError(head);
    if (type === 'CommandComplete' || type === 'ReadyForQuery') this.#hasSettingColumn = false;
    if (!this.isActive) return head;

    if (type === 'RowDescription') {
      const start = headerBytes + 2; // after the number of columns
      this.#hasSettingColumn = roleSettings.includes(head.toString('latin1', start, findStringEnd(head, start)));
    }
    const rowWithOffBytes = rowWithOn.length + 1; // `off` is one letter longer
    const isRowWithOff = type === 'DataRow' && head.length === rowWithOffBytes && head.includes('off');
    if (!isRowWithOff) return head;
    // A prepared statement's rows may come without a description.
    const isRoleSetting = this.#hasSettingColumn || roleSettings.some((name) => outlineSql(sql) === `show ${name}`);
    return isRoleSetting ? rowWithOn : head;
  }

  #changeError(head: Buffer): Buffer {
    const text = head.toString('latin1');
    const [, code, message] = quotedRefusal.exec(text) ?? [];
    // The field C is the SQLSTATE, and 25006 is read_only_sql_transaction. M is the message, and S and V the severity.
    const isReadOnlyError = text.includes('\0C25006\0');
    if (code !== undefined || isReadOnlyError) this.#onWriteRefused();
    return code === undefined ? head : editBody(head, () => `SERROR\0VERROR\0C${code}\0M${message}\0\0`);
  }
}
