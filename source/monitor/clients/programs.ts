import { readdirSync, readlinkSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { plain } from '../../base/format.ts';
import { connectionsIn, type Socket, socketsOf } from '../../engine/processes.ts';
import { readText } from '../../engine/surroundings.ts';

/** A process of this machine. `name`: `node (pid 812)`; `startedS`: seconds after the machine. */
export type Program = { readonly name: string; readonly startedS: number };
export type ProgramSocket = Socket & { readonly program: Program };
type Owner = { readonly pid: number; readonly program: Program };

const mostKept = 20_000;
/** Above this many open files, reading a process's before every sample costs too much. */
const mostFiles = 500;
const mostServers = 50;

/**
 * Finds this machine's programs behind the connections to some peers: on Linux, and those of other users only as root.
 *
 * A connection that lasts milliseconds is closed before a search of all processes finds its owner. With `catchesBrief`, the
 * sockets of the likely owners, the programs that listen on a port, are therefore read just before and after the kernel's table.
 */
export function createPrograms({
  catchesBrief = false,
} = {}): (isMeant: (peer: string) => boolean) => Promise<readonly ProgramSocket[]> {
  /** By inode, so that processes are searched once for a connection; null: no client's. */
  let owners = new Map<string, Owner | null>();
  let servers: readonly Owner[] = [];
  return async (isMeant) => {
    const user = process.geteuid?.();
    const isVisible = (uid: number): boolean => user === 0 || uid === user;
    const before = servers.flatMap(socketsHeldBy);
    const table = await socketsOf({ id: '', pid: process.pid }, null);
    const held = new Map([...before, ...servers.flatMap(socketsHeldBy)]);
    const sockets = connectionsIn(table).filter(
      ({ peer, uid, inode }) => inode !== '0' && isVisible(uid) && isMeant(peer),
    );
    const listening = catchesBrief ? listeningIn(table).filter(({ uid }) => isVisible(uid)) : [];
    const known: typeof owners = owners.size > mostKept ? new Map() : owners;
    const missing = [...sockets, ...listening].map(({ inode }) => inode).filter((inode) => !known.has(inode));
    const found = await ownersOf(new Set(missing.filter((inode) => !held.has(inode))));
    for (const inode of missing) known.set(inode, held.get(inode) ?? found.get(inode) ?? null);
    owners = known;
    const listeners = listening.flatMap(({ inode }) => known.get(inode) ?? []);
    servers = [...new Map(listeners.map((one) => [one.pid, one])).values()].slice(0, mostServers);
    return sockets.flatMap((socket) => {
      const program = known.get(socket.inode)?.program;
      return program === undefined ? [] : [{ ...socket, program }];
    });
  };
}

/** The lines of /proc/net/tcp in the state LISTEN, 0A. */
const listeningIn = (table: string): readonly Pick<Socket, 'uid' | 'inode'>[] =>
  [...table.matchAll(/^ *\d+: \S+ \S+ 0A \S+ \S+ \S+ +(\d+) +\d+ (\d+)/gm)].map(([, uid, inode = '']) => ({
    uid: Number(uid),
    inode,
  }));

function socketsHeldBy(owner: Owner): readonly (readonly [string, Owner])[] {
  const folder = `/proc/${owner.pid}/fd`;
  try {
    const files = readdirSync(folder);
    return files.length > mostFiles ? [] : files.map((fd) => [inodeAt(`${folder}/${fd}`), owner]);
  } catch {
    return []; // it has exited
  }
}

// Processes end while they are looked at, and those of others are closed to us: both tell nothing.
const entries = (path: string): Promise<readonly string[]> => readdir(path).catch(() => []);

function linkAt(path: string): string {
  try {
    return readlinkSync(path);
  } catch {
    return '';
  }
}

const inodeAt = (path: string): string => /^socket:\[(\d+)\]$/.exec(linkAt(path))?.[1] ?? '';

/** The newest processes on our own network first, until all are found. */
async function ownersOf(inodes: ReadonlySet<string>): Promise<ReadonlyMap<string, Owner | null>> {
  const found = new Map<string, Owner | null>();
  if (inodes.size === 0) return found;
  const pids = (await entries('/proc')).map(Number).filter(Number.isInteger);
  const network = linkAt('/proc/self/ns/net');
  for (const pid of pids.sort((a, b) => b - a)) {
    // Threads of the kernel have no program.
    if (linkAt(`/proc/${pid}/ns/net`) !== network || linkAt(`/proc/${pid}/exe`) === '') continue;
    const files = await entries(`/proc/${pid}/fd`);
    const own = files.map((fd) => inodeAt(`/proc/${pid}/fd/${fd}`)).filter((inode) => inodes.has(inode));
    const program = own.length === 0 ? null : programOf(pid);
    for (const inode of own) found.set(inode, program && { pid, program });
    if (found.size === inodes.size) break;
  }
  return found;
}

/** null: paws-top, or what passes a published port on. */
function programOf(pid: number): Program | null {
  const stat = readText(`/proc/${pid}/stat`);
  const [command = '', script = ''] = readText(`/proc/${pid}/cmdline`)?.split('\0') ?? [];
  // By its command line, since Node calls itself MainThread where the kernel keeps a name.
  const name = plain(command.split(' ', 1)[0]?.split('/').at(-1) ?? '').slice(0, 40);
  // Without flags it keeps the name of Node.
  const isOurs =
    name === 'paws-top' ||
    script.endsWith('/paws-top') ||
    (script.endsWith('dist/cli.js') && process.argv[1]?.endsWith(script));
  if (stat === null || pid === process.pid || isOurs || name === 'docker-proxy') return null;
  // The 22nd field, in hundredths of a second; the second, in brackets, may have blanks.
  const started = stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19];
  return { name: `${name} (pid ${pid})`, startedS: Number(started) / 100 };
}
