/** Chooses an HTTP proxy from the variables that curl reads (curl(1), "Environment"). */

import type { Agent, AgentOptions, ClientRequest, IncomingMessage } from 'node:http';
import { BlockList, isIP } from 'node:net';
import type { SecureContext } from 'node:tls';
import { isValidPercentEncoding } from './quoting.ts';

export type HttpProxy = { readonly variable: string; readonly url: URL | null };

/** Returns null for a direct connection. `url` is null if the variable does not hold a valid proxy URL. */
export function findHttpProxy(target: URL, env: NodeJS.ProcessEnv): HttpProxy | null {
  const firstSet = (...names: readonly string[]): string | undefined =>
    names.flatMap((name) => [name, name.toUpperCase()]).find((name) => env[name]?.trim());
  const variable = firstSet(`${target.protocol.slice(0, -1)}_proxy`, 'all_proxy');
  if (variable === undefined) return null;

  const exclusions = env[firstSet('no_proxy') ?? '']?.toLowerCase().split(/[\s,]+/) ?? [];
  if (exclusions.some((entry) => entry !== '' && isExcluded(target, entry))) return null;

  const value = env[variable]?.trim() ?? '';
  // SOCKS is not supported. Such a variable is meant for other programs, and a direct connection may work.
  if (/^socks/i.test(value) && value.includes('://')) return null;

  const parsed = URL.parse(value.includes('://') ? value : `http://${value}`);
  const url = parsed !== null && isUsable(parsed) ? parsed : null;
  // Bypass a remote proxy for a loopback target, because the proxy would connect to its own machine instead of ours.
  return isLoopback(target) && (url === null || !isLoopback(url)) ? null : { variable, url };
}

type ProxyOptions = { readonly signal?: AbortSignal; readonly secureContext?: SecureContext };

/** Aborting `signal` closes the connection to the proxy, which the request does not own until a tunnel is established. */
export async function createProxyAgent(target: URL, proxy: URL, options: ProxyOptions): Promise<Agent> {
  if (target.protocol === 'https:') return createTunnelAgent(proxy, options);

  const { HttpProxyAgent } = await import('http-proxy-agent');
  return new HttpProxyAgent(proxy, options);
}

/** The proxy has refused to open a tunnel. */
export class ProxyRefusalError extends Error {
  readonly status: number;

  constructor(status: number) {
    super(`the proxy answered HTTP ${status}`);
    this.status = status;
  }
}

/** Returns an agent that connects through the proxy with CONNECT. Its requests may fail with `ProxyRefusalError`. */
export async function createTunnelAgent(proxy: URL, options: AgentOptions & ProxyOptions): Promise<Agent> {
  const { HttpsProxyAgent } = await import('https-proxy-agent');
  const agent = allowEarlyHandshake(new HttpsProxyAgent(proxy, options));
  // The agent would pass on the proxy's refusal as if it were the server's response.
  return agent.on('proxyConnect', ({ statusCode = 0 }: IncomingMessage, request: ClientRequest) => {
    if (statusCode !== 200) request.destroy(new ProxyRefusalError(statusCode));
  });
}

type TunnelAgent = { connect(request: ClientRequest, options: never): Promise<object> };

/**
 * Node.js 26 fails a request whose socket is connected and has unread bytes, which it takes for a stray response
 * (lib/internal/http/agent.js, hasPendingRead). A new tunnel is connected and has already sent its TLS greeting, so the
 * server's quick answer would fail the request. This hides that check until the first request has the socket.
 */
export function allowEarlyHandshake<Tunnels extends TunnelAgent>(agent: Tunnels): Tunnels {
  const connect = agent.connect.bind(agent);
  agent.connect = async (request, options) => {
    const socket = await connect(request, options);
    const handle: object = Reflect.get(socket, '_handle') ?? {};
    Object.defineProperty(handle, 'hasPendingRead', { value: undefined, configurable: true });
    request.once('socket', () => Reflect.deleteProperty(handle, 'hasPendingRead'));
    return socket;
  };
  return agent;
}

const isUsable = ({ protocol, username, password }: URL): boolean =>
  /^https?:$/.test(protocol) && isValidPercentEncoding(`${username}:${password}`);
const isLoopback = ({ hostname }: URL): boolean => /^(localhost|127\.[\d.]+|\[::1\])$/.test(hostname);
const withoutBrackets = (host: string): string => host.replace(/^\[|\]$/g, '');

/** Matches a NO_PROXY entry: `*`, an address, a CIDR range or a domain (with its subdomains), optionally with a port. */
function isExcluded(target: URL, entry: string): boolean {
  const [, name = entry, port] = /^(\[.*\]|[^:]*):(\d+)$/.exec(entry) ?? [];
  const defaultPort = target.protocol === 'https:' ? '443' : '80';
  if (port !== undefined && port !== (target.port || defaultPort)) return false;
  if (name === '*') return true;

  const host = withoutBrackets(target.hostname);
  if (isIP(host) === 0) {
    const domain = name.replace(/^\*?\./, '');
    return `.${host}`.endsWith(`.${domain}`);
  }

  const family = isIP(host) === 4 ? 'ipv4' : 'ipv6';
  const bits = family === 'ipv4' ? 32 : 128;
  const [address = '', prefix = String(bits)] = withoutBrackets(name).split('/');
  if (isIP(address) !== isIP(host) || !/^\d+$/.test(prefix) || Number(prefix) > bits) return false;

  const range = new BlockList();
  range.addSubnet(address, Number(prefix), family);
  return range.check(host, family);
}
