/** The relay and the judge on real servers. `PAWS_TEST_RECORD=1` rewrites the traces that the unit test replays. */
import { writeFile } from 'node:fs/promises';
import fc from 'fast-check';
import pg from 'pg';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { compareWrites } from '../../../source/drills/trace/compare.ts';
import { learnWrites } from '../../../source/drills/trace/expected.ts';
import type { RequestTrace } from '../../../source/drills/trace/stored.ts';
import '../../setup/fixed-seed.ts';
import { type ShopServers, startShopServers } from '../rehearsal/shops.ts';
import { cases, judgeRecording, type Recording, recordingsPath } from './programs.ts';
import { type Clients, type Program, startTracer, type Tracer } from './tracer.ts';

let servers: ShopServers;
let tracer: Tracer;
const recordings: Recording[] = [];

beforeAll(async () => {
  servers = await startShopServers();
  await servers.postgres.query('set role shop; create table tags as select 1 as id', 'shop');
  tracer = await startTracer(servers);
}, 300_000);
afterAll(async () => {
  const lines = recordings.map((recording) => `${JSON.stringify(recording)}\n`);
  if (process.env.PAWS_TEST_RECORD === '1') await writeFile(recordingsPath, lines.join(''));
  tracer?.close();
  await servers?.stop();
});

const withoutTimes = ({ id = '', statements }: RequestTrace): RequestTrace => ({
  id,
  statements: statements.map((statement) => ({ ...statement, sentAt: 0, durationMs: 0 })),
});

test.each(cases)('%s', async (name, program, where, expected) => {
  const { clean, points } = await tracer.learn(program);
  const kind = where.startsWith('before') ? 'cut-before' : 'answer-lost';
  const text = where.replace(/^\w+ /, '');
  const point = points.findLast(({ subject }) => subject.kind === kind && subject.statement?.text.startsWith(text));
  const cut = await tracer.cut(program, point);
  const recording = {
    name,
    clean: clean.map(withoutTimes),
    cut: withoutTimes(cut),
    isAcknowledged: cut.isAcknowledged,
  };
  recordings.push(recording);
  expect(judgeRecording(recording)).toBe(expected);
});

test('nothing is cut while a transaction is prepared', async () => {
  const program: Program = async ({ sql }) => {
    for (const text of ['BEGIN', 'INSERT INTO jobs VALUES (0)', "PREPARE TRANSACTION 'a'", "COMMIT PREPARED 'a'"])
      await sql(text);
  };
  const { clean, points } = await tracer.learn(program);
  const results = [];
  for (const point of points) results.push(compareWrites(learnWrites(clean), await tracer.cut(program, point)).result);
  expect(results).toEqual([...Array(5).fill('nothing'), 'all']);
  expect(await servers.postgres.query('select from pg_prepared_xacts')).toEqual([]);
});

/** Each write has a number of its own, so the tables show how often it took effect. */
const writers = {
  insert: ({ sql }: Clients, slot: number) => sql(`INSERT INTO entries VALUES (${slot})`),
  insertOnce: ({ sql, id }: Clients, slot: number) =>
    sql('INSERT INTO entries VALUES ($1, $2) ON CONFLICT DO NOTHING', slot, id),
  add: ({ sql }: Clients, slot: number) => sql('UPDATE cells SET n = n + 1 WHERE slot = $1', slot),
  set: ({ sql, id }: Clients, slot: number) => sql('UPDATE cells SET ref = $1 WHERE slot = $2', id, slot),
  async rewrite({ sql }: Clients, slot: number) {
    const { rows } = await sql('SELECT n FROM cells WHERE slot = $1', slot);
    await sql('UPDATE cells SET n = $1 WHERE slot = $2', rows[0].n + 1, slot);
  },
};
const anyStep = fc.record({
  writes: fc.array(fc.constantFrom(...(Object.keys(writers) as (keyof typeof writers)[])), {
    minLength: 1,
    maxLength: 2,
  }),
  scope: fc.constantFrom('autocommit', 'transaction', 'savepoint'),
  onError: fc.constantFrom('fail', 'ignore', 'retry'),
});
type Step = typeof anyStep extends fc.Arbitrary<infer Value> ? Value : never;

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

const toProgram =
  (steps: readonly Step[]): Program =>
  async (clients) => {
    for (const [index, step] of steps.entries()) {
      await runStep(clients, step, 2 * index).catch(async (error) => {
        if (step.onError === 'fail') throw error;
        if (step.onError === 'retry') await runStep(clients, step, 2 * index);
      });
    }
  };

function judgeTables(effects: readonly number[], isAcknowledged: boolean): string {
  if (effects.some((count) => count > 1)) return 'repeated';
  if (!effects.includes(0)) return 'all';
  if (isAcknowledged) return 'dropped';
  return effects.includes(1) ? 'partial' : 'nothing';
}

test('for generated programs, the judge agrees with the tables', async () => {
  const direct = new pg.Client(servers.urls.postgres);
  await direct.connect();
  onTestFinished(() => direct.end());
  await direct.query(`create table entries (slot int, id text, unique (slot, id));
    create table cells as select slot, 0 as n, '' as ref from generate_series(0, 5) slot`);
  async function readTotals(id: string): Promise<number[]> {
    const total = 'n + (ref = $1)::int + (select count(*)::int from entries where slot = cells.slot)';
    const { rows } = await direct.query(`select ${total} as total from cells order by slot`, [id]);
    return rows.map((row) => row.total);
  }

  const seen = new Set<string>();
  const property = fc.asyncProperty(fc.array(anyStep, { minLength: 1, maxLength: 3 }), async (steps) => {
    const program = toProgram(steps);
    const slots = steps.flatMap(({ writes }, index) => writes.map((_, offset) => 2 * index + offset));
    const { clean, points } = await tracer.learn(program);
    for (const point of points.filter(({ isWrite }) => isWrite)) {
      const before = await readTotals('none');
      const cut = await tracer.cut(program, point);
      const after = await readTotals(cut.id);
      const effects = slots.map((slot) => Number(after[slot]) - Number(before[slot]));
      const { result } = compareWrites(learnWrites(clean), cut, cut.isAcknowledged);
      expect(result, point.trigger).toBe(judgeTables(effects, cut.isAcknowledged));
      seen.add(result);
    }
  });
  await fc.assert(property, { numRuns: Number(process.env.PAWS_TEST_RUNS ?? 30), endOnFailure: true });
  expect(seen).toEqual(new Set(['all', 'nothing', 'partial', 'dropped', 'repeated']));
});
