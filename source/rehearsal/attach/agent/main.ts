/**
 * The entry point of the agent, which runs in a helper container and receives the client's redirected connections (see
 * agent-types.ts). It ends when its input closes, and its container then removes the firewall rules.
 */
import { createWriteStream } from 'node:fs';
import type { Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import process from 'node:process';
import { ignoreError } from '../../../base/debug.ts';
import { StackError, toProblem } from '../../../base/errors.ts';
import { pause, waitUntil } from '../../../base/wait.ts';
import { transactionGraceMs } from '../../../platform/attach/attacher.ts';
import { stopRedirecting } from '../../../platform/attach/namespace.ts';
import type { AgentFunctions, OwnerFunctions } from '../agent-types.ts';
import { type Channel, openChannel } from '../channel.ts';
import { createTunnel, type Tunnel } from '../tunnel.ts';
import type { SocketPair } from './entrance.ts';
import { createRedirector } from './redirector.ts';
import { Tracer } from './tracer.ts';

const tickMs = 250;
/** paws-top counts as suspended after this many ticks without `keepAlive`. A clock would also count a machine's sleep. */
const maxSilentTicks = 12;
const drainCheckMs = 20;

/** The open connections, each with a socket to the client and one to the server. */
const pairs = new Set<SocketPair>();
/** Null during a rehearsal, in which the sockets are tunnelled to the `owner`, the paws-top process. */
let tracer: Tracer | null = null;
let nextSocketId = 0;
let silentTicks = 0;
let draining: Promise<void> | null = null;
let isEnding = false;
let isOwnerGone = false;

const tunnel: Tunnel = createTunnel(() => owner.call);
const functions: AgentFunctions = {
  ...tunnel.functions,
  ...createRedirector({ onPair, onFailure: (error) => void end(error) }),
  startTrace(facts) {
    tracer = new Tracer(facts);
  },
  keepAlive() {
    silentTicks = 0;
  },
  takeBatch: () => tracer?.takeBatch(),
  armCut: (cut) => tracer?.armCut(cut),
  setFault: (fault) => tracer?.setFault(fault),
  drain() {
    draining ??= drain();
    return draining;
  },
};
// process.stdout would block while paws-top does not read.
const owner: Channel<OwnerFunctions> = openChannel(process.stdin, createWriteStream('', { fd: 1 }), functions);

function onPair(pair: SocketPair): void {
  pairs.add(pair);
  pair.client.once('close', () => pairs.delete(pair));
  if (tracer !== null) {
    tracer.accept(pair);
    return;
  }
  // Data begins to flow in the next tick, so it follows this call.
  const connection = {
    system: pair.route.system,
    clientId: sendThroughTunnel(pair.client),
    serverId: sendThroughTunnel(pair.server),
  };
  owner.call('acceptTunnelled', connection).catch(() => pair.client.destroy());
}

function sendThroughTunnel(socket: Socket): number {
  const id = nextSocketId++;
  const tunnelled = tunnel.open(id);
  socket.pipe(tunnelled).pipe(socket);
  socket.once('close', () => tunnelled.destroySoon());
  tunnelled.once('close', () => socket.destroySoon());
  return id;
}

/** Stops redirecting, and closes each open connection once it is between two transactions. */
async function drain(): Promise<void> {
  tracer?.armCut(null);
  await stopRedirecting();
  tracer?.setFault(null);

  // A connection that was accepted just before may still arrive, so `closeIdleConnections` is repeated.
  await waitUntil(closeIdleConnections, { intervalMs: drainCheckMs, timeoutMs: transactionGraceMs });
}

/** Returns true once there is nothing to wait for. A tunnelled connection cannot end its transaction without paws-top. */
function closeIdleConnections(): boolean {
  if (tracer !== null) tracer.closeWhenIdle();
  else if (isOwnerGone || silentTicks >= maxSilentTicks) return true;
  else owner.call('closeWhenIdle').catch(ignoreError('close idle connections'));
  return pairs.size === 0;
}

async function end(reason: StackError | null): Promise<void> {
  if (isEnding) return;
  isEnding = true;
  const reported = reason && owner.call('reportEnd', toProblem(reason)).catch(ignoreError('report the end'));
  await functions.drain();
  await Promise.race([reported, pause(tickMs)]);
  // process.exit would wait for a write that paws-top does not read.
  process.kill(process.pid, 'SIGKILL');
}

function tick(): void {
  // The engine takes the interfaces away when the client stops.
  const hasNetwork = Object.keys(networkInterfaces()).some((name) => name !== 'lo');
  if (!hasNetwork) void end(null);

  silentTicks++;
  if (silentTicks < maxSilentTicks) return;
  // paws-top is suspended. A trace goes on without its fault, but tunnelled connections would hang, so the agent ends.
  if (tracer !== null) tracer.setFault(null);
  else void end(new StackError('precondition.suspended', 'the relay has ended, because paws-top was suspended'));
}

setInterval(tick, tickMs);
process.on('SIGTERM', () => void end(null));
void owner.closed.then(() => {
  isOwnerGone = true;
  return end(null);
});
