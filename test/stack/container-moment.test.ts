import { describe, expect, test } from 'vitest';
import { createEventLog } from '../../source/monitor/event-log.ts';
import { containerDifferences, engineEventToDifference } from '../../source/stack/container-differences.ts';
import { container } from '../helpers/snapshots.ts';

const redis1 = container('redis1', 'redis');
const moment = (action: string, attributes: Record<string, string> = {}, containerId = redis1.id) =>
  engineEventToDifference(redis1, { containerId, action, attributes });

describe("the engine's events", () => {
  test.each([
    ['die', { exitCode: '137' }, 'bad', 'redis1 killed (exit 137)'],
    ['die', { exitCode: '0' }, 'info', 'redis1 stopped (exit 0)'],
    ['die', { exitCode: '3' }, 'bad', 'redis1 failed (exit 3)'],
    ['start', {}, 'good', 'redis1 started'],
    ['pause', {}, 'warning', 'redis1 paused'],
    ['unpause', {}, 'good', 'redis1 resumed'],
    ['oom', {}, 'bad', 'redis1 ran out of memory'],
    ['network-disconnect', {}, 'bad', 'redis1 taken off its network'],
    ['network-connect', {}, 'good', 'redis1 is on its network again'],
    ['health_status: healthy', {}, 'good', 'redis1 healthy'],
    ['health_status: unhealthy', {}, 'bad', 'redis1 unhealthy'],
  ])('%s %o is logged as %s: %s', (action, attributes, level, text) => {
    expect(moment(action, attributes)).toMatchObject({ source: 'docker', subject: 'redis1', level, text });
  });

  test.each([
    ['network-connect', 'paws_front', 'good', 'redis1 is on its network again'],
    ['network-disconnect', 'shared', 'bad', 'redis1 taken off its network'],
    ['network-connect', 'debug', 'info', 'redis1 on network debug'],
    ['network-disconnect', 'debug', 'info', 'redis1 off network debug'],
  ])('%s of %s is logged as %s: %s', (action, name, level, text) => {
    const made = { ...redis1, network: 'shared' };
    const result = engineEventToDifference(made, { containerId: redis1.id, action, attributes: { name } });
    expect(result).toMatchObject({ level, text });
  });

  test('a start of a different container with the same name is logged as recreated', () => {
    expect(moment('start', {}, 'another')?.text).toBe('redis1 recreated');
  });

  test.each(['kill', 'create', 'rename', 'restart', 'health_status: starting', 'die'])(
    '%s without attributes is not logged',
    (action) => {
      expect(moment(action)).toBeNull();
    },
  );

  test.each(['start', 'unpause'])(
    '%s sets the container state to running and resets its health to starting',
    (action) => {
      const topic = `container.${redis1.name}`;
      expect(moment('die', { exitCode: '137' })?.fact).toEqual({ topic, value: 'exited 137' });
      expect(moment(action)).toMatchObject({
        fact: { topic, value: 'running' },
        implies: expect.arrayContaining([{ topic: `health.${redis1.name}`, value: 'starting' }]),
      });
    },
  );
});

test.each([
  ['removed and made anew', [[redis1], [], [{ ...redis1, id: 'another' }]]],
  ['back, and nobody saw it away', [[redis1], [{ ...redis1, startedAt: (redis1.startedAt ?? 0) + 9_000 }]]],
] as const)('a container that is killed, is %s, and is killed again logs two deaths', (_, polls) => {
  const log = createEventLog();
  const killed = { at: 0, ...(moment('die', { exitCode: '137' }) ?? expect.fail('told nothing')) };
  log.add([killed], 1_000);
  polls.forEach((now, index) => {
    const result = containerDifferences(polls[index - 1] ?? now, now);
    log.add(
      result.map((one) => ({ at: 0, ...one })),
      10_000,
      () => 9_000,
    );
  });
  log.add([killed], 20_000);
  expect(log.events.filter(({ text }) => text === killed.text)).toHaveLength(2);
});
