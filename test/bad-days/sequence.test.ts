import { expect, test } from 'vitest';
import { generateSequence, type Mode } from './sequence.ts';

const seeds = Array.from({ length: 200 }, (_, index) => index + 1);
const generate = (mode: Mode, restartsEngine: boolean) =>
  seeds.map((seed) => generateSequence(seed, { mode, restartsEngine }).faults);
const listKinds = (mode: Mode, restartsEngine: boolean) =>
  new Set(generate(mode, restartsEngine).flatMap((faults) => faults.map(({ kind }) => kind)));

const ordinaryKinds = ['kill', 'stop', 'pause', 'disconnect', 'remove', 'power-cut'];

test('a seed always gives the same two to four faults', () => {
  const sequences = generate('faults', true);
  expect(generate('faults', true)).toEqual(sequences);
  expect(new Set(sequences.map(({ length }) => length))).toEqual(new Set([2, 3, 4]));
});

test('each mode has all of its faults, and the engine restarts only on request', () => {
  expect(listKinds('faults', false)).toEqual(new Set(ordinaryKinds));
  expect(listKinds('faults', true)).toEqual(new Set([...ordinaryKinds, 'restart-engine']));
  expect(listKinds('morning-after', false)).toEqual(
    new Set([...ordinaryKinds, 'delete-volume', 'remove-network', 'maintenance']),
  );
});

test('every morning after has one of its own faults', () => {
  const ordinary = generate('morning-after', false).filter((faults) =>
    faults.every(({ kind }) => ordinaryKinds.includes(kind)),
  );
  expect(ordinary).toEqual([]);
});
