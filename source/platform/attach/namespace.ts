/** Changes firewall rules and closes sockets in a client's network namespace. It runs only in the helper container. */
import { execFile } from 'node:child_process';
import { isIPv6 } from 'node:net';
import { StackError } from '../../base/errors.ts';
import { formatRedirection, type Redirection, relayChains } from './rules.ts';

const timeoutMs = 20_000;

/** An established TCP connection. `quietMs` is the time since it last sent or received data. */
export type OpenSocket = Readonly<{
  localAddress: string;
  localPort: number;
  address: string;
  port: number;
  quietMs: number;
}>;

export const socketKeyOf = ({ localPort, address, port }: OpenSocket): string => `${localPort} ${address} ${port}`;

function run(program: string, args: readonly string[], input = ''): Promise<string> {
  return new Promise((resolve, reject) => {
    const options = { timeout: timeoutMs, maxBuffer: 64 * 1024 * 1024 };
    const child = execFile(program, args, options, (error, stdout, stderr) => {
      if (error === null) return resolve(stdout);
      const why = (stderr.trim() || error.message).replaceAll('\n', '; ');
      reject(new StackError('rejected.network-fault', `cannot change the client's network: ${why}`));
    });
    // The callback reports a program that has ended without reading its input.
    child.stdin?.on('error', () => {}).end(input);
  });
}

type Table = 'nat' | 'filter' | 'raw';
type Hook = keyof typeof relayChains;

/** Our chain in one table, for one version of IP. It is created with its first rule. */
class Chain {
  readonly #program: string;
  readonly #table: Table;
  readonly #hook: Hook;
  /** The backend of iptables that has accepted the chain, `nft` or `legacy`; null until the chain exists. */
  #backend: string | null = null;

  constructor(program: 'iptables' | 'ip6tables', table: Table, hook: Hook) {
    this.#hook = hook;
    this.#program = program;
    this.#table = table;
  }

  /** Atomically puts rules ahead of the earlier ones. */
  async insert(rules: readonly string[]): Promise<void> {
    if (rules.length === 0) return;
    const name = relayChains[this.#hook];
    const lines = rules.map((rule) => `-I ${name} 1 ${rule}`);
    if (this.#backend !== null) return this.#restore(this.#backend, lines);

    const withChain = [`:${name} - [0:0]`, ...lines, `-I ${this.#hook} 1 -j ${name}`];
    // The kernel may support only one of the two backends.
    await this.#restore('nft', withChain).catch(() => this.#restore('legacy', withChain));
  }

  /** Makes packets skip all the rules that the chain has so far. */
  async bypass(): Promise<void> {
    if (this.#backend !== null) await this.insert(['-j RETURN']);
  }

  async #restore(backend: string, lines: readonly string[]): Promise<void> {
    const input = `*${this.#table}\n${lines.join('\n')}\nCOMMIT\n`;
    await run(`${this.#program}-${backend}-restore`, ['-w', '5', '--noflush'], input);
    this.#backend = backend;
  }
}

export const createChains = (table: Table, hook: Hook) => ({
  ipv4: new Chain('iptables', table, hook),
  ipv6: new Chain('ip6tables', table, hook),
});
const natChains = createChains('nat', 'OUTPUT');

export async function insertRules<Subject extends { readonly address: string }>(
  chains: typeof natChains,
  subjects: readonly Subject[],
  formatRule: (subject: Subject) => string,
): Promise<void> {
  await chains.ipv4.insert(subjects.filter(({ address }) => !isIPv6(address)).map(formatRule));
  await chains.ipv6.insert(subjects.filter(({ address }) => isIPv6(address)).map(formatRule));
}

export const addRedirections = (redirections: readonly Redirection[]): Promise<void> =>
  insertRules(natChains, redirections, formatRedirection);

/**
 * Lets new connections go directly to the server again. The redirect rules are bypassed rather than deleted, because
 * without any NAT rule the kernel stops translating the connections that are still open.
 */
export async function stopRedirecting(): Promise<void> {
  await natChains.ipv4.bypass();
  await natChains.ipv6.bypass();
}

export const listOpenSockets = async (): Promise<readonly OpenSocket[]> =>
  parseOpenSockets(await run('ss', ['-HOtni', 'state', 'established']));

/**
 * Parses lines of `ss` such as `0 0 10.0.0.5:41234 10.0.0.2:5432 … lastsnd:120 lastrcv:118`: two queue sizes, the local
 * and the remote address, and details. `ss` omits a time that is 0 (iproute2, misc/ss.c).
 */
export function parseOpenSockets(output: string): readonly OpenSocket[] {
  const lines = output.matchAll(
    /^\d+ +\d+ +\[?(?:::ffff:)?([^\s\]%]+)\]?(?:%\S+)?:(\d+) +\[?(?:::ffff:)?([^\s\]]+)\]?:(\d+)(.*)$/gm,
  );
  return [...lines].map(([, localAddress = '', localPort, address = '', port, details = '']) => {
    const sentMs = Number(/lastsnd:(\d+)/.exec(details)?.[1] ?? 0);
    const receivedMs = Number(/lastrcv:(\d+)/.exec(details)?.[1] ?? 0);
    return {
      localAddress,
      localPort: Number(localPort),
      address,
      port: Number(port),
      quietMs: Math.min(sentMs, receivedMs),
    };
  });
}

/** Resets both ends. Without CONFIG_INET_DIAG_DESTROY, it does nothing and reports no error (ss(8)). */
export async function destroySockets(sockets: readonly OpenSocket[]): Promise<void> {
  if (sockets.length === 0) return;
  const filters = sockets.map(
    ({ localPort, address, port }) => `( sport = :${localPort} and dst [${address}]:${port} )`,
  );
  await run('ss', ['-HKtn', 'state', 'established', filters.join(' or ')]);
}
