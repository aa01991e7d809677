/** Lists what one request has stored, from its statements. */

import type { TracedChange, TracedStatement } from './types.ts';
import { hideId } from './values.ts';

export type RequestTrace = {
  /** The unique value that the request carried, if any. */
  readonly id?: string;
  readonly statements: readonly TracedStatement[];
};

export type Write = TracedChange & {
  /** The same for all writes of one kind to one target, whatever their aliases and values. */
  readonly key: string;
  readonly statement: TracedStatement;
};

/** Lists every write that was sent, with the request's id replaced by the placeholder `{id}`. */
export function listWrites({ id, statements }: RequestTrace): Write[] {
  const hide = (value: string): string => hideId(value, id);
  return statements.flatMap((statement) =>
    statement.changes.map((change) => ({
      ...change,
      key: [statement.server, change.action, change.verb, change.target, ...change.columns.toSorted()].join(' '),
      selector: change.selector.map(hide),
      values: change.values.map(hide),
      statement,
    })),
  );
}

/** False only if the server's answer counts the affected rows, and that count is 0. */
const mayChangeData = ({ isCounted, rows }: TracedChange): boolean => !isCounted || rows !== 0;

export const isStored = (change: TracedChange): boolean => change.fate === 'committed' && mayChangeData(change);
/** Whether the server may have committed the change, but the relay did not see the answer. */
export const isInDoubt = (change: TracedChange): boolean => change.fate === 'unknown' && mayChangeData(change);

export const listStoredWrites = (trace: RequestTrace): Write[] => listWrites(trace).filter(isStored);
export const listAllValues = ({ selector, values }: Write): readonly string[] => [...selector, ...values];

/** Names the write's table, or its Redis key with the ids. */
export const nameObject = ({ statement, exactKey, target }: Write): string =>
  `${statement.server} ${exactKey ?? target}`;

export const areEqual = (a: readonly string[], b: readonly string[]): boolean =>
  a.length === b.length && a.every((value, index) => value === b[index]);
