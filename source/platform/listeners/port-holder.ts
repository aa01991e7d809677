import { readdirSync } from 'node:fs';
import { readLinkOrEmpty, readTextOrNull } from '../address.ts';

/** Describes the process listening on a local TCP port, such as `redis-server (pid 812)`; null if unknown. Linux only. */
export function findProcessListeningOn(port: number): string | null {
  const tables = ['/proc/net/tcp', '/proc/net/tcp6'].map((path) => readTextOrNull(path) ?? '');
  const inodes = new Set(tables.flatMap((table) => parseListeningInodes(table, port)));
  if (inodes.size === 0) return null;

  const pid = listOrEmpty('/proc').find((name) => /^\d+$/.test(name) && holdsSocket(name, inodes));
  if (pid === undefined) return null;

  const program = readTextOrNull(`/proc/${pid}/comm`)?.trim() ?? '?';
  return `${program} (pid ${pid})`;
}

const column = { localAddress: 1, state: 3, inode: 9 };

/** Returns the inodes of the sockets that listen (state 0A) on a port, from /proc/net/tcp (proc_net_tcp.rst). */
export function parseListeningInodes(table: string, port: number): string[] {
  const suffix = `:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  return table
    .split('\n')
    .slice(1)
    .map((line) => line.trim().split(/\s+/))
    .filter((row) => row[column.state] === '0A' && row[column.localAddress]?.endsWith(suffix))
    .map((row) => row[column.inode])
    .filter((inode) => inode !== undefined);
}

function holdsSocket(pid: string, inodes: ReadonlySet<string>): boolean {
  return listOrEmpty(`/proc/${pid}/fd`).some((fd) => {
    const inode = /^socket:\[(\d+)\]$/.exec(readLinkOrEmpty(`/proc/${pid}/fd/${fd}`))?.[1];
    return inode !== undefined && inodes.has(inode);
  });
}

// Errors are ignored: a process may exit during the scan, and other users' processes are not readable.
function listOrEmpty(path: string): string[] {
  try {
    return readdirSync(path);
  } catch {
    return [];
  }
}
