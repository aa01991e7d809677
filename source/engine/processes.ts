import { readdir, readFile } from 'node:fs/promises';
import type { Engine, Process } from './types.ts';

/** GET /containers/ID/top: a table, whose last column has the command with its arguments. */
export function toProcesses(answer: unknown): readonly Process[] {
  const { Titles, Processes } = (answer ?? {}) as {
    Titles?: readonly string[];
    Processes?: readonly string[][] | null;
  };
  const column = (title: string) => (Titles ?? []).findIndex((text) => text.trim() === title);
  const [uid, gid, command] = [column('UID'), column('GID'), column('COMMAND')];
  return (Processes ?? []).map((row) => ({
    owner: `${row[uid]?.trim()}:${row[gid]?.trim()}`,
    argv: (row[command] ?? '').trim().split(/\s+/),
  }));
}

/**
 * A process of this machine and those below it, as `top` tells them, without a run of `ps` for each container; null where it has
 * ended, or the kernel does not say.
 */
export async function processesBelow(pid: number | string): Promise<readonly Process[] | null> {
  const read = (file: string) => readFile(`/proc/${pid}/${file}`, 'utf8').catch(() => null);
  const threads = await readdir(`/proc/${pid}/task`).catch(() => []);
  const [command, status, ...lists] = await Promise.all(
    ['cmdline', 'status', ...threads.map((thread) => `task/${thread}/children`)].map(read),
  );
  const [uid, gid] = ['Uid', 'Gid'].map(
    (name) => new RegExp(`^${name}:\\s+\\d+\\s+(\\d+)`, 'm').exec(status ?? '')?.[1],
  );
  if (command == null || uid === undefined || lists.every((list) => list === null)) return null;
  const children = lists.flatMap((list) => list?.match(/\d+/g) ?? []);
  const below = await Promise.all(children.map(processesBelow));
  const own = { owner: `${uid}:${gid}`, argv: command.replaceAll('\0', ' ').trim().split(/\s+/) };
  return [own, ...below.flatMap((each) => each ?? [])];
}

/** As `top` takes them: numbers, since names are those of the engine's machine. */
export const processColumns = '-eo pid,uid,gid,args';

/**
 * The environment that a process really has, also what an entrypoint has put there; null where it can't be read. As its own
 * user, because not even root may read another's in a container.
 */
export async function environmentOf(
  { control }: Engine,
  id: string,
  { argv, owner }: Process,
): Promise<Readonly<Record<string, string>> | null> {
  const look = `for p in /proc/[0-9]*; do [ "$(tr '\\0' ' ' <$p/cmdline)" = "$0 " ] && exec cat $p/environ; done; exit 1`;
  const { exitCode, output } = await control.command(id, ['sh', '-c', `{ ${look}; } 2>/dev/null`, argv.join(' ')], {
    user: owner,
  });
  if (exitCode !== 0) return null;
  const pairs = output.split('\0').map((text) => [text.split('=', 1)[0] ?? '', text.slice(text.indexOf('=') + 1)]);
  return Object.fromEntries(pairs.filter(([name]) => name !== ''));
}

/** The TCP sockets of a container: from the kernel's tables where the process is this machine's, else by a command in it. */
export async function socketsOf(
  { id, pid }: { readonly id: string; readonly pid: number | null },
  command: Engine['control']['command'] | null,
): Promise<string> {
  const tables = ['net/tcp', 'net/tcp6'];
  if (command !== null) return (await command(id, ['cat', ...tables.map((table) => `/proc/${table}`)])).output;
  const read = (table: string) => readFile(`/proc/${pid}/${table}`, 'utf8').catch(() => ''); // without IPv6, or just ended
  // For each table the kernel walks the connections of the whole machine, some 10 ms; that one is empty it says at once.
  const used = /^TCP6: inuse 0$/m.test(await read('net/sockstat6')) ? ['net/tcp'] : tables;
  return (await Promise.all(used.map(read))).join('\n');
}

/** Lines of /proc/net/tcp: `0: 00000000:1F48 00000000:0000 0A …`, where 0A is LISTEN; without those on the loopback. */
export function listeners(text: string): readonly number[] {
  const found = text.matchAll(/^\s*\d+: ([0-9A-F]+):([0-9A-F]{4}) [0-9A-F]+:0000 0A /gm);
  const outer = [...found].filter(([, address = '']) => !/^(.{6}7F|0{24}01000000)$/.test(address));
  return [...new Set(outer.map(([, , port = '']) => Number.parseInt(port, 16)))].sort((a, b) => a - b);
}

/** States in which somebody holds on to the other side: ESTABLISHED, SYN_SENT, and CLOSE_WAIT, which that has ended (tcp_states.h). */
const held = new Set(['01', '02', '08']);

/** A TCP connection as one of its ends has it: its own port, the other end, its user, and what files know it by. */
export type Socket = {
  readonly port: number;
  readonly peer: string;
  readonly uid: number;
  readonly inode: string;
  readonly established: boolean;
};

/** The connections on the lines of /proc/net/tcp that somebody holds on to. */
export function connectionsIn(text: string): readonly Socket[] {
  const lines = text.matchAll(/^ *\d+: \w+:(\w{4}) (\w+):(\w{4}) (\w\w) \S+ \S+ \S+ +(\d+) +\d+ (\d+)/gm);
  return [...lines].flatMap(([, own = '', address = '', port = '', state = '', uid, inode = '']) => {
    // Each 32 bits in the machine's order; of IPv6 only the loopback, and what stands for an IPv4 address.
    const four = address.replace(/^0{16}FFFF0000/, '').replace(/^0{24}01000000$/, '0100007F');
    if (!held.has(state) || four.length !== 8) return [];
    const peer = `${Buffer.from(four, 'hex').reverse().join('.')}:${Number.parseInt(port, 16)}`;
    return [{ port: Number.parseInt(own, 16), peer, uid: Number(uid), inode, established: state === '01' }];
  });
}

/** Whom they talk to, `172.28.2.1:5432`, once for each connection. */
export const peersIn = (text: string): readonly string[] => connectionsIn(text).map(({ peer }) => peer);
