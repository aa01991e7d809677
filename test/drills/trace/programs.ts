/** Small applications, where each is cut, and what the judge must say. Their traces are in `fixtures/traces`. */
import { join } from 'node:path';
import { execa } from 'execa';
import { compareWrites } from '../../../source/drills/trace/compare.ts';
import { learnWrites } from '../../../source/drills/trace/expected.ts';
import type { RequestTrace } from '../../../source/drills/trace/stored.ts';
import { postgresBin } from '../../helpers/postgres-server.ts';
import type { Clients, Program } from './tracer.ts';

export const recordingsPath = join(import.meta.dirname, '../../fixtures/traces/programs.jsonl');
export type Recording = { name: string; clean: RequestTrace[]; cut: RequestTrace; isAcknowledged: boolean };

/** Returns the result, and then each difference. */
export function judgeRecording({ clean, cut, isAcknowledged }: Recording, accepted: string[] = []): string {
  const { result, differences } = compareWrites(learnWrites(clean, accepted), cut, isAcknowledged);
  const described = differences.map(({ kind, target, reason }) => [kind, target, reason].filter(Boolean).join(' '));
  return [result, ...described].join('; ');
}

const ignore = () => {};
const inOrder =
  (...steps: Program[]): Program =>
  async (clients) => {
    for (const step of steps) await step(clients);
  };
const retried =
  (step: Program): Program =>
  (clients) =>
    step(clients).catch(() => step(clients));
const ignored =
  (step: Program): Program =>
  (clients) =>
    step(clients).catch(ignore);
const undoneBy =
  (step: Program, undo: Program): Program =>
  (clients) =>
    step(clients).catch((error) => undo(clients).then(() => Promise.reject(error)));
/** `$1` is the id. */
const run =
  (text: string): Program =>
  ({ sql, id }) =>
    text.includes('$1') ? sql(text, id) : sql(text);
const inTransaction = (...steps: Program[]) => inOrder(run('BEGIN'), ...steps, run('COMMIT'));

const move =
  (account: number, amount: number): Program =>
  ({ sql }) =>
    sql('UPDATE accounts SET balance = balance + $1 WHERE id = $2', amount, account);
const rewrite =
  (account: number, amount: number): Program =>
  async ({ sql }) => {
    const { rows } = await sql('SELECT balance FROM accounts WHERE id = $1', account);
    await sql('UPDATE accounts SET balance = $1, seen_at = now() WHERE id = $2', rows[0].balance + amount, account);
  };
const debit = move(1, -10);
const credit = move(2, 10);
const order = run('INSERT INTO orders (id) VALUES ($1)');
const job = run('INSERT INTO jobs VALUES (0, $1)');
const touch: Program = ({ sql }) => sql('UPDATE accounts SET token = $1, seen_at = $2 WHERE id = 1', 'a', new Date());
const renewToken: Program = ({ sql }) => sql('UPDATE accounts SET token = $1 WHERE id = 2', crypto.randomUUID());
const copy: Program = ({ url, id }) =>
  execa(join(postgresBin, 'psql'), [url, '-Xc', 'COPY orders (id) FROM STDIN'], { input: `${id}\n` });
/** With `rows`, node-postgres sends Flush, and Sync only after the answer. */
const orderWithFlush: Program = ({ sql, id }) =>
  sql({ text: 'INSERT INTO orders (id) VALUES ($1) RETURNING 1', rows: 10 } as never, id);

async function extendDate({ sql }: Clients) {
  const { rows } = await sql("SELECT coalesce(seen_at, now()) + '30 days' AS until FROM accounts WHERE id = 2");
  await sql('UPDATE accounts SET seen_at = $1 WHERE id = 2', rows[0].until);
}

async function pipeline({ redis }: Clients) {
  await redis().ping();
  const answers = await redis().pipeline().incr('first').incr('second').exec();
  if (answers?.some(([error]) => error)) throw new Error('the pipeline failed');
}

/** The cut is at the last statement that begins with the text. */
type Case = readonly [name: string, program: Program, cut: `${'before' | 'after'} ${string}`, expected: string];

