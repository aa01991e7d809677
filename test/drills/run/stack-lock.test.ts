import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { lockStack } from '../../../source/drills/run/stack-lock.ts';
import type { DrillContext } from '../../../source/systems/contract/drills/types.ts';

// Each lock is `PROJECT CONTAINER…`.
test.each([
  ['containers a', 'containers b', 'locked'],
  ['containers a b', 'containers b c', 'precondition.busy'],
  ['network1 a', 'network2 a', 'precondition.busy'],
  ['network1', 'network1 a', 'precondition.busy'],
  ['network1 a', 'network1', 'precondition.busy'],
  ['containers a', 'shop', 'locked'],
])('while "%s" is locked, "%s" is %s', async (first, second, expected) => {
  const env: NodeJS.ProcessEnv = { XDG_STATE_HOME: mkdtempSync(join(tmpdir(), 'paws-top-lock-')) };
  onTestFinished(() => rmSync(env.XDG_STATE_HOME ?? '', { recursive: true }));

  function lock(line: string) {
    const [project = '', ...containers] = line.split(' ');
    const context: Partial<DrillContext> = { env, project, ...(containers.length > 0 && { containers }) };
    return lockStack({ context: context as DrillContext });
  }

  const release = await lock(first);
  const outcome = await lock(second).then(
    () => 'locked',
    ({ code }) => code,
  );
  expect(outcome).toBe(expected);

  await release();
  if (outcome !== 'locked') await lock(second);
});
