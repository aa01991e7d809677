import { expect, test } from 'vitest';
import { parsePgbouncerStatus } from '../../../source/systems/pgbouncer/parse-status.ts';
import { alteredFacts, findingsOfCheck } from '../../doctor/healthy.ts';
import { pgbouncerMember } from '../../helpers/proxies.ts';

test.each([
  [0, ['up to 80 ']],
  [40, []],
  [60, ['up to 60 ']],
])('two pools of 40 share max_db_connections = %i', (limit, texts) => {
  const status = parsePgbouncerStatus({
    databases: [{ name: 'paws', pool_size: 40, max_connections: limit }],
    pools: ['ann', 'bob'].map((user) => ({ database: 'paws', user })),
    servers: [],
    state: [],
  });
  const facts = alteredFacts(({ stackState }) => {
    Object.assign(stackState?.snapshot ?? {}, { pgbouncer: [pgbouncerMember({}, status)] });
  });
  const findings = findingsOfCheck('pgbouncer.pool-size', facts);
  expect(findings).toMatchObject(texts.map((text) => ({ text: expect.stringContaining(text) })));
});
