import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { findCopySource } from '../../source/systems/advice/copy-source.ts';
import { findCrashCause } from '../../source/systems/advice/restart-causes.ts';
import { defineRiskyFix } from '../../source/systems/advice/risky-fixes/risky-fix.ts';
import { findSuiteOf, listLiveFiles } from '../setup/suites.ts';
import { primary, silent, snapshotOf, standby, stopped } from '../systems/postgres/servers.ts';
import { riskyFixes } from './tables.ts';

test('every risky fix has a live test in the suite "advice"', () => {
  const tested = listLiveFiles()
    .filter((file) => findSuiteOf(file) === 'advice')
    .map((file) => readFileSync(join(import.meta.dirname, '..', file), 'utf8'))
    .flatMap((code) => code.match(/(?<=^testRiskyFix\(\s*')[\w.]+/gm) ?? []);
  expect(new Set(tested)).toEqual(new Set(riskyFixes.keys()));
});

test('each risky fix has a cost of its own, by which its live test knows it', () => {
  const costs = [...riskyFixes.values()].map(({ cost }) => cost);
  for (const cost of costs) expect(costs.filter((other) => other.includes(cost))).toEqual([cost]);
});

test.each([
  [true, 'Act. Risk: a loss.\nact'],
  [false, 'Look.'],
  [null, 'Look.'],
  [undefined, 'Look.'],
])('a precondition that is %s gives %j', (observed, expected) => {
  const fix = defineRiskyFix<typeof observed>({
    precondition: (facts) => facts,
    advice: () => 'Act.',
    cost: 'a loss',
    command: () => 'act',
    otherwise: () => 'Look.',
  });
  expect(fix.advise(observed)).toEqual({ fix: expected, risk: observed ? 'a loss' : undefined });
});

test.each([
  ['member 2cc3 has already been bootstrapped', 'e1', true],
  ['member 2cc3 has already been bootstrapped', null, false],
  ['walpb: crc mismatch', null, false],
  ['request cluster ID mismatch', 'e1', false],
])('after "%s" with the leader %s, the data may be replaced: %s', (line, source, isRisky) => {
  expect(findCrashCause([line], undefined, source)?.risk !== undefined).toBe(isRisky);
});

test.each([
  ['a leader that answers', primary('a'), 'paws-b-1', 'a'],
  ['a silent leader', silent(primary('a')), 'paws-b-1', null],
  ['a stopped leader', stopped(primary('a')), 'paws-b-1', null],
  ['the leader itself', primary('a'), 'paws-a-1', null],
  ['a container that is no member', primary('a'), 'paws-web-1', null],
])('the source of a copy: %s', (_, leader, container, source) => {
  expect(findCopySource(assessSnapshot(snapshotOf(leader, standby('b', 'a'))), container)).toBe(source);
});

const withIdleSlot = primary('a', { physicalSlots: [{ name: 'second', isActive: false, wasUsed: true }] });

test.each([
  ['a slot that no member uses', [withIdleSlot], true],
  ['a slot that may be that of a stopped standby', [withIdleSlot, stopped({ name: 'b', status: null })], false],
  ['two primaries on different timelines', [primary('a'), primary('b', { timeline: 2 })], false],
  ['two primaries on one timeline', [primary('a', { timeline: 2 }), primary('b', { timeline: 2 })], false],
])('whether a risky fix is advised for %s', (_, servers, isAdvised) => {
  const { reasons } = assessSnapshot(snapshotOf(...servers)).verdict;
  expect(reasons.some(({ risk }) => risk !== undefined)).toBe(isAdvised);
});

test.each([
  ['a standby that was promoted by accident', 3, 0, 'a', 'b'],
  ['the same while no client is connected', 0, 0, 'a', undefined],
  ['a former primary that has returned', 0, 3, 'b', 'a'],
  ['a former primary that still has a standby', 0, 3, 'a', undefined],
  ['clients on both', 3, 3, 'b', undefined],
])('which primary to stop: %s', (_, clientsOfA, clientsOfB, upstream, expected) => {
  const { reasons } = assessSnapshot(
    snapshotOf(
      primary('a', { applicationConnections: clientsOfA }),
      primary('b', { applicationConnections: clientsOfB, timeline: 2 }),
      standby('c', upstream),
      standby('d', upstream),
    ),
  ).verdict;
  expect(reasons[0]?.code).toBe('postgres.split-brain');
  expect(reasons.find(({ risk }) => risk !== undefined)?.member).toBe(expected);
});

test.each([
  [1, 0, undefined],
  [0, 1, 'a'],
])('without standbys, only the older timeline is stopped (%i and %i clients)', (clientsOfA, clientsOfB, expected) => {
  const former = primary('a', { applicationConnections: clientsOfA });
  const promoted = primary('b', { applicationConnections: clientsOfB, timeline: 2 });
  const { reasons } = assessSnapshot(snapshotOf(former, promoted)).verdict;
  expect(reasons[0]?.code).toBe('postgres.split-brain');
  expect(reasons.find(({ risk }) => risk !== undefined)?.member).toBe(expected);
});

test.each([
  ['with a standby on the former primary', [1, 0], [standby('c', 'a')], 'a', 'b'],
  ['on a standby that was promoted by accident', [0, 1], [], 'b', 'a'],
] as const)('a client that may be idle %s allows two readings', (_, clients, standbys, kept, spare) => {
  const former = primary('a', { applicationConnections: clients[0] });
  const promoted = primary('b', { applicationConnections: clients[1], timeline: 2 });
  const [finding] = assessSnapshot(snapshotOf(former, promoted, ...standbys)).verdict.reasons;
  expect(finding?.fix).toMatch(new RegExp(`^Either ${spare} is unused, or .* Only if that is ${kept}, stop ${spare},`));
});
