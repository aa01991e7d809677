import { expect, test } from 'vitest';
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
