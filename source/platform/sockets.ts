/** Reads on which ports a container listens. Nothing is sent to them. */
import { readFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { StackError, toProblem } from '../base/errors.ts';
import { type ContainerRef, type Platform, requireCapability } from './platform.ts';
import { parseListeningPorts, readTcpSocketTables } from './processes.ts';

/** The TCP ports that other hosts can reach, and those that are bound only to a loopback address. */
export type Listeners = { readonly open: readonly number[]; readonly loopback: readonly number[] };

/** Docker's resolver listens on 127.0.0.11 in every container of a user-defined network (libnetwork/resolver.go). */
const resolverRow = /^ *\d+: 0B00007F:.*/gm;
const connectionRow = /^ *\d+: \S+ \S+ (?!0A)\w\w /m;
/** The length of a row of the IPv4 table (net/ipv4/tcp_ipv4.c, TMPSZ). */
const rowBytes = 150;

export function parseListeners(tables: string): Listeners {
  const rows = tables.replace(resolverRow, '');
  const reachable = parseListeningPorts(rows);
  const all = parseListeningPorts(rows, { includesLoopback: true });
  return { open: reachable, loopback: all.filter((port) => !reachable.includes(port)) };
}

/** Returns null if the process has exited, is hidden from this user, or the kernel lacks the file. */
function readCounter(pid: number, file: string, pattern: RegExp): number | null {
  try {
    const count = pattern.exec(readFileSync(`/proc/${pid}/net/${file}`, 'utf8'))?.[1];
    return count === undefined ? null : Number(count);
  } catch (error) {
    if (error instanceof Error && 'code' in error) return null;
    throw error;
  }
}

const countInUse = (pid: number, family: string): number | null =>
  readCounter(pid, `sockstat${family}`, /^TCP6?: inuse (\d+)/m);

/** Counts the TCP sockets in the network of a local process, at a hundredth of the cost of their tables. Null if unknown. */
export function countTcpSockets(pid: number): number | null {
  const ipv4Count = countInUse(pid, '');
  return ipv4Count === null ? null : ipv4Count + (countInUse(pid, '6') ?? 0);
}

/** The ninth value is CurrEstab, which covers both families (RFC 1213; net/ipv4/proc.c). */
export const hasNoConnections = (pid: number): boolean => readCounter(pid, 'snmp', /^Tcp:(?: -?\d+){8} (\d+)/m) === 0;

/** The sixth value is PassiveOpens. A container gets a new network, with new counters, at each start. */
const acceptedPattern = /^Tcp:(?: -?\d+){5} (\d+)/m;

/** Counts the TCP connections that a container has accepted since it started. Null if unknown. @throws StackError */
export async function countAcceptedConnections(platform: Platform, { id, pid }: ContainerRef): Promise<number | null> {
  const localCount = platform.local && pid !== null ? readCounter(pid, 'snmp', acceptedPattern) : null;
  if (localCount !== null) return localCount;

  const { output } = await requireCapability(platform, 'control').command(id, ['cat', '/proc/net/snmp']);
  const count = acceptedPattern.exec(output)?.[1];
  return count === undefined ? null : Number(count);
}

/** Once `isEnough` holds, the result may lack further ports. @throws StackError if the sockets cannot be read */
export async function readListeners(
  platform: Platform,
  container: ContainerRef,
  isEnough: (listeners: Listeners) => boolean,
): Promise<Listeners> {
  const { pid } = container;
  if (platform.local && pid !== null && countInUse(pid, '') !== null) {
    return readLocalListeners(pid, isEnough).catch((cause: unknown) => {
      if (!(cause instanceof Error && 'code' in cause)) throw cause;
      throw new StackError('closed', toProblem(cause).message, { cause });
    });
  }

  const tables = await readTcpSocketTables(container, requireCapability(platform, 'control').command);
  if (!tables.includes('local_address'))
    throw new StackError('precondition', 'its sockets are on another machine, and `cat` cannot run in its container');
  return parseListeners(tables);
}

/**
 * A table begins with the listeners. For its other rows, the kernel scans all connections of the machine, which takes
 * milliseconds (net/ipv4/tcp_ipv4.c, tcp_seq_next). Reading it row by row usually avoids that.
 */
async function readLocalListeners(pid: number, isEnough: (listeners: Listeners) => boolean): Promise<Listeners> {
  let tables = '';
  for (const family of ['6', '']) {
    if (!countInUse(pid, family) || isEnough(parseListeners(tables))) continue;

    const file = await open(`/proc/${pid}/net/tcp${family}`);
    let table = '';
    try {
      while (!connectionRow.test(table) && !isEnough(parseListeners(tables + table))) {
        // A long table is read in growing parts, so that parsing it again each time stays cheap.
        const size = table.length < 8 * rowBytes ? rowBytes : table.length;
        const { buffer, bytesRead } = await file.read(Buffer.alloc(size), 0, size);
        if (bytesRead === 0) break;
        table += buffer.toString('latin1', 0, bytesRead);
      }
    } finally {
      await file.close();
    }
    tables += `${table}\n`;
  }
  return parseListeners(tables);
}
