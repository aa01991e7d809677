import { optionValue } from '../find/command.ts';
import { keepIfAbsolutePath, type MemberConfig, readFirstExisting, stringAtPath } from '../find/config.ts';
import { type DiscoveryRules, type ListenConfig, noCredentials } from '../find/discovery-types.ts';
import { joinHostPort, parsePlainPort } from '../find/ports.ts';

const server = /^(redis|valkey|keydb)-server$/;

/** In process listings, a Sentinel has `[sentinel]` in its process title. */
const isSentinel = (args: readonly string[]): boolean => args.includes('--sentinel') || args.includes('[sentinel]');

/** Whether Redis listens only inside its container, according to its process title (`redis-server 127.0.0.1:6379`). */
function isContainerPrivate({ args: [title = ''], listening = [] }: MemberConfig): boolean {
  const [, port] = /^(?:127\.[\d.]+|unixsocket):(.*)$/.exec(title) ?? [];
  return port !== undefined && listening.length > 0 && !listening.includes(Number(port));
}

export const redisDiscovery: DiscoveryRules = {
  matchesCommand: ({ program, args }) => server.test(program) && !isSentinel(args),
  imageKeywords: ['redis', 'valkey', 'keydb'],
  ports: [6379],

  readConfigFile: (config, read) =>
    readRedisConf(config, read, {
      passwordVariables: ['REDIS_PASSWORD', 'VALKEY_PASSWORD', 'ALLOW_EMPTY_PASSWORD'],
      defaultPaths: ['/data/redis.conf', '/usr/local/etc/redis/redis.conf', '/etc/redis/redis.conf', '/etc/redis.conf'],
    }),
  names({ args, env, file }) {
    const configured = (name: string) => optionValue(args, name) ?? stringAtPath(file, name);
    const host = configured('replica-announce-ip') ?? configured('slave-announce-ip') ?? env.REDIS_REPLICA_IP ?? null;
    const port = configured('replica-announce-port') ?? env.REDIS_REPLICA_PORT ?? null;
    // If a port is announced, the address is that of the host machine, and only the port tells its servers apart.
    return [host === null || port === null ? host : joinHostPort(host, port)];
  },
  port: 6379,
  start: { schemes: ['redis', 'rediss'], load: async () => (await import('./start.ts')).findRedisCluster },
  ...tlsFilesFor('REDIS', 'VALKEY'),
  listenConfig(config) {
    const { args, env, file } = config;
    if (isContainerPrivate(config)) return null;
    const password =
      optionValue(args, 'requirepass') ||
      stringAtPath(file, 'requirepass') ||
      env.REDIS_PASSWORD ||
      env.VALKEY_PASSWORD ||
      env.REDISCLI_AUTH;
    return redisListenConfig(config, ['REDIS', 'VALKEY'], password, masterPassword(config));
  },
  peerCredentials(config) {
    const { env } = config;
    const password = masterPassword(config);
    const master = setting(config, 'replicaof', 'slaveof') ?? env.REDIS_MASTER_HOST ?? env.VALKEY_PRIMARY_HOST;
    if (!password || !master) return [];
    const username = setting(config, 'primaryuser', 'masteruser');
    return [{ system: 'redis', addresses: [addressOf(master)], credentials: { username, password } }];
  },
};

/** Reads a setting that has several possible names. The command line takes precedence over the config file. */
const setting = ({ args, file }: MemberConfig, ...names: readonly string[]): string | null =>
  [...names.map((name) => optionValue(args, name)), ...names.map((name) => stringAtPath(file, name))].find(Boolean) ??
  null;

/** Valkey 8 renamed `masterauth` and `masteruser`, and accepts both names (valkey src/config.c). */
const masterPassword = (config: MemberConfig): string | undefined =>
  setting(config, 'primaryauth', 'masterauth') ||
  config.env.REDIS_MASTER_PASSWORD ||
  config.env.VALKEY_PRIMARY_PASSWORD;

/** Converts the Redis notation `redis1 6379` to `redis1:6379`. */
const addressOf = (text: string): string => text.trim().split(/\s+/).slice(0, 2).join(':');

