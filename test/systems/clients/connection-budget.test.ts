import dns from 'node:dns/promises';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import {
  allowExtraConnection,
  type ConnectionPurpose,
  ConnectionSlot,
  loginRequest,
  withReservedConnections,
} from '../../../source/systems/clients/connection-budget.ts';
import { listenOnLoopback } from '../../helpers/listen.ts';

/** Uses up the probes' share of a server that reads nothing, with connections that were all abandoned. */
async function exhaustProbes(host = '127.0.0.1') {
  vi.spyOn(performance, 'now').mockReturnValue(0);
  const held: Socket[] = [];
  const server = createServer({ pauseOnConnect: true }, (socket) => held.push(socket));
  const port = await listenOnLoopback(server);
  onTestFinished(() => {
    vi.restoreAllMocks();
    server.close();
    for (const socket of held) socket.destroy();
  });

  function logIn(purpose: ConnectionPurpose = 'probe', login = 'app') {
    const slot = new ConnectionSlot({ endpoint: { via: 'address', host, port }, login, purpose });
    const connected = Promise.withResolvers<void>();
    const attempt = slot.track(loginRequest, async () => {
      await slot.acquire();
      const socket = connect(port, '127.0.0.1', connected.resolve);
      slot.addSocket(socket);
      await once(socket, 'data');
    });
    attempt.catch(() => {}); // every attempt is abandoned
    onTestFinished(() => slot.close());
    return { slot, connected: connected.promise, isAdmitted: () => Number.isFinite(slot.admittedAt) };
  }

  for (let count = 0; count < 4; count += 1) {
    const { slot, connected } = logIn();
    await connected;
    slot.close();
  }
  return { held, logIn };
}

test('an abandoned connection counts until the server closes it', async () => {
  const { held, logIn } = await exhaustProbes();
  const first = logIn();
  const second = logIn();
  expect(first.isAdmitted()).toBe(false);

  held[0]?.resume();
  await first.connected;
  expect(second.isAdmitted()).toBe(false);
});

test('hanging probes delay no undo, test write or other login', async () => {
  const { logIn } = await exhaustProbes();
  const others = [await withReservedConnections(async () => logIn()), logIn('ledger'), logIn('probe', 'console')];
  expect(others.map(({ isAdmitted }) => isAdmitted())).toEqual([true, true, true]);
});

test('a name that has moved is tried at once', async () => {
  const { logIn } = await exhaustProbes('db.test');
  vi.spyOn(dns, 'lookup').mockResolvedValue([{ address: '127.0.0.2', family: 4 }] as never);
  const { slot, connected } = logIn();
  await connected;
  expect(slot.heldBack()).toBeUndefined();
});

test('one more connection is allowed after a pause, which is reported', async () => {
  const { logIn } = await exhaustProbes();
  const first = logIn();
  const second = logIn();
  vi.spyOn(performance, 'now').mockReturnValue(5_000);
  await first.connected;
  expect(first.slot.heldBack()).toEqual({ start: 0, end: 5_000 });
  expect(second.isAdmitted()).toBe(false);
});

test('an undo allows one more connection at once', async () => {
  const { logIn } = await exhaustProbes();
  allowExtraConnection();
  expect([logIn().isAdmitted(), logIn().isAdmitted()]).toEqual([true, false]);
});

test('a refused attempt passes its place on to the next', async () => {
  const { held, logIn } = await exhaustProbes();
  allowExtraConnection();
  await logIn().connected;
  const first = logIn();
  const second = logIn();
  await expect.poll(() => held.length).toBe(5);
  expect(first.isAdmitted()).toBe(false);

  held[4]?.resetAndDestroy();
  await first.connected;
  expect(second.isAdmitted()).toBe(false);
});

test('a probe is still allowed every 30 s after ten minutes without an answer', async () => {
  const { logIn } = await exhaustProbes();
  for (let now = 30_000; now <= 600_000; now += 30_000) {
    vi.spyOn(performance, 'now').mockReturnValue(now);
    const { slot, connected, isAdmitted } = logIn();
    expect(isAdmitted()).toBe(true);
    await connected;
    slot.close();
  }
});
