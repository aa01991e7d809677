import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

/** A socket whose backlog is full refuses with EAGAIN (connect(2)), as a forwarder's does; nothing was sent yet. */
export async function connectUnixSocket(path: string): Promise<Socket> {
  for (let pauseMs = 5; ; pauseMs *= 1.5) {
    const socket = connect(path);
    try {
      await once(socket, 'connect');
      return socket;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN' || pauseMs > 1_000) throw error;
    }
    await sleep(pauseMs);
  }
}
