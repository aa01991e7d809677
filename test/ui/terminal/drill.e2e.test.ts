import { beforeAll, expect, test } from 'vitest';
import { readDrillHistory } from '../../../source/drills/report/history.ts';
import { execInService, findDrillLeftovers, resultOf, testProcessMarker } from '../../helpers/drill.ts';
import { now, type PtyTerminal } from '../../helpers/pty.ts';
import { containerOf, ensureStack, eventually, okReport, project, waitUntilHealthy } from '../../helpers/stack.ts';
import { expectWithinMs } from '../../helpers/time-limits.ts';
import { openDrillMenuAt, openScreen, waitForReadyDrill } from './live-screen.ts';

beforeAll(ensureStack);

test('runs redis-failover by keyboard, from the menu to the verdict and back to the overview', async () => {
  const before = await okReport();
  const master = before.redis?.master ?? '';
  const terminal = await openDrillMenuAt('redis-failover');
  terminal.press('Enter');
  await terminal.waitFor(new RegExp(`Type ${master} and press Enter`));
  expect(terminal.screen()).toMatch(/Predicted Redis downtime/);
  // The stack's own backend is health-checked without being configured.
  await terminal.waitFor(/Health-checks http:\S+\/ready/);

  // Typing the wrong name does not start the drill.
  terminal.press('redis9');
  terminal.press('Enter');
  await terminal.waitFor(new RegExp(`does not match "${master}"`));
  for (let letter = 0; letter < 'redis9'.length; letter++) terminal.press('Backspace');
  terminal.press(master);
  terminal.press('Enter');

  await terminal.waitFor(/Drill ── redis-failover/);
  await terminal.waitFor(/ · recovering · \d+\.\d s since the fault/, 30_000);
  await terminal.waitFor(/█│/); // the strip of write outcomes, with the fault marker
  await terminal.waitFor(/Redis .* acked .* \d+ ms per column/);

  // Closing the drill screen does not stop the drill, and the header keeps showing it.
  terminal.press('Esc');
  await terminal.waitFor((screen) => !/Drill ──/.test(screen) && /drill redis-failover \d+ s/.test(screen));
  terminal.press('!');
  await terminal.waitFor(/Drill ── redis-failover/);

  await terminal.waitFor(/ PASSED · /, 60_000);
  const resultScreen = terminal.screen();
  expect(resultScreen).toMatch(/App +● http:\S+\/ready (stayed available|recovered)/);
  expect(resultScreen).toMatch(/Split brain +✖ .* for \d+(\.\d)? s/);
  expect(resultScreen).toMatch(/\(RPO\).*\n.*● Redis +[\d.]+ m?s +[\d ]+ of [\d ]+ /);
  expect(resultScreen).toMatch(/Durability +· asynchronous/);
  expect(resultScreen).toMatch(new RegExp(`Leader +· ${master} → redis\\d`));

  terminal.press('Esc');
  await terminal.waitFor(/Failure drills/);
  terminal.press('Esc');
  // Wait before pressing q. Directly after Esc it would be read as Alt+Q.
  await terminal.waitFor(
    (screen) => /● OK/.test(screen) && !/Failure drills|drill redis-failover ● passed/.test(screen),
    45_000,
  );
  terminal.press('q');
  expect((await terminal.exit).code).toBe(0);
  expect(terminal.leftovers()).toEqual([]);

  const { reports } = await readDrillHistory(process.env, project, 'redis-failover', 1);
  const report = reports[0];
  if (report === undefined) throw new Error('no report was saved');
  expect(Date.now() - Date.parse(report.endedAt)).toBeLessThan(60_000);
  const { writes, twoPrimariesMs, lostWrites, outageMs, leaderAfter } = resultOf(report, 'redis');
  process.stdout.write(
    `redis-failover: two masters for ${twoPrimariesMs} ms, ${writes.lost} of ${writes.acked} lost, outage ${outageMs} ms\n`,
  );
  expect(twoPrimariesMs).toBeGreaterThan(5_000);
  expect(writes.lost).toBeGreaterThan(50);
  // The lost writes were acknowledged by the old master after the new one had been promoted (split brain).
  expect([...new Set(lostWrites.map(({ member }) => member))]).toEqual([master]);
  expect(writes.viaOldPrimary.acked).toBeGreaterThan(0);
  const after = await okReport();
  expect(after.redis).toMatchObject({ verdict: 'ok', master: leaderAfter });
  expect(await findDrillLeftovers()).toEqual([]);
});

