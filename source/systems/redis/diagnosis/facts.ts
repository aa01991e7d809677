/** What the rules know about a Redis server beyond its poll. */
import { createHash } from 'node:crypto';
import { StackError } from '../../../base/errors.ts';
import { arrayOrEmpty, stringOrEmpty } from '../../../base/fields.ts';
import type { MemberFact } from '../../contract/diagnosis/facts.ts';
import { expensiveCheckIntervalMs } from '../../contract/diagnosis/inspection.ts';
import { parseInfoReply, type RedisCommand } from '../probes/client.ts';
import { type RedisReader, withRedisReader } from '../probes/reader.ts';
import { redisReplyToObject } from '../sentinel/probe.ts';

export type Fields = Readonly<Record<string, string>>;

/** Defines a fact that is read through the connection that polls the member. */
export const defineRedisFact = <T>(
  fact: Omit<MemberFact<T>, 'read'>,
  read: (reader: RedisReader) => Promise<T>,
): MemberFact<T> => ({ ...fact, read: ({ access }) => withRedisReader(access, read) });

/** Returns null if the command is renamed, denied or too new. Rethrows any other error. */
export function nullIfRefused(error: unknown): null {
  if (error instanceof StackError && ['rejected', 'unauthorized'].includes(error.kind)) return null;
  throw error;
}

export async function readInfo(reader: RedisReader, ...section: readonly string[]): Promise<Fields> {
  const [reply] = await reader.send(['info', ...section]);
  return Object.fromEntries(parseInfoReply(stringOrEmpty(reply)));
}

export const redisInfo = defineRedisFact(
  { name: 'redis.info', describe: (member) => `the limits of ${member}` },
  readInfo,
);

export const majorVersionOf = (info: Fields): number => Number.parseInt(info.redis_version ?? '', 10);

/** Returns a password as the rules of a user have it. */
export const hashPassword = (password: string): string => `#${createHash('sha256').update(password).digest('hex')}`;

/** Reads all settings, with each password as its hash. @throws StackError */
export async function readSettings(
  reader: RedisReader,
  command: RedisCommand = ['config', 'get', '*'],
): Promise<Fields> {
  const [reply] = await reader.send(command);
  const settings = Object.entries(redisReplyToObject(reply)).map(([name, given]) => {
    const value = stringOrEmpty(given);
    return [name, value !== '' && /(?:pass|auth)$/.test(name) ? hashPassword(value) : value];
  });
  return Object.fromEntries(settings);
}

export const redisSettings = defineRedisFact(
  { name: 'redis.settings', describe: (member) => `the settings of ${member}`, maxAgeMs: expensiveCheckIntervalMs },
  readSettings,
);

export type Users = ReadonlyMap<string, readonly string[]>;

/** Each line of ACL LIST is `user NAME RULE…`. It needs Redis 6. @throws StackError */
export async function readUsers(reader: RedisReader): Promise<Users> {
  const [reply] = await reader.send(['acl', 'list']);
  const lines = arrayOrEmpty(reply).map((line) => stringOrEmpty(line).split(' '));
  return new Map(lines.map(([, name = '', ...rules]) => [name, rules]));
}

export const redisUsers = defineRedisFact(
  { name: 'redis.users', describe: (member) => `the users of ${member}`, maxAgeMs: expensiveCheckIntervalMs },
  readUsers,
);

/**
 * The users of the connected clients, and of the Sentinels among them, which name their connections `sentinel-ID-cmd`
 * and `sentinel-ID-pubsub` (src/sentinel.c, sentinelSetClientName). The list of all clients can be large.
 */
export const connectedUsers = (type: 'all' | 'normal' | 'pubsub') =>
  defineRedisFact(
    {
      name: `redis.clients ${type}`,
      describe: (member) => `the clients of ${member}`,
      maxAgeMs: expensiveCheckIntervalMs,
    },
    async (reader) => {
      const [clients] = await reader.send(type === 'all' ? ['client', 'list'] : ['client', 'list', 'type', type]);
      const list = (pattern: RegExp) => [
        ...new Set(
          stringOrEmpty(clients)
            .matchAll(pattern)
            .map(([, user = '']) => user),
        ),
      ];
      return { all: list(/ user=(\S+)/g), sentinels: list(/ name=sentinel-\w+-(?:cmd|pubsub) .* user=(\S+)/g) };
    },
  );

/**
 * Those of `commands` that the server would deny to a user. A denied key does not count, because the application's keys
 * are unknown (src/acl.c, getAclErrorMessage). It needs Redis 7.
 */
export const deniedCommands = (user: string, commands: readonly RedisCommand[]) =>
  defineRedisFact(
    {
      name: `redis.rights ${user} ${commands.join(' ')}`,
      describe: (member) => `the rights of ${user} on ${member}`,
      maxAgeMs: expensiveCheckIntervalMs,
    },
    async (reader) => {
      const replies = await reader.send(
        ...commands.map((command): RedisCommand => ['acl', 'dryrun', user, ...command]),
      );
      return commands.filter((_, index) => stringOrEmpty(replies[index]).includes('to run the'));
    },
  );