export const sentinelDiscovery: DiscoveryRules = {
  matchesCommand: ({ program, args }) =>
    /^(redis|valkey)-sentinel$/.test(program) || (server.test(program) && isSentinel(args)),
  imageKeywords: ['sentinel'],
  matchesClues: ({ argv, env, ports, imageKeywords }) =>
    (redisDiscovery.imageKeywords.some((token) => imageKeywords.includes(token)) ||
      ports.some(({ port }) => port === redisDiscovery.port)) &&
    (argv.some((token) => token.toLowerCase().includes('sentinel')) || env.REDIS_SENTINEL_QUORUM !== undefined),
  ports: [26379],

  // REDIS_PASSWORD is left out of this list, because it may be the master's password rather than the Sentinel's.
  readConfigFile: (config, read) =>
    readRedisConf(config, read, {
      passwordVariables: [
        'REDIS_SENTINEL_PASSWORD',
        'VALKEY_SENTINEL_PASSWORD',
        'SENTINEL_PASSWORD',
        'ALLOW_EMPTY_PASSWORD',
      ],
      defaultPaths: [
        '/data/sentinel.conf',
        '/usr/local/etc/redis/sentinel.conf',
        '/etc/redis/sentinel.conf',
        '/etc/sentinel.conf',
        '/opt/bitnami/redis-sentinel/etc/sentinel.conf',
      ],
    }),
  names: ({ env }) => [env.REDIS_SENTINEL_ANNOUNCE_IP ?? null],
  port: 26379,
  ...tlsFilesFor('REDIS_SENTINEL', 'VALKEY_SENTINEL'),
  listenConfig(config) {
    const { args, env, file } = config;
    // REDIS_PASSWORD is usually the master's password, so use it only if the Sentinel's config file is unavailable.
    const password =
      optionValue(args, 'requirepass') ||
      stringAtPath(file, 'requirepass') ||
      env.REDIS_SENTINEL_PASSWORD ||
      env.VALKEY_SENTINEL_PASSWORD ||
      env.SENTINEL_PASSWORD ||
      (file === null ? env.REDIS_PASSWORD : undefined);
    return redisListenConfig(config, ['REDIS_SENTINEL', 'VALKEY_SENTINEL', 'SENTINEL'], password);
  },
  peerCredentials({ file }) {
    const lines = Object.entries(file ?? {}).map(([line, value]) => [line.split(' '), String(value)] as const);
    return lines.flatMap(([[, directive, name], password]) => {
      if (directive !== 'auth-pass') return [];
      const at = lines.filter(
        ([tokens]) => /^(monitor|known-(replica|slave))$/.test(tokens[1] ?? '') && tokens[2] === name,
      );
      const username = stringAtPath(file, `sentinel auth-user ${name}`);
      const addresses = at.map(([tokens, value]) => addressOf([...tokens.slice(3), value].join(' ')));
      return [{ system: 'redis' as const, addresses, credentials: { username, password } }];
    });
  },
};

/** Reads a TLS variable of images such as Bitnami's: `REDIS_TLS_ENABLED`, `REDIS_SENTINEL_TLS_CERT_FILE`. */
const tlsVariable = (env: MemberConfig['env'], prefixes: readonly string[], name: string): string | null =>
  prefixes.map((prefix) => env[`${prefix}_TLS_${name}`]).find(Boolean) ?? null;

function tlsFilesFor(...prefixes: readonly string[]): Pick<DiscoveryRules, 'certificates' | 'serverFiles'> {
  const at = (config: MemberConfig, name: string) =>
    setting(config, `tls-${name}`) ?? tlsVariable(config.env, prefixes, name.toUpperCase().replaceAll('-', '_'));
  return {
    certificates(config) {
      const isClientCertRequired = !['no', 'optional'].includes(at(config, 'auth-clients') ?? 'yes');
      const settingPrefix = at(config, 'client-cert-file') === null ? '' : 'client-';
      const own = { cert: at(config, `${settingPrefix}cert-file`), key: at(config, `${settingPrefix}key-file`) };
      return { own: isClientCertRequired ? own : null, postgres: null };
    },
    async serverFiles(config) {
      const cert = at(config, 'cert-file');
      // Bitnami's variable is REDIS_TLS_CA_FILE.
      return { own: cert === null ? null : { cert, clientCa: at(config, 'ca-cert-file') ?? at(config, 'ca-file') } };
    },
  };
}

