/**
 * Decides which files run at the same time. Vitest can only count files, but two `heavy` files together starve each
 * other's servers of CPU. A file therefore waits for a slot, which it holds for as long as its connection is open.
 */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

type Request = { readonly socket: Socket; readonly isHeavy: boolean };

/** Hands out `count` slots, at most one of them to a heavy file. Returns the port to request them from. */
export async function serveSlots(count: number): Promise<number> {
  const holders: (Request | null)[] = Array(count).fill(null);
  const waiting = new Set<Request>();
  function assign(): void {
    const slot = holders.indexOf(null);
    const [heavy, others] = [true, false].map((wanted) => [...waiting].find(({ isHeavy }) => isHeavy === wanted));
    // Heavy files go first, because running them one after the other takes as long as the whole phase.
    const next = holders.some((holder) => holder?.isHeavy) ? others : (heavy ?? others);
    if (slot < 0 || next === undefined) return;
    waiting.delete(next);
    holders[slot] = next;
    next.socket.write(`${slot}`);
    assign();
  }
  const server = createServer((socket) => {
    socket.unref().on('error', () => socket.destroy()); // a worker that is killed resets its connection
    socket.once('data', (data) => {
      const request = { socket, isHeavy: `${data}` === 'heavy' };
      socket.once('close', () => {
        if (!waiting.delete(request)) holders[holders.indexOf(request)] = null;
        assign();
      });
      waiting.add(request);
      assign();
    });
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return (server.address() as AddressInfo).port;
}

/** Waits for a slot. It is released when this process exits, or by `release`. */
export async function acquireSlot(port: number, isHeavy: boolean): Promise<{ slot: number; release(): void }> {
  const socket = connect(port, '127.0.0.1');
  socket.write(isHeavy ? 'heavy' : 'other');
  const [data] = await once(socket, 'data');
  socket.unref();
  return { slot: Number(`${data}`), release: () => void socket.destroy() };
}
