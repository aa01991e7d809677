/** The ways in which an address may be typed, besides the URIs that each system reads. */
import { loginVariables, securityVariables } from './libpq-options.ts';

const bracketedIpv6 = String.raw`\[[\da-f:.]+\]`;
const nameOrIpv4 = String.raw`[\w.-]+`;
const host = `(?:${bracketedIpv6}|${nameOrIpv4})`;
/** `HOST:PORT`, or several separated by commas. Only the last needs its port. */
const serverList = new RegExp(String.raw`^(?:${host}(?::\d+)?,)*${host}:\d+$`, 'i');

/**
 * Whether a word is a list of servers, has one of libpq's options, or has a password (`password=` or `USER:PASSWORD@`).
 * Unlike a URI, such a word may also be the name of a file.
 */
function isAddressWithoutScheme(word: string): boolean {
  const keywords = [...word.matchAll(/(?:^|\s)(\w+)\s*=/g)].map(([, keyword = '']) => keyword);
  const hasLibpqOption = keywords.some((keyword) => keyword in loginVariables || keyword in securityVariables);
  const hasPassword = /password\s*=|:.*@/i.test(word);
  return serverList.test(word) || hasLibpqOption || hasPassword;
}

/** Anything with a scheme counts, so that no error about an unknown command or argument quotes a password. */
export const isAddress = (word: string): boolean => word.includes('://') || isAddressWithoutScheme(word);

const prefixesByPort = new Map([
  ['2379', 'etcd://'],
  ['6379', 'redis://'],
  ['6380', 'redis://'],
  ['8008', 'http://'],
  ['26379', 'redis://'],
]);

/** Gives `[USER:PASSWORD@]HOST:PORT` the scheme of the system whose usual port that is, or else PostgreSQL's. */
export function addMissingScheme(text: string): string {
  const isKeywordValueString = /^\s*\w+\s*=/.test(text);
  if (text.includes('://') || isKeywordValueString) return text;

  const port = /:(\d+)(?:[/?].*)?$/.exec(text)?.[1] ?? '';
  return `${prefixesByPort.get(port) ?? 'postgres://'}${text}`;
}
