import { connect } from 'node:net';

const timeoutMs = 1_000;

function acceptsConnection(path: string): Promise<boolean> {
  const socket = connect({ path, signal: AbortSignal.timeout(timeoutMs) });
  return new Promise<boolean>((resolve) => {
    socket.once('connect', () => resolve(true)).on('error', () => resolve(false));
  }).finally(() => socket.destroy());
}

/** The first Unix socket that accepts a connection. One may be left over from a stopped engine, or closed to this user. */
export async function firstListening<T extends { readonly address: string }>(
  sockets: readonly T[],
): Promise<T | undefined> {
  for (const socket of sockets) if (await acceptsConnection(socket.address.replace('unix://', ''))) return socket;
  return undefined;
}