/** Determines the port, TLS mode and credentials. Port 0 disables plaintext connections (redis.conf, "port"). */
function redisListenConfig(
  { args, env, file }: MemberConfig,
  prefixes: readonly string[],
  password: string | undefined,
  replicationPassword?: string,
): ListenConfig {
  const aclUser = { username: stringAtPath(file, 'acl user'), password: stringAtPath(file, 'acl password') };
  // Use the replication password only as a last resort: it may belong to a user that is only allowed to replicate.
  const generalPassword = password || (aclUser.password === null && replicationPassword);
  const fallback = aclUser.password === null ? noCredentials : aclUser;
  const credentials = generalPassword ? { username: null, password: generalPassword } : fallback;
  const plain = parsePlainPort(optionValue(args, 'port') ?? stringAtPath(file, 'port'));
  const secured = parsePlainPort(optionValue(args, 'tls-port') ?? stringAtPath(file, 'tls-port'));
  if (secured && plain === 0) return { port: secured, tls: true, credentials };
  const named = prefixes
    .flatMap((prefix) => [env[`${prefix}_PORT_NUMBER`], env[`${prefix}_PORT`]])
    .map(parsePlainPort)
    .find((port) => port !== null);
  const isSecured = /^(yes|true|1)$/i.test(tlsVariable(env, prefixes, 'ENABLED') ?? '');
  const tlsPortFromEnv = isSecured ? parsePlainPort(tlsVariable(env, prefixes, 'PORT_NUMBER')) : null;
  const tls = isSecured && !plain;
  const port = plain || (tlsPortFromEnv ?? named ?? null);
  return { port, tls, ...(secured && !tls ? { tlsPort: secured } : {}), credentials };
}

/** Reads the config file named on the command line or, if the password is still unknown, from the images' default paths. */
async function readRedisConf(
  { args, env }: Parameters<DiscoveryRules['readConfigFile']>[0],
  read: Parameters<DiscoveryRules['readConfigFile']>[1],
  { passwordVariables, defaultPaths }: Readonly<Record<'passwordVariables' | 'defaultPaths', readonly string[]>>,
): Promise<MemberConfig['file']> {
  const named = keepIfAbsolutePath(args.find((token) => token.endsWith('.conf')));
  const isPasswordKnown =
    optionValue(args, 'requirepass') !== null || passwordVariables.some((name) => Boolean(env[name]));
  const main = await readFirstExisting(named.length > 0 ? named : isPasswordKnown ? [] : defaultPaths, read);
  const hasIncludes = main !== null && /^[ \t]*include\s/im.test(main);
  const text = hasIncludes ? await (await import('../find/includes.ts')).expandRedisIncludes(main, read) : main;
  const directives = text === null ? null : parseRedisConf(text);
  const users = await readFirstExisting(keepIfAbsolutePath(optionValue(args, 'aclfile') ?? directives?.aclfile), read);
  const user = findAdminUser(users ?? text ?? '');
  return user === null ? directives : { ...directives, ...user };
}

/** Parses redis.conf or sentinel.conf; the last duplicate wins. A Sentinel key looks like `sentinel monitor mymaster`. */
export function parseRedisConf(text: string): Record<string, string> {
  const directives: Record<string, string> = {};
  for (const line of text.split(/\r?\n/)) {
    const match = /^\s*(sentinel\s+(?:known-\S+\s+\S+\s+\S+|\S+\s+\S+)|[a-z][\w-]*)\s+(.*?)\s*$/i.exec(line);
    if (match?.[1] === undefined || match[2] === undefined) continue;
    const quoted = /^"((?:\\.|[^"\\])*)"$|^'([^']*)'$/.exec(match[2]);
    const name = match[1].replace(/^\S+/, (token) => token.toLowerCase()).replace(/\s+/g, ' ');
    directives[name] = quoted ? (quoted[1]?.replace(/\\(.)/g, '$1') ?? quoted[2] ?? '') : match[2];
  }
  return directives;
}

/** Finds an ACL user (redis.io, "ACL") that may run all commands and has a plaintext password rather than only a hash. */
function findAdminUser(text: string): Record<'acl user' | 'acl password', string> | null {
  const users = [...text.matchAll(/^\s*user\s+(\S+)\s+(.*)$/gm)].flatMap(([, name = '', rules = '']) => {
    const tokens = rules.split(/\s+/);
    const password = tokens.find((token) => token.startsWith('>'))?.slice(1);
    const isAdmin = tokens.includes('on') && tokens.some((token) => token === '+@all' || token === 'allcommands');
    return isAdmin && password !== undefined ? [{ 'acl user': name, 'acl password': password }] : [];
  });
  return users.find((user) => user['acl user'] === 'default') ?? users[0] ?? null;
}
