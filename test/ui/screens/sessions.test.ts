import { expect, test } from 'vitest';
import { createStore } from '../../../source/monitor/store.ts';
import { toBlockingTree } from '../../../source/sessions/order.ts';
import type { SessionRow, SessionsState } from '../../../source/systems/contract/sessions.ts';
import { session } from '../../sessions/session.ts';
import { action, fakeActions } from './fake-actions.ts';
import { openScreen } from './screen.ts';

const queue = toBlockingTree([
  session('812', {
    state: 'idle in transaction',
    sinceMs: 252_000,
    query: 'update accounts\n  set balance = balance - 1 where id = 7',
  }),
  session('830', {
    waits: 'Lock relation',
    blockedBy: ['812'],
    sinceMs: 61_000,
    query: 'alter table accounts add note text',
  }),
  ...['841', '842'].map((id) =>
    session(id, { waits: 'Lock relation', blockedBy: ['830'], sinceMs: 9_000, query: 'select * from accounts' }),
  ),
  session('790', {
    client: '192.0.2.7',
    application: '',
    sinceMs: 1_200,
    query: `select '${'\x1b[31m<b>'.repeat(3)}'`,
  }),
  session('700', { state: 'idle', sinceMs: 3_600_000, query: 'commit' }),
]);

function fakeSessions(state: SessionsState | null) {
  const latest = createStore<SessionsState>();
  let watching = 0;
  return {
    sessions: {
      latest,
      fullQuery: async ({ query }: SessionRow) => `${query} -- and the rest`,
      explain: () => Promise.reject(new Error('the session has ended')),
      watch() {
        watching += 1;
        if (state !== null) setImmediate(() => latest.publish(state));
        return () => {
          watching -= 1;
        };
      },
    },
    watching: () => watching,
  };
}

for (const [columns, rows] of [
  [120, 40],
  [80, 24],
  [60, 15],
] as const) {
  test(`the blocking tree of sessions, at ${columns}×${rows}`, async () => {
    const { sessions } = fakeSessions({ rows: queue, readFailures: [] });
    const screen = await openScreen({ size: [columns, rows], sessions });
    screen.type('Q');
    const text = await screen.until(/3 blocked/);
    expect(text).toMatch(/812 .*\n.*└ 830 .*\n.* └ 841 /);
    expect(text).toContain('blocks     3 sessions');
    await expect(`${text}\n`).toMatchFileSnapshot(`sessions-${columns}x${rows}.txt`);
  });
}

test('sessions are polled only while visible, and the selection follows its session', async () => {
  const { sessions, watching } = fakeSessions({ rows: queue, readFailures: [] });
  const screen = await openScreen({ sessions });
  expect(watching()).toBe(0);
  screen.type('Q');
  await screen.until(/3 blocked/);
  expect(watching()).toBe(1);
  screen.type('j');
  await screen.until(/session 830/);
  sessions.latest.publish({
    rows: queue.filter(({ id }) => id !== '812').toReversed(),
    readFailures: ['patroni3 did not answer'],
  });
  expect(await screen.until(/patroni3 did not answer/)).toMatch(/session 830/);
  screen.type('/192.0');
  expect(await screen.until(/192\.0▏|filter 192/)).toMatch(/session 790/);
  screen.type('\r');
  await screen.until(/Enter open|x actions|↑↓ move/);
  screen.type('Q');
  await screen.until(/etcd1/);
  expect(watching()).toBe(0);
});

const endSession = action({
  id: 'patroni.end-session',
  label: 'End a session',
  description: 'Ends it.',
  scope: 'member',
  system: 'patroni',
  prompt: { label: 'Process', hint: 'its pid', initial: '' },
});

test('x previews ending the selected session and asks for confirmation', async () => {
  const { sessions, watching } = fakeSessions({ rows: queue, readFailures: [] });
  const actions = fakeActions();
  const screen = await openScreen({ sessions, actions: { ...actions, list: () => [endSession] } });
  screen.type('Q');
  await screen.until(/3 blocked/);
  screen.type('jx');
  const text = await screen.until(/› restart it/);
  expect(text).toMatch(/End a session ── patroni2/);
  expect(actions.calls).toEqual(['preview patroni.end-session patroni2 "830"']);
  expect(watching()).toBe(1);
});

test('sorting flattens the tree, a filter shows only blockers, and a session can be opened and explained', async () => {
  const screen = await openScreen({ sessions: fakeSessions({ rows: queue, readFailures: [] }).sessions });
  screen.type('Q');
  await screen.until(/3 blocked/);
  screen.type('s');
  await screen.until(/Sort Sessions by/);
  screen.type('sssssss\r');
  expect(await screen.until(/↓TIME/)).toMatch(/│ 700 .*\n│ 812 .*\n│ 830 /);
  screen.type('aaa');
  expect((await screen.until(/only blocking/)).match(/^│ \d+/gm)).toEqual(['│ 812', '│ 830']);
  screen.type('\r');
  await screen.until(/update accounts +│\n│ +set balance .* -- and the rest/);
  screen.type('e');
  await screen.until(/plan +not available: the session has ended/);
});
