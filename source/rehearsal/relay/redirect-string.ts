/** Points a connection string at a relay. Each form keeps its login and its options, except those for TLS. */
import {
  classifyClientString,
  escapePassword,
  removeQuotes,
  type StringForm,
  semicolonPair,
} from '../../config/clients/strings.ts';
import { keywordValuePair } from '../../config/connection-string.ts';
import { isSecurityOption } from '../../config/libpq-options.ts';
import type { HostAndPort } from '../../systems/contract/relay/types.ts';
import { redirectUrl } from '../../systems/contract/relay/urls.ts';
import { joinHostPort } from '../../systems/find/ports.ts';

const redirectByForm: Readonly<Record<StringForm, (text: string, relay: HostAndPort) => string>> = {
  url: (text, relay) => redirectUrl(escapePassword(text), relay),
  keywords: redirectKeywords,
  semicolons: redirectSemicolons,
  commas: redirectCommas,
};

/** Returns null if the variable holds no connection string. */
export function redirectString(name: string, value: string, relay: HostAndPort): string | null {
  const text = removeQuotes(value);
  const form = classifyClientString(name, text);
  return form === null ? null : value.replace(text, () => redirectByForm[form](text, relay));
}

/** For `host=db port=5432`, as libpq reads it. */
function redirectKeywords(text: string, { host, port }: HostAndPort): string {
  const kept = [...text.matchAll(keywordValuePair)]
    .filter(([, keyword = '']) => !/^(host|hostaddr|port)$/.test(keyword) && !isSecurityOption(keyword))
    .map(([pair]) => pair.trim());
  return [`host=${host}`, `port=${port}`, 'sslmode=disable', ...kept].join(' ');
}

/**
 * For `Host=db;Port=5432`. Npgsql ignores the case of keywords, and PDO needs lower case. By default, both go on
 * without TLS if it is declined.
 */
function redirectSemicolons(text: string, { host, port }: HostAndPort): string {
  const pairs: string[] = [];
  for (const [pair, key = ''] of text.matchAll(semicolonPair)) {
    const keyword = key.toLowerCase().replaceAll(' ', '');
    if (keyword === 'host' || keyword === 'server') pairs.push(`${key}=${host}`, `port=${port}`);
    else if (keyword !== 'port' && !isSecurityOption(keyword)) pairs.push(pair.replace(/^(;|pgsql:)/, ''));
  }
  return `${text.startsWith('pgsql:') ? 'pgsql:' : ''}${pairs.join(';')}`;
}

/** For `redis:6379,password=…`, in which the servers come before the options. */
function redirectCommas(text: string, { host, port }: HostAndPort): string {
  const items = text.split(',');
  const firstOption = items.findIndex((item) => item.includes('='));
  const options = firstOption < 0 ? [] : items.slice(firstOption);
  return [joinHostPort(host, port), ...options.filter((item) => !/^\s*ssl\w*=/i.test(item))].join();
}
