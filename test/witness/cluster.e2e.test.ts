// @module-tag last
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { withActions } from '../helpers/action-driver.ts';
import { sql } from '../helpers/drill.ts';
import { ensureProfile } from '../helpers/stack.ts';
import { clusterRows } from './cluster-rows.ts';
import { ClusterWitness } from './cluster-witness.ts';

const witness = new ClusterWitness();
const folder = mkdtempSync(join(tmpdir(), 'paws-top-witness-'));
const patience = { timeout: 30_000, interval: 500 };

beforeAll(async () => {
  await ensureProfile('proxy');
  await witness.readPasswords();
});
afterAll(async () => {
  await witness.close();
  rmSync(folder, { recursive: true });
});

test.each(clusterRows)('$name', async ({ name, prepare, mustDiffer = [], mayDiffer = [], ...options }) => {
  await vi.waitFor(() => witness.begin(), patience);
  await withActions(async (driver) => {
    const prepared = await prepare?.({ ...driver, witness, folder, report: driver.stackState().report });
    const { progress } = await driver.act(name, { ...options, ...prepared });
    expect(progress.stage, JSON.stringify(progress)).toBe('done');
  });

  const allowed = [...mustDiffer, ...mayDiffer];
  await vi.waitFor(async () => {
    const changes = await witness.listChanges();
    expect(changes.filter((change) => !allowed.some((start) => change.startsWith(start, 2)))).toEqual([]);
    expect(mustDiffer.filter((start) => !changes.some((change) => change.startsWith(start, 2)))).toEqual([]);
    expect(await witness.listLeftovers()).toEqual([]);
  }, patience);
});

test('the witness sees a process and a session that were left', async () => {
  await vi.waitFor(() => witness.begin(), patience);
  await witness.query('patroni1', 'select pg_advisory_lock(1)');
  const stray = sql('patroni1', 'select pg_advisory_lock(1)');
  await vi.waitFor(async () => {
    const leftovers = await witness.listLeftovers();
    expect(leftovers).toContain('patroni1: psql postgres active');
    expect(leftovers).toContainEqual(expect.stringMatching(/^patroni1: \d+ \(psql\)/));
  }, patience);
  await witness.query('patroni1', 'select pg_advisory_unlock(1)');
  await stray;
});
