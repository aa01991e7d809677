import { connect, type NetConnectOpts } from 'node:net';

const timeoutMs = 1_000;

export function acceptsConnection(target: NetConnectOpts): Promise<boolean> {
  const socket = connect({ ...target, signal: AbortSignal.timeout(timeoutMs) });
  return new Promise<boolean>((resolve) => {
    socket.once('connect', () => resolve(true)).on('error', () => resolve(false));
  }).finally(() => socket.destroy());
}

/** Returns the first Unix socket that accepts a connection, skipping stale sockets and those that deny permission. */
export async function findFirstListeningSocket<T extends { readonly address: string }>(
  sockets: readonly T[],
): Promise<T | undefined> {
  for (const socket of sockets)
    if (await acceptsConnection({ path: socket.address.replace('unix://', '') })) return socket;
  return undefined;
}
