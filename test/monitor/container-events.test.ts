import { expect, test } from 'vitest';
import type { EngineEvent } from '../../source/engine/types.ts';
import { applyContainerEvent } from '../../source/monitor/engine-times.ts';
import { details } from '../helpers/fake-engine.ts';

const event = (action: string, attributes: Record<string, string> = {}): EngineEvent => ({
  containerId: 'a',
  name: 'a',
  project: null,
  action,
  at: 0,
  attributes,
});
const running = { ...details('a'), pid: 7 };

test('a die event sets the exit code and clears the process ID', () => {
  expect(applyContainerEvent(running, event('die', { exitCode: '137' }))).toMatchObject({
    pid: null,
    container: { state: 'exited', exitCode: 137, startedAt: null },
  });
  expect(applyContainerEvent(running, event('die'))?.container.exitCode).toBeNull();
});

test('pause and unpause events update the container state', () => {
  const paused = applyContainerEvent(running, event('pause'));
  expect(paused?.container.state).toBe('paused');
  expect(applyContainerEvent(paused ?? running, event('unpause'))?.container.state).toBe('running');
});

test.each(['kill', 'start', 'health_status: healthy', 'rename'])(
  'a %s event carries too little information, so the container must be inspected',
  (action) => {
    expect(applyContainerEvent(running, event(action))).toBeNull();
  },
);
