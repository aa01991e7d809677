/** Parses the rows of /proc/net/tcp and tcp6 (proc_net_tcp.rst), and finds the listeners that only some clients reach. */
import { SocketAddress } from 'node:net';

export type SocketRow = {
  readonly state: 'listening' | 'established' | 'closed-by-peer';
  readonly address: string;
  readonly port: number;
  readonly peerAddress: string;
  readonly peerPort: number;
  /** For a listener, the connections that it has not accepted; otherwise the unread bytes (net/ipv4/tcp_ipv4.c, get_tcp4_sock). */
  readonly queued: number;
  /** A connection gets its inode when it is accepted (net/core/sock.c, sock_graft). */
  readonly isAccepted: boolean;
};

/** A port that listens only where the engine does not forward published ports. With the scope `ipv6`, this is uncertain. */
export type ConfinedPort = {
  readonly port: number;
  readonly address: string;
  readonly scope: 'loopback' | 'other-network' | 'ipv6';
};

/** LISTEN, ESTABLISHED and CLOSE_WAIT (tcp_states.h). */
const states: Readonly<Record<string, SocketRow['state']>> = {
  '0A': 'listening',
  '01': 'established',
  '08': 'closed-by-peer',
};
/**
 * Matches `1: 0100007F:D2A4 0100007F:1538 01 00000000:00000000 00:00000000 00000000 999 0 41523`.
 * The queue and the inode are optional, because the last row of a partial read may be cut off.
 */
const socketPattern = /^ *\d+: (\w+):(\w{4}) (\w+):(\w{4}) (\w\w) (?:\w+:(\w{8}) \S+ \S+ +\d+ +\d+ (\d+))?/gm;
/** Captures the interface, the destination and the mask of a row of /proc/net/route (net/ipv4/fib_trie.c). */
const routePattern = /^(\S+)\t([0-9A-F]{8})(?:\t\S+){5}\t([0-9A-F]{8})\t/gm;
/** Docker's resolver listens here in every container of a user-defined network (libnetwork/resolver.go). */
const resolverAddress = '127.0.0.11';

export const isLoopback = (address: string): boolean => address === '::1' || address.startsWith('127.');

/** Each 32-bit group is in the host's byte order, which is taken to be little-endian. `::ffff:1.2.3.4` gives `1.2.3.4`. */
function parseAddress(hex: string): string {
  const bytes = Buffer.from(hex.replace(/^0{16}FFFF0000/, ''), 'hex').swap32();
  if (bytes.length === 4) return bytes.join('.');

  const groups = bytes.toString('hex').match(/.{4}/g) ?? [];
  return new SocketAddress({ address: groups.join(':'), family: 'ipv6' }).address;
}

export function parseSocketRows(tables: string): readonly SocketRow[] {
  const rows: SocketRow[] = [];
  for (const match of tables.matchAll(socketPattern)) {
    const [, address = '', port = '', peerAddress = '', peerPort = '', stateHex = '', queued = '0', inode] = match;
    const state = states[stateHex];
    if (state === undefined) continue;

    rows.push({
      state,
      address: parseAddress(address),
      port: Number.parseInt(port, 16),
      peerAddress: parseAddress(peerAddress),
      peerPort: Number.parseInt(peerPort, 16),
      queued: Number.parseInt(queued, 16),
      isAccepted: inode !== '0',
    });
  }
  return rows.filter(({ address }) => address !== resolverAddress);
}

/**
 * Whether the routes show that an address is on a network other than that of the container's default route. Docker
 * forwards published ports only to the network with the default route (libnetwork/endpoint.go, sbJoin).
 */
function isOnOtherNetwork(address: string, routeTable: string): boolean {
  const value = Buffer.from(address.split('.').map(Number)).readInt32LE();
  const defaultInterfaces: string[] = [];
  const ownInterfaces: string[] = [];
  for (const [, name = '', destination = '', maskHex = ''] of routeTable.matchAll(routePattern)) {
    const mask = Number.parseInt(maskHex, 16);
    const isInSubnet = (value & mask) === (Number.parseInt(destination, 16) & mask);
    if (mask === 0) defaultInterfaces.push(name);
    else if (isInSubnet) ownInterfaces.push(name);
  }
  if (defaultInterfaces.length === 0 || ownInterfaces.length === 0) return false;
  return !ownInterfaces.some((name) => defaultInterfaces.includes(name));
}

type Network = {
  readonly routeTable: string;
  /** The container has refused a connection, and has never completed one. */
  readonly hasOnlyRefused: boolean;
};

/**
 * Returns what a listener's address confines it to; null if published ports reach it. A listener at `::` also takes IPv4,
 * unless it has set IPV6_V6ONLY (ipv6(7)). /proc does not show that option, so refused connections are its only sign.
 */
function findScope(address: string, { routeTable, hasOnlyRefused }: Network): ConfinedPort['scope'] | null {
  if (isLoopback(address)) return 'loopback';
  if (address === '::') return hasOnlyRefused ? 'ipv6' : null;
  if (address.includes(':')) return 'ipv6';
  return isOnOtherNetwork(address, routeTable) ? 'other-network' : null;
}

const scopesWidestFirst: readonly (ConfinedPort['scope'] | null)[] = [null, 'ipv6', 'other-network', 'loopback'];

/** A port with several listeners is described by the one that most clients reach. */
export function listConfinedPorts(rows: readonly SocketRow[], network: Network): readonly ConfinedPort[] {
  const listeners = rows
    .filter(({ state }) => state === 'listening')
    .map(({ port, address }) => ({ port, address, scope: findScope(address, network) }))
    .sort((a, b) => scopesWidestFirst.indexOf(a.scope) - scopesWidestFirst.indexOf(b.scope));
  const confined: ConfinedPort[] = [];
  for (const [port, [widest]] of Map.groupBy(listeners, (listener) => listener.port)) {
    if (widest?.scope) confined.push({ port, address: widest.address, scope: widest.scope });
  }
  return confined;
}
