/** Finds the programs behind a loopback port, which may be a server's own or a tunnel's. Linux only. */
import { readdir } from 'node:fs/promises';
import { ignoreError } from '../../base/debug.ts';
import { readTextOrNull } from '../../platform/address.ts';
import { readTcpSocketTables } from '../../platform/processes.ts';
import { listSocketInodes, parseListeningSockets } from './programs.ts';

/** Stricter than `isLoopback`, which accepts a name such as `127.example.com`. */
export const isLoopbackHost = (host: string): boolean => /^(localhost|127(\.\d+){3}|\[?::1\]?)$/.test(host);

type LocalProcess = { readonly pid: number; readonly parent: number; readonly uid: number };

async function listProcesses(): Promise<readonly LocalProcess[]> {
  const names = await readdir('/proc').catch(ignoreError('list the processes', []));
  const pids = names.map(Number).filter(Number.isInteger);
  return pids.map((pid) => {
    const status = readTextOrNull(`/proc/${pid}/status`) ?? '';
    return {
      pid,
      parent: Number(/^PPid:\s+(\d+)/m.exec(status)?.[1]),
      uid: Number(/^Uid:\s+(\d+)/m.exec(status)?.[1]),
    };
  });
}

/**
 * Returns the command lines of the processes that may be listening on a port; empty if unknown. We cannot see which of
 * another user's processes holds a socket, so all of that user's top-level processes are then returned.
 */
export async function listPortOwners(host: string, port: number): Promise<readonly (readonly string[])[]> {
  if (!isLoopbackHost(host)) return [];
  // The tables of our own process list the sockets of this host's network.
  const table = await readTcpSocketTables({ id: '', pid: process.pid }, null);
  const sockets = parseListeningSockets(table).filter((socket) => socket.port === port);
  const processes = await listProcesses();

  const owners: LocalProcess[] = [];
  for (const { uid, inode } of sockets) {
    const ofUser = processes.filter((candidate) => candidate.uid === uid);
    if (ofUser.length === 0) return []; // the owner is hidden from us, so the answer is unknown
    const holders = ofUser.filter(({ pid }) => listSocketInodes(pid).includes(inode));
    const candidates = holders.length > 0 ? holders : ofUser;
    const topLevel = candidates.filter(({ parent }) => !candidates.some(({ pid }) => pid === parent));
    owners.push(...topLevel);
  }
  return owners.map(({ pid }) => (readTextOrNull(`/proc/${pid}/cmdline`) ?? '').split('\0').filter(Boolean));
}
