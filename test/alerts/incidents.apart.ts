import { setTimeout as pause } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Message } from '../../source/alerts/message.ts';
import { callWriter } from '../helpers/outside-writer.ts';
import { ownStack } from '../helpers/own-stack.ts';
import { broken, eventually, healthy, okReport, status } from '../helpers/stack.ts';
import { watched } from './watched.ts';

vi.hoisted(() => vi.stubEnv('PAWS_PROJECT', `${process.env.PAWS_PROJECT ?? 'paws'}-notified`));
vi.setConfig({ testTimeout: 300_000 });
ownStack('10.221', 22_100, ['full']);

/** Injects a fault, waits for `meanwhile` and undoes the fault. Resolves with the expected opening message. */
type Story = (begin: () => void, meanwhile: () => Promise<void>) => Promise<Partial<Message>>;

const untilWritable = (writable: boolean) =>
  eventually(async () => ((await status()).report.patroni?.writable === true) === writable || null, 60_000);

const stories: Readonly<Record<string, Story>> = {
  async 'a killed leader'(begin, meanwhile) {
    const leader = (await okReport()).patroni?.leader ?? '';
    begin();
    const undo = await broken('kill', leader);
    await meanwhile();
    await untilWritable(true);
    await undo();
    return { cause: `${leader} killed`, level: 'down' };
  },
  async 'a flapping replica'(begin, meanwhile) {
    const replica = (await okReport()).patroni?.members.find(({ role }) => role === 'replica')?.name ?? '';
    begin();
    for (const round of [1, 2, 3]) {
      const undo = await broken('kill', replica);
      if (round === 2) await meanwhile();
      await undo();
      if (round < 3) await healthy();
    }
    return { cause: `${replica} killed`, level: 'degraded' };
  },
  async 'a lost quorum'(begin, meanwhile) {
    begin();
    const undos = [await broken('kill', 'etcd2'), await broken('kill', 'etcd3')];
    await meanwhile();
    await untilWritable(false);
    await Promise.all(undos.map((undo) => undo()));
    return {
      cause: 'etcd2 killed',
      level: 'down',
      reasons: expect.arrayContaining([expect.stringContaining('quorum')]),
    };
  },
};

for (const [name, story] of Object.entries(stories)) {
  test.each([false, true])(
    `${name} is opened and closed once; receiver down and paws-top killed: %s`,
    async (isBadDay) => {
      const { receiver, start, told } = await watched();
      const writer = await callWriter();
      onTestFinished(writer.remove);
      let metrics = await start();
      if (isBadDay) receiver.down();
      const back = isBadDay ? pause(60_000).then(receiver.up) : null;
      let from = 0;

      const expected = await story(
        () => (from = Date.now()),
        async () => {
          if (!isBadDay) return;
          await eventually(() => metrics.said().includes('its messages wait') || null, 30_000);
          await metrics.end('SIGKILL');
          metrics = await start();
        },
      );
      await healthy();
      const tookMs = Date.now() - from;
      await back;
      const closed = await told('closed');
      const countedMs = 1_000 * (await metrics.value('unwritable_seconds_total{system="patroni"}'));
      expect(await metrics.end('SIGINT')).toBe(0);
      // Check that the next process does not resend messages that were already sent.
      await (await start()).end('SIGINT');

      const outageMs = closed.outages.find(({ system }) => system === 'patroni')?.ms ?? 0;
      const gapMs = writer.gapsSince(from).postgres;
      process.stdout.write(
        `${closed.title}\n${closed.text}\nfrom outside: ${tookMs} ms, no write for ${Math.round(gapMs)}; counted ${Math.round(countedMs)}\n\n`,
      );
      expect(receiver.messages()).toMatchObject([
        { event: 'opened', incident: closed.incident, ...expected },
        { event: 'closed', cause: expected.cause },
      ]);
      expect(Math.abs(Date.parse(closed.from) - from)).toBeLessThan(2_000);
      expect(Math.abs(closed.durationMs - tookMs)).toBeLessThan(4_000);
      expect(Math.abs(outageMs - gapMs)).toBeLessThan(2_500);
      if (!isBadDay) expect(Math.abs(countedMs - gapMs)).toBeLessThan(2_500);
    },
  );
}
