import { readdirSync } from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import { sanitizeLine } from '../../base/format.ts';
import { readLinkOrEmpty, readTextOrNull } from '../../platform/address.ts';
import { parseTcpConnections, readTcpSocketTables, type TcpConnectionEnd } from '../../platform/processes.ts';
import { extractCommands, withoutScriptExtension } from '../../systems/find/command.ts';
import type { System } from '../../systems/system.ts';
import { systems } from '../../systems/systems.ts';

/** A process on this machine. `name` is like `node (pid 812)`; `startedS` is its start time in seconds after boot. */
export type LocalProgram = { readonly name: string; readonly startedS: number };
export type ProgramSocket = TcpConnectionEnd & { readonly program: LocalProgram };
type Owner = { readonly pid: number; readonly program: LocalProgram };
/** Socket owners by inode, so that processes are searched once per connection. Null means that no client owns it. */
type OwnerCache = Map<string, Owner | null>;

/** /proc/net/tcp shows this for a socket that no process holds, such as one in TIME_WAIT. */
const noInode = '0';
const maxCachedOwners = 20_000;
/** Above this many open files, reading a process's file descriptors before every sample is too expensive. */
const maxOpenFiles = 500;
const maxLikelyOwners = 50;
const maxNameLength = 40;

/**
 * Finds the local programs that own connections to the given peers. Linux only; other users' programs need root.
 * /proc/net/tcp names each socket by its inode, and its owner is the process that has this inode among its open files.
 *
 * Searching all processes is too slow for a connection that lasts milliseconds. A call with `catchesBrief` therefore
 * remembers the likely owners of such connections, which are the programs that listen on a port, such as a web
 * application. The next call lists their sockets just before and just after it reads /proc/net/tcp.
 */
export function createLocalProgramFinder() {
  let cachedOwners: OwnerCache = new Map();
  /** The programs that listened on a port during the last call with `catchesBrief`. */
  let likelyOwners: readonly Owner[] = [];

  /** Adds the owners of new inodes to the cache, and returns it. Only inodes outside `knownOwners` need a search. */
  async function resolveOwners(
    inodes: readonly string[],
    knownOwners: ReadonlyMap<string, Owner>,
  ): Promise<OwnerCache> {
    // An overlapping call may replace `cachedOwners` during the search, so this call keeps its own reference.
    const owners: OwnerCache = cachedOwners.size > maxCachedOwners ? new Map() : cachedOwners;
    const newInodes = inodes.filter((inode) => !owners.has(inode));
    const inodesToSearch = new Set(newInodes.filter((inode) => !knownOwners.has(inode)));
    const foundOwners = await findOwners(inodesToSearch);
    for (const inode of newInodes) owners.set(inode, knownOwners.get(inode) ?? foundOwners.get(inode) ?? null);
    cachedOwners = owners;
    return owners;
  }

  return async (
    isRelevantPeer: (peer: string) => boolean,
    { catchesBrief = false } = {},
  ): Promise<readonly ProgramSocket[]> => {
    const user = process.geteuid?.();
    const isVisible = (uid: number): boolean => user === 0 || uid === user;

    const likelySocketsBefore = likelyOwners.flatMap(socketsHeldBy);
    const table = await readTcpSocketTables({ id: '', pid: process.pid }, null);
    const likelySockets = new Map([...likelySocketsBefore, ...likelyOwners.flatMap(socketsHeldBy)]);
    const sockets = parseTcpConnections(table).filter(
      ({ peer, uid, inode }) => inode !== noInode && isVisible(uid) && isRelevantPeer(peer),
    );
    const listening = catchesBrief ? parseListeningSockets(table).filter(({ uid }) => isVisible(uid)) : [];

    const inodes = [...sockets, ...listening].map(({ inode }) => inode);
    const owners = await resolveOwners(inodes, likelySockets);

    const listeners = listening.map(({ inode }) => owners.get(inode)).filter((owner) => owner != null);
    const listenersByPid = new Map(listeners.map((owner) => [owner.pid, owner]));
    if (catchesBrief) likelyOwners = [...listenersByPid.values()].slice(0, maxLikelyOwners);

    const programSockets: ProgramSocket[] = [];
    for (const socket of sockets) {
      const program = owners.get(socket.inode)?.program;
      if (program !== undefined) programSockets.push({ ...socket, program });
    }
    return programSockets;
  };
}

/** Parses the rows of /proc/net/tcp that are in state LISTEN (0A). */
export function parseListeningSockets(table: string): readonly Pick<TcpConnectionEnd, 'port' | 'uid' | 'inode'>[] {
  // The columns are: sl local_address rem_address st tx_queue:rx_queue tr:tm->when retrnsmt uid timeout inode
  const rows = table.matchAll(/^ *\d+: \w+:(\w+) \S+ 0A \S+ \S+ \S+ +(\d+) +\d+ (\d+)/gm);
  return [...rows].map(([, port = '', uid, inode = '']) => ({
    port: Number.parseInt(port, 16),
    uid: Number(uid),
    inode,
  }));
}

