import { expect, test } from 'vitest';
import { findCatalogCause } from '../../../source/systems/postgres/work/causes.ts';

function explainExhaustion(name: string, sequences: readonly string[]) {
  const columns = sequences.map((sequence, index) => ({
    name: `c${index}`,
    sql: `c${index}`,
    type: 'bigint',
    sequence,
  }));
  const table = { sql: 'public.t', name: 't', schema: 'public', partitioning: null, columns };
  const catalog = { tables: [{ ...table, uniqueIndexes: [], triggers: [], policies: [] }], timeouts: [] };
  const failure = { text: `nextval: reached maximum value of sequence "${name}" (9)`, statement: null };
  return findCatalogCause(failure, { session: null, database: 'shop', table: 't', counters: null, catalog });
}

test.each([
  ['id_seq', 'public.other_id_seq', 'public.id_seq'],
  ['Id_seq', 'public."Other_Id_seq"', 'public."Id_seq"'],
  ['ids', 'ids.other', '"My shop".ids'],
  ['id_seq', 'public."other.id_seq"', 'public.id_seq'],
])('the used-up sequence %s is not taken for %s', (name, other, exhausted) => {
  expect(explainExhaustion(name, [other])).toBeUndefined();
  expect(explainExhaustion(name, [other, exhausted])).toMatchObject({
    fix: `In database shop, run: ALTER SEQUENCE ${exhausted} AS bigint NO MAXVALUE;`,
    isProof: true,
  });
});
