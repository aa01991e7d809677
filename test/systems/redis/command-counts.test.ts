import { expect, test } from 'vitest';
import { parseCommandCounts } from '../../../source/systems/redis/inspection/command-counts.ts';

test('creating an index that exists is no failing work, in capitals too', () => {
  const lines = ['FT.CREATE', 'ft.create', 'BF.RESERVE', 'FT.SEARCH'].map(
    (name) => `cmdstat_${name}:calls=9,usec=90,usec_per_call=10.00,rejected_calls=0,failed_calls=9`,
  );
  expect(parseCommandCounts(lines.join('\r\n'), null).commands).toEqual({ 'FT.SEARCH': { succeeded: 0, failed: 9 } });
});
