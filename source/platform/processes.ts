/** Reads the processes and TCP sockets of a container, from /proc or through the platform. */
import { readdir, readFile } from 'node:fs/promises';
import { ignoreError } from '../base/debug.ts';
import type { ContainerProcess } from './container.ts';
import type { ContainerRef, Platform } from './platform.ts';
import { type ContainerControl, requireCapability } from './platform.ts';

/** Parses the table from GET /containers/ID/top. Its last column is the command with its arguments. */
export function parseTopResponse(response: unknown): readonly ContainerProcess[] {
  const { Titles, Processes } = (response ?? {}) as { Titles?: string[]; Processes?: string[][] | null };
  const column = (title: string) => (Titles ?? []).findIndex((text) => text.trim() === title);
  const uid = column('UID');
  const gid = column('GID');
  const command = column('COMMAND');
  return (Processes ?? []).map((row) => ({
    owner: `${row[uid]?.trim()}:${row[gid]?.trim()}`,
    argv: (row[command] ?? '').trim().split(/\s+/),
  }));
}

const readProcessFile = (pid: number | string, file: string): Promise<string | null> =>
  readFile(`/proc/${pid}/${file}`, 'utf8').catch(ignoreError('read a process in /proc', null));

/** Returns null if the process has exited, or the kernel does not list children. */
async function listChildren(pid: number | string): Promise<readonly string[] | null> {
  const threads = await readdir(`/proc/${pid}/task`).catch(ignoreError('list the threads of a process', []));
  const lists = await Promise.all(threads.map((thread) => readProcessFile(pid, `task/${thread}/children`)));
  if (lists.every((list) => list === null)) return null;
  return lists.flatMap((list) => list?.match(/\d+/g) ?? []);
}

/**
 * Reads a local process and its descendants from /proc. The result matches the engine's `top` but avoids running `ps`
 * for each container. Returns null if the process has exited or the kernel does not provide the data.
 */
export async function readProcessTree(pid: number | string): Promise<readonly ContainerProcess[] | null> {
  const [command, status, children] = await Promise.all([
    readProcessFile(pid, 'cmdline'),
    readProcessFile(pid, 'status'),
    listChildren(pid),
  ]);

  // A line such as `Uid: 0 999 999 999` has the real ID first, and the effective ID second.
  const effectiveId = (name: string) => new RegExp(`^${name}:\\s+\\d+\\s+(\\d+)`, 'm').exec(status ?? '')?.[1];
  const [uid, gid] = ['Uid', 'Gid'].map(effectiveId);
  if (command == null || uid === undefined || children === null) return null;

  const subtrees = await Promise.all(children.map(readProcessTree));
  const root = { owner: `${uid}:${gid}`, argv: command.replaceAll('\0', ' ').trim().split(/\s+/) };
  return [root, ...subtrees.flatMap((descendants) => descendants ?? [])];
}

export type ProcessActivity = {
  /** A debugger such as gdb has stopped one of the processes. */
  readonly isTraced: boolean;
  readonly cpuMs: number;
};

/** Captures the state, `utime` and `stime`, which follow the name in parentheses (proc_pid_stat(5)). */
const activityPattern = /^.*\) (\w)(?: \S+){10} (\d+) (\d+) /s;
/** USER_HZ is 100 on every architecture that Node.js supports (include/asm-generic/param.h). */
const tickMs = 10;
const tracingStopState = 't';

/** Reads a local process and its descendants. One that has exited or is hidden counts as idle. */
export async function readProcessActivity(pid: number | string): Promise<ProcessActivity> {
  const stat = await readProcessFile(pid, 'stat');
  const [, state, userTicks = 0, systemTicks = 0] = activityPattern.exec(stat ?? '') ?? [];
  const ownMs = (Number(userTicks) + Number(systemTicks)) * tickMs;
  const children = (await listChildren(pid)) ?? [];
  const descendants = await Promise.all(children.map(readProcessActivity));
  return {
    isTraced: state === tracingStopState || descendants.some(({ isTraced }) => isTraced),
    cpuMs: descendants.reduce((sum, { cpuMs }) => sum + cpuMs, ownMs),
  };
}

/** The `ps` arguments for `top`. IDs are numeric, because names would be resolved on the engine's machine. */
export const psArguments = '-eo pid,uid,gid,args';

/**
 * Reads the actual environment of a process, including variables set by an entrypoint; null if it cannot be read. Runs
 * as the process's own user, because in a container even root cannot read another user's environment.
 */
export async function readProcessEnvironment(
  platform: Platform,
  id: string,
  { argv, owner }: ContainerProcess,
): Promise<Readonly<Record<string, string>> | null> {
  // The script prints the environment of the first process whose command line is $0.
  const script = `for p in /proc/[0-9]*; do [ "$(tr '\\0' ' ' <$p/cmdline)" = "$0 " ] && exec cat $p/environ; done; exit 1`;
  const command = ['sh', '-c', `{ ${script}; } 2>/dev/null`, argv.join(' ')];
  const { exitCode, output } = await requireCapability(platform, 'control').command(id, command, { user: owner });
  if (exitCode !== 0) return null;
  const assignments = output.split('\0');
  const pairs = assignments.map((text) => [text.split('=', 1)[0] ?? '', text.slice(text.indexOf('=') + 1)]);
  return Object.fromEntries(pairs.filter(([name]) => name !== ''));
}

