import { expect, test } from 'vitest';
import { isElectionImpossible } from '../../../source/systems/patroni/diagnosis/empty-candidates.ts';

test.each([
  ['the leader and its synchronous standby', 'a b', false, 'a b', true],
  ['a leader that had no synchronous standby', 'a', false, 'a', true],
  ['members that the key names in another case', 'A B', false, 'a b', true],
  ['the leader and one of two voters', 'a b c', true, 'a b', true],
  ['only the leader', 'a b', false, 'a c', false],
  ['only the leader of two voters', 'a b c', true, 'a', false],
  ['all but the leader', 'a b c', true, 'b c', false],
  ['members of an asynchronous cluster', '', false, 'a b', false],
])('whether no election is possible without the data of %s', (_, names, quorum, empty, expected) => {
  const sync = names.split(' ').filter(Boolean);
  expect(isElectionImpossible({ sync, quorum, leader: null }, empty.split(' '))).toBe(expected);
});
