import { describe, expect, test } from 'vitest';
import { createSentinelEventReader } from '../../../../source/systems/redis/sentinel/events.ts';
import type { SentinelMaster } from '../../../../source/systems/redis/sentinel/types.ts';
import { threeMembersOf } from '../../../drills/signals.ts';
import { matchingCode } from '../../../helpers/code-matchers.ts';

const address = (name: string) => `10.0.0.${name.at(-1)} 6379`;
const master = (name: string, more: Partial<SentinelMaster> = {}): SentinelMaster => ({
  name: 'paws',
  address: `10.0.0.${name.at(-1)}:6379`,
  sdown: false,
  odown: false,
  failoverInProgress: false,
  flags: ['master'],
  replicaCount: 0,
  quorum: 2,
  configEpoch: 4,
  downAfterMs: 2_000,
  failoverTimeoutMs: 10_000,
  replicas: [],
  sentinels: [],
  usable: null,
  ...more,
});

/** Three Sentinels that agree on redis1. */
function agreeingSentinels() {
  const members = threeMembersOf('redis');
  const reader = createSentinelEventReader(() => members);
  for (const n of [1, 2, 3]) reader.seed(`sentinel${n}`, [master('redis1')]);
  const receive = (by: number, channel: string, message: string) => reader.read(`sentinel${by}`, channel, message);
  return {
    reader,
    receive,
    switched: (by: number, from: string, to: string) =>
      receive(by, '+switch-master', `paws ${address(from)} ${address(to)}`),
    flag: (by: number, sign: '+' | '-', flag: string, name = 'redis1') =>
      receive(by, `${sign}${flag}`, `master paws ${address(name)}`),
  };
}

describe('identical messages from several Sentinels', () => {
  test('a new master is reported once, with a fact that names it', () => {
    const { reader, switched } = agreeingSentinels();
    const [event] = reader.read('sentinel2', '+switch-master', `paws ${address('redis1')} ${address('redis2')}`);
    expect(event).toMatchObject({
      source: 'redis',
      by: 'sentinel2',
      subject: 'redis2',
      code: 'redis.leader-changed',
      mark: 'elected',
      fact: { topic: 'redis.master', value: 'redis2' },
    });
    expect(switched(1, 'redis1', 'redis2')).toEqual([]);
    expect(switched(3, 'redis1', 'redis2')).toEqual([]);
  });

  test('a later failover and a failback are each reported', () => {
    const { switched } = agreeingSentinels();
    expect(switched(1, 'redis1', 'redis2')).toHaveLength(1);
    expect(switched(1, 'redis2', 'redis1')).toEqual([matchingCode('redis.leader-changed', 'redis1', 'redis2')]);
    expect(switched(2, 'redis1', 'redis2')).toHaveLength(1);
  });

  test('a down flag is reported when the first Sentinel sets it and when the last one clears it', () => {
    const { flag } = agreeingSentinels();
    expect(flag(2, '+', 'sdown')).toEqual([matchingCode('sentinel.sdown', 'redis1', 'sentinel2')]);
    expect(flag(1, '+', 'sdown')).toEqual([]);
    expect(flag(1, '+', 'odown')).toEqual([matchingCode('sentinel.odown', 'redis1', 'sentinel1')]);
    expect(flag(1, '-', 'sdown')).toEqual([]);
    expect(flag(2, '-', 'sdown')).toEqual([matchingCode('sentinel.sdown-cleared', 'redis1', 'sentinel2')]);
  });

  test('a promotion clears the down flags of the new master', () => {
    const { flag, switched } = agreeingSentinels();
    flag(1, '+', 'sdown');
    switched(1, 'redis1', 'redis2');
    switched(1, 'redis2', 'redis1');
    expect(flag(2, '+', 'sdown')).toEqual([matchingCode('sentinel.sdown', 'redis1', 'sentinel2')]);
  });
});

describe('a Sentinel that disagrees', () => {
  test('is reported when it disagrees and when it agrees again', () => {
    const { switched } = agreeingSentinels();
    switched(1, 'redis1', 'redis2');
    switched(2, 'redis1', 'redis2');
    expect(switched(3, 'redis1', 'redis3')).toEqual([
      matchingCode('sentinel.leader-disagreement', 'sentinel3', 'redis3', 'redis2'),
    ]);
    expect(switched(3, 'redis3', 'redis2')).toEqual([matchingCode('sentinel.leader-agreed', 'redis2')]);
  });
});

