import { setTimeout as pause } from 'node:timers/promises';
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import type { AlertMessage } from '../../source/alerts/message.ts';
import { startOutsideWriter } from '../helpers/outside-writer.ts';
import { ensureStack, eventually, injectFaultForTest, okReport, status, waitUntilHealthy } from '../helpers/stack.ts';
import { setUpAlertReceiver } from './alerting-process.ts';

vi.setConfig({ testTimeout: 300_000 });
beforeAll(ensureStack);

/** Injects a fault, waits for `meanwhile` and undoes the fault. Resolves with the expected opening message. */
type Scenario = (begin: () => void, meanwhile: () => Promise<void>) => Promise<Partial<AlertMessage>>;

const untilWritable = (writable: boolean) =>
  eventually(async () => ((await status()).report.patroni?.writable === true) === writable || null, 60_000);

const scenarios: Readonly<Record<string, Scenario>> = {
  async 'a killed leader'(begin, meanwhile) {
    const leader = (await okReport()).patroni?.leader ?? '';
    begin();
    const undo = await injectFaultForTest('kill', leader);
    await meanwhile();
    await untilWritable(true);
    await undo();
    return { cause: `${leader} killed`, level: 'down' };
  },
  async 'a flapping replica'(begin, meanwhile) {
    const replica = (await okReport()).patroni?.members.find(({ role }) => role === 'replica')?.name ?? '';
    begin();
    for (const round of [1, 2, 3]) {
      const undo = await injectFaultForTest('kill', replica);
      if (round === 2) await meanwhile();
      await undo();
      if (round < 3) await waitUntilHealthy();
    }
    return { cause: `${replica} killed`, level: 'degraded' };
  },
  async 'a lost quorum'(begin, meanwhile) {
    begin();
    const undos = [await injectFaultForTest('kill', 'etcd2'), await injectFaultForTest('kill', 'etcd3')];
    await meanwhile();
    await untilWritable(false);
    await Promise.all(undos.map((undo) => undo()));
    return {
      cause: 'etcd2 killed',
      level: 'down',
      reasonCodes: expect.arrayContaining(['etcd.no-quorum']),
    };
  },
};

for (const [name, scenario] of Object.entries(scenarios)) {
  test.each([false, true])(
    `${name} is opened and closed once; receiver down and paws-top killed: %s`,
    async (hasAlertingFaults) => {
      const { receiver, start, waitForAlert } = await setUpAlertReceiver();
      const writer = await startOutsideWriter();
      onTestFinished(writer.remove);
      let metrics = await start();
      if (hasAlertingFaults) receiver.down();
      const receiverRestarted = hasAlertingFaults ? pause(60_000).then(receiver.up) : null;
      let from = 0;

      const expected = await scenario(
        () => (from = Date.now()),
        async () => {
          if (!hasAlertingFaults) return;
          await eventually(() => metrics.stderr().includes('queued') || null, 30_000);
          await metrics.end('SIGKILL');
          metrics = await start();
        },
      );
      await waitUntilHealthy();
      const tookMs = Date.now() - from;
      await receiverRestarted;
      const closed = await waitForAlert('closed');
      const countedMs = 1_000 * (await metrics.value('unwritable_seconds_total{system="patroni"}'));
      expect(await metrics.end('SIGINT')).toBe(0);
      // Check that the next process does not resend messages that were already sent.
      await (await start()).end('SIGINT');

      const outageMs = closed.outages.find(({ system }) => system === 'patroni')?.ms ?? 0;
      const gapMs = writer.gapsSince(from).postgres;
      process.stdout.write(
        `${closed.title}\n${closed.text}\nmeasured externally: ${tookMs} ms, downtime ${Math.round(gapMs)} ms; downtime metric ${Math.round(countedMs)} ms\n\n`,
      );
      expect(receiver.messages()).toMatchObject([
        { event: 'opened', incident: closed.incident, ...expected },
        { event: 'closed', cause: expected.cause },
      ]);
      expect(Math.abs(Date.parse(closed.from) - from)).toBeLessThan(2_000);
      expect(Math.abs(closed.durationMs - tookMs)).toBeLessThan(4_000);
      expect(Math.abs(outageMs - gapMs)).toBeLessThan(2_500);
      if (!hasAlertingFaults) expect(Math.abs(countedMs - gapMs)).toBeLessThan(2_500);
    },
  );
}
