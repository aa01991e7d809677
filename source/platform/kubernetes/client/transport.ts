/** Proxies and trusted CAs, as kubectl chooses them. */
import { type Agent, Agent as HttpAgent } from 'node:http';
import { Agent as HttpsAgent } from 'node:https';
import type { SecureContextOptions } from 'node:tls';
import { allowEarlyHandshake, createTunnelAgent, findHttpProxy } from '../../../base/http-proxy.ts';
import { isValidPercentEncoding } from '../../../base/quoting.ts';
import { readSystemCas } from '../../../base/system-cas.ts';
import { type Env, invalidKubeconfigError } from './kubeconfig.ts';

/** Without a CA of its own, kubectl trusts the system's. Go trusts every certificate in its pool, even an intermediate one. */
export const trustOptions = (ca: string | undefined, env: Env): SecureContextOptions => ({
  ca: ca ?? readSystemCas(env),
  allowPartialTrustChain: true,
});

/** Follows kubectl: `proxy-url` comes first. The variables may name a SOCKS proxy, and never apply to the loopback. */
export function findProxy(server: URL, env: Env, configured?: string): URL | null {
  const scheme = server.protocol.slice(0, -1);
  const variable = `${scheme}_proxy`;
  const fromEnv = env[variable.toUpperCase()] || env[variable];
  const value = configured ?? fromEnv?.trim() ?? '';
  // `findHttpProxy` is used only for its exclusions, such as NO_PROXY. It is given a dummy proxy in place of the real
  // one, so null can only mean that the server is excluded.
  const isExcluded = findHttpProxy(server, { ...env, [variable]: 'proxy.invalid' }) === null;
  if (configured === undefined && (value === '' || isExcluded)) return null;

  const url = URL.parse(value.includes('://') ? value : `http://${value}`);
  if (url && /^(https?|socks5h?):$/.test(url.protocol) && isValidPercentEncoding(url.href)) return url;

  const setting = configured ? 'proxy-url' : variable.toUpperCase();
  throw invalidKubeconfigError(`${setting} must be an http, https or socks5 URL`);
}

export async function createAgent(server: URL, proxy: URL | null): Promise<Agent> {
  const options = { keepAlive: true, noDelay: true };
  if (proxy === null) return server.protocol === 'https:' ? new HttpsAgent(options) : new HttpAgent(options);

  if (proxy.protocol.startsWith('socks5')) {
    const { SocksProxyAgent } = await import('socks-proxy-agent');
    // Go's SOCKS client lets the proxy resolve names, which curl calls socks5h.
    return allowEarlyHandshake(new SocksProxyAgent(proxy.href.replace(/^\w+/, 'socks5h'), options));
  }

  return createTunnelAgent(proxy, options);
}
