import { isSecurityOption } from '../../../config/libpq-options.ts';
import { joinHostPort } from '../../find/ports.ts';
import type { HostAndPort } from './types.ts';

/** Captures the scheme, the login with its @, the path and the query. */
const urlPattern = /^([\w:+-]+):\/\/([^/?]*@|[^/=]*@)?[^/?]*([^?]*)\??(.*)$/s;
const serverOptions = ['host', 'hostaddr', 'port', 'service'];

export function formatUrlLogin(user: string | null, password: string | null): string {
  const name = encodeURIComponent(user ?? '');
  if (password !== null) return `${name}:${encodeURIComponent(password)}@`;
  return name === '' ? '' : `${name}@`;
}

/**
 * Points a URL at the relay. It keeps the driver's name and options, such as timeouts, because they are what is tested.
 * The options for TLS go, since the relay applies them itself.
 */
export function redirectUrl(url: string, relay: HostAndPort, replaced: { login?: string; path?: string } = {}): string {
  const [, scheme = '', login = '', path = '', query = ''] = urlPattern.exec(url) ?? [];
  const options: string[] = [];
  for (const option of query.split('&').filter(Boolean)) {
    const [name = ''] = option.split('=');
    if (name === 'sslmode' && scheme.includes('postgres')) options.push('sslmode=disable');
    else if (!isSecurityOption(name) && !serverOptions.includes(name)) options.push(option);
  }

  const plainScheme = scheme.replace(/^(redis|valkey)s$/i, '$1');
  const authority = `${replaced.login ?? login}${joinHostPort(relay.host, relay.port)}`;
  const search = options.length === 0 ? '' : `?${options.join('&')}`;
  return `${plainScheme}://${authority}${replaced.path ?? path}${search}`;
}
