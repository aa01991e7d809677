/** The relay and the judge on real servers. `PAWS_TEST_RECORD=1` rewrites the traces that the unit test replays. */

import { writeFile } from 'node:fs/promises';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { isDamaged } from '../../../source/model/drills/rehearsal.ts';
import { compareRequest } from '../../../source/rehearsal/rows/judge.ts';
import { learnProfile } from '../../../source/rehearsal/rows/profile.ts';
import type { ObservedRequest } from '../../../source/rehearsal/rows/types.ts';
import { anyStart, anySteps, judgeTables, listSlots, slotsSchema, toProgram, totalsSql } from './generated.ts';
import '../../setup/fixed-seed.ts';
import { connectPostgres } from '../../helpers/postgres-client.ts';
import { type ShopServers, startShopServers } from '../shops.ts';
import { cases, casesSchema, judgeRecording, type Recording, recordingsPath, withoutRows } from './programs.ts';
import { type Program, startTracer, type Tracer } from './tracer.ts';

let servers: ShopServers;
let tracer: Tracer;
const recordings: Recording[] = [];

beforeAll(async () => {
  servers = await startShopServers();
  await servers.postgres.query(`set role shop; ${casesSchema}; ${slotsSchema}`, 'shop');
  tracer = await startTracer(servers);
}, 300_000);
afterAll(async () => {
  const lines = recordings.map((recording) => `${JSON.stringify(recording)}\n`);
  if (process.env.PAWS_TEST_RECORD === '1') await writeFile(recordingsPath, lines.join(''));
  tracer?.close();
  await servers?.stop();
});

const withoutTimes = ({ id = '', statements, rows }: ObservedRequest): ObservedRequest => ({
  id,
  rows,
  statements: statements.map((statement) => ({ ...statement, sentAt: 0, durationMs: 0 })),
});

test.each(cases)('%s', async (name, program, where, expected) => {
  const { clean, points } = await tracer.learn(program);
  const kind = where.startsWith('before') ? 'cut-before' : 'answer-lost';
  const [text = '', position = 0] = where.replace(/^\w+ /, '').split('#');
  const candidates = points.filter(({ subject }) => subject.kind === kind && subject.statement?.text.startsWith(text));
  const point = candidates.at(Number(position) - 1);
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
  for (const point of points)
    results.push(compareRequest(learnProfile(clean), await tracer.cut(program, point)).result);
  expect(results).toEqual([...Array(5).fill('nothing'), 'all']);
  expect(await servers.postgres.query('select from pg_prepared_xacts')).toEqual([]);
});

test('for generated programs, the judge agrees with the tables', async () => {
  const direct = await connectPostgres(servers.urls.postgres);
  onTestFinished(() => direct.end());
  async function readTotals(id: string): Promise<number[]> {
    const { rows } = await direct.query(totalsSql, [id]);
    return rows.map((row) => row.total);
  }

  const seen = new Set<string>();
  const property = fc.property(anySteps, anyStart, fc.gen(), async (steps, start, draw) => {
    await direct.query('update cells set n = $1', [start]);
    const program = toProgram(steps);
    const { clean, points } = await tracer.learn(program);
    const cuts = points.filter(({ isWrite }) => isWrite);
    for (const point of draw(() => fc.shuffledSubarray(cuts, { minLength: cuts.length }))) {
      const before = await readTotals('none');
      const cut = await tracer.cut(program, point);
      const after = await readTotals(cut.id);
      const effects = listSlots(steps).map(({ slot }) => Number(after[slot]) - Number(before[slot]));
      const data = compareRequest(learnProfile(clean), cut, cut.isAcknowledged);
      const { result } = data;
      expect(result, `${point.trigger} ${JSON.stringify(data)}`).toBe(judgeTables(effects, cut.isAcknowledged));
      const blind = compareRequest(learnProfile(clean.map(withoutRows)), withoutRows(cut), cut.isAcknowledged);
      // Only the rows can show a trigger's work.
      if (isDamaged(data) && !listSlots(steps).some(({ name }) => name === 'trigger'))
        expect(['all', 'nothing']).not.toContain(blind.result);
      seen.add(result);
    }
  });
  await fc.assert(property, { numRuns: Number(process.env.PAWS_TEST_RUNS ?? 30), endOnFailure: true });
  expect(seen).toEqual(new Set(['all', 'nothing', 'partial', 'dropped', 'repeated']));
});
