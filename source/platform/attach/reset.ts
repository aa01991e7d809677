/**
 * Resets both ends of a client's open connections. It runs only in the helper container.
 *
 * LinuxKit's kernel, which Docker Desktop uses, cannot destroy sockets (linuxkit/linuxkit, kernel/6.6.x/config-aarch64).
 * There, we rely on the ACK with which an open connection answers a stray SYN (RFC 5961, section 4):
 *
 * 1. A rule answers each further packet of the client's socket with a reset.
 * 2. A SYN on the loopback, with the server's address as its source, makes that socket send a packet at once.
 * 3. A SYN from the port that is now free makes the server send an ACK, which our kernel answers with a reset.
 */
import { once } from 'node:events';
import { connect, type TcpNetConnectOpts } from 'node:net';
import { ignoreError } from '../../base/debug.ts';
import { pause } from '../../base/wait.ts';
import {
  createChains,
  destroySockets,
  insertRules,
  listOpenSockets,
  type OpenSocket,
  socketKeyOf,
} from './namespace.ts';
import { exceptRelay, relayGroupId } from './rules.ts';

/** Both ends are on this machine, so the kernel handles a SYN within this time. */
const synWaitMs = 50;
const lingeringCheckMs = 1_000;

const filterChains = createChains('filter', 'OUTPUT');
const zoneChains = createChains('raw', 'OUTPUT');
const sourceChains = createChains('nat', 'POSTROUTING');

/** The rule for step 1. It exempts the SYN and the reset of step 3, and a relay connection that later reuses the port. */
const formatRejection = ({ localPort, address, port }: OpenSocket): string =>
  `-d ${address} -p tcp --sport ${localPort} --dport ${port} --tcp-flags RST NONE ${exceptRelay} -j REJECT --reject-with tcp-reset`;

const matchOwnSyn = ({ localAddress, localPort }: OpenSocket): string =>
  `-o lo -d ${localAddress} -p tcp --dport ${localPort} --syn -m owner --gid-owner ${relayGroupId}`;
/** Gives the SYN of step 2 its own conntrack zone. In the default zone, it would be dropped as a duplicate connection. */
const formatZone = (socket: OpenSocket): string => `${matchOwnSyn(socket)} -j CT --zone ${relayGroupId}`;
/** Makes the SYN of step 2 appear to come from the server. */
const formatSource = (socket: OpenSocket): string => `${matchOwnSyn(socket)} -j SNAT --to-source ${serverOf(socket)}`;
const serverOf = ({ address, port }: OpenSocket): string =>
  address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`;

/** Returns how many sockets are still open, as on a kernel without conntrack zones. Each is reset when it is next used. */
export async function resetSockets(sockets: readonly OpenSocket[]): Promise<number> {
  await destroySockets(sockets);
  const remaining = await selectOpen(sockets);
  await insertRules(filterChains, remaining, formatRejection);
  await resetClientEnds(remaining).catch(ignoreError('reset idle connections'));
  const lingering = await resetServerEnds(remaining);
  resetServerEndsOnceClosed(lingering).catch(ignoreError('reset connections at the server'));
  return lingering.length;
}

async function selectOpen(sockets: readonly OpenSocket[]): Promise<readonly OpenSocket[]> {
  if (sockets.length === 0) return [];
  const openKeys = new Set((await listOpenSockets()).map(socketKeyOf));
  return sockets.filter((socket) => openKeys.has(socketKeyOf(socket)));
}

/** Step 2. */
async function resetClientEnds(sockets: readonly OpenSocket[]): Promise<void> {
  await insertRules(zoneChains, sockets, formatZone);
  // Handle one server at a time, because connections to different servers can have the same local port.
  for (const server of new Set(sockets.map(serverOf))) {
    const toServer = sockets.filter((socket) => serverOf(socket) === server);
    await insertRules(sourceChains, toServer, formatSource);
    await Promise.all(toServer.map(({ localAddress, localPort }) => sendSyn({ host: localAddress, port: localPort })));
  }
}

/** Step 3. Returns the sockets that it had to skip, because the client's end is still open. */
async function resetServerEnds(sockets: readonly OpenSocket[]): Promise<readonly OpenSocket[]> {
  const open = await selectOpen(sockets);
  const closed = sockets.filter((socket) => !open.includes(socket));
  await Promise.all(
    closed.map(({ address, port, localAddress, localPort }) =>
      sendSyn({ host: address, port, localAddress, localPort }),
    ),
  );
  return open;
}

/** Keeps trying step 3 for the sockets whose client has not used them yet. */
async function resetServerEndsOnceClosed(sockets: readonly OpenSocket[]): Promise<void> {
  let lingering = sockets;
  while (lingering.length > 0) {
    await pause(lingeringCheckMs);
    lingering = await resetServerEnds(lingering);
  }
}

async function sendSyn(options: TcpNetConnectOpts): Promise<void> {
  const socket = connect(options);
  await once(socket, 'connect', { signal: AbortSignal.timeout(synWaitMs) }).catch(ignoreError('complete a handshake'));
  socket.destroy();
}
