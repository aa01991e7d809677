import { expect, onTestFinished, test, vi } from 'vitest';
import { waitUntil } from '../../../source/base/wait.ts';
import { startClient } from '../../../source/drills/measure/client.ts';
import * as logins from '../../../source/systems/find/login-backoff.ts';
import { runOnSimulatedClock } from '../../helpers/simulated-clock.ts';

test('after a lockout, the writes are read back from the server that acknowledged last', async () => {
  const trouble = vi.spyOn(logins, 'findLoginTrouble').mockReturnValue({ text: 'the token has expired' } as never);
  onTestFinished(() => trouble.mockRestore());
  // As behind a pooler, an open connection reaches whichever server is current.
  let current = 'a';
  let acknowledgedBy = '';
  let isLockedOut = false;
  function connect() {
    const isRejected = isLockedOut;
    return {
      async identify() {
        if (isRejected) throw new Error('login rejected');
        return { name: current, instance: current, uptimeMs: null, isWritable: true };
      },
      write: async () => ({ outcome: 'acked' }),
      probe: async () => ({ outcome: 'acked' }),
      asTestData: () => ({ read: async () => new Set() }),
      isDead: () => false,
      close() {},
    };
  }
  const route = { name: 'db', system: 'postgres', run: 'run', hosts: [], targets: ['db'], connect, durability() {} };

  const read = await runOnSimulatedClock(async () => {
    const client = await startClient(route as never, 20, { note() {} } as never);
    const polling = { intervalMs: 10, timeoutMs: 5_000 };
    client.writer.log.onEnd(({ outcome, member }) => {
      if (outcome === 'acked') acknowledgedBy = member;
    });
    for (const name of ['a', 'b', 'a']) {
      current = name;
      await waitUntil(() => acknowledgedBy === name, polling);
    }
    isLockedOut = true;
    await waitUntil(() => client.lockedOutMs() > 1_000, polling);
    await client.stop();
    return client.readBack(1_000);
  });
  expect(read?.server.name).toBe('a');
});
