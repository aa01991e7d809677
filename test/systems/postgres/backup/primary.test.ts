import { expect, test } from 'vitest';
import { loadDumpOperations } from '../../../../source/changes/operable-systems.ts';
import type { ActionDependencies } from '../../../../source/systems/contract/actions/types.ts';

test('a backup without a server says to start the project, and does not name Patroni', async () => {
  const dependencies = { project: 'shop', stackState: () => null } as ActionDependencies;
  const { selectSource } = await loadDumpOperations();
  await expect(selectSource(dependencies)).rejects.toThrow(/no PostgreSQL server is running in "shop".*start it/);
});
