// The other version tests use --config, which runs neither the engine's client, nor discovery, nor the screen.
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { ensureNode } from '../../helpers/programs.ts';
import { cli, openTerminal } from '../../helpers/pty.ts';
import { ensureStack, projectArgs } from '../../helpers/stack.ts';
import { nodeVersions } from './matrix.ts';

beforeAll(ensureStack);

test.each(nodeVersions)('the screen finds the included stack on Node %s', async (version) => {
  const terminal = openTerminal({ command: await ensureNode(version), args: [cli, ...projectArgs] });
  onTestFinished(() => terminal.close());
  await terminal.waitFor((screen) => ['● OK', 'patroni1', 'sentinel1'].every((text) => screen.includes(text)), 45_000);
  terminal.press('q');
  expect(await terminal.exit).toMatchObject({ code: 0 });
});
