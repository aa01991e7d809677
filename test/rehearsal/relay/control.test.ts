import { expect, test, vi } from 'vitest';
import { createRelayControl } from '../../../source/rehearsal/relay/control.ts';
import { simulateServer } from '../simulated-server.ts';

test.each(['lose-answer', 'cut-before'])('%s matches whole words, and cuts once', async (instruction) => {
  const { relay, connect, send } = simulateServer();
  const control = createRelayControl([relay]);
  control(`${instruction} commit`);

  const answers = [];
  for (const text of ['BEGIN ISOLATION LEVEL READ COMMITTED', 'SELECT commit_id FROM a', 'COMMIT', 'COMMIT'])
    answers.push(await send(connect(), { text }));
  expect(answers).toEqual(['ok', 'ok', 'closed', 'ok']);
  expect(control('status')).toEqual({ fault: null, isArmed: false, cuts: 1, lastCut: 'COMMIT' });
});

test('a second fault is refused until the first is released', () => {
  const { relay, connect } = simulateServer();
  const control = createRelayControl([relay]);
  control('hold outage');
  expect(() => control('hold demotion')).toThrow(expect.objectContaining({ code: 'precondition.busy' }));
  expect(connect().state).toBe('closed');

  control('release');
  expect(connect().state).toBe('ok');
  expect(control('hold demotion').fault).toBe('demotion');
});

test('a new cut does not inherit the transaction that the previous one has matched', () => {
  const { relay } = simulateServer();
  const observe = vi.spyOn(relay, 'observe');
  const control = createRelayControl([relay]);
  const observer = observe.mock.lastCall?.[0];
  const queued = { text: 'INCR a', isQueued: true, transaction: {}, connection: {}, results: [] };
  const exec = { ...queued, text: 'EXEC', isQueued: false };

  control('lose-answer incr');
  observer?.shouldCutBefore(queued, Buffer.alloc(0));
  control('lose-answer lpush');
  expect(observer?.shouldLoseAnswer(exec, Buffer.alloc(0), false)).toBe(false);

  observer?.shouldCutBefore({ ...queued, text: 'LPUSH b 1' }, Buffer.alloc(0));
  expect(observer?.shouldLoseAnswer(exec, Buffer.alloc(0), false)).toBe(true);
});
