import type { KnownClientError } from './known-error.ts';

/**
 * Matches the bare `AggregateError` that Node.js throws if every address of a host name fails (net.connect,
 * autoSelectFamily). It has no message, and most loggers leave out the property that lists the addresses.
 */
export const allAddressesRefused = /\bAggregateError(?: \[ECONNREFUSED\])?:?$/;

/** Errors of resolvers, sockets and TLS libraries. The server that they are about need not be a database. */
export const networkErrors: readonly KnownClientError[] = [
  {
    kind: 'name',
    pattern:
      /ENOTFOUND|EAI_AGAIN|could not translate host name|failed to resolve host|Name or service not known|Name does not resolve|failure in name resolution|no such host|server misbehaving|UnknownHostException|getaddrinfo (?:for \S+ )?failed|:nxdomain|No address associated with hostname|failed to lookup address|nodename nor servname|SocketException \((?:11|0+1, 11)\): Resource temporarily unavailable|issue connecting with your hostname/,
  },
  {
    kind: 'refused',
    pattern:
      /ECONNREFUSED|[Cc]onnection (?:to \S+ )?refused|Connect call failed|Cannot assign requested address|on socket "[^"]*" failed: No such file|could not connect to server: No such file|:econnrefused|connect ENOENT/,
  },
  { kind: 'refused', pattern: allAddressesRefused },
  {
    kind: 'network',
    pattern:
      /ETIMEDOUT|E(?:HOST|NET)UNREACH|[Nn]o route to host|[Nn]etwork is unreachable|[Cc]onnect(?:ion)? timed out|timeout expired|i\/o timeout|Can't reach database server|(?:Failed|Unable|not possible) to connect to|Timeout connecting to|\bCONNECT_TIMEOUT(?= \S+:\w)|UnableToConnect on|Operation timed out/,
  },
  {
    kind: 'tls',
    pattern:
      /self[- ]signed certificate|certificate verify failed|unable to verify the first certificate|wrong version number|does not match host name|x509: certificate|PKIX path building failed/,
  },
];

const isKnownAs = (kinds: readonly string[], text: string): boolean =>
  networkErrors.some(({ kind, pattern }) => kinds.includes(kind) && pattern.test(text));
// The further words are those of proxies and command-line tools, which are too vague to blame a database for.
export const isUnresolved = (text: string): boolean =>
  isKnownAs(['name'], text) || /host not found|(?:not|n't|to) (?:be )?resolve|bad address|UnknownHost/i.test(text);
export const isUnreached = (text: string): boolean =>
  isKnownAs(['refused', 'network'], text) ||
  /is unreachable|(?:failed to|n't|not) connect|while connecting/i.test(text);

export const isAboutNetwork = (text: string): boolean => isUnresolved(text) || isUnreached(text);

/** Each captures a host, and any port: `server at "db", port 5432`, `host name "db"`, `ENOTFOUND db`, `('db', 5432)`. */
const addressPatterns = [
  /server at "([^"]+)"(?: \([^)]*\))?, port (\d+)/,
  /(?:host name|resolve host|on socket) ["']([^"']+)["']/,
  /(?:ENOTFOUND|EAI_AGAIN|ENOENT|lookup(?! address)|your hostname:|UnknownHostException:|getaddrinfo for) ([\w./-]*\w)/,
  /\('([^']+)', (\d+)/,
  // Matches `db:5432` and `10.0.0.2:5432`, but neither a time of day nor a source position such as `main.go:1234`.
  /(?<![\w.:-])\[?(::1|\d+(?:\.\d+){3}|[a-zA-Z][\w.-]*)(?<!\.(?:go|py|rb|php|java|cs|[cm]?js|ts))(?:\/<unresolved>)?[\]`]?:`?(\d{4,5})\b/,
];

/** Returns the server that a connection error names. */
export function findAddress(text: string): { readonly host: string; readonly port: string | undefined } | null {
  for (const pattern of addressPatterns) {
    const [, name, port] = pattern.exec(text) ?? [];
    if (name !== undefined) return { host: name, port };
  }
  return null;
}