test('several masters monitored by the same Sentinels are tracked separately', () => {
  const members = threeMembersOf('redis');
  const reader = createSentinelEventReader(() => members);
  for (const by of ['sentinel1', 'sentinel2']) {
    reader.seed(by, [master('redis3', { name: 'other' }), master('redis1')]);
  }
  const [switched] = reader.read('sentinel1', '+switch-master', `paws ${address('redis1')} ${address('redis2')}`);
  expect(switched).toEqual(matchingCode('redis.leader-changed', 'redis2', 'redis1'));
  const views = [master('redis3', { name: 'other' }), master('redis2', { configEpoch: 5 })];
  expect(reader.compare('sentinel2', views, false)).toEqual([
    matchingCode('sentinel.reconnected', 'sentinel2', '4 → 5'),
  ]);
});

describe('filtering messages that are irrelevant to this stack', () => {
  test.each([
    ['+switch-master', 'other 10.9.9.9 6379 10.9.9.8 6379'],
    ['+sdown', 'master other 10.9.9.9 6379'],
    ['+sdown', 'slave 10.0.0.2:6379 10.0.0.2 6379 @ paws 10.0.0.1 6379'],
    ['+vote-for-leader', '5f3a 7'],
  ])('%s %s produces no event', (channel, message) => {
    expect(agreeingSentinels().receive(1, channel, message)).toEqual([]);
  });

  test.each([
    ['+tilt', '#tilt mode entered', matchingCode('sentinel.tilt-entered', 'sentinel1')],
    ['-tilt', '#tilt mode exited', matchingCode('sentinel.tilt-exited', 'sentinel1')],
    [
      '+elected-leader',
      `master paws ${address('redis1')}`,
      matchingCode('sentinel.failover-started', 'sentinel1', 'redis1'),
    ],
    [
      '+promoted-slave',
      `slave x ${address('redis2')} @ paws ${address('redis1')}`,
      matchingCode('sentinel.replica-promoted', 'redis2'),
    ],
    [
      '-failover-abort-no-good-slave',
      `master paws ${address('redis1')}`,
      matchingCode('sentinel.failover-aborted', 'redis1', 'replica'),
    ],
  ])('%s produces an event', (channel, message, event) => {
    expect(agreeingSentinels().receive(1, channel, message)).toEqual([event]);
  });
});

describe('resubscribing to a Sentinel after an interruption', () => {
  const nothingMissed = expect.objectContaining({ code: 'sentinel.reconnected', subject: 'sentinel3', level: 'info' });

  test('reports that nothing was missed if another Sentinel stayed subscribed', () => {
    const { reader, switched } = agreeingSentinels();
    switched(1, 'redis1', 'redis2');
    const events = reader.compare('sentinel3', [master('redis2', { configEpoch: 5 })], true);
    expect(events).toEqual([nothingMissed]);
  });

  test('reports that nothing was missed if its state is unchanged', () => {
    const { reader } = agreeingSentinels();
    const events = reader.compare('sentinel3', [master('redis1')], false);
    expect(events).toEqual([nothingMissed]);
  });

  test('clears its outdated s_down flag, so that the next s_down is reported too', () => {
    const { reader, flag } = agreeingSentinels();
    flag(3, '+', 'sdown');
    reader.lost('sentinel3');
    expect(reader.compare('sentinel3', [master('redis1')], true)).toEqual([
      matchingCode('sentinel.sdown-cleared', 'redis1', 'sentinel3'),
      nothingMissed,
    ]);
    expect(flag(2, '+', 'sdown')).toEqual([matchingCode('sentinel.sdown', 'redis1', 'sentinel2')]);
  });

  test('reports a missed master change or a possible failover and failback if no other Sentinel was subscribed', () => {
    const { reader, switched } = agreeingSentinels();
    expect(reader.compare('sentinel3', [master('redis1', { configEpoch: 6 })], false)).toEqual([
      matchingCode('sentinel.reconnected', 'sentinel3', '4 → 6'),
    ]);
    expect(reader.compare('sentinel2', [master('redis2', { configEpoch: 7 })], false)).toEqual([
      matchingCode('redis.leader-changed', 'redis2', 'redis1'),
      matchingCode('sentinel.reconnected', 'sentinel2', 'redis2'),
    ]);
    expect(switched(1, 'redis1', 'redis2')).toEqual([]);
  });
});
