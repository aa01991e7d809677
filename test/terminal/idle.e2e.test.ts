import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { containerOf, ensureStack, okReport, waitUntilHealthy } from '../helpers/stack.ts';
import { checkSpeedGoal } from '../helpers/time-limits.ts';
import { openScreen } from './live-screen.ts';

beforeAll(ensureStack);

const [focusIn, focusOut] = ['\x1b[I', '\x1b[O'];
const idle = /^.* idle /;

test('without the focus the screen slows down unless --interval is given, and still shows a kill at once', async () => {
  const replica = (await okReport()).redis?.members.find(({ role }) => role === 'slave')?.name ?? '';
  const fixed = await openScreen(/● OK/, { args: ['--interval', '1000'] });
  fixed.press(focusOut);
  const terminal = await openScreen(/● OK/);
  terminal.press(focusOut);
  await terminal.waitFor(idle, 120_000);
  terminal.press(focusIn);
  await terminal.waitFor((screen) => !idle.test(screen));
  terminal.press(focusOut);
  await terminal.waitFor(idle, 120_000);
  expect(fixed.screen()).not.toMatch(idle);
  await fixed.close();

  const container = await containerOf(replica);
  onTestFinished(async () => {
    await container.start();
    await waitUntilHealthy();
  }, 120_000);
  const killedAt = Date.now();
  const [shownAt] = await Promise.all([terminal.waitFor(/▲ DEGRADED/, 30_000), container.kill()]);
  checkSpeedGoal('a killed member on an idle screen', shownAt - killedAt, 300);
  expect(terminal.screen()).not.toMatch(idle);
}, 300_000);
