/** Generated programs. Each write has a slot of its own, so the tables show how often it took effect. */
import * as fc from 'fast-check';
import type { Clients, Program } from './tracer.ts';

export const slotsSchema = `create table entries (slot int, id text, unique (slot, id));
  create table cells (slot int primary key, n bigint default 0, ref text default '', doc jsonb default '{}', updated_at timestamptz);
  insert into cells select generate_series(0, 5);
  create function bump(int) returns void language sql as 'update cells set n = n + 1 where slot = $1';
  create table signals (slot int, id text, primary key (slot, id));
  create function on_signal() returns trigger language plpgsql as 'begin perform bump(new.slot); return new; end';
  create trigger on_signal after insert or update on signals for each row execute function on_signal();
  create table batches (slot int, id text, line int)`;

/** `$1` is the request's id. */
export const totalsSql = `select n + (ref = $1)::int + (doc @> jsonb_build_object('ref', $1))::int
  + (select count(*)::int from entries where slot = cells.slot)
  + (select count(*)::int from batches where slot = cells.slot and line = 1) as total from cells order by slot`;

type Writer = (clients: Clients, slot: number) => Promise<unknown>;

const counters = {
  add: ({ sql }, slot) => sql('UPDATE cells SET n = n + 1, updated_at = now() WHERE slot = $1', slot),
  call: ({ sql }, slot) => sql('SELECT bump($1)', slot),
  cte: ({ sql }, slot) =>
    sql(
      'WITH c AS (SELECT n + 1 AS next FROM cells WHERE slot = $1) UPDATE cells SET n = c.next FROM c WHERE slot = $1',
      slot,
    ),
  async rewrite({ sql }, slot) {
    const { rows } = await sql('SELECT n FROM cells WHERE slot = $1', slot);
    await sql('UPDATE cells SET n = $1 WHERE slot = $2', Number(rows[0].n) + 1, slot);
  },
} satisfies Record<string, Writer>;

const writers = {
  ...counters,
  insert: ({ sql }, slot) => sql(`INSERT INTO entries VALUES (${slot})`),
  insertOnce: ({ sql, id }, slot) => sql('INSERT INTO entries VALUES ($1, $2) ON CONFLICT DO NOTHING', slot, id),
  set: ({ sql, id }, slot) => sql('UPDATE cells SET ref = $1, updated_at = $2 WHERE slot = $3', id, new Date(), slot),
  merge: ({ sql, id }, slot) => sql('UPDATE cells SET doc = doc || $1 WHERE slot = $2', { ref: id }, slot),
  trigger: ({ sql, id }, slot) =>
    sql(
      'INSERT INTO signals (slot, id) VALUES ($1, $2) ON CONFLICT (slot, id) DO UPDATE SET id = excluded.id',
      slot,
      id,
    ),
  varying: ({ sql, id }, slot) =>
    sql('INSERT INTO batches SELECT $1, $2, generate_series(1, $3)', slot, id, 1 + (Number(id.slice(-6)) % 3)),
} satisfies Record<string, Writer>;

const anyStep = fc.record({
  writes: fc.array(fc.constantFrom(...(Object.keys(writers) as (keyof typeof writers)[])), {
    minLength: 1,
    maxLength: 2,
  }),
  scope: fc.constantFrom('autocommit', 'transaction', 'savepoint'),
  onError: fc.constantFrom('fail', 'ignore', 'retry', 'compensate'),
});
type Step = typeof anyStep extends fc.Arbitrary<infer Value> ? Value : never;
export const anySteps = fc.array(anyStep, { minLength: 1, maxLength: 3 });

/** The counters begin at any magnitude that a double can count in, or at what looks like a Unix time. */
export const anyStart = fc.oneof(
  fc.nat(15).map((digits) => 2 * 10 ** digits),
  fc.constantFrom(1_700_000_000, 1_900_000_000_000),
);

export const listSlots = (steps: readonly Step[]) =>
  steps.flatMap(({ writes }, index) => writes.map((name, offset) => ({ name, slot: 2 * index + offset })));

async function runStep(clients: Clients, { writes, scope }: Step, firstSlot: number): Promise<void> {
  if (scope !== 'autocommit') await clients.sql('BEGIN');
  for (const [index, name] of writes.entries()) await writers[name](clients, firstSlot + index);
  if (scope === 'savepoint') {
    await clients.sql('SAVEPOINT s');
    await writers.add(clients, firstSlot);
    await clients.sql('ROLLBACK TO SAVEPOINT s');
  }
  if (scope !== 'autocommit') await clients.sql('COMMIT');
}

/** Takes back the counters of the steps that have succeeded. */
async function compensate({ sql }: Clients, steps: readonly Step[]): Promise<void> {
  for (const { name, slot } of listSlots(steps)) {
    if (name in counters) await sql('UPDATE cells SET n = n - 1 WHERE slot = $1', slot);
  }
}

export const toProgram =
  (steps: readonly Step[]): Program =>
  async (clients) => {
    for (const [index, step] of steps.entries()) {
      await runStep(clients, step, 2 * index).catch(async (error) => {
        if (step.onError === 'compensate') await compensate(clients, steps.slice(0, index));
        if (step.onError === 'retry') await runStep(clients, step, 2 * index);
        else if (step.onError !== 'ignore') throw error;
      });
    }
  };

/** The programs' invariant: each write takes effect once, or none of a failed request does. */
export function judgeTables(effects: readonly number[], isAcknowledged: boolean): string {
  if (effects.some((count) => count > 1)) return 'repeated';
  if (!effects.includes(0)) return 'all';
  if (isAcknowledged) return 'dropped';
  return effects.includes(1) ? 'partial' : 'nothing';
}
