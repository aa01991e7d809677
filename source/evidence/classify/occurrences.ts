/** Finds the database errors in the lines of a server's or a client's log. */
import { sanitizeLine } from '../../base/format.ts';
import { parsePostgresRecord } from '../../base/log-formats/postgres-json.ts';
import { parseLogLevel } from '../../logs/levels.ts';
import type { ErrorRow } from '../../model/errors.ts';
import { joinHostPort } from '../../systems/find/ports.ts';
import { classifyError, guessProtocol } from '../../systems/kit/client-errors/classify.ts';
import { allAddressesRefused, findAddress } from '../../systems/kit/client-errors/network.ts';
import { isOwnStatement } from '../../systems/kit/own-statements.ts';
import type { TimedLine } from '../judge/recurring-lines.ts';

/** One error at one time. Its texts are not redacted. */
export type Occurrence = Pick<ErrorRow, 'kind' | 'protocol' | 'address' | 'text' | 'statement'> & {
  readonly at: number;
  /** The part of the text that the server and all drivers have in common, without what varies. */
  readonly signature: string;
  /** The address from which the server saw the client. */
  readonly clientAddress?: string | undefined;
};

const maxStatementLength = 2_000;

const toSignature = (text: string): string =>
  text
    .slice(0, 200)
    .replace(/^ERROR: +|: ".*/g, '')
    .replace(/\w*\d\w*/g, '0');

/** PostgreSQL puts two spaces after the label. With log_error_verbosity = verbose, the SQLSTATE follows. */
const postgresLabel = /\b(ERROR|FATAL|PANIC|STATEMENT|LOG|WARNING|DETAIL|HINT|CONTEXT|QUERY): {2}(?:[\dA-Z]{5}: )?/;
/** PgBouncer logs `C-0x55d1: shop/app@10.0.0.4:5012 pooler error: …` (src/proto.c, send_pooler_error). */
const poolerError = / C-\w+: (?!pgbouncer\/)\S*@\[?(\S+?)\]?:\d+ pooler error: (.*)/;
/** The errors of the server's own processes, and of a pg_isready that logs in as the container's user. */
const notAboutClients =
  /primary server|WAL|wal(?:receiver|sender)|replication|timeline|background worker|autovacuum|^(?:role|database) "root" does not/;
/** The polls and test writes of any paws-top process. */
const ownStatement = /paws[_-]top|^select \* from \(select\) as one|pg_catalog\.(?:lo_|pg_largeobject)/;
const isOurs = (statement: string): boolean => ownStatement.test(statement) || isOwnStatement(statement);

/** Reads the log of PostgreSQL or PgBouncer. */
export function findServerErrors(lines: readonly TimedLine[]): readonly Occurrence[] {
  const occurrences: Occurrence[] = [];
  for (const [index, { at, text: line }] of lines.entries()) {
    const logged = /ERROR|FATAL|PANIC|pooler error/.test(line) ? parseServerError(line, lines, index) : null;
    if (logged === null || isOurs(logged.statement ?? '')) continue;

    const text = logged.text.replace(/ at character \d+$/, '');
    if (notAboutClients.test(text.replace('non-replication', ''))) continue;

    // An invalid value is quoted at the end, and may read like any error.
    const classified = classifyError(`ERROR:  ${text.replace(/: ".*/, '')}`);
    const known = classified?.protocol === 'postgres' ? classified : null;
    occurrences.push({
      at,
      kind: known?.kind ?? (logged.statement === null ? 'disconnected' : 'statement'),
      protocol: 'postgres',
      signature: toSignature(known?.match[0] ?? text),
      address: null,
      clientAddress: logged.clientAddress ?? /for host "([\da-f.:]+)"/.exec(text)?.[1],
      text,
      statement: logged.statement,
    });
  }
  return occurrences;
}

function parseServerError(
  line: string,
  lines: readonly TimedLine[],
  index: number,
): Pick<Occurrence, 'text' | 'statement' | 'clientAddress'> | null {
  const isError = (severity = ''): boolean => ['ERROR', 'FATAL', 'PANIC'].includes(severity);
  const record = parsePostgresRecord(line);
  if (record !== null) {
    const statement = new Map(record.fields).get('statement') ?? null;
    return isError(record.severity) ? { text: record.message, statement } : null;
  }
  // These continue a statement, or are from a client in the server's container, such as an init script or Patroni.
  if (/^(?:\s|psql:|psycopg)/.test(line)) return null;

  const [, clientAddress, poolerText] = poolerError.exec(line) ?? [];
  if (poolerText !== undefined) {
    // A client on a Unix socket is `unix(PID)`, which would make a group of each process.
    return {
      text: poolerText,
      statement: null,
      clientAddress: clientAddress?.startsWith('unix') ? undefined : clientAddress,
    };
  }

  const label = postgresLabel.exec(line);
  if (label === null || !isError(label[1])) return null;
  return {
    text: line.slice(label.index + label[0].length),
    statement: findStatement(lines.slice(index + 1, index + 100)),
    clientAddress: /\b\d+(?:\.\d+){3}\b/.exec(line.slice(0, label.index))?.[0],
  };
}

/** The statement is the last part of a message. Its further lines begin with a tab. */
function findStatement(following: readonly TimedLine[]): string | null {
  let statement: string | null = null;
  for (const { text } of following) {
    if (text.startsWith('\t')) {
      if (statement !== null && statement.length < maxStatementLength) statement += `\n${text}`;
      continue;
    }

    const label = postgresLabel.exec(text);
    if (statement !== null || /ERROR|FATAL|PANIC|LOG|WARNING/.test(label?.[1] ?? '')) break;
    if (label?.[1] === 'STATEMENT') statement = text.slice(label.index + label[0].length);
  }
  return statement;
}

/** One cheap test for the many lines that report no error. Every known error has one of these words. */
const mayBeError =
  /err|exception|fail|fatal|denied|refus|\bnot?\b|n't|cannot|unable|time(?:d |)out|too (?:many|long)|exceed|reach|require|must be|already|exhaust|invalid|violates|unsupported|unknown|out of|reserved|database system|deadlock|terminat|unexpected|cancel|abort|disabled|certificate|misbehaving|rejects|protected mode|pq:|pg::|ENOTFOUND|EAI_|ENOENT|ETIMEDOUT|NOAUTH|MOVED|MISCONF|DOWN\b|NOREPLICAS|WRONG|LOADING/i;
/** The frames of a stack trace, and the requests in an access log, which may contain any text. */
const neverError = /^\s+(?:at |from |File ")|^#\d+ |"(?:GET|POST|PUT|PATCH|DELETE|HEAD) \S+ HTTP\//;
/** Drivers also log the server's notices, and their own harmless attempts. */
const harmless = /, skipping\b|\bNOTICE\b|\[WARN\] (?:This )?Redis server/;

/** Reads an application's log. A stack trace needs no parser, since the line with the error is found by its words. */
export function findClientErrors(
  lines: readonly TimedLine[],
  env: Readonly<Record<string, string>>,
): readonly Occurrence[] {
  const occurrences: Occurrence[] = [];
  for (const [index, { at, text: line }] of lines.entries()) {
    if (!mayBeError.test(line) || neverError.test(line) || harmless.test(line)) continue;
    const isChatter = ['debug', 'info'].includes(parseLogLevel(line) ?? '');
    if (isChatter && !/err|exception|fail|fatal|retry|waiting/i.test(line)) continue;

    const isDetailedLater = allAddressesRefused.test(line.trimEnd()) && hasInnerErrors(lines.slice(index, index + 20));
    const error = isDetailedLater ? null : findFirstError(line, env);
    if (error !== null) occurrences.push({ ...error, at });
  }
  return occurrences;
}

/** Node.js's console prints the error of each address after the stack trace. */
const hasInnerErrors = (lines: readonly TimedLine[]): boolean =>
  lines.some(({ text }) => /^\s+\[?errors\]?: \[$/.test(text));

function findServer(message: string, env: Readonly<Record<string, string>>): ReturnType<typeof findAddress> {
  // In a container, localhost is the usual name with several addresses.
  const localhost = { host: 'localhost', port: undefined };
  const isLocalhost = allAddressesRefused.test(message) && isDatabaseAddress(localhost, env);
  return findAddress(message) ?? (isLocalhost ? localhost : null);
}

function findFirstError(line: string, env: Readonly<Record<string, string>>): Omit<Occurrence, 'at'> | null {
  for (const message of splitIntoMessages(line)) {
    const known = classifyError(message);
    if (known === null) continue;

    const { kind, match } = known;
    const server = known.protocol === null ? findServer(message, env) : null;
    const protocol = known.protocol ?? guessProtocol(line);
    if (protocol === null && !isDatabaseAddress(server, env)) continue;
    // Web servers use the same words for their own users.
    if (match[0] === 'Authentication required.' && guessProtocol(line) === null) continue;

    const address = server && (server.port === undefined ? server.host : joinHostPort(server.host, server.port));
    const signature = known.protocol === null ? (address ?? '') : toSignature(match[0]);
    return { kind, protocol, address, signature, text: trimAround(message, match), statement: null };
  }
  return null;
}

/** Of a JSON record, returns the lines of each string. Quotes are unescaped, also in logfmt. */
function splitIntoMessages(line: string): readonly string[] {
  const strings = line.startsWith('{"') ? (line.match(/"(?:[^"\\]|\\.)*"?/g) ?? []) : null;
  const texts = strings?.map((literal) => literal.replace(/^"|"$/g, '')) ?? [line];
  return texts
    .flatMap((text) => text.replace(/\\+(?:"|u0022)/g, '"').split('\\n'))
    .filter((text) => mayBeError.test(text))
    .map((text) => sanitizeLine(text).trim());
}

/** Whether a variable that is about a database has this port or, if the error has none, this host. */
function isDatabaseAddress(server: ReturnType<typeof findAddress>, env: Readonly<Record<string, string>>): boolean {
  if (server === null) return false;
  return Object.entries(env).some(
    ([name, value]) =>
      /postgres|^PG|redis|valkey|sentinel|data(?:base|source)|(?:^|_)DB_?|connectionstring/i.test(`${name} ${value}`) &&
      value.split(/[^\w.-]+/).includes(server.port ?? server.host),
  );
}

/** Drops the time before an error, and what frameworks append to it: the statement with its values, and details. */
function trimAround(message: string, match: RegExpExecArray): string {
  const before = message.slice(0, match.index).replace(/^\[?\d{4}[-/]\d\d[-/]\d\d[ T][\d:.,+Z-]+\]? */, '');
  const after = message.slice(match.index).replace(/ ?(?:[([](?:SQL|Connection): |DETAIL|Detail: |LINE \d|\{).*/, '');
  return before + after;
}
