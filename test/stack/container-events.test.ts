import { describe, expect, test } from 'vitest';
import { createEventLog } from '../../source/monitor/event-log.ts';
import { containerDifferences, engineEventToChangeEvent } from '../../source/stack/container-differences.ts';
import { container } from '../helpers/snapshots.ts';

const redis1 = container('redis1', 'redis');
const eventFor = (action: string, attributes: Record<string, string> = {}, containerId = redis1.id) =>
  engineEventToChangeEvent(redis1, { containerId, action, attributes });

describe("the engine's events", () => {
  test.each([
    ['die', { exitCode: '137' }, 'bad', 'container.killed'],
    ['die', { exitCode: '0' }, 'info', 'container.stopped'],
    ['die', { exitCode: '3' }, 'bad', 'container.failed'],
    ['start', {}, 'good', 'container.started'],
    ['pause', {}, 'warning', 'container.paused'],
    ['unpause', {}, 'good', 'container.resumed'],
    ['oom', {}, 'bad', 'container.out-of-memory'],
    ['network-disconnect', {}, 'bad', 'container.network-disconnected'],
    ['network-connect', {}, 'good', 'container.network-connected'],
    ['health_status: healthy', {}, 'good', 'container.healthy'],
    ['health_status: unhealthy', {}, 'bad', 'container.unhealthy'],
  ])('%s %o is logged as %s: %s', (action, attributes, level, code) => {
    expect(eventFor(action, attributes)).toMatchObject({ source: 'docker', subject: 'redis1', level, code });
  });

  test.each([
    ['network-connect', 'paws_front', 'good', 'container.network-connected'],
    ['network-disconnect', 'shared', 'bad', 'container.network-disconnected'],
    ['network-connect', 'debug', 'info', 'container.network-attached'],
    ['network-disconnect', 'debug', 'info', 'container.network-detached'],
  ])('%s of %s is logged as %s: %s', (action, name, level, code) => {
    const made = { ...redis1, network: 'shared' };
    const result = engineEventToChangeEvent(made, { containerId: redis1.id, action, attributes: { name } });
    expect(result).toMatchObject({ level, code, fact: { value: expect.stringContaining(name) } });
  });

  test('a start of a different container with the same name is logged as recreated', () => {
    expect(eventFor('start', {}, 'another')?.code).toBe('container.recreated');
  });

  test.each(['kill', 'create', 'rename', 'restart', 'health_status: starting', 'die'])(
    '%s without attributes is not logged',
    (action) => {
      expect(eventFor(action)).toBeNull();
    },
  );

  test.each(['start', 'unpause'])(
    '%s sets the container state to running and resets its health to starting',
    (action) => {
      const topic = `container.${redis1.name}`;
      expect(eventFor('die', { exitCode: '137' })?.fact).toEqual({ topic, value: 'exited 137' });
      expect(eventFor(action)).toMatchObject({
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
  const killed = { at: 0, ...(eventFor('die', { exitCode: '137' }) ?? expect.fail('no event')) };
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