const socketsHeldBy = (owner: Owner): readonly (readonly [string, Owner])[] =>
  listSocketInodes(owner.pid, maxOpenFiles).map((inode) => [inode, owner]);

/**
 * Returns the inode of each socket that a process has open, and '' for each other file. Returns nothing for a process
 * with more than `maxFiles` open files.
 */
export function listSocketInodes(pid: number, maxFiles = Number.POSITIVE_INFINITY): readonly string[] {
  const folder = `/proc/${pid}/fd`;
  const files = listDirectory(folder);
  return files.length > maxFiles ? [] : files.map((fd) => readSocketInode(`${folder}/${fd}`));
}

// Errors are ignored: a process may exit while it is read, and other users' processes deny permission.
function listDirectory(path: string): readonly string[] {
  try {
    return readdirSync(path);
  } catch {
    return [];
  }
}

const readSocketInode = (path: string): string => /^socket:\[(\d+)\]$/.exec(readLinkOrEmpty(path))?.[1] ?? '';

/** Searches the processes in our network namespace until the owners of all inodes are found. */
async function findOwners(inodes: ReadonlySet<string>): Promise<ReadonlyMap<string, Owner | null>> {
  const ownersByInode = new Map<string, Owner | null>();
  if (inodes.size === 0) return ownersByInode;

  function search(pid: number): void {
    const heldInodes = listSocketInodes(pid).filter((inode) => inodes.has(inode));
    const program = heldInodes.length === 0 ? null : identifyProgram(pid);
    for (const inode of heldInodes) ownersByInode.set(inode, program && { pid, program });
  }

  // Our own connections go first, and then docker-proxy's, which continue them. No event is handled until those are
  // found, because a connection that has closed meanwhile would make the search read every process in vain.
  search(process.pid);
  if (ownersByInode.size === inodes.size) return ownersByInode;
  const { proxies = [], others = [] } = groupProcesses();
  for (const pid of proxies) search(pid);

  const network = readLinkOrEmpty('/proc/self/ns/net');
  for (const pid of others) {
    if (ownersByInode.size === inodes.size) break;
    if (readLinkOrEmpty(`/proc/${pid}/ns/net`) !== network) continue;
    search(pid);
    await setImmediate();
  }
  return ownersByInode;
}

/** Groups the processes, newest first. A kernel thread has no executable, and another user's process hides it. */
function groupProcesses(): Partial<Record<'proxies' | 'others' | 'unreadable', number[]>> {
  const pids = listDirectory('/proc').map(Number).filter(Number.isInteger);
  return Object.groupBy(
    pids.sort((a, b) => b - a),
    (pid) => {
      const executable = readLinkOrEmpty(`/proc/${pid}/exe`);
      if (executable === '') return 'unreadable';
      return executable.endsWith('/docker-proxy') ? 'proxies' : 'others';
    },
  );
}

/** Whether the command line runs a member. A proxy does not count, because it is a client of the database. */
export function isMemberProgram([title = '', ...args]: readonly string[]): boolean {
  // A process that sets its own title has all its words in the first argument.
  const commands = extractCommands([...title.split(' '), ...args], {}).map(withoutScriptExtension);
  const isProxy = ({ writes }: System): boolean => writes?.backends !== undefined;
  return Object.values<System>(systems).some(
    (system) => !isProxy(system) && commands.some(system.discovery.matchesCommand),
  );
}

/** Identifies a process. Returns null for paws-top itself, for docker-proxy and for a member's own program, such as Patroni. */
function identifyProgram(pid: number): LocalProgram | null {
  const stat = readTextOrNull(`/proc/${pid}/stat`);
  const argv = readTextOrNull(`/proc/${pid}/cmdline`)?.split('\0') ?? [];
  const [command = '', script = ''] = argv.filter((arg) => arg !== '--');
  // Use the command line, because Node's process name in the kernel is MainThread.
  const executable = command.split(' ', 1)[0]?.split('/').at(-1) ?? '';
  const name = sanitizeLine(executable).slice(0, maxNameLength);

  // When paws-top runs without flags, its process is still named node.
  const isOurs =
    name === 'paws-top' ||
    script.endsWith('/paws-top') ||
    (script.endsWith('dist/cli.js') && process.argv[1]?.endsWith(script));
  if (stat === null || pid === process.pid || isOurs || name === 'docker-proxy' || isMemberProgram(argv)) return null;

  // The start time is field 22, in hundredths of a second. Field 2, in parentheses, may contain spaces.
  const fieldsFromThird = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const startTicks = fieldsFromThird[22 - 3];
  return { name: `${name} (pid ${pid})`, startedS: Number(startTicks) / 100 };
}
