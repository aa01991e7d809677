import { expect, test } from 'vitest';
import { createStatusReader } from '../../../../source/systems/etcd/ask/watch.ts';
import { collectSignals } from '../../../drills/signals.ts';

const names = ['etcd1', 'etcd2', 'etcd3'];
const id = (name: string) => `${name.at(-1)}abc`;

/** Three members that follow etcd1 in term 4. */
function settled() {
  const { lines, signals, tell } = collectSignals();
  const read = createStatusReader(names, tell);
  let at = 0;
  const say = (name: string, leader: string | null, term: number) =>
    read(name, { memberId: id(name), leaderId: leader === null ? null : id(leader), term }, at++);
  for (const name of names) say(name, 'etcd1', 4);
  return { lines, signals, say, silent: (name: string) => read(name, null, at++) };
}

test('no signal is emitted while all members follow the same leader', () => {
  const { lines, say } = settled();
  for (const name of names) say(name, 'etcd1', 4);
  expect(lines()).toEqual([]);
});

test('after the leader dies, one member without a leader signals detected, and two that agree signal elected', () => {
  const { lines, signals, say, silent } = settled();
  silent('etcd1');
  expect(lines()).toEqual([]);
  say('etcd2', null, 5);
  say('etcd3', 'etcd2', 5);
  say('etcd2', 'etcd2', 5);
  expect(lines()).toEqual([
    'detected etcd2 knows no leader; before: etcd1',
    'note etcd3 follows etcd2',
    'note etcd2 follows etcd2',
    'elected etcd etcd2 leads in term 5',
  ]);
  expect(signals.at(-1)?.leader).toBe('etcd2');
});

test('an old leader that resumes and still reports itself as leader produces no signal', () => {
  const { lines, say } = settled();
  say('etcd2', 'etcd2', 5);
  say('etcd3', 'etcd2', 5);
  const before = lines();
  say('etcd1', 'etcd1', 4);
  expect(lines()).toEqual(before);
  expect(before.at(-1)).toBe('elected etcd etcd2 leads in term 5');
});

test('no election is signalled without a majority', () => {
  const { lines, say, silent } = settled();
  silent('etcd1');
  silent('etcd3');
  say('etcd2', null, 5);
  say('etcd2', 'etcd2', 6);
  expect(lines().some((line) => line.startsWith('elected'))).toBe(false);
});

test('the same leader in a later term also counts as an election', () => {
  const { lines, say } = settled();
  say('etcd2', 'etcd1', 6);
  say('etcd1', 'etcd1', 6);
  expect(lines()).toEqual(['elected etcd etcd1 leads in term 6']);
});

test('a follower that loses the leader and finds it again produces a signal for each', () => {
  const { lines, say } = settled();
  say('etcd3', null, 4);
  say('etcd3', 'etcd1', 4);
  expect(lines()).toEqual(['detected etcd3 knows no leader; before: etcd1', 'note etcd3 follows etcd1 again']);
});
