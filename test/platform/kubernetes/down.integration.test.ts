/** The confirmation of `down --volumes`, in a real terminal and against a fake cluster. */
import { expect, onTestFinished, test } from 'vitest';
import { shippedLabels } from '../../../source/platform/kubernetes/operators.ts';
import { runCli } from '../../helpers/cli.ts';
import { openTerminal } from '../../helpers/pty.ts';
import { startDeployableCluster } from './deployable-cluster.ts';
import { folderWith } from './mock-server.ts';
import { metadata } from './objects.ts';

async function setUp(...flags: readonly string[]) {
  const { kubeconfig, objects } = await startDeployableCluster('staging', () => true);
  objects.set('/api/v1/namespaces/default/secrets/paws', { metadata: metadata('paws', shippedLabels) });
  const args = ['down', '--kubeconfig', kubeconfig, ...flags];
  const env = { XDG_STATE_HOME: folderWith({}) };
  function openDown() {
    const terminal = openTerminal({ args, env });
    onTestFinished(terminal.close);
    return terminal;
  }
  return { args, env, openDown, hasPasswords: (): boolean => objects.size > 0 };
}

test.each([
  { keys: ['staging', 'Enter'], code: 0, isKept: false },
  { keys: ['yes', 'Enter'], code: 1, isKept: true },
  { keys: ['Enter'], code: 1, isKept: true },
  { keys: ['^C'], code: 130, isKept: true },
])('answering $keys ends with code $code', async ({ keys, code, isKept }) => {
  const { openDown, hasPasswords } = await setUp('--volumes');
  const terminal = openDown();
  await terminal.waitFor(/Type staging/, 45_000);
  expect(hasPasswords()).toBe(true);

  for (const key of keys) terminal.press(key);
  expect([(await terminal.exit).code, hasPasswords()]).toEqual([code, isKept]);
});

test.each([
  { flags: ['--volumes', '--yes-remote'], isKept: false },
  { flags: [], isKept: true },
])('with $flags, nothing is asked', async ({ flags, isKept }) => {
  const { openDown, hasPasswords } = await setUp(...flags);
  expect([(await openDown().exit).code, hasPasswords()]).toEqual([0, isKept]);
});

test.each([[[]], [['--yes']]])('without a terminal, --volumes with %j is refused', async (flags) => {
  const { args, env, hasPasswords } = await setUp('--volumes', ...flags);
  expect(await runCli(args, { env })).toMatchObject({ code: 64, stderr: expect.stringContaining('--yes-remote') });
  expect(hasPasswords()).toBe(true);
});
