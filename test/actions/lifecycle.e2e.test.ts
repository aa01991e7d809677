// @module-tag slow
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type ActionDriver, withActions } from '../helpers/action-driver.ts';
import { startOutsideWriter } from '../helpers/outside-writer.ts';
import { ensureStack } from '../helpers/stack.ts';
import { expectSwitchoverDowntime } from '../stack/downtime.ts';

// Maintenance on a stack that is in use: each action is started as the UI would, while a plain script writes.

let acting: ActionDriver;
let release: () => void;
let closed: Promise<void>;
let before: number;

beforeAll(async () => {
  await ensureStack();
  const open = Promise.withResolvers<void>();
  release = open.resolve;
  acting = await new Promise<ActionDriver>((resolve, reject) => {
    closed = withActions((opened) => {
      resolve(opened);
      return open.promise;
    });
    closed.catch(reject);
  });
  await acting.until(({ report }) => report.verdict.level === 'ok', 'the stack is ok');
  before = maxConnections()[0] ?? 0;
});

afterAll(async () => {
  // Restore the setting even after a failed test, so that later tests find the stack unchanged.
  if (patroni()?.members.some((row) => row.pendingRestart || row.postgres.maxConnections !== before)) {
    await acting.act('patroni.edit', { input: `max_connections = ${before}` });
    await acting.act('patroni.restart-pending');
  }
  release();
  await closed;
});

const patroni = () => acting.stackState().report.patroni;
const maxConnections = () => (patroni()?.members ?? []).map(({ postgres }) => postgres.maxConnections);

/** Edits max_connections and resolves when every member has a pending restart. */
async function editMaxConnections(wanted: number): Promise<number> {
  const { preview, progress, ms } = await acting.act('patroni.edit', { input: `max_connections = ${wanted}` });
  expect(preview.diff.at(-1)).toEqual({ sign: '+', text: `    max_connections: ${wanted}` });
  expect(progress.result).toMatch(new RegExp(`^max_connections is ${wanted}; .* restart$`));
  await acting.until(
    ({ report }) => report.patroni?.members.every((row) => row.pendingRestart) === true,
    'all members have a pending restart',
  );
  return ms;
}

/** Restarts the members with a pending restart and resolves when all have the new value. */
async function applyMaxConnections(wanted: number): Promise<number> {
  const { progress, ms } = await acting.act('patroni.restart-pending');
  expect(progress).toMatchObject({ stage: 'done', result: expect.stringContaining('no restart is pending') });
  await acting
    .until(() => maxConnections().every((value) => value === wanted), `max_connections is ${wanted} on all members`)
    .catch((error: Error) => {
      const members = patroni()?.members.map(({ name, pendingRestart, postgres }) => ({
        name,
        pendingRestart,
        postgres,
      }));
      throw new Error(`${error.message}; members: ${JSON.stringify(members)}`, { cause: error });
    });
  return ms;
}

test('a change to max_connections is pending until a restart applies it', async ({ annotate }) => {
  const wanted = (maxConnections()[0] ?? 0) + 10;
  const edited = await editMaxConnections(wanted);
  const applied = await applyMaxConnections(wanted);
  await annotate(`edited in ${edited} ms, applied in ${applied} ms`);
});

test('reload succeeds, and maintenance mode can be turned on and off', async () => {
  const leader = patroni()?.leader ?? '';
  expect((await acting.act('patroni.reload', { on: leader })).progress.stage).toBe('done');
  expect((await acting.act('patroni.pause')).progress.stage).toBe('done');
  expect(patroni()?.paused).toBe(true);
  expect((await acting.act('patroni.resume')).progress.stage).toBe('done');
  expect(patroni()?.paused).toBe(false);
});

test('a rolling restart of Patroni with a pending setting causes no failover and no data loss', async ({
  annotate,
}) => {
  const wanted = (maxConnections()[0] ?? 0) - 10;
  await editMaxConnections(wanted);
  const startedAt = new Map(acting.stackState().report.containers.map((row) => [row.name, row.startedAt]));
  const leader = patroni()?.leader ?? '';
  await acting.until(({ report }) => report.verdict.level === 'ok', 'the stack is ok');
  const writer = await startOutsideWriter();
  try {
    const { progress, ms } = await acting.act('patroni.rolling-restart');
    expect(progress).toMatchObject({ stage: 'done' });
    const { postgres } = await writer.stop();
    await annotate(`restarted one by one in ${ms} ms, with ${postgres.longestGap.ms} ms of downtime`);
    expect(postgres.lost).toBe(0);
    expectSwitchoverDowntime('PostgreSQL downtime in a rolling restart', postgres.longestGap.ms);
    const restarted = acting
      .stackState()
      .report.containers.filter((row) => row.role === 'patroni' && row.startedAt !== startedAt.get(row.name));
    expect(restarted).toHaveLength(3);
    expect(progress.steps.at(-1)?.text).toBe(`${leader} restarted`);
  } finally {
    await writer.remove();
  }
  // A lowered value must take effect on the leader first, so replicas restarted before it need another restart.
  if (patroni()?.members.some((row) => row.pendingRestart)) await applyMaxConnections(wanted);
  await expect.poll(maxConnections, { timeout: 10_000 }).toEqual([wanted, wanted, wanted]);
  await acting.until(({ report }) => report.verdict.level === 'ok', 'the stack is ok');
  expect(acting.timelineMessages).toEqual(expect.arrayContaining(['rolling restart patroni', `${leader} restarted`]));
});
