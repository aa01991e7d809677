import { expect, test } from 'vitest';
import { askForLeader } from '../../../source/systems/contract/actions/start-order.ts';
import { chooseAnswer } from './answers.ts';
import { generateSequence } from './sequence.ts';

function choose(holdings: Readonly<Record<string, string>>) {
  const candidates = Object.entries(holdings).map(([name, holds]) => ({ name, holds }));
  return chooseAnswer(askForLeader('no proof', candidates).dangers[0]?.text ?? '');
}

test('the user chooses the latest sound data that is shown', () => {
  expect(
    choose({
      redis1: 'has 2.0 KiB of truncated or damaged files, last changed at 2027-01-05T10:00:09Z',
      redis2: 'has 1.0 KiB of files, last changed at 2027-01-05T10:00:01Z',
      redis3: 'has 900 B of files, last changed at 2027-01-05T10:00:05Z',
    }),
  ).toEqual({ kind: 'leader', member: 'redis3' });
  expect(
    choose({
      patroni1: 'has a damaged pg_control or WAL',
      patroni2: 'was a standby, and has timeline 2 up to 0/A000000',
      patroni3: 'was a standby, and has timeline 2 up to 0/9000000',
    }),
  ).toEqual({ kind: 'leader', member: 'patroni2' });
});

test('the user follows other advice, and invents none', () => {
  expect(chooseAnswer('stop redis2 and redis3 first')).toEqual({ kind: 'stop', members: ['redis2', 'redis3'] });
  expect(chooseAnswer('redis1 is down')).toBeNull();
});

test('twenty seeds have every kind of step, and interrupted starts', () => {
  const sequences = Array.from({ length: 20 }, (_, index) => generateSequence(index + 1, ['redis']));
  expect(new Set(sequences.flatMap(({ steps }) => steps.map(({ kind }) => kind))).size).toBe(9);
  expect(sequences.filter(({ killAfter }) => killAfter !== null).length).toBeGreaterThan(5);
});
