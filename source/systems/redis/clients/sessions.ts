import { StackError } from '../../../base/errors.ts';
import { arrayOrEmpty, numberOrZero, stringOrEmpty } from '../../../base/fields.ts';
import { hostOfAddress } from '../../../base/members.ts';
import { redactRedisCommand } from '../../../base/redact/arguments.ts';
import type { OpenProbe } from '../../clients/connection.ts';
import type { Session, SlowCommand } from '../../contract/sessions.ts';
import {
  createRedisCommandProbe,
  parseInfoReply,
  parseKeyValuePairs,
  type SendRedisCommands,
} from '../probes/client.ts';

/** CLIENT LIST blocks the server while it builds the list, which takes about 1 ms for this many clients. */
const maxClients = 1_000;

/** Lists the clients of one Redis server, excluding paws-top, Sentinels and replication connections. */
export const openRedisSessionsProbe: OpenProbe<readonly Session[]> = (access, timeoutMs) =>
  createRedisCommandProbe(access, timeoutMs, readRedisSessions);

export async function readRedisSessions(send: SendRedisCommands, subject: string): Promise<readonly Session[]> {
  const [info] = await send([['info', 'clients']]);
  const clients = numberOrZero(parseInfoReply(String(info)).get('connected_clients'));
  if (clients > maxClients) {
    const message = `${subject} has ${clients} clients; the limit for listing them is ${maxClients}`;
    throw new StackError('rejected.too-many-clients', message);
  }

  const [clientList] = await send([['client', 'list']]);
  return parseRedisClientList(String(clientList));
}

/** Parses CLIENT LIST output as documented by Redis. Client names and user names cannot contain spaces. */
export const parseRedisClientList = (text: string): readonly Session[] =>
  text
    .split('\n')
    .map(parseClientLine)
    .filter((session) => session !== null);

function parseClientLine(line: string): Session | null {
  const fields = parseKeyValuePairs(line.split(' '), '=');
  const field = (name: string): string => fields.get(name) ?? '';
  const flags = field('flags');
  if (field('id') === '' || isInternalClient(field('name'), flags)) return null;

  const idleSeconds = numberOrZero(field('idle'));
  const address = field('addr');
  // The address is `10.0.0.1:50000`, `[::1]:50000`, or the path of a Unix socket.
  const host = address.startsWith('/') ? null : address.replace(/:\d+$/, '').replace(/^\[|\]$/g, '');
  // A subcommand is listed as `client|list`. A client that has sent no command yet has `NULL`.
  const command = field('cmd').replace('|', ' ');
  const isBlocked = flags.includes('b');
  const isInTransaction = flags.includes('x');
  const activity = isBlocked || idleSeconds === 0 ? 'active' : 'idle';

  return {
    id: field('id'),
    user: field('user'),
    database: `db${field('db')}`,
    application: field('name').slice(0, 200),
    address: host,
    port: numberOrZero(address.split(':').at(-1)),
    // The age must be a lower bound. Redis subtracts whole seconds, so its figure may be one too high.
    ageMs: Math.max(0, numberOrZero(field('age')) - 1) * 1_000,
    state: isInTransaction ? 'idle in transaction' : activity,
    sinceMs: idleSeconds * 1_000,
    waits: isBlocked ? command : null,
    blockedBy: [],
    query: command === 'NULL' ? '' : command,
  };
}

/** Matches replicas and masters (CLIENT LIST flags S and M), Sentinels (named as in src/sentinel.c) and paws-top. */
const isInternalClient = (name: string, flags: string): boolean =>
  /[SM]/.test(flags) || /^(sentinel-|paws-top$)/.test(name);

export const openSlowLogProbe: OpenProbe<readonly SlowCommand[]> = (access, timeoutMs) =>
  createRedisCommandProbe(access, timeoutMs, async (send) => {
    const [reply] = await send([['slowlog', 'get', '128']]);
    return parseSlowLog(reply);
  });

/** A SLOWLOG entry holds: ID, time (epoch seconds), duration (microseconds), arguments, client address, client name. */
export const parseSlowLog = (reply: unknown): readonly SlowCommand[] =>
  arrayOrEmpty(reply).map((entry) => {
    const [id, at, took, args, address, name] = arrayOrEmpty(entry);
    return {
      id: String(id),
      at: numberOrZero(at) * 1_000,
      tookMs: numberOrZero(took) / 1_000,
      command: redactRedisCommand(arrayOrEmpty(args).map(stringOrEmpty)),
      address: hostOfAddress(stringOrEmpty(address)),
      application: stringOrEmpty(name).slice(0, 200),
    };
  });
