import { expect, test } from 'vitest';
import { parseCommandCounts } from '../../../source/systems/redis/inspection/command-counts.ts';
import { countOwnError } from '../../../source/systems/redis/probes/error-counts.ts';

test('creating an index that exists is no failing work, in capitals too', () => {
  const lines = ['FT.CREATE', 'ft.create', 'BF.RESERVE', 'FT.SEARCH'].map(
    (name) => `cmdstat_${name}:calls=9,usec=90,usec_per_call=10.00,rejected_calls=0,failed_calls=9`,
  );
  expect(parseCommandCounts(lines.join('\r\n'), null).commands).toEqual({
    'FT.SEARCH': { succeeded: 0, failed: 9, isNeverRejected: true },
  });
});

test("after a restart, paws-top's earlier refusals do not hide those of a client", () => {
  const endpoint = { via: 'published', host: '127.0.0.1', port: 1 } as const;
  const read = (rejected: number) =>
    parseCommandCounts(`cmdstat_set:calls=0,usec=0,rejected_calls=${rejected},failed_calls=0`, endpoint).commands;
  for (let probe = 0; probe < 100; probe++) countOwnError(endpoint, 'set', new Error('NOPERM no permissions'));

  expect(read(100)).toEqual({});
  expect(read(1)).toEqual({});
  expect(read(61)).toEqual({ SET: { succeeded: 0, failed: 60, mayIncludeProbes: true } });
});
