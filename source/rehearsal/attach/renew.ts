/**
 * Makes a client reconnect through the agent, which is the part of paws-top in the client's network namespace. An open
 * connection cannot be redirected, so it is reset: between two transactions if possible, and after `transactionGraceMs`
 * in any case.
 */
import { waitUntil } from '../../base/wait.ts';
import { transactionGraceMs } from '../../platform/attach/attacher.ts';
import type { Session } from '../../systems/contract/sessions.ts';
import type { AgentFunctions, RenewOptions } from './agent-types.ts';
import type { Call } from './channel.ts';
import { openSessions, type Server } from './servers.ts';

/** Allows for the call's way to the agent. */
const marginMs = 50;

const isInTransaction = ({ transactionMs, state }: Session): boolean =>
  transactionMs !== undefined || state.startsWith('idle in transaction');

export async function renewConnections(
  call: Call<AgentFunctions>,
  servers: readonly Server[],
  signal: AbortSignal,
): Promise<void> {
  // `renew` spares the connections that are `busy` or were used within `minQuietMs`, and returns how many are left.
  // This call spares them all, and so only counts them.
  const openCount = await call('renew', { busy: [], minQuietMs: Number.MAX_SAFE_INTEGER });
  if (openCount === 0) return;
  const probes = await Promise.all(servers.map(async (server) => ({ ...server, ...(await openSessions(server)) })));

  async function renewIdleConnections(): Promise<boolean> {
    const askedAt = performance.now();
    const lists = probes.map(async ({ read, addresses }): Promise<RenewOptions['busy']> => {
      const sessions = await read();
      // Any connection to a member that does not answer may be in a transaction.
      if (sessions === null) return addresses.map((address) => ({ address, port: null }));
      return sessions.filter(isInTransaction).map(({ address, port }) => ({ address, port }));
    });
    const busy = (await Promise.all(lists)).flat();
    // A connection that was used since the question may have begun a transaction.
    return (await call('renew', { busy, minQuietMs: performance.now() - askedAt + marginMs })) === 0;
  }

  try {
    await waitUntil(renewIdleConnections, { intervalMs: 100, timeoutMs: transactionGraceMs, signal });
    signal.throwIfAborted();
    await call('renew', { busy: [], minQuietMs: 0 });
  } finally {
    for (const { close } of probes) close();
  }
}
