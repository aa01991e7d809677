import { beforeAll, expect, onTestFailed, test } from 'vitest';
import { execInService } from '../helpers/drill.ts';
import type { PtyTerminal } from '../helpers/pty.ts';
import { ensureStack, eventually, okReport, status } from '../helpers/stack.ts';
import { confirmAction, openScreen } from './live-screen.ts';

beforeAll(ensureStack);

/** Opens the actions menu, filters it by `typed` and chooses the action with this label. */
async function choose(terminal: PtyTerminal, typed: string, label: string): Promise<void> {
  terminal.press('x');
  await terminal.waitFor(/Actions ── /);
  terminal.press(typed);
  await terminal.waitFor(new RegExp(`Actions ── .*: ${typed}▏[^─]*${label}`));
  terminal.press('Enter');
}

/** Types the new setting, checks the diff and sends it. */
async function setMaxConnections(terminal: PtyTerminal, before: number, after: number): Promise<void> {
  await choose(terminal, 'edit', 'Edit setting');
  await terminal.waitFor(/Edit setting ── Patroni cluster[\s\S]*> /);
  terminal.press(`max_connections = ${after}`);
  terminal.press('Enter');
  await terminal.waitFor(new RegExp(`- +max_connections: ${before}\\s+\\+ +max_connections: ${after}\\s`));
  expect(terminal.screen()).toMatch(/request +PATCH \/config/);
  expect(await confirmAction(terminal, 'apply')).toMatch(new RegExp(`✔ Done after .*: max_connections is ${after};`));
}

/** The new setting is pending a restart on every member. */
const allPendingRestart = (screen: string): boolean => (screen.match(/pending restart/g) ?? []).length >= 3;
const nonePendingRestart = (screen: string): boolean => !/pending restart/.test(screen);

test('edits max_connections, shows the pending restart, restarts the members and reverts it, all by keyboard', async () => {
  const before = (await okReport()).patroni?.members[0]?.postgres.maxConnections ?? 0;
  expect(before).toBeGreaterThan(0);
  // Later files expect the original setting. Patroni marks the pending restart in its next loop.
  onTestFailed(async () => {
    await execInService('patroni1', `patronictl edit-config --force --pg max_connections=${before}; sleep 3`);
    await execInService('patroni1', 'patronictl restart paws --pending --force');
  }, 30_000);

  const terminal = await openScreen(/● OK/);
  terminal.press('3');
  await setMaxConnections(terminal, before, before + 10);
  await terminal.waitFor(allPendingRestart, 20_000);
  await choose(terminal, 'pending', 'Restart pending');
  expect(await confirmAction(terminal, 'restart')).toMatch(/✔ Done after/);
  await terminal.waitFor(nonePendingRestart, 20_000);
  await setMaxConnections(terminal, before + 10, before);
  await terminal.waitFor(allPendingRestart, 20_000);
  await choose(terminal, 'pending', 'Restart pending');
  expect(await confirmAction(terminal, 'restart')).toMatch(/✔ Done after/);
  await terminal.waitFor(nonePendingRestart, 20_000);

  terminal.press('q');
  expect((await terminal.exit).code).toBe(0);
  expect(terminal.leftovers()).toEqual([]);
  await eventually(async () => {
    const after = (await status()).report.patroni?.members.map((row) => row.postgres.maxConnections);
    expect(after).toEqual([before, before, before]);
  }, 10_000);
});
