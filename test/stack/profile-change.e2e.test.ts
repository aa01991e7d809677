// @module-tag smoke
// @module-tag slow
import { expect, test } from 'vitest';
import { withActionDependencies } from '../helpers/action-dependencies.ts';
import { runCli } from '../helpers/cli.ts';
import { project, projectArgs } from '../helpers/stack.ts';
import { moveLeadersToThirdMembers, runProfileSequence } from './profile-sequence.ts';

test('up starts the profile full', async () => {
  const { code, stderr } = await runCli(['up', 'full', ...projectArgs], { timeoutMs: 170_000 });
  expect(stderr).toContain(`${project} (full) is up: 13 containers`);
  expect(code).toBe(0);
});

test('switching to minimal and back moves the leaders as planned, with no data loss and no failover', () =>
  withActionDependencies(async (dependencies) => {
    await moveLeadersToThirdMembers(dependencies);
    await runProfileSequence(dependencies, ['minimal', 'full']);
  }));
