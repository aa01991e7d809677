/** Builds traced statements from SQL, with the relay's own parser. */
import type { LiveStatement } from '../../../source/rehearsal/attach/types.ts';
import { createSqlDescriber } from '../../../source/systems/postgres/relay/effect.ts';
import { now } from '../../helpers/snapshots.ts';

const describeSql = createSqlDescriber(new Set());
let lastNumber = 0;

export type Step = string | readonly [sql: string, outcome: Partial<LiveStatement>];

/** Returns one transaction that begins at `atMs`. All its statements share the fate of the last. */
export function transaction(atMs: number, ...steps: readonly Step[]): LiveStatement[] {
  const pairs = steps.map((step): Exclude<Step, string> => (typeof step === 'string' ? [step, {}] : step));
  const fate = pairs.at(-1)?.[1].fate ?? 'committed';
  const id = lastNumber + 1;
  return pairs.map(([sql, outcome], index) => {
    const { commands, ...effect } = describeSql(sql, Buffer.from('Q'));
    const rows = effect.role === 'read' || effect.role === 'write' ? 1 : null;
    lastNumber += 1;
    return {
      ...effect,
      number: lastNumber,
      connection: 1,
      transaction: id,
      server: 0,
      system: 'postgres',
      member: 'patroni2',
      user: 'clerk',
      database: 'shop',
      sentAt: now + atMs + index,
      sql,
      changes: commands.flat().map((change) => ({ ...change, rows, fate })),
      durationMs: 0.4,
      rows,
      error: null,
      fate,
      cut: null,
      ...outcome,
    };
  });
}

export const answerLost = (sql: string): Step => [sql, { cut: 'answer-lost' }];
export const cutBefore = (sql: string): Step => [sql, { cut: 'cut-before', fate: 'rolled-back' }];
