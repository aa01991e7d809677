/** Small applications, where each is cut, and what the judge must say. Their traces are in `fixtures/traces`. */
import { join } from 'node:path';
import { execa } from 'execa';
import { compareRequest } from '../../../source/rehearsal/rows/judge.ts';
import { learnProfile } from '../../../source/rehearsal/rows/profile.ts';
import type { ObservedRequest } from '../../../source/rehearsal/rows/types.ts';
import { doubtGuesses } from '../../../source/rehearsal/trace/guesses.ts';
import { postgresBin } from '../../helpers/postgres-server.ts';
import type { Clients, Program } from './tracer.ts';

export const recordingsPath = join(import.meta.dirname, '../../fixtures/traces/programs.jsonl');
export type Recording = { name: string; clean: ObservedRequest[]; cut: ObservedRequest; isAcknowledged: boolean };

/** Returns the result, and then each difference. */
export function judgeRecording({ clean, cut, isAcknowledged }: Recording, accepted: string[] = []): string {
  const { result, differences } = doubtGuesses(
    compareRequest(learnProfile(clean, accepted), cut, isAcknowledged),
    accepted,
  );
  const described = differences.map(({ kind, target, reason }) => [kind, target, reason].filter(Boolean).join(' '));
  return [result, ...described].join('; ');
}

export const withoutRows = ({ id = '', statements }: ObservedRequest): ObservedRequest => ({
  id,
  statements: statements.map((statement) => ({ ...statement, tables: [] })),
});

export const casesSchema = `create table tags as select 1 as id;
  create table carts (id int primary key, status text, prefs jsonb default '{}', items jsonb default '[]', total int,
    price float8 default 0, version int default 0, last_sale int, paid_until date default '2030-01-01', updated_at timestamptz);
  insert into carts values (7);
  insert into accounts values (3, 2000000000), (4, extract(epoch from now()));
  create table lines (key uuid, ref text, line int);
  create table objectcache (ref text);
  create table tasks (id serial primary key, ref text, state text, attempts int default 0, deleted_at timestamptz);
  create table stock as select 0 as sold;
  create table sales (id serial primary key, note text, ref text constraint one_sale unique);
  create function sell() returns trigger language plpgsql as 'begin update stock set sold = sold + 1; return new; end';
  create trigger sell after insert or update on sales for each row when (new.note is null) execute function sell()`;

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
const touch: Program = ({ sql }) => sql('UPDATE accounts SET seen_at = $1 WHERE id = 1', new Date());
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

const task = run("INSERT INTO tasks (ref, state) VALUES ($1, 'new')");
const setState = (state: string) => run(`UPDATE tasks SET state = '${state}', attempts = attempts + 1 WHERE ref = $1`);
const addLine =
  (line: number): Program =>
  ({ sql, id }) =>
    sql('INSERT INTO lines VALUES ($1, $2, $3)', crypto.randomUUID(), id, line);
/** Inserts five or six lines. */
const addLines =
  (wrap: (step: Program) => Program): Program =>
  async (clients) => {
    const count = 5 + (Number(clients.id.slice(-1)) % 2);
    for (let line = 1; line <= count; line++) await wrap(addLine(line))(clients);
  };

const saveWithLock =
  (column: string): Program =>
  async ({ sql, id }) => {
    const { rows } = await sql(`SELECT ${column} AS seen FROM carts`);
    await sql(
      `UPDATE carts SET status = $1, version = version + 1 WHERE (id = 7 AND ${column} = $2)`,
      id,
      rows[0].seen,
    );
  };

/** node-postgres sends a buffer as a binary parameter. */
const toDouble = (value: number): Buffer => Buffer.from(new Float64Array([value]).buffer).reverse();
const addToPrice =
  (amount: number): Program =>
  ({ sql }) =>
    sql('UPDATE carts SET price = price + $1', toDouble(amount));

async function raisePriceInMemory(clients: Clients) {
  let { price } = (await clients.sql('SELECT price FROM carts')).rows[0];
  await retried(({ sql }) => {
    price += 10;
    return sql('UPDATE carts SET price = $1', toDouble(price));
  })(clients);
}

async function appendItem({ sql }: Clients) {
  const { rows } = await sql('SELECT items FROM carts');
  await sql('UPDATE carts SET items = $1', JSON.stringify([...rows[0].items, 'pen']));
}

/** As Celery does, it stores an expiring result under the task's own id. */
const runTask =
  (wrap: (step: Program) => Program): Program =>
  async (clients) => {
    const { redis, id } = clients;
    await wrap(() => redis().lpush('celery', id))(clients);
    const key = `celery-task-meta-${crypto.randomUUID()}`;
    while (await redis().rpop('celery')) await redis().setex(key, 86_400, id);
  };

