/**
 * Starts the agent, the part of paws-top that runs in a client's network namespace (see agent-types.ts), in its helper
 * container, and keeps the channel to it alive.
 */
import { readFile } from 'node:fs/promises';
import { fallbackOnStackError, type Problem, StackError, toProblem } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { withTimeout } from '../../base/wait.ts';
import { findLastError } from '../../logs/last-error.ts';
import { type PreparedAttachment, transactionGraceMs } from '../../platform/attach/attacher.ts';
import type { AgentFunctions, OwnerFunctions } from './agent-types.ts';
import { type Call, type Channel, openChannel } from './channel.ts';
import type { AttachedRelays } from './relays.ts';
import { createTunnel, type Tunnel } from './tunnel.ts';

const keepAliveIntervalMs = 500;
const callTimeoutMs = 30_000;
/** To *drain* is to close each connection between two transactions. A hung agent must not hold up the undo longer. */
export const drainTimeoutMs = transactionGraceMs + 1_000;

export type Agent = {
  readonly call: Call<AgentFunctions>;
  /** Resolves with the reason once it has ended. */
  readonly ended: Promise<Problem>;
  /** Closes the channel. The agent then drains and ends by itself. */
  close(): void;
};

/** `file` is the agent's bundle. In a rehearsal, `relays` get the connections that it tunnels. @throws StackError */
export async function startAgent(file: URL, prepared: PreparedAttachment, relays?: AttachedRelays): Promise<Agent> {
  const program = await readFile(file);
  const { stream, readErrors } = await prepared.startHelper(program);
  let reason: Problem | null = null;

  const tunnel: Tunnel = createTunnel(() => channel.call);
  const functions: OwnerFunctions = {
    ...tunnel.functions,
    acceptTunnelled: ({ system, clientId, serverId }) =>
      relays?.accept(system, { client: tunnel.open(clientId), server: tunnel.open(serverId) }),
    closeWhenIdle: () => relays?.closeWhenIdle(),
    reportEnd(problem) {
      reason = problem;
    },
  };
  const channel: Channel<AgentFunctions> = openChannel(stream, stream, functions);
  const timer = setInterval(() => channel.call('keepAlive').catch(fallbackOnStackError(null)), keepAliveIntervalMs);

  const ended = channel.closed.then(() => {
    clearInterval(timer);
    tunnel.close();
    stream.destroy();
    const why = findLastError(readErrors().split('\n')) ?? 'its container was stopped';
    return reason ?? toProblem(new StackError('closed.relay-ended', sanitizeLine(`the relay has ended: ${why}`)));
  });

  function throwTimeout(): never {
    throw new StackError('timeout', `the relay did not answer within ${callTimeoutMs / 1_000} s`);
  }
  /** If a call failed because the channel has closed, throws the reason why the agent ended instead. */
  async function explainEnd(error: unknown): Promise<never> {
    if (!(error instanceof StackError) || error.kind !== 'closed') throw error;
    const { code = error.code, message } = await ended;
    throw new StackError(code, message);
  }

  return {
    call: (name, ...argument) =>
      withTimeout(channel.call(name, ...argument), callTimeoutMs, throwTimeout).catch(explainEnd),
    ended,
    close: () => stream.destroy(),
  };
}
