import { describe, expect, test } from 'vitest';
import {
  createSentinelDeduplicator,
  interpretSentinelMessage,
} from '../../../../source/systems/redis/sentinel/messages.ts';
import { threeMembersOf } from '../../../drills/signals.ts';

const known = { redis: threeMembersOf('redis'), sentinels: new Map([['5f3a', 'sentinel2']]) };
const read = (channel: string, message: string) => interpretSentinelMessage({ channel, message }, known);

describe('interpreting Sentinel messages', () => {
  test.each([
    ['+sdown', 'master paws 10.0.0.1 6379'],
    ['+odown', 'master paws 10.0.0.1 6379 #quorum 2/2'],
  ])('%s for the master counts as failure detection', (channel, message) => {
    expect(read(channel, message)).toMatchObject({ kind: 'detected' });
    expect(read(channel, message)?.text).toMatchSnapshot();
  });

  test('a replica going down does not count as failure detection', () => {
    expect(read('+sdown', 'slave 10.0.0.2:6379 10.0.0.2 6379 @ paws 10.0.0.1 6379')).toEqual({
      kind: 'note',
      text: expect.stringContaining('redis2'),
    });
  });

  test.each([
    ['+promoted-slave', 'slave 10.0.0.2:6379 10.0.0.2 6379 @ paws 10.0.0.1 6379'],
    ['+switch-master', 'paws 10.0.0.1 6379 10.0.0.2 6379'],
  ])('%s identifies the newly elected master', (channel, message) => {
    expect(read(channel, message)).toMatchObject({ kind: 'elected', leader: 'redis2' });
    expect(read(channel, message)?.text).toMatchSnapshot();
  });

  test('a configuration update is not an election, because it names the old master', () => {
    expect(read('+config-update-from', 'sentinel 5f3a 10.0.0.12 26379 @ paws 10.0.0.1 6379')).toEqual({
      kind: 'note',
      text: expect.stringContaining('sentinel2'),
    });
  });

  test.each([
    ['+vote-for-leader', '5f3a 7'],
    ['+vote-for-leader', 'ffff 7'],
    ['+elected-leader', 'master paws 10.0.0.1 6379'],
    ['-failover-abort-no-good-slave', 'master paws 10.0.0.1 6379'],
    ['+convert-to-slave', 'slave 10.0.0.1:6379 10.0.0.1 6379 @ paws 10.0.0.2 6379'],
    ['+tilt', '#tilt mode entered'],
  ])('%s %s is logged as a note', (channel, message) => {
    expect(read(channel, message)?.kind).toBe('note');
    expect(read(channel, message)?.text).toMatchSnapshot();
  });

  test.each([
    ['+new-epoch', '7'],
    ['+slave', 'slave 10.0.0.1:6379 10.0.0.1 6379 @ paws 10.0.0.2 6379'],
    ['__sentinel__:hello', '10.0.0.11,26379,5f3a,7,paws,10.0.0.1,6379,7'],
  ])('%s is ignored', (channel, message) => {
    expect(read(channel, message)).toBeNull();
  });

  test.each([
    ['+sdown', 'master other 10.9.9.9 6379', '10.9.9.9:6379'],
    ['+odown', 'master other 10.9.9.9 6379 #quorum 2/2', '10.9.9.9:6379'],
    ['+promoted-slave', 'slave x 10.9.9.8 6379 @ other 10.9.9.9 6379', '10.9.9.8:6379'],
    ['+switch-master', 'other fd00::9 6379 fd00::8 6379', '[fd00::8]:6379'],
  ])('%s for a master outside the stack is only a note that shows its address', (channel, message, address) => {
    expect(read(channel, message)).toEqual({ kind: 'note', text: expect.stringContaining(address) });
  });
});

describe('deduplicating the same message from three Sentinels', () => {
  test('reports the message only once', () => {
    const isNew = createSentinelDeduplicator();
    const results = ['sentinel1', 'sentinel2', 'sentinel3'].map((name, at) => isNew(name, '+sdown master', at));
    expect(results).toEqual([true, false, false]);
  });

  test('reports the message again if the same Sentinel repeats it or enough time has passed', () => {
    const isNew = createSentinelDeduplicator();
    expect(isNew('sentinel1', '+sdown master', 0)).toBe(true);
    expect(isNew('sentinel1', '+sdown master', 500)).toBe(true);
    expect(isNew('sentinel2', '+sdown master', 900)).toBe(false);
    expect(isNew('sentinel3', '+sdown master', 20_000)).toBe(true);
  });
});
