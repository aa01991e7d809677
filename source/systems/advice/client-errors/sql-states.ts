/** PostgreSQL's error codes (its manual, appendix A). Unlike a message, a code is the same in every language. */
import type { ErrorKind } from '../../../model/errors.ts';

/** Each value lists five-character codes, and two-character classes that cover all codes with that prefix. */
const statesByKind: Readonly<Partial<Record<ErrorKind, string>>> = {
  login: '28',
  database: '3D',
  privilege: '42501',
  'missing-object': '3F 42P01 42703 42704 42883',
  'read-only': '25006',
  pooler: '26 42P05',
  unavailable: '57P03',
  connections: '53300',
  memory: '53200',
  disk: '53100',
  'server-fault': '53 58 F0 XX',
  disconnected: '08 25P03 25P04 57P01 57P02 57P05',
  constraint: '23 44',
  conflict: '40 55P03',
  timeout: '57014',
  statement: '0A 21 22 25 42 54',
};

const kindsByState = new Map(
  Object.entries(statesByKind).flatMap(([kind, states]) =>
    states.split(' ').map((state) => [state, kind as ErrorKind]),
  ),
);

export const classifySqlState = (sqlState = ''): ErrorKind | undefined =>
  kindsByState.get(sqlState) ?? kindsByState.get(sqlState.slice(0, 2));

/** Whether the code means "already exists". That is an answer to a client that tests for a row or an object. */
export const isAnswerState = (sqlState = ''): boolean => /^(?:23505|23P01|42P0[467]|427(?:01|10|23))$/.test(sqlState);

/** Whether the statement is rejected whatever its values. 42501 is excluded: a row-level policy depends on the values. */
export const isInvalidStatementState = (sqlState = ''): boolean => /^(?:0A|42(?!501))/.test(sqlState);

/** Finds the code as pgx, PDO, JDBC and Npgsql print it, as in `(SQLSTATE 23505)` or `SQLSTATE[23505]`. */
export const findSqlState = (text: string): string | undefined =>
  /(?:SQL ?STATE[ :=[]{1,3}|PostgresException \(\w{10}\): )([\dFPX][\dA-Z]{4})\b/i.exec(text)?.[1];
