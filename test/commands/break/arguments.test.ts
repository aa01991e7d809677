import { expect, expectTypeOf, test } from 'vitest';
import { parseArguments } from '../../../source/commands/arguments.ts';
import { parseSingleFault } from '../../../source/drills/file/single-fault.ts';
import { requestFaultNames } from '../../../source/drills/inject/request-faults.ts';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import type * as Api from '../../../source/testing/api.ts';

const parse = (line: string) => parseArguments(line.split(' '), () => '0');

test('the words after -- are left as they are', () => {
  expect(parse('break pause db --yes -- pytest -n 2 --json postgres://x --')).toMatchObject({
    args: ['pause', 'db'],
    userCommand: ['pytest', '-n', '2', '--json', 'postgres://x', '--'],
    flags: { yes: true, json: false, timeout: 600_000 },
  });
});

test('a target may look like an address', () => {
  expect(parse('break pause db1:5432 db2:5432')).toMatchObject({
    args: ['pause', 'db1:5432'],
    startAddresses: ['db2:5432'],
  });
});

test('a URL as the target is reduced to its host and port', () => {
  const parsed = parse('break delay postgres://app:secret@localhost:32768/shop delay=1s');
  expect(parsed).toMatchObject({ args: ['delay', 'localhost:32768', 'delay=1s'] });
  expect(parsed).not.toHaveProperty('startAddresses');
});

test.each([
  ['break', 'usage.missing-argument'],
  ['break pause', 'usage.missing-argument'],
  ['break pause app:secret@db:5432', 'usage.missing-argument'],
  ['break delay delay=1s', 'usage.missing-argument'],
  ['break pause db --', 'usage.missing-argument'],
  ['break pause db login secret', 'usage.unexpected-argument'],
])('%s is rejected with %s, and quotes no password', (line, code) => {
  expect(() => parse(line)).toThrow(expect.objectContaining({ code, message: expect.not.stringContaining('secret') }));
});

test.each([
  ['kill db', { kind: 'kill' }],
  ['delay db delay=200ms jitter=10ms', { kind: 'delay', ms: 200, jitterMs: 10 }],
  ['loss db percent=20', { kind: 'loss', percent: 20 }],
  ['partition db from=all', { kind: 'partition', from: 'all' }],
  ['partition db from=etcd', { kind: 'partition', from: ['etcd'] }],
  ['partition db from=etcd,patroni', { kind: 'partition', from: ['etcd', 'patroni'] }],
])('%s is read as in a drill file', (line, fault) => {
  expect(parseSingleFault(line.split(' ')).breaks).toEqual([{ fault, target: { member: 'db' } }]);
});

test.each(requestFaultNames())("a system's own fault %s is accepted", (kind) => {
  expect(parseSingleFault([kind, 'db']).breaks).toMatchObject([{ fault: { kind } }]);
});

test.each([
  ['melt db', 'usage.invalid-value'],
  ['drain db', 'usage.invalid-value'],
  ['kill postgres.boss', 'usage.unknown-role'],
  ['delay db', 'usage.missing-key'],
  ['delay db delay=200', 'usage.invalid-value'],
  ['loss db percent=200', 'usage.invalid-value'],
  ['loss db percent=1 percent=2', 'usage.duplicate-key'],
  ['kill db delay=1s', 'usage.unknown-key'],
  ['kill db hold=1s', 'usage.unknown-key'],
  ['kill db target=cache', 'usage.unknown-key'],
])('%s is rejected with %s', (line, code) => {
  expect(() => parseSingleFault(line.split(' '))).toThrow(expect.objectContaining({ code }));
});

// The type checker enforces that paws-top/test declares no field that a report lacks.
expectTypeOf<DrillReport>().toExtend<Api.DrillReport>();
