import { expect, test } from 'vitest';
import { parseCommands, readClause } from '../../../source/systems/postgres/relay/sql-terms.ts';

test.each([
  ['update t set a = b is distinct from 1 where c', []],
  ['update t set a = b is not distinct from 1 from u where c', ['u']],
])('the FROM clause of "%s" is %j', (sql, expected) => {
  const [terms = []] = parseCommands(sql);
  expect(readClause(terms, 'from', ['where']).map(({ text }) => text)).toEqual(expected);
});
