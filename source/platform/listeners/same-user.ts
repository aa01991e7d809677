import type { Socket } from 'node:net';
import { runHelperProgram } from '../../base/process/run.ts';
import { parseTcpConnections, readTcpSocketTables } from '../processes.ts';

/** Whether the client of a connection accepted on 127.0.0.1 runs as the current user; false if unknown. */
export async function isSameUserConnection(accepted: Socket, platform = process.platform): Promise<boolean> {
  const { localPort, remoteAddress, remotePort } = accepted;
  const uid = process.getuid?.();
  if (uid === undefined || remoteAddress !== '127.0.0.1') return false;

  const listener = `127.0.0.1:${localPort}`;
  if (platform !== 'linux') {
    const openFiles = await listOpenFiles(uid, listener);
    return openFiles.includes(`n127.0.0.1:${remotePort}->${listener}`);
  }

  const tables = await readTcpSocketTables({ id: '', pid: process.pid }, null);
  const ends = parseTcpConnections(tables).filter(({ port, peer }) => port === remotePort && peer === listener);
  return ends.length > 0 && ends.every((end) => end.uid === uid);
}

/** macOS has no /proc, but ships lsof. With `-Fn` it prints `nLOCAL->REMOTE` for each connection (lsof(8)). */
async function listOpenFiles(uid: number, address: string): Promise<readonly string[]> {
  const argv = ['lsof', '-nP', '-Fn', '-a', '-u', String(uid), `-iTCP@${address}`];
  // A failure is ignored because lsof also exits with 1 when nothing matches.
  const { output } = await runHelperProgram(argv, { env: process.env, timeoutMs: 5_000 });
  return output.split('\n');
}
