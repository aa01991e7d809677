/** Turns an application's variables into addresses that paws-top can start from. */
import { isIPv6 } from 'node:net';
import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import type { ClientSettings } from './settings.ts';
import { type Env, readClientSettings } from './variables.ts';

/**
 * Returns the PostgreSQL and the Redis that the variables name.
 * @throws StackError `usage` if they name several of one kind, because a guess might pick production
 */
export function chooseServers(variables: Env): readonly ClientSettings[] {
  const byProtocol = Map.groupBy(readClientSettings(variables), ({ protocol }) => protocol);
  // The Sentinels lead to the Redis servers, so these need no address of their own.
  if (byProtocol.has('sentinel')) byProtocol.delete('redis');
  return [...byProtocol.values()].flatMap((group) => {
    const hosts = new Set(group.map(({ servers }) => servers.map(({ host }) => host).join()));
    if (hosts.size === 1) return group.slice(0, 1);

    const names = group.map(({ variable }) => variable).join(', ');
    const message = `the variables ${names} name different servers: set DATABASE_URL or REDIS_URL in the file to choose one`;
    throw new StackError('usage.invalid-env-file', sanitizeLine(message));
  });
}

/** Writes one server's settings as a URL, including its password. */
export function toAddress(settings: ClientSettings, variables: Env): string {
  const { protocol, variable, servers, user, password, database, options } = settings;
  const encode = (text: string | null | undefined): string => encodeURIComponent(text ?? '');
  const login = user === null && password === null ? '' : `${encode(user)}:${encode(password)}@`;
  // A Redis URL stays as it is, because its scheme and its options say how to verify the server.
  const value = variables[variable ?? ''] ?? '';
  if (/^(redis|valkey)\S*:\/\//.test(value)) {
    const hasLoginInOtherVariables = (settings.partVariables.user ?? settings.partVariables.password) !== undefined;
    return hasLoginInOtherVariables ? value.replace(/:\/\/([^/@]*@)?/, `://${login}`) : value;
  }

  const hosts = servers.map(({ host, port }) => {
    const name = isIPv6(host) ? `[${host}]` : encode(host);
    return port === null ? name : `${name}:${port}`;
  });
  // A Redis client that uses TLS also verifies the server, whereas sslmode=require would mean "do not check".
  const isRedisTls = protocol !== 'postgres' && Object.entries(options).join() === 'sslmode,require';
  const query = Object.entries(isRedisTls ? { ssl: 'true' } : options).map(
    ([name, option]) => `${encode(name)}=${encode(option)}`,
  );
  const scheme = protocol === 'sentinel' ? 'redis+sentinel' : protocol;
  const url = `${scheme}://${login}${hosts.join()}/${encode(database)}`;
  return query.length === 0 ? url : `${url}?${query.join('&')}`;
}
