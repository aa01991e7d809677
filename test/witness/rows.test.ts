import { expect, test } from 'vitest';
import { loadActionCatalogue } from '../../source/actions/catalogue.ts';
import { commands } from '../../source/commands/command-table.ts';
import { clusterRows } from './cluster-rows.ts';
import { rows } from './table.ts';

test('every command and every action has a row', async () => {
  const actions = await loadActionCatalogue();
  const required = [...Object.keys(commands), ...actions.map(({ id }) => id)];
  const covered = [...rows, ...clusterRows].map(({ name }) => name.split(' ')[0]);
  expect(required.filter((name) => !covered.includes(name))).toEqual([]);
});
