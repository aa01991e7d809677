/** Named locks between the processes of one test run, so that test files of the same kind never run in parallel. */
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { inject } from 'vitest';

declare module 'vitest' {
  interface ProvidedContext {
    /** The name of the lock that this project's test files take; see `vitest.config.ts`. */
    readonly turn: string;
    /** A unique ID of this test run. */
    readonly run: string;
    /** Whether to repeat the tests that are conclusive only when repeated. */
    readonly thorough: boolean;
  }
}

/** Waits for the lock and resolves with a function that releases it. Exiting the process also releases it. */
export async function acquireTestLock(lockName: string): Promise<() => void> {
  for (;;) {
    const release = await tryAcquireTestLock(lockName);
    if (release !== null) return release;
    const holder = connect(pathOf(lockName)).resume();
    // Connection refused means that the lock was just released.
    await once(holder, 'close').catch(() => pause(20));
  }
}

function pathOf(lockName: string): string {
  const name = `paws-top-turn-${inject('run')}-${lockName}`;
  // A Linux abstract socket disappears with its process, however that exits; a socket file would remain.
  return process.platform === 'linux' ? `\0${name}` : join(tmpdir(), name);
}

/** Takes the lock, or returns null if it is held. The holder listens on a socket, and waiters connect to it. */
export async function tryAcquireTestLock(lockName: string): Promise<(() => void) | null> {
  const waiting = new Set<Socket>();
  const server = createServer((socket) => {
    waiting.add(socket.on('error', () => {}).unref());
  });
  try {
    await once(server.listen(pathOf(lockName)), 'listening');
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'EADDRINUSE') return null;
    throw error;
  }
  server.unref();
  return () => {
    server.close();
    for (const socket of waiting) socket.destroy();
  };
}
