import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { openTerminal, type PtyTerminal } from '../helpers/pty.ts';
import { ensureStack, projectArgs, status } from '../helpers/stack.ts';

beforeAll(ensureStack);

/** Opens the actions menu, filters it by `typed` and chooses the action with this label. */
async function choose(terminal: PtyTerminal, typed: string, label: string): Promise<void> {
  terminal.press('x');
  await terminal.waitFor(/Actions ── /);
  terminal.press(typed);
  await terminal.waitFor(new RegExp(`Actions ── .*: ${typed}▏[^─]*${label}`));
  terminal.press('Enter');
}

/** Confirms the open dialog, waits for the action to end and closes the dialog. Returns the result message. */
async function confirm(terminal: PtyTerminal, choice: string): Promise<string> {
  await terminal.waitFor(new RegExp(`› ${choice}`));
  const ended = /[✔✖] (Done|Failed) after/;
  terminal.press('Enter');
  // The dialog asks again if the state has just changed, which happens because members apply a setting one by one.
  for (let shown = 0; shown < 3; shown += 1) {
    await terminal.waitFor((screen) => ended.test(screen) || /The stack has changed/.test(screen), 60_000);
    if (ended.test(terminal.screen())) break;
    terminal.press('Enter');
    await terminal.waitFor((screen) => !/The stack has changed/.test(screen));
  }
  const result = /[✔✖] (?:Done|Failed) after .*/.exec(terminal.screen())?.[0] ?? '';
  terminal.press('Esc');
  await terminal.waitFor((screen) => !/(Done|Failed) after/.test(screen));
  return result;
}

/** Types the new setting, checks the diff and sends it. */
async function setMaxConnections(terminal: PtyTerminal, before: number, after: number): Promise<void> {
  await choose(terminal, 'edit', 'Edit setting');
  await terminal.waitFor(/Edit setting ── Patroni cluster[\s\S]*> /);
  terminal.press(`max_connections = ${after}`);
  terminal.press('Enter');
  await terminal.waitFor(new RegExp(`- +max_connections: ${before}\\s+\\+ +max_connections: ${after}\\s`));
  expect(terminal.screen()).toMatch(/request +PATCH \/config/);
  expect(await confirm(terminal, 'apply')).toMatch(new RegExp(`✔ Done after .*: max_connections is ${after};`));
}

/** The new setting is pending a restart on every member. */
const allPendingRestart = (screen: string): boolean => (screen.match(/pending restart/g) ?? []).length >= 3;
const nonePendingRestart = (screen: string): boolean => !/pending restart/.test(screen);

test('restarts a replica, edits max_connections, shows the pending restart and reverts the setting, all by keyboard', async () => {
  const { report } = await status();
  // Use a Redis replica, which restarts in a second. PostgreSQL members are restarted further below.
  const replica = report.redis?.members.findIndex(({ role }) => role === 'slave') ?? 0;
  const { name = '' } = report.redis?.members[replica] ?? {};
  const before = report.patroni?.members[0]?.postgres.maxConnections ?? 0;
  expect(before).toBeGreaterThan(0);

  const terminal = openTerminal({ args: projectArgs });
  onTestFinished(() => terminal.close());
  await terminal.waitFor(/● OK/, 15_000);
  terminal.press('4');
  terminal.press('g');
  terminal.press('j'.repeat(replica));
  terminal.press('r');
  await terminal.waitFor(new RegExp(`Restart ── ${name} \\(`));
  expect(await confirm(terminal, 'restart')).toMatch(new RegExp(`✔ Done after .*: ${name} restarted`));

  terminal.press('3');
  await setMaxConnections(terminal, before, before + 10);
  await terminal.waitFor(allPendingRestart, 20_000);
  await choose(terminal, 'pending', 'Restart pending');
  expect(await confirm(terminal, 'restart')).toMatch(/✔ Done after/);
  await terminal.waitFor(nonePendingRestart);
  await setMaxConnections(terminal, before + 10, before);
  await terminal.waitFor(allPendingRestart, 20_000);
  await choose(terminal, 'pending', 'Restart pending');
  expect(await confirm(terminal, 'restart')).toMatch(/✔ Done after/);
  await terminal.waitFor(nonePendingRestart, 20_000);

  terminal.press('q');
  expect((await terminal.exit).code).toBe(0);
  expect(terminal.leftovers()).toEqual([]);
  const after = (await status()).report.patroni?.members.map((row) => row.postgres.maxConnections);
  expect(after).toEqual([before, before, before]);
});
