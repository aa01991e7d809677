import { afterAll, beforeAll, expect, test } from 'vitest';
import { type ActionDriver, withActions } from '../helpers/action-driver.ts';
import { startOutsideWriter } from '../helpers/outside-writer.ts';
import { ensureStack } from '../helpers/stack.ts';
import { expectSwitchoverDowntime } from '../stack/downtime.ts';

// Maintenance on a stack that is in use: each action is started as the UI would, while a plain script writes.

let acting: ActionDriver;
let release: () => void;
let closed: Promise<void>;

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
});

afterAll(async () => {
  // A failed test must not leave a pending restart for the next file.
  if (patroni()?.members.some((row) => row.pendingRestart)) await acting.act('patroni.restart-pending');
  release();
  await closed;
});

const patroni = () => acting.stackState().report.patroni;
const maxConnections = () => (patroni()?.members ?? []).map(({ postgres }) => postgres.maxConnections);

/** Edits max_connections and resolves when every member has a pending restart. */
async function editMaxConnections(wanted: number): Promise<void> {
  const { preview, progress } = await acting.act('patroni.edit', { input: `max_connections = ${wanted}` });
  expect(preview.diff.at(-1)).toEqual({ sign: '+', text: `    max_connections: ${wanted}` });
  expect(progress.result).toMatch(new RegExp(`^max_connections is ${wanted}; .* restart$`));
  await acting.until(
    ({ report }) => report.patroni?.members.every((row) => row.pendingRestart) === true,
    'all members have a pending restart',
  );
}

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
  const wanted = (maxConnections()[0] ?? 0) + 1; // terminal/actions.e2e.test.ts lowers it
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
  await expect.poll(maxConnections, { timeout: 10_000 }).toEqual([wanted, wanted, wanted]);
  await acting.until(({ report }) => report.verdict.level === 'ok', 'the stack is ok');
  expect(acting.timelineMessages).toEqual(expect.arrayContaining(['rolling restart patroni', `${leader} restarted`]));
});