/** Reads a container's TCP socket tables: from /proc if the process is local, else by running a command in it. */
export async function readTcpSocketTables(
  { id, pid }: ContainerRef,
  command: ContainerControl['command'] | null,
): Promise<string> {
  const tables = ['net/tcp', 'net/tcp6'];
  if (command !== null) {
    const paths = tables.map((table) => `/proc/${table}`);
    const { output } = await command(id, ['cat', ...paths]);
    return output;
  }

  const read = (table: string) =>
    readFile(`/proc/${pid}/${table}`, 'utf8').catch(ignoreError('read a socket table', '')); // no IPv6, or the process exited
  // Reading a table scans all connections of the machine (about 10 ms), so skip the IPv6 table if it is empty.
  const ipv6Statistics = await read('net/sockstat6');
  const usedTables = /^TCP6: inuse 0$/m.test(ipv6Statistics) ? ['net/tcp'] : tables;
  const texts = await Promise.all(usedTables.map(read));
  return texts.join('\n');
}

/** Matches 127.0.0.0/8, ::ffff:127.0.0.0/104 and ::1 as the kernel's tables write them. */
const loopbackHex = /^((0{16}FFFF0000)?.{6}7F|0{24}01000000)$/;

/** Returns non-loopback listening ports from /proc/net/tcp lines: `0: 00000000:1F48 00000000:0000 0A …` (0A is LISTEN). */
export function parseListeningPorts(text: string, { includesLoopback = false } = {}): readonly number[] {
  const listeners = text.matchAll(/^\s*\d+: ([0-9A-F]+):([0-9A-F]{4}) [0-9A-F]+:0000 0A /gm);
  const ports = new Set<number>();
  for (const [, address = '', port = ''] of listeners) {
    if (includesLoopback || !loopbackHex.test(address)) ports.add(Number.parseInt(port, 16));
  }
  return [...ports].sort((a, b) => a - b);
}

/** States in which the local end is still open: ESTABLISHED, SYN_SENT and CLOSE_WAIT (tcp_states.h). */
const openStates = new Set(['01', '02', '08']);
/** The end that closed a connection first stays in TIME_WAIT for a minute, without a process. */
export const timeWaitStates = new Set(['06']);

/** One end of a TCP connection: its local port, peer address, owning user and socket inode. */
export type TcpConnectionEnd = {
  readonly port: number;
  readonly peer: string;
  readonly uid: number;
  readonly inode: string;
  readonly established: boolean;
};

/**
 * Matches `1: 0100007F:D2A4 0100007F:1538 01 00000000:00000000 00:00000000 00000000 999 0 41523`. Captures both ends
 * together, then the local port, the peer's address and port, the state, the user and the inode.
 */
const connectionLine = /^ *\d+: (\w+:(\w{4}) (\w+):(\w{4})) (\w\w) \S+ \S+ \S+ +(\d+) +\d+ (\d+)/gm;

/**
 * Parses the connections in /proc/net/tcp whose local end is still open. The kernel returns the table a page at a time
 * (net/ipv4/tcp_ipv4.c, tcp_seek_last_pos), so a connection can be listed twice if another is opened between two pages.
 */
export function parseTcpConnections(text: string, states = openStates): readonly TcpConnectionEnd[] {
  const matches = [...text.matchAll(connectionLine)];
  const matchesByEnds = new Map(matches.map((match) => [match[1], match]));

  const connections: TcpConnectionEnd[] = [];
  for (const match of matchesByEnds.values()) {
    const [, , localPort = '', peerHex = '', peerPort = '', state = '', uid, inode = ''] = match;
    if (!states.has(state)) continue;
    const peerAddress = parseHexAddress(peerHex);
    if (peerAddress === null) continue;

    const peer = `${peerAddress}:${Number.parseInt(peerPort, 16)}`;
    const port = Number.parseInt(localPort, 16);
    connections.push({ port, peer, uid: Number(uid), inode, established: state === '01' });
  }
  return connections;
}

/** Each 32-bit group is in host byte order. For IPv6, only IPv4-mapped addresses and the loopback are supported. */
function parseHexAddress(hex: string): string | null {
  const ipv4Hex = hex.replace(/^0{16}FFFF0000/, '').replace(/^0{24}01000000$/, '0100007F');
  return ipv4Hex.length === 8 ? Buffer.from(ipv4Hex, 'hex').reverse().join('.') : null;
}

/** Returns the peer address of each connection, such as `172.28.2.1:5432`. */
export const parsePeerAddresses = (text: string): readonly string[] =>
  parseTcpConnections(text).map(({ peer }) => peer);

/**
 * Captures the local port of an open connection, and then three fields (proc_net_tcp.rst): `ato` (the delay of an ACK),
 * `quick << 1 | pingpong` (its lowest bit says that the two ends take turns), and `cwnd` (the congestion window).
 */
const acknowledgementFields = /^ *\d+: \w+:(\w{4}) \S+ 0[18](?: +\S+){9} +(\d+) +(\d+) +(\d+)/gm;
const initialCongestionWindow = 10;

/**
 * Counts the incoming connections that have received data and show no sign of a reply. Linux sets `ato` with the first
 * data, and `pingpong` with a prompt reply (tcp_event_data_recv, tcp_event_data_sent). A slow reply may leave no sign.
 */
export function countUnansweredConnections(text: string): number {
  const listening = parseListeningPorts(text, { includesLoopback: true });
  return [...text.matchAll(acknowledgementFields)].filter(([, port = '', ato, quickAndPingpong, window]) => {
    // The congestion window grows only when the server sends data.
    const hasReplied = Number(quickAndPingpong) % 2 === 1 || Number(window) > initialCongestionWindow;
    return listening.includes(Number.parseInt(port, 16)) && Number(ato) > 0 && !hasReplied;
  }).length;
}
