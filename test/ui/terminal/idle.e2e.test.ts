import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { execInService, sql } from '../../helpers/drill.ts';
import { containerOf, ensureStack, okReport, waitUntilHealthy } from '../../helpers/stack.ts';
import { checkSpeedGoal, expectWithinMs } from '../../helpers/time-limits.ts';
import { openScreen } from './live-screen.ts';

beforeAll(ensureStack);

const [focusIn, focusOut] = ['\x1b[I', '\x1b[O'];
const idle = /^.* idle /;

async function openIdleScreen() {
  const terminal = await openScreen(/● OK/);
  terminal.press(focusOut);
  await terminal.waitFor(idle, 120_000);
  return terminal;
}

test('without the focus the screen slows down unless --interval is given, and still shows a killed leader within 3 s', async () => {
  const container = await containerOf((await okReport()).etcd?.leader ?? '');
  const fixed = await openScreen(/● OK/, { args: ['--interval', '1000'] });
  fixed.press(focusOut);
  const terminal = await openIdleScreen();
  terminal.press(focusIn);
  await terminal.waitFor((screen) => !idle.test(screen));
  terminal.press(focusOut);
  await terminal.waitFor(idle, 120_000);
  expect(fixed.screen()).not.toMatch(idle);
  await fixed.close();

  onTestFinished(async () => {
    await container.start();
    await waitUntilHealthy();
  }, 120_000);
  const killedAt = Date.now();
  const [shownAt] = await Promise.all([terminal.waitFor(/^ (▲ DEGRADED|✖ DOWN)/, 30_000), container.kill()]);
  checkSpeedGoal('a killed leader on an idle screen', shownAt - killedAt, 300);
  expectWithinMs(shownAt - killedAt, 3_000);
  expect(terminal.screen()).not.toMatch(idle);
}, 300_000);

test('an idle screen shows that writes hang, although no event announces it', async () => {
  const standby = (await okReport()).patroni?.members.find(({ role }) => role === 'sync_standby')?.name ?? '';
  const pid = await sql(standby, 'select pid from pg_stat_wal_receiver');
  const terminal = await openIdleScreen();
  onTestFinished(async () => {
    await execInService(standby, `kill -CONT ${pid}`);
    await waitUntilHealthy();
  }, 120_000);
  const stoppedAt = Date.now();
  await execInService(standby, `kill -STOP ${pid}`);
  const shownAt = await terminal.waitFor(/^ (▲ DEGRADED|✖ DOWN)/, 30_000);
  checkSpeedGoal('hanging writes on an idle screen', shownAt - stoppedAt, 7_000);
}, 300_000);

test('a screen in use shows a hung Patroni process, although its PostgreSQL still answers', async () => {
  const replica = (await okReport()).patroni?.members.find(({ role }) => role === 'replica')?.name ?? '';
  const terminal = await openIdleScreen();
  terminal.press(focusIn);
  await terminal.waitFor((screen) => !idle.test(screen));
  const signal = (name: string) => execInService(replica, `pkill -${name} -x patroni`);
  onTestFinished(async () => {
    await signal('CONT');
    await waitUntilHealthy();
  }, 120_000);
  const stoppedAt = Date.now();
  await signal('STOP');
  const shownAt = await terminal.waitFor(/^ ▲ DEGRADED/, 30_000);
  checkSpeedGoal('a hung Patroni on a screen in use', shownAt - stoppedAt, 8_000);
}, 300_000);
