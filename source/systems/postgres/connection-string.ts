import type { LibpqSettings } from './libpq.ts';
import type { ServerAddress } from './types.ts';

const pairPattern = /(\w+)\s*=\s*(?:'((?:\\.|[^'\\])*)'|((?:\\.|[^\s\\])*))/gs;
const uriPattern = /^postgres(?:ql)?:\/\/(?:[^/?]*@)?(\[[^\]]*\]|[^:,/?]*)(?::(\d+))?[^?]*(?:\?(.*))?/s;

/** Reads the first server of a connection string in either of libpq's forms (PostgreSQL manual, "Connection Strings"). */
export function parseConnectionString(text: string): ServerAddress & { readonly applicationName: string | null } {
  const [isUri, host = '', port = '', query = ''] = uriPattern.exec(text) ?? [];
  const pairs = isUri
    ? [['host', host.replace(/^\[|\]$/g, '')], ['port', port], ...new URLSearchParams(query)]
    : [...text.matchAll(pairPattern)].map(([, key, quoted, bare]) => [key, (quoted ?? bare)?.replace(/\\(.)/gs, '$1')]);
  const settings: LibpqSettings = Object.fromEntries(pairs);
  const [first = ''] = (settings.host || settings.hostaddr || '').split(',');
  return {
    host: /^(?:$|[/@]|%2F)/i.test(first) ? 'localhost' : first, // a Unix socket
    port: Number.parseInt(settings.port ?? '', 10) || 5_432,
    applicationName: settings.application_name ?? null,
  };
}
