/**
 * Where a standby differs from a read-only transaction on a primary. test/rehearsal/relay/true-demotion.integration.test.ts
 * compares each rule with a real standby.
 */
import { tokenizeSql } from '../../../base/redact/sql-tokens.ts';

export type Refusal = { readonly code: string; readonly message: string };

export const serializableRefusal = { code: '0A000', message: 'cannot use serializable mode in a hot standby' };
const readWriteRefusal = { code: '0A000', message: 'cannot set transaction read-write mode during recovery' };
const duringRecovery = (what: string): Refusal => ({
  code: '25006',
  message: `cannot execute ${what} during recovery`,
});

/** Reduces a statement to its words in lower case, with single spaces. A SET keeps its value too. */
export function outlineSql(sql: string): string {
  const tokens = tokenizeSql(sql);
  const isSet = tokens.find(({ kind }) => kind === 'word')?.text.toLowerCase() === 'set';
  const kinds = isSet ? ['word', 'string', 'number'] : ['word'];
  const words = tokens.filter(({ kind }) => kinds.includes(kind)).map(({ text }) => text.replaceAll("'", ''));
  return words.join(' ').toLowerCase();
}

const setsTransactionMode = /^(begin|start|set (local |session )?transaction(_isolation|_read_only)?) /;
/** A read-only transaction allows these commands, but a standby does not. */
const primaryCommand =
  /^(listen|notify|vacuum|analyze|cluster|reindex|prepare transaction|(commit|rollback) prepared)\b/;
const weakLockMode = / in (access share|row share|row exclusive) mode\b/;
const primaryFunctions: readonly (readonly [RegExp, Refusal])[] = [
  [/\bpg_notify\b/, duringRecovery('NOTIFY')],
  [/\b(txid_current|pg_current_xact_id)\b/, duringRecovery('pg_current_xact_id()')],
  [/\bpg_current_wal_(insert_|flush_)?lsn\b/, { code: '55000', message: 'recovery is in progress' }],
];

/** Returns the error that a standby gives for this outline, but a read-only transaction would not. */
export function findRefusal(outline: string): Refusal | null {
  if (setsTransactionMode.test(outline)) {
    // `off`, `false`, `no` and `0` are values of `SET transaction_read_only`, and mean the same as READ WRITE.
    const mode = / (serializable|read write|off|false|no|0)\b/.exec(outline)?.[1];
    if (mode === undefined) return null;
    return mode === 'serializable' ? serializableRefusal : readWriteRefusal;
  }

  const command = primaryCommand.exec(outline)?.[0];
  if (command !== undefined) return duringRecovery(command.toUpperCase());
  if (/^lock\b/.test(outline)) return weakLockMode.test(outline) ? null : duringRecovery('LOCK TABLE');
  // A call under a condition may never be made.
  if (!outline.startsWith('select ') || /\b(case|where|coalesce)\b/.test(outline)) return null;
  return primaryFunctions.find(([pattern]) => pattern.test(outline))?.[1] ?? null;
}

/** Whether the SQL asks if the server is a primary or a standby. */
export const asksForRole = (sql: string): boolean => /pg_is_in_recovery|'in_hot_standby'/i.test(sql);

/** Matches `pg_is_in_recovery()`. It captures a FROM before the call, and the first letter of an alias after it. */
const recoveryCall =
  /(\bfrom\s+)?\b(?:pg_catalog\.)?pg_is_in_recovery\s*\(\s*\)(?=(\s*(?!(?:where|limit|union|cross|join)\b)[a-z"])?)/gi;

/** Returns SQL that is true and has the same column name, as an expression or as a FROM item. */
function replaceRecoveryCall(_call: string, from?: string, alias?: string): string {
  if (from === undefined) return '(select true as pg_is_in_recovery)';
  return `${from}pg_catalog.bool(1)${alias === undefined ? ' as pg_is_in_recovery' : ''}`;
}

/**
 * Rewrites the checks with which pools test their connections, so that they find a standby: `pg_is_in_recovery()`
 * becomes true, and `in_hot_standby` becomes the setting that the demotion has turned on. Other quoted text stays
 * unchanged.
 */
export function claimRecovery(sql: string): string {
  const command = outlineSql(sql).split(' ', 1)[0];
  // PREPARE would keep the change after the demotion.
  if (!asksForRole(sql) || command === 'prepare') return sql;

  let result = '';
  let code = '';
  for (const { kind, text } of tokenizeSql(sql)) {
    // The string of a DO is code.
    if ((kind !== 'string' || command === 'do') && kind !== 'identifier') {
      code += text;
      continue;
    }
    const isSetting = text.toLowerCase() === "'in_hot_standby'";
    result += code.replace(recoveryCall, replaceRecoveryCall) + (isSetting ? "'transaction_read_only'" : text);
    code = '';
  }
  return result + code.replace(recoveryCall, replaceRecoveryCall);
}
