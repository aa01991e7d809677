import { expect, test } from 'vitest';
import { applyContainerEvent } from '../../source/monitor/engine-times.ts';
import type { ContainerEvent, ContainerEventType } from '../../source/platform/container.ts';
import { details } from '../helpers/fake-engine.ts';

const event = (type: ContainerEventType, details: Partial<ContainerEvent> = {}): ContainerEvent => ({
  containerId: 'a',
  name: 'a',
  project: null,
  type,
  at: 0,
  ...details,
});
const running = { ...details('a'), pid: 7 };

test('a die event sets the exit code and clears the process ID', () => {
  expect(applyContainerEvent(running, event('exited', { exitCode: 137 }))).toMatchObject({
    pid: null,
    container: { state: 'exited', exitCode: 137, startedAt: null },
  });
  expect(applyContainerEvent(running, event('exited'))?.container.exitCode).toBeNull();
});

test('pause and unpause events update the container state', () => {
  const paused = applyContainerEvent(running, event('paused'));
  expect(paused?.container.state).toBe('paused');
  expect(applyContainerEvent(paused ?? running, event('resumed'))?.container.state).toBe('running');
});

test.each(['signalled', 'started', 'healthy', 'renamed'] as const)(
  'a %s event carries too little information, so the container must be inspected',
  (type) => {
    expect(applyContainerEvent(running, event(type))).toBeNull();
  },
);
