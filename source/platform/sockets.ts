/** Finds a container's listening ports by reading /proc/net, without connecting to them. */
import { readFileSync } from 'node:fs';
import { open, readFile } from 'node:fs/promises';
import { StackError, toProblem } from '../base/errors.ts';
import { type ContainerRef, type Platform, requireCapability } from './platform.ts';
import { parseListeningPorts } from './processes.ts';

/** The TCP ports that other hosts can reach, and those that are bound only to a loopback address. */
export type Listeners = { readonly open: readonly number[]; readonly loopback: readonly number[] };

/** Docker's resolver listens on 127.0.0.11 in every container of a user-defined network (libnetwork/resolver.go). */
const resolverRow = /^ *\d+: 0B00007F:.*/gm;
/** Matches a row of /proc/net/tcp whose state is not 0A (LISTEN). */
const connectionRow = /^ *\d+: \S+ \S+ (?!0A)\w\w /m;
/** The length of a row of the IPv4 table (net/ipv4/tcp_ipv4.c, TMPSZ). */
const rowBytes = 150;

export function parseListeners(tables: string): Listeners {
  const rows = tables.replace(resolverRow, '');
  const reachable = parseListeningPorts(rows);
  const all = parseListeningPorts(rows, { includesLoopback: true });
  return { open: reachable, loopback: all.filter((port) => !reachable.includes(port)) };
}

/** Returns no text if the process has exited, is hidden from this user, or the kernel lacks the file. */
export function readLocalFile(pid: number, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/net/${file}`, 'utf8');
  } catch (error) {
    if (error instanceof Error && 'code' in error) return '';
    throw error;
  }
}

function parseCounter(text: string, pattern: RegExp): number | null {
  const count = pattern.exec(text)?.[1];
  return count === undefined ? null : Number(count);
}

const readCounter = (pid: number, file: string, pattern: RegExp): number | null =>
  parseCounter(readLocalFile(pid, file), pattern);

/** `family` is the suffix of the file names in /proc/net: '' for IPv4, and '6' for IPv6. */
const countInUse = (pid: number, family: string): number | null =>
  readCounter(pid, `sockstat${family}`, /^TCP6?: inuse (\d+)/m);

/** Counts the TCP sockets in the network of a local process, at a hundredth of the cost of their tables. Null if unknown. */
export function countTcpSockets(pid: number): number | null {
  const ipv4Count = countInUse(pid, '');
  return ipv4Count === null ? null : ipv4Count + (countInUse(pid, '6') ?? 0);
}

/** The ninth value is CurrEstab, which covers both families (RFC 1213; net/ipv4/proc.c). */
export const hasNoConnections = (pid: number): boolean => readCounter(pid, 'snmp', /^Tcp:(?: -?\d+){8} (\d+)/m) === 0;

/**
 * In /proc/net/snmp, the sixth value is PassiveOpens, and the fourteenth OutRsts. Those are refusals of other machines'
 * connections, apart from the container's own failed attempts and broken connections, which the seventh and eighth
 * count (RFC 1213). A container gets a new network, with new counters, at each start.
 */
export function parseTcpCounters(text: string): { readonly arrivalCount: number | null; readonly hasRefused: boolean } {
  const read = (position: number) => parseCounter(text, new RegExp(`^Tcp:(?: -?\\d+){${position - 1}} (\\d+)`, 'm'));
  return { arrivalCount: read(6), hasRefused: (read(14) ?? 0) > (read(7) ?? 0) + (read(8) ?? 0) };
}

/** Once `isEnough` holds, the result may lack further ports. @throws StackError if the sockets cannot be read */
export async function readListeners(
  platform: Platform,
  { id, pid }: ContainerRef,
  isEnough: (listeners: Listeners) => boolean,
): Promise<Listeners> {
  const isLocal = platform.local && pid !== null && countInUse(pid, '') !== null;
  const canStop = (tables: string): boolean => isEnough(parseListeners(tables));
  return parseListeners(await (isLocal ? readLocalTables(pid, canStop) : readRemoteTables(platform, id)));
}

/** Reads the TCP tables and further files of /proc/net with one command. @throws StackError */
export async function readRemoteTables(platform: Platform, id: string, more: readonly string[] = []): Promise<string> {
  const paths = ['tcp', 'tcp6', ...more].map((file) => `/proc/net/${file}`);
  const { output } = await requireCapability(platform, 'control').command(id, ['cat', ...paths]);
  // `cat` also fails if only one file is missing, so look for the heading of a table instead of at the exit code.
  if (!output.includes('local_address'))
    throw new StackError('precondition', 'its sockets are on another machine, and `cat` cannot run in its container');
  return output;
}

/** Reads all rows, or else the listeners until `extent` holds for the text so far. @throws StackError */
export async function readLocalTables(pid: number, extent: 'all' | ((tables: string) => boolean)): Promise<string> {
  let tables = '';
  try {
    for (const family of ['6', '']) {
      if (!countInUse(pid, family)) continue;

      const path = `/proc/${pid}/net/tcp${family}`;
      if (extent === 'all') tables += await readFile(path, 'latin1');
      else if (!extent(tables)) tables += await readListenerRows(path, (table) => extent(tables + table));
      tables += '\n';
    }
  } catch (cause) {
    if (!(cause instanceof Error && 'code' in cause)) throw cause;
    throw new StackError('closed', toProblem(cause).message, { cause });
  }
  return tables;
}

/**
 * Reads a socket table row by row, and stops after the listeners, which come first. For the other rows, the kernel
 * scans all connections of the machine, which takes milliseconds (net/ipv4/tcp_ipv4.c, tcp_seq_next).
 */
async function readListenerRows(path: string, canStop: (table: string) => boolean): Promise<string> {
  const file = await open(path);
  let table = '';
  try {
    while (!connectionRow.test(table) && !canStop(table)) {
      // A long table is read in growing parts, so that parsing it again each time stays cheap.
      const size = table.length < 8 * rowBytes ? rowBytes : table.length;
      const { buffer, bytesRead } = await file.read(Buffer.alloc(size), 0, size);
      if (bytesRead === 0) break;
      table += buffer.toString('latin1', 0, bytesRead);
    }
  } finally {
    await file.close();
  }
  return table;
}
