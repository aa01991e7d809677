import { expect, test, vi } from 'vitest';
import { createStore } from '../../../source/monitor/store.ts';
import type { SessionsState } from '../../../source/systems/contract/sessions.ts';
import { AmountWindow } from '../../../source/systems/contract/statements.ts';
import { openScreen } from '../screens/screen.ts';

test('a large stack has the activity panes one key away, and polls for them only there', async () => {
  const leave = vi.fn();
  const sessions = {
    watch: vi.fn(() => leave),
    latest: createStore<SessionsState>(),
    fullQuery: vi.fn(),
    explain: vi.fn(),
  };
  const screen = await openScreen({ sessions });
  expect(sessions.watch).not.toHaveBeenCalled();
  screen.type('b');
  await screen.until(/b Statements[\s\S]*c Clients[\s\S]*w Errors/);
  await expect.poll(() => sessions.watch).toHaveBeenCalledOnce();
  screen.type('\x1b');
  await screen.until((text) => !text.includes('b Statements'));
  await expect.poll(() => leave).toHaveBeenCalledOnce();
});

test("a statement's details do not restart the figures", async () => {
  const latest = createStore<SessionsState>();
  const origin = { system: 'redis', member: 'redis1', role: 'master', isLeader: true } as const;
  const figures = { source: 'commandstats', callsPerSecond: 1, meanMs: 1, load: 1, share: 1 } as const;
  latest.publish({
    rows: [],
    readFailures: [],
    statements: [{ ...origin, ...figures, key: 'a', id: 'a', text: 'INCR' }],
  });
  const sessions = { watch: vi.fn(() => () => {}), latest, fullQuery: vi.fn(), explain: vi.fn() };
  const screen = await openScreen({ sessions });
  screen.type('b');
  await screen.until(/INCR/);
  screen.type('\r');
  await screen.until(/mean time/);
  screen.type('\x1b');
  await screen.until(/b Statements/);
  screen.type('\r');
  await screen.until(/mean time/);
  expect(sessions.watch).toHaveBeenCalledOnce();
});

test('statements leave the window after 30 s', () => {
  const window = new AmountWindow<'calls'>();
  window.add(10_000, new Map([['old', { calls: 9 }]]));
  for (const calls of [1, 2, 3, 4]) window.add(10_000, new Map([['new', { calls }]]));
  expect([...window.totals]).toEqual([['new', { calls: 9 }]]);
  expect(window.spanMs).toBe(30_000);
});
