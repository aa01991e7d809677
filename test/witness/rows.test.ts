import { expect, test } from 'vitest';
import { loadActionCatalogue } from '../../source/actions/catalogue.ts';
import { commands } from '../../source/commands/command-table.ts';
import { rows } from './table.ts';

test('every command, and every action on PostgreSQL, Redis and their project, has a row', async () => {
  const actions = await loadActionCatalogue(['postgres', 'redis']);
  const required = [...Object.keys(commands), ...actions.map(({ id }) => id)];
  const covered = rows.map(({ name }) => name.split(' ')[0]);
  expect(required.filter((name) => !covered.includes(name))).toEqual([]);
});