test('Ctrl+C during a drill heals the fault, restores the terminal and exits within 15 s', async () => {
  const terminal = await openDrillMenuAt('patroni-leader-pause');
  terminal.press('Enter');
  await terminal.waitFor(/Type patroni\d and press Enter/);
  const leader = /Type (patroni\d)/.exec(terminal.screen())?.[1] ?? '';
  terminal.press(leader);
  terminal.press('Enter');
  await terminal.waitFor(/ · recovering · /, 30_000);
  const container = await containerOf(leader);
  expect((await container.inspect()).State.Paused).toBe(true);

  const interruptedAt = now();
  terminal.press('^C');
  const { code, at } = await terminal.exit;
  process.stdout.write(`ended ${Math.round(at - interruptedAt)} ms after Ctrl+C\n`);
  expect(code).toBe(0);
  expectWithinMs(at - interruptedAt, 15_000);
  expect((await container.inspect()).State.Paused).toBe(false);
  expect(terminal.leftovers()).toEqual([]);
  await waitUntilHealthy();
  expect(await findDrillLeftovers()).toEqual([]);
});

/** Selects a Patroni member, and holds a fault from the drill menu. */
async function holdFault(terminal: PtyTerminal, fault: string, member: string): Promise<void> {
  terminal.press(`g${'j'.repeat(Number(member.at(-1)) - 1)}!`);
  await terminal.waitFor(/Failure drills ── \d+ drills/);
  terminal.press(`hold-${fault}`);
  await waitForReadyDrill(terminal, `hold-${fault}:${member}`);
  terminal.press('Enter');
  await terminal.waitFor(new RegExp(`Type ${member} and press Enter`), 45_000);
  terminal.press(member);
  terminal.press('Enter');
  await terminal.waitFor(new RegExp(`FAULT HELD.*${fault} of ${member}`), 45_000);
}

test('a kill of the leader is held from its row while its lease counts down, and SIGKILL ends a hold', async () => {
  const { leader, scope } = (await okReport()).patroni ?? {};
  if (leader == null) throw new Error('there is no leader');
  const container = await containerOf(leader);
  const terminal = await openScreen(/● OK/, { env: testProcessMarker });
  terminal.press('3');
  await holdFault(terminal, 'kill', leader);

  const readKey = `etcdctl get --print-value-only /service/${scope}/leader`;
  expect(await execInService('etcd1', readKey)).toContain(leader);
  terminal.press('l');
  await terminal.waitFor(/FAULT HELD[\s\S]*Logs/);
  await terminal.waitFor(/lease of \w+ expires in [1-5] s *\n/, 45_000);
  const [countedDownAt, expiredAt] = await Promise.all([
    terminal.waitFor((screen) => !/expires in [1-9]/.test(screen), 30_000),
    execInService('etcd1', `while [ "$(${readKey})" = ${leader} ]; do sleep 0.1; done`).then(now),
  ]);
  process.stdout.write(`the countdown ended ${Math.round(countedDownAt - expiredAt)} ms after the lease\n`);
  expectWithinMs(Math.abs(countedDownAt - expiredAt), 2_000);
  expect((await container.inspect()).State.Running).toBe(false);

  terminal.press('H');
  await terminal.waitFor(/was released/, 120_000);
  terminal.press('q');
  await terminal.waitFor((screen) => /● OK/.test(screen) && !/Logs/.test(screen), 45_000);

  await holdFault(terminal, 'pause', leader);
  expect((await container.inspect()).State.Paused).toBe(true);
  terminal.signal('SIGKILL');
  await eventually(async () => ((await container.inspect()).State.Paused ? null : true), 30_000);
  await waitUntilHealthy();
  await expect.poll(findDrillLeftovers, { timeout: 30_000 }).toEqual([]);
});
