import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { withRequestTimeout } from '../../source/base/timeout.ts';

const timeoutMs = 250;

/** Resolves with a greeting received over a real socket. Never resolves if `greets` is false. */
async function receiveGreeting(greets: boolean): Promise<string> {
  const server = createServer((socket) => void (greets && socket.end('hello')));
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  onTestFinished(() => {
    socket.destroy();
    server.close();
  });
  const [data] = await once(socket, 'data');
  return String(data);
}

function keepBusy(ms: number): void {
  const until = performance.now() + ms;
  while (performance.now() < until);
}

test('time during which the event loop is blocked does not count towards the timeout', async () => {
  const answer = withRequestTimeout(receiveGreeting(true), timeoutMs, 'etcd1');
  keepBusy(4 * timeoutMs);
  expect(await answer).toBe('hello');
});

test('an unresponsive member times out with an error that names it', async () => {
  const startedAt = performance.now();
  await expect(withRequestTimeout(receiveGreeting(false), timeoutMs, 'etcd1')).rejects.toMatchObject({
    code: 'timeout',
    message: expect.stringMatching(/^etcd1 .* 0\.3 s$/),
  });
  expect(performance.now() - startedAt).toBeGreaterThanOrEqual(timeoutMs - 5);
});

test('work that fails after the signal has aborted causes no unhandled rejection', async () => {
  const onUnhandled = vi.fn();
  process.on('unhandledRejection', onUnhandled);
  onTestFinished(() => void process.off('unhandledRejection', onUnhandled));

  const answer = withRequestTimeout(Promise.reject(new Error('reset')), timeoutMs, 'etcd1', AbortSignal.abort());
  await expect(answer).rejects.toMatchObject({ code: 'closed' });
  await new Promise((resolve) => setImmediate(resolve));
  expect(onUnhandled).not.toHaveBeenCalled();
});

test('a request that is cancelled already is not sent', async () => {
  const send = vi.fn(async () => 'hello');
  await expect(withRequestTimeout(send, timeoutMs, 'etcd1', AbortSignal.abort())).rejects.toMatchObject({
    code: 'closed',
  });
  expect(send).not.toHaveBeenCalled();
});