export const cases: readonly Case[] = [
  ['a transfer stops half-way', inOrder(debit, credit), 'before UPDATE', 'partial; missing accounts'],
  ['a transfer fails after both writes', inOrder(debit, credit), 'after UPDATE', 'all'],
  ['a failed credit is ignored', inOrder(debit, ignored(credit)), 'before UPDATE', 'dropped; missing accounts'],
  ['a debit is repeated', retried(debit), 'after UPDATE', 'repeated; repeated accounts'],
  ['a transfer starts again', retried(inOrder(debit, credit)), 'before UPDATE', 'repeated; repeated accounts'],
  ['a rolled-back transfer is retried', retried(inTransaction(debit, credit)), 'after UPDATE', 'all'],
  ['a transaction is not committed', inTransaction(order), 'before COMMIT', 'nothing; missing orders'],
  ['a value is read and written back twice', retried(rewrite(1, -10)), 'after UPDATE', 'repeated; repeated accounts'],
  [
    'a new token replaces the first',
    retried(inOrder(run('SELECT 1'), renewToken)),
    'after UPDATE',
    'all; repeated accounts same-result',
  ],
  [
    'an upsert is repeated',
    retried(run('INSERT INTO orders VALUES ($1, $1) ON CONFLICT (key) DO UPDATE SET id = excluded.id')),
    'after INSERT',
    'all; repeated orders same-result',
  ],
  [
    'a unique key stops the retry',
    retried(run('INSERT INTO orders VALUES ($1, $1) ON CONFLICT DO NOTHING')),
    'after INSERT',
    'all',
  ],
  [
    'a debit is refunded',
    inOrder(debit, undoneBy(credit, move(1, 10))),
    'before UPDATE',
    'nothing; missing accounts; missing accounts; taken-back accounts',
  ],
  [
    'a debit is refunded although the credit is stored',
    inOrder(debit, undoneBy(credit, move(1, 10))),
    'after UPDATE',
    'partial; missing accounts; taken-back accounts',
  ],
  [
    'an old value is restored',
    inOrder(rewrite(1, -10), undoneBy(order, rewrite(1, 10))),
    'before INSERT',
    'nothing; missing accounts; missing orders; taken-back accounts',
  ],
  [
    'a new row is deleted again',
    inOrder(order, undoneBy(debit, run('DELETE FROM orders WHERE id = $1'))),
    'before UPDATE',
    'nothing; missing orders; missing accounts; taken-back orders',
  ],
  ['only "last seen" is stored', inOrder(touch, order), 'before INSERT', 'nothing; missing orders'],
  ['"last seen" is dropped', inOrder(ignored(touch), order), 'before UPDATE', 'all; missing accounts bookkeeping'],
  ['the only write is constant', ignored(touch), 'before UPDATE', 'dropped; missing accounts'],
  [
    'a savepoint undoes a write',
    retried(inTransaction(order, run('SAVEPOINT a'), debit, run('ROLLBACK TO a'))),
    'after COMMIT',
    'repeated; repeated orders',
  ],
  [
    'the COMMIT of a failed transaction',
    inOrder(inTransaction(debit, ignored(run('SELECT 1 / 0'))), order),
    'before INSERT',
    'nothing; missing orders',
  ],
  [
    'one query has several commands',
    retried(run('BEGIN; INSERT INTO jobs VALUES (0); ROLLBACK; INSERT INTO orders DEFAULT VALUES')),
    'after BEGIN',
    'repeated; repeated orders',
  ],
  ['the commit follows a Flush', retried(orderWithFlush), 'after INSERT', 'repeated; repeated orders'],
  ['a COPY is repeated', retried(copy), 'after COPY', 'repeated; repeated orders'],
  ['a function runs twice', retried(run('SELECT transfer(10)')), 'after SELECT', 'unknown; repeated transfer opaque'],
  ['a function is dropped', ignored(run('SELECT transfer(10)')), 'before SELECT', 'unknown; missing transfer opaque'],
  [
    'built-in functions run twice',
    retried(inOrder(run('SELECT coalesce(random(), 0), now()'), order)),
    'before INSERT',
    'all',
  ],
  [
    'a failed read leads to another value',
    async (clients) =>
      move(
        1,
        await clients.sql('SELECT 1').then(
          () => 5,
          () => 0,
        ),
      )(clients),
    'before SELECT',
    'unknown; changed accounts',
  ],
  [
    'a job is queued twice, and done once',
    inOrder(retried(job), order, run('DELETE FROM jobs WHERE id = $1')),
    'after INSERT INTO jobs',
    'all; repeated jobs transient',
  ],
  [
    'a job that stores nothing is dropped',
    inOrder(order, ignored(job), run('DELETE FROM jobs WHERE id = $1')),
    'before INSERT INTO jobs',
    'dropped; missing jobs; missing jobs',
  ],
  [
    'a job is left over',
    inOrder(job, order, ignored(run('DELETE FROM jobs WHERE id = $1'))),
    'before DELETE',
    'unknown; left jobs',
  ],
  ['a date is extended twice', retried(extendDate), 'after UPDATE', 'repeated; repeated accounts'],
  [
    'a cart that expires is filled twice',
    inOrder(
      order,
      retried(({ redis }) => redis().multi().hincrby('cart', 'a', 1).expire('cart', 86_400).exec()),
    ),
    'after EXEC',
    'repeated; repeated cart; repeated cart same-result',
  ],
  [
    'an id is skipped',
    inOrder(
      retried(({ redis }) => redis().incr('order:next_id')),
      order,
    ),
    'after INCR',
    'all; repeated order:next_id bookkeeping',
  ],
  [
    'a row is replaced twice',
    retried(inTransaction(run('DELETE FROM tags'), run('INSERT INTO tags VALUES (1)'))),
    'after COMMIT',
    'all; taken-back tags',
  ],
  [
    'a cache entry is dropped',
    inOrder(
      order,
      ignored(({ redis, id }) => redis().set(`order:${id}`, 1, 'EX', 60)),
    ),
    'before SET',
    'all; missing order:? cache',
  ],
  [
    'a row lacks its message',
    inOrder(order, ({ redis, id }) => redis().lpush('mail', id)),
    'before LPUSH',
    'partial; missing mail',
  ],
  [
    'MULTI is repeated',
    retried(({ redis }) => redis().multi().incr('total').set('flag', 1).exec()),
    'after EXEC',
    'repeated; repeated total; repeated flag same-result',
  ],
  [
    'MULTI is not executed',
    ({ redis }) => redis().multi().incr('total').exec(),
    'before EXEC',
    'nothing; missing total',
  ],
  ['the rest of a pipeline still runs', pipeline, 'after INCR first', 'all'],
  [
    'a script runs twice',
    retried(({ redis }) => redis().eval("redis.call('incr', KEYS[1])", 1, 'total')),
    'after EVALSHA',
    'unknown; repeated total opaque',
  ],
];
