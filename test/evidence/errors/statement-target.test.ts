import { expect, test } from 'vitest';
import { hasOneTable } from '../../../source/systems/advice/client-errors/statement-target.ts';

test.for([
  ['SELECT a, b FROM orders WHERE id IN (1, 2) ORDER BY a, b', true],
  ['SELECT a FROM "order" WHERE id = 1', true],
  ['UPDATE orders SET a = 1, b = 2', true],
  ['SELECT a FROM "order" JOIN items USING (id)', false],
  ['SELECT a FROM "group", items', false],
  ['SELECT a FROM shop.order JOIN items USING (id)', false],
  ['DELETE FROM orders USING items WHERE a = 1', false],
] as const)('whether %s certainly uses one table', ([statement, expected]) => {
  expect(hasOneTable(statement)).toBe(expected);
});