const limitRate: Program = ({ redis }) =>
  redis()
    .set('hits', 0, 'EX', 65, 'NX')
    .then(() => redis().incrby('hits', 1));
const limitScript = "if redis.call('incr', KEYS[1]) == 1 then redis.call('expire', KEYS[1], 60) end";
const upsertSale = (columns: string, values: string) =>
  run(
    `INSERT INTO sales (${columns}) VALUES (${values}) ON CONFLICT ON CONSTRAINT one_sale DO UPDATE SET note = excluded.note`,
  );

/** The cut is at the last statement that begins with the text or, with `#2`, at the second. */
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
    'a balance of two billion is debited twice',
    inOrder(order, retried(rewrite(3, -500))),
    'after UPDATE',
    'repeated; repeated accounts',
  ],
  [
    'a balance that equals the Unix time is credited twice',
    inOrder(order, retried(rewrite(4, 1))),
    'after UPDATE',
    'repeated; repeated accounts',
  ],
  [
    'a balance of two billion is restored',
    inOrder(rewrite(3, -500), undoneBy(order, rewrite(3, 500))),
    'before INSERT',
    'nothing; missing orders; missing accounts',
  ],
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
  ['a debit is refunded', inOrder(debit, undoneBy(credit, move(1, 10))), 'before UPDATE', 'nothing; missing accounts'],
  [
    'a debit is refunded although the credit is stored',
    inOrder(debit, undoneBy(credit, move(1, 10))),
    'after UPDATE',
    'partial; missing accounts',
  ],
  [
    'an old value is restored',
    inOrder(rewrite(1, -10), undoneBy(order, rewrite(1, 10))),
    'before INSERT',
    'nothing; missing orders; missing accounts',
  ],
  [
    'a new row is deleted again',
    inOrder(order, undoneBy(debit, run('DELETE FROM orders WHERE id = $1'))),
    'before UPDATE',
    'nothing; missing orders; missing accounts',
  ],
  ['only "last seen" is stored', inOrder(touch, order), 'before INSERT', 'nothing; missing orders'],
  ['"last seen" is dropped', inOrder(ignored(touch), order), 'before UPDATE', 'unknown; missing accounts bookkeeping'],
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
  ['a function runs twice', retried(run('SELECT transfer(10)')), 'after SELECT', 'repeated; repeated accounts'],
  ['a function is dropped', ignored(run('SELECT transfer(10)')), 'before SELECT', 'dropped; missing accounts'],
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
    'dropped; missing accounts',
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
    'repeated; repeated cart',
  ],
  [
    'an id is skipped',
    inOrder(
      retried(({ redis }) => redis().incr('order:next_id')),
      order,
    ),
    'after INCR',
    'unknown; repeated order:next_id bookkeeping',
  ],
  [
    'a row is replaced twice',
    retried(inTransaction(run('DELETE FROM tags'), run('INSERT INTO tags VALUES (1)'))),
    'after COMMIT',
    'all; repeated tags same-result; repeated tags same-result',
  ],
  [
    'a cache entry is dropped',
    inOrder(
      order,
      ignored(({ redis, id }) => redis().set('order:7', id, 'EX', 60)),
    ),
    'before SET',
    'unknown; missing order:? cache',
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
    'repeated; repeated total',
  ],
  [
    'a trigger counts an upsert twice',
    retried(run('INSERT INTO sales (ref) VALUES ($1) ON CONFLICT (ref) DO UPDATE SET ref = excluded.ref')),
    'after INSERT',
    'repeated; repeated stock',
  ],
  [
    'a constant status is lost beside its time',
    inOrder(order, run("UPDATE carts SET status = 'paid', updated_at = now() WHERE id = 7")),
    'before UPDATE',
    'partial; missing carts',
  ],
  [
    'a loop of varying length ends early',
    ignored(addLines((step) => step)),
    'before INSERT#2',
    'dropped; missing lines',
  ],
  ['a loop of varying length skips a line', addLines(ignored), 'before INSERT#2', 'dropped; missing lines'],
  [
    'a loop of varying length repeats a line with a new UUID',
    addLines(retried),
    'after INSERT#2',
    'repeated; repeated lines',
  ],
  ['a loop of varying length sends a lost line again', addLines(retried), 'before INSERT#2', 'all'],
  ['a stored order is refunded', undoneBy(order, credit), 'after INSERT', 'unknown; unexpected accounts'],
  [
    'an acknowledged row is marked as deleted',
    ignored(undoneBy(task, run('UPDATE tasks SET deleted_at = now() WHERE ref = $1'))),
    'after INSERT',
    'unknown; changed tasks',
  ],
  [
    'an expiring token is dropped',
    inOrder(
      order,
      ignored(({ redis, id }) => redis().set(`reset:${id}`, 'a', 'EX', 86_400)),
    ),
    'before SET',
    'dropped; missing reset:?',
  ],
  [
    'a document is merged twice',
    retried(run(`UPDATE carts SET prefs = prefs || '{"a":1}'`)),
    'after UPDATE',
    'all; repeated carts same-result',
  ],
  [
    'a sum is computed twice',
    inOrder(addLine(2), retried(run('UPDATE carts SET total = (SELECT sum(l.line * 3) FROM lines l)'))),
    'after UPDATE',
    'all; repeated carts same-result',
  ],
  [
    'a debit in WITH is repeated',
    retried(
      run(
        'WITH cur AS (SELECT balance - 10 AS next FROM accounts WHERE id = 1) UPDATE accounts SET balance = cur.next FROM cur WHERE id = 1',
      ),
    ),
    'after WITH',
    'repeated; repeated accounts',
  ],
  [
    'a named constraint stops a retry',
    retried(upsertSale('note, ref', 'gen_random_uuid(), $1')),
    'after INSERT',
    'all; repeated sales same-result',
  ],
  [
    'a named constraint misses a retry',
    retried(upsertSale('note, ref', '$1, gen_random_uuid()')),
    'after INSERT',
    'repeated; repeated sales',
  ],
  [
    'a rate limit counts a failed request',
    inOrder(limitRate, order),
    'before INSERT',
    'unknown; missing orders; unexpected hits cache',
  ],
  [
    "a script's rate limit counts a failed request",
    inOrder(({ redis }) => redis().eval(limitScript, 1, 'calls'), order),
    'before INSERT',
    'unknown; missing orders; unexpected calls cache',
  ],
  [
    'a cache with a long prefix is skipped',
    inOrder(
      order,
      ignored(({ redis, id }) => redis().set('laravel-database-laravel-cache-top', id)),
    ),
    'before SET',
    'unknown; missing laravel-database-laravel-cache-top cache',
  ],
  [
    'a cache with a capital is skipped',
    inOrder(
      order,
      ignored(({ redis, id }) => redis().set('productCache::1', id)),
    ),
    'before SET',
    'unknown; missing productCache::? cache',
  ],
  [
    'only a cache table is written',
    inOrder(run('INSERT INTO objectcache VALUES ($1)'), order),
    'before INSERT',
    'unknown; missing orders; unexpected objectcache cache',
  ],
  [
    'a row is saved twice under its version',
    retried(saveWithLock('version')),
    'after UPDATE',
    'all; repeated carts same-result',
  ],
  [
    'a row is saved twice under its xmin',
    retried(saveWithLock('xmin')),
    'after UPDATE',
    'all; repeated carts same-result',
  ],
  [
    'a binary amount is refunded',
    inOrder(addToPrice(-10), undoneBy(order, addToPrice(10))),
    'before INSERT',
    'nothing; missing orders; missing carts',
  ],
  ['a binary amount is raised twice without a read', raisePriceInMemory, 'after UPDATE', 'repeated; repeated carts'],
  [
    'a task runs twice, and has one result',
    runTask(retried),
    'after LPUSH',
    'repeated; repeated celery; repeated celery; repeated celery-task-meta-? same-result',
  ],
  [
    'a task is lost',
    ignored(runTask(ignored)),
    'after RPOP#1',
    'dropped; missing celery-task-meta-?; unobserved celery',
  ],
  [
    'a month is added twice',
    retried(run("UPDATE carts SET paid_until = paid_until + interval '1 month'")),
    'after UPDATE',
    'repeated; repeated carts',
  ],
  ['a list is read and extended twice', retried(appendItem), 'after UPDATE', 'repeated; repeated carts'],
  [
    'a row is lost where another was removed',
    inOrder(inTransaction(addLine(1), order, run('DELETE FROM lines WHERE ref = $1')), addLine(2)),
    'before INSERT',
    'partial; missing lines',
  ],
  [
    "a job's progress is lost, and it ends",
    inOrder(task, ignored(setState('running')), setState('done')),
    'before UPDATE#1',
    'all',
  ],
  [
    'a job stays running',
    inOrder(task, setState('running'), ignored(setState('done'))),
    'before UPDATE',
    'dropped; missing tasks',
  ],
  [
    'an event outlives its failed request',
    inOrder(addLine(1), inTransaction(order)),
    'before COMMIT',
    'partial; missing orders',
  ],
  [
    'a reference skips the number of a rolled-back row',
    retried(inTransaction(task, run('UPDATE carts SET last_sale = lastval()'))),
    'before COMMIT',
    'all',
  ],
];
