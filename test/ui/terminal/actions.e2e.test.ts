import { beforeAll, expect, onTestFailed, test } from 'vitest';
import type { PtyTerminal } from '../../helpers/pty.ts';
import { containerOf, ensureStack, eventually, okReport, status } from '../../helpers/stack.ts';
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
  await terminal.waitFor(new RegExp(`- +max_connections: ${before}\\s+\\+ +max_connections: ${after}\\s`), 30_000);
  terminal.press('→');
  await terminal.waitFor(/request +PATCH \/config/);
  expect(await confirmAction(terminal, 'apply')).toMatch(new RegExp(`✔ Done after .*: max_connections is ${after};`));
}

/** The new setting is pending a restart on every member. */
const allPendingRestart = (screen: string): boolean => (screen.match(/pending restart/g) ?? []).length >= 3;
const nonePendingRestart = (screen: string): boolean => !/pending restart/.test(screen);

/** Puts the original setting back through Patroni's API, for the files that use the stack next. */
async function restoreMaxConnections(value: number): Promise<void> {
  const { Env } = (await (await containerOf('patroni1')).inspect()).Config;
  const login = ['USERNAME', 'PASSWORD'].map((name) =>
    Env.find((entry) => entry.startsWith(`PATRONI_RESTAPI_${name}=`))?.replace(/^\w+=/, ''),
  );
  const request = (member: number, method: string, path: string, body: object) =>
    fetch(`http://127.0.0.1:${process.env[`PAWS_PATRONI${member}_PORT`]}${path}`, {
      method,
      headers: { authorization: `Basic ${btoa(login.join(':'))}` },
      body: JSON.stringify(body),
    });
  await request(1, 'PATCH', '/config', { postgresql: { parameters: { max_connections: value } } });
  await eventually(async () => {
    for (const member of [1, 2, 3]) await request(member, 'POST', '/restart', { restart_pending: true });
    await expectMaxConnections(value);
  }, 90_000);
}

async function expectMaxConnections(value: number): Promise<void> {
  const values = (await status()).report.patroni?.members.map(({ postgres }) => postgres.maxConnections);
  expect(values).toEqual([value, value, value]);
}

// Lowering is the harder case, because the leader must restart first. actions/lifecycle.e2e.test.ts raises the value.
test('lowers max_connections, shows the pending restart and restarts the members, all by keyboard', async () => {
  const before = (await okReport()).patroni?.members[0]?.postgres.maxConnections ?? 0;
  expect(before).toBeGreaterThan(0);
  onTestFailed(() => restoreMaxConnections(before), 130_000);

  const terminal = await openScreen(/● OK/);
  terminal.press('3');
  await setMaxConnections(terminal, before, before - 1);
  await terminal.waitFor(allPendingRestart, 30_000);
  await choose(terminal, 'pending', 'Restart pending');
  expect(await confirmAction(terminal, 'restart')).toMatch(/✔ Done after/);
  await terminal.waitFor(nonePendingRestart, 30_000);

  terminal.press('q');
  expect((await terminal.exit).code).toBe(0);
  expect(terminal.leftovers()).toEqual([]);
  await eventually(() => expectMaxConnections(before - 1), 10_000);
});
