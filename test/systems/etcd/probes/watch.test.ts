import { expect, test } from 'vitest';
import { createEtcdElectionTracker } from '../../../../source/systems/etcd/probes/watch.ts';
import { collectSignals } from '../../../drills/signals.ts';
import { eventOfSignal, matchingCode } from '../../../helpers/code-matchers.ts';

const names = ['etcd1', 'etcd2', 'etcd3'];
const id = (name: string) => `${name.at(-1)}abc`;

/** Three members that follow etcd1 in term 4. */
function settled() {
  const { lines, signals, emit } = collectSignals();
  const read = createEtcdElectionTracker(names, emit);
  let at = 0;
  const respond = (name: string, leader: string | null, term: number) =>
    read(name, { memberId: id(name), leaderId: leader === null ? null : id(leader), term }, at++);
  for (const name of names) respond(name, 'etcd1', 4);
  return { lines, signals, respond, timeOut: (name: string) => read(name, null, at++) };
}

test('no signal is emitted while all members follow the same leader', () => {
  const { lines, respond } = settled();
  for (const name of names) respond(name, 'etcd1', 4);
  expect(lines()).toEqual([]);
});

test('after the leader dies, one member without a leader signals detected, and two that agree signal elected', () => {
  const { lines, signals, respond, timeOut } = settled();
  timeOut('etcd1');
  expect(lines()).toEqual([]);
  respond('etcd2', null, 5);
  respond('etcd3', 'etcd2', 5);
  respond('etcd2', 'etcd2', 5);
  expect(lines()).toMatchSnapshot();
  expect(signals.map((signal) => [signal.kind, signal.source, eventOfSignal(signal)?.code])).toEqual([
    ['detected', 'etcd2', 'etcd.member-no-leader'],
    ['note', 'etcd3', undefined],
    ['note', 'etcd2', undefined],
    ['elected', 'etcd', 'etcd.leader-changed'],
  ]);
  expect(signals.at(-1)?.leader).toBe('etcd2');
});

test('an old leader that resumes and still reports itself as leader produces no signal', () => {
  const { lines, respond } = settled();
  respond('etcd2', 'etcd2', 5);
  respond('etcd3', 'etcd2', 5);
  const before = lines();
  respond('etcd1', 'etcd1', 4);
  expect(lines()).toEqual(before);
  expect(before.at(-1)).toMatch(/^elected etcd etcd2 .* 5$/);
});

test('no election is signalled without a majority', () => {
  const { lines, respond, timeOut } = settled();
  timeOut('etcd1');
  timeOut('etcd3');
  respond('etcd2', null, 5);
  respond('etcd2', 'etcd2', 6);
  expect(lines().some((line) => line.startsWith('elected'))).toBe(false);
});

test('the same leader in a later term also counts as an election', () => {
  const { lines, respond } = settled();
  respond('etcd2', 'etcd1', 6);
  respond('etcd1', 'etcd1', 6);
  expect(lines()).toEqual([expect.stringMatching(/^elected etcd etcd1 .* 6$/)]);
});

test('a follower that loses the leader and finds it again produces a signal for each', () => {
  const { signals, respond } = settled();
  respond('etcd3', null, 4);
  respond('etcd3', 'etcd1', 4);
  expect(signals).toMatchObject([
    { kind: 'detected', source: 'etcd3', event: matchingCode('etcd.member-no-leader', 'etcd3') },
    { kind: 'note', source: 'etcd3', event: matchingCode('etcd.member-leader-restored', 'etcd3', 'etcd1') },
  ]);
});
