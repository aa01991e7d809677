import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { openTerminal } from '../helpers/pty.ts';
import { ensureStack, eventually, injectFaultForTest, okReport, projectArgs } from '../helpers/stack.ts';
import { setUpAlertReceiver } from './alerting-process.ts';

beforeAll(ensureStack);

test('only one of two processes sends alerts; when it is killed, the UI takes over and still notifies the terminal', async () => {
  const replica = (await okReport()).redis?.members.find(({ role }) => role === 'slave')?.name ?? '';
  const { receiver, env, start } = await setUpAlertReceiver();
  // A busy machine may cause unrelated alerts, so filter them out.
  const replicaAlerts = () =>
    receiver.messages().filter(({ systems, members }) => systems.includes('redis') && members.includes(replica));
  const metrics = await start();
  const screen = openTerminal({ args: [...projectArgs, '--notify', 'osc777', '--notify', 'webhook'], env });
  onTestFinished(screen.close);
  await screen.waitFor(/● OK/, 30_000);
  screen.press('v');
  await screen.waitFor((text) => /watching/.test(text) && /already sending/.test(text), 30_000);

  const undo = await injectFaultForTest('kill', replica);
  await eventually(() => (replicaAlerts().length > 0 && metrics.stderr().includes('webhook: sent')) || null, 30_000);
  expect(await metrics.value(`member_up{system="redis",member="${replica}"}`)).toBe(0);
  await metrics.end('SIGKILL');
  await undo();
  await eventually(() => replicaAlerts().find(({ event }) => event === 'closed') ?? null, 60_000);
  // Expect at least the recovery: the kill may happen in the UI's first seconds, when it sends no notifications.
  await eventually(() => screen.sent().includes('\x1b]777;notify;') || null, 10_000);

  expect(replicaAlerts().filter(({ event }) => event !== 'updated')).toMatchObject([
    { event: 'opened' },
    { event: 'closed' },
  ]);
  expect(metrics.stderr() + screen.sent()).not.toContain('s3cret');
  screen.press('^C');
  await screen.exit;
  expect(screen.leftovers()).toEqual([]);
});
