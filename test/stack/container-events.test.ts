import { describe, expect, test } from 'vitest';
import { createEventLog } from '../../source/monitor/event-log.ts';
import type { ContainerEventType } from '../../source/platform/container.ts';
import { containerDifferences, engineEventToChangeEvent } from '../../source/stack/container-differences.ts';
import { container } from '../helpers/snapshots.ts';

const redis1 = container('redis1', 'redis');
const eventFor = (type: ContainerEventType, details: object = {}, containerId = redis1.id) =>
  engineEventToChangeEvent(redis1, { containerId, type, ...details });

describe("the engine's events", () => {
  test.each([
    ['exited', { exitCode: 137 }, 'bad', 'container.killed'],
    ['exited', { exitCode: 0 }, 'info', 'container.stopped'],
    ['exited', { exitCode: 3 }, 'bad', 'container.failed'],
    ['started', {}, 'good', 'container.started'],
    ['paused', {}, 'warning', 'container.paused'],
    ['resumed', {}, 'good', 'container.resumed'],
    ['out-of-memory', {}, 'bad', 'container.out-of-memory'],
    ['network-disconnected', {}, 'bad', 'container.network-disconnected'],
    ['network-connected', {}, 'good', 'container.network-connected'],
    ['healthy', {}, 'good', 'container.healthy'],
    ['unhealthy', {}, 'bad', 'container.unhealthy'],
  ] as const)('%s %o is logged as %s: %s', (type, details, level, code) => {
    expect(eventFor(type, details)).toMatchObject({ source: 'docker', subject: 'redis1', level, code });
  });

  test.each([
    ['network-connected', 'paws_front', 'good', 'container.network-connected'],
    ['network-disconnected', 'shared', 'bad', 'container.network-disconnected'],
    ['network-connected', 'debug', 'info', 'container.network-attached'],
    ['network-disconnected', 'debug', 'info', 'container.network-detached'],
  ] as const)('%s of %s is logged as %s: %s', (type, name, level, code) => {
    const made = { ...redis1, network: 'shared' };
    const result = engineEventToChangeEvent(made, { containerId: redis1.id, type, network: name });
    expect(result).toMatchObject({ level, code, fact: { value: expect.stringContaining(name) } });
  });

  test('a start of a different container with the same name is logged as recreated', () => {
    expect(eventFor('started', {}, 'another')?.code).toBe('container.recreated');
  });

  test.each(['signalled', 'created', 'renamed', 'restarted', 'health-starting', 'exited'] as const)(
    '%s without attributes is not logged',
    (type) => {
      expect(eventFor(type)).toBeNull();
    },
  );

  test.each(['started', 'resumed'] as const)(
    '%s sets the container state to running and resets its health to starting',
    (type) => {
      const topic = `container.${redis1.name}`;
      expect(eventFor('exited', { exitCode: 137 })?.fact).toEqual({ topic, value: 'exited 137' });
      expect(eventFor(type)).toMatchObject({
        fact: { topic, value: 'running' },
        implies: expect.arrayContaining([{ topic: `health.${redis1.name}`, value: 'starting' }]),
      });
    },
  );
});

test.each([
  ['removed and recreated', [[redis1], [], [{ ...redis1, id: 'another' }]]],
  ['restarted between two polls', [[redis1], [{ ...redis1, startedAt: (redis1.startedAt ?? 0) + 9_000 }]]],
] as const)('a container that is killed, is %s, and is killed again logs two exits', (_, polls) => {
  const log = createEventLog();
  const killed = { at: 0, ...(eventFor('exited', { exitCode: 137 }) ?? expect.fail('no event')) };
  log.add([killed], 1_000);
  polls.forEach((now, index) => {
    const result = containerDifferences(polls[index - 1] ?? now, now);
    log.add(
      result.map((event) => ({ at: 0, ...event })),
      10_000,
      () => 9_000,
    );
  });
  log.add([killed], 20_000);
  expect(log.events.filter(({ code }) => code === 'container.killed')).toHaveLength(2);
});
