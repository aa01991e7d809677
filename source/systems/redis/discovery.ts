/**
 * Recognises Redis and Sentinel containers, and reads their ports, TLS files and logins from the command line (`args`),
 * the variables (`env`) and the parsed config file (`file`). A running server overwrites its command line with a
 * process title such as `redis-server *:6379`, so `args` may hold only that.
 */
import type { Credentials, MemberAccess } from '../../model/access.ts';
import { expandCommand, optionValue } from '../find/command.ts';
import { keepIfAbsolutePath, readFirstExisting, stringAtPath } from '../find/config.ts';
import { type DiscoveryRules, type ListenConfig, type MemberConfig, noCredentials } from '../find/discovery-types.ts';
import { joinHostPort, parsePlainPort } from '../find/ports.ts';

const serverProgram = /^(redis|valkey|keydb)-server$/;

/** In process listings, a Sentinel has `[sentinel]` in its process title. */
const isSentinel = (args: readonly string[]): boolean => args.includes('--sentinel') || args.includes('[sentinel]');

/**
 * Whether Redis is only a private helper of another service in its container: its process title shows the loopback or a
 * socket (`redis-server 127.0.0.1:6379`), and the container listens on other ports.
 */
function isContainerPrivate({ args: [title = ''], listening = [] }: MemberConfig): boolean {
  const [, port] = /^(?:127\.[\d.]+|unixsocket):(.*)$/.exec(title) ?? [];
  return port !== undefined && listening.length > 0 && !listening.includes(Number(port));
}

/** Returns the port from a title such as `*:7001`, or from `--port`. Null on the loopback, where a server is private. */
function instancePort(args: readonly string[]): number | null {
  const [, hostInTitle, portInTitle] = /^([^-\s]\S*):(\d+)$/.exec(args[0] ?? '') ?? [];
  const host = hostInTitle ?? optionValue(args, 'bind');
  const port = portInTitle ?? optionValue(args, 'port');
  return host?.startsWith('127.') ? null : parsePlainPort(port) || null;
}

export const redisDiscovery: DiscoveryRules = {
  matchesCommand: ({ program, args }) => serverProgram.test(program) && !isSentinel(args),
  imageKeywords: ['redis', 'valkey', 'keydb'],
  ports: [6379],

  replacesProcessTitle: true,
  readConfigFile: (config, read) =>
    readRedisConf(config, read, {
      passwordVariables: ['REDIS_PASSWORD', 'VALKEY_PASSWORD', 'ALLOW_EMPTY_PASSWORD'],
      defaultPaths: [
        '/data/redis.conf',
        '/usr/local/etc/redis/redis.conf',
        '/etc/redis/redis.conf',
        '/etc/redis.conf',
        '/redis-stack.conf',
      ],
    }),
  names({ args, env, file }) {
    const configured = (name: string) => optionValue(args, name) ?? stringAtPath(file, name);
    const host = configured('replica-announce-ip') ?? configured('slave-announce-ip') ?? env.REDIS_REPLICA_IP ?? null;
    const port = configured('replica-announce-port') ?? env.REDIS_REPLICA_PORT ?? null;
    // If a port is announced, the address is that of the host machine, and only the port tells its servers apart.
    return [host === null || port === null ? host : joinHostPort(host, port)];
  },
  localSettings: ({ args }) => ({ source: null, names: listSettingOptions(args) }),
  declaredSet: findDeclaredSet,
  instancePort,
  port: 6379,
  ignoresCertificateNames: true,
  start: { schemes: ['redis', 'rediss'], load: async () => (await import('./start.ts')).findRedisCluster },
  ...tlsFilesFor('REDIS', 'VALKEY'),
  listenConfig(config) {
    if (isContainerPrivate(config)) return null;
    return redisListenConfig(config, ['REDIS', 'VALKEY'], listRedisLogins(config));
  },
  socket(config) {
    // The process title names the socket only if there is no port.
    const inTitle = /^unixsocket:(\/.*)/.exec(config.args[0] ?? '')?.[1];
    const hasNoPort = readSetting(config, 'port') === '0' && !Number(readSetting(config, 'tls-port'));
    return { path: inTitle ?? readSetting(config, 'unixsocket'), isOnlyListener: inTitle !== undefined || hasNoPort };
  },
  logins: { candidates: (config) => withGuessedLogins(config, listRedisLogins(config)), verify: verifyLogin },
  // A replica's configuration reveals the login of its master.
  peerCredentials(config) {
    const { env } = config;
    const password = masterPassword(config);
    const master = readSetting(config, 'replicaof', 'slaveof') ?? env.REDIS_MASTER_HOST ?? env.VALKEY_PRIMARY_HOST;
    if (!password || !master) return [];
    const username = readSetting(config, 'primaryuser', 'masteruser');
    return [{ system: 'redis', addresses: [toHostPort(master)], credentials: { username, password } }];
  },
};

/** Matches `replicaof redis1 6379` or `--slaveof redis1 6379`, also within a script's quotes. */
const replicaOfSetting = /(?:^|[\s"']|\\n)(?:--)?(?:replicaof|slaveof)["']?\s+["']?([\w.:-]+)["']?\s+["']?(\d+)/gi;
const monitorSetting = /sentinel\s+monitor\s+\S+\s+([\w.:-]+)\s+(\d+)/gi;

const listAddresses = (text: string, setting: RegExp): readonly string[] =>
  [...text.matchAll(setting)].map(([, host = '', port]) => joinHostPort(host, Number(port)));

/** Bitnami's images set this variable. Other images ignore Bitnami's settings, which a shared env_file may pass on. */
const isBitnamiImage = (env: MemberConfig['env']): boolean => env.BITNAMI_APP_NAME !== undefined;

/** Returns the options that the image's own entrypoint adds from a variable: Bitnami's, Valkey's or Redis Stack's. */
function findEntrypointOptions(env: MemberConfig['env'], argv: readonly string[]): string {
  if (isBitnamiImage(env)) return env.REDIS_EXTRA_FLAGS ?? env.VALKEY_EXTRA_FLAGS ?? '';
  if (env.VALKEY_VERSION !== undefined) return env.VALKEY_EXTRA_FLAGS ?? '';
  return argv.includes('/entrypoint.sh') ? (env.REDIS_ARGS ?? '') : '';
}

/** Returns the host that Bitnami's image replicates from. It uses that variable only in replica mode (libredis.sh). */
export function findBitnamiMaster(env: MemberConfig['env']): string | null {
  const mode = env.REDIS_REPLICATION_MODE ?? env.VALKEY_REPLICATION_MODE;
  const host = env.REDIS_MASTER_HOST ?? env.VALKEY_PRIMARY_HOST;
  return host && isBitnamiImage(env) && (mode === 'slave' || mode === 'replica') ? host : null;
}

/**
 * Lists the servers that the configuration declares as one replication set: this server and the master that it is told
 * to replicate from, also by a script that writes its configuration. In the included stack, whose scripts are in
 * /etc/paws, REDIS_PEERS lists all nodes.
 */
function findDeclaredSet(
  { args, env, file }: MemberConfig,
  { name, argv }: { readonly name: string; readonly argv: readonly string[] },
): readonly string[] {
  // `file` may come from a default path, where it can belong to another service of the image. So it counts only if the
  // first argument is not an option: then that argument is a file, or a process title that may hide one.
  const mayUseFile = args.length > 0 && !args[0]?.startsWith('-');
  const inFile = mayUseFile ? (stringAtPath(file, 'replicaof') ?? stringAtPath(file, 'slaveof')) : null;
  const command = expandCommand(argv, env);
  const settings = [command, ...args, findEntrypointOptions(env, argv), `replicaof ${inFile ?? ''}`].join(' ');
  const masters = new Set(listAddresses(settings, replicaOfSetting));

  const inVariables = findBitnamiMaster(env);
  if (inVariables !== null) masters.add(inVariables);

  const peerList = command.includes('/etc/paws/') ? (env.REDIS_PEERS ?? '') : '';
  const peers = peerList.split(/[\s,]+/).filter(Boolean);
  return masters.size === 0 ? peers : [name, ...masters, ...peers];
}

/** Finds the master that a Sentinel is told to monitor. Empty for several, which are separate clusters. */
function findDeclaredMaster(
  { env, file }: MemberConfig,
  { argv }: { readonly argv: readonly string[] },
): readonly string[] {
  const lines = Object.entries(file ?? {}).map(([key, value]) => `${key} ${String(value)}`);
  // A Sentinel rewrites its file after each failover, so a command that writes the file comes first.
  const inCommand = listAddresses(expandCommand(argv, env), monitorSetting);
  const inFile = listAddresses(lines.join('\n'), monitorSetting);
  const host = env.REDIS_MASTER_HOST || env.VALKEY_PRIMARY_HOST;
  const inVariables: readonly string[] = host && isBitnamiImage(env) ? [host] : [];
  const masters = [inCommand, inFile, inVariables].find(({ length }) => length > 0) ?? [];
  return masters.length === 1 ? masters : [];
}

/** Lists the settings on the command line. The word after `--requirepass` is skipped, even if it looks like an option. */
const listSettingOptions = (args: readonly string[]): readonly string[] =>
  args
    .filter((arg, index) => /^--[a-z][a-z-]*$/.test(arg) && !/^--.*(?:pass|auth)$/.test(args[index - 1] ?? ''))
    .map((arg) => arg.slice(2).replace('slave', 'replica'));

/** Reads a setting that has several possible names. The command line takes precedence over the config file. */
function readSetting({ args, file }: MemberConfig, ...names: readonly string[]): string | null {
  const fromCommandLine = names.map((name) => optionValue(args, name));
  const fromFile = names.map((name) => stringAtPath(file, name));
  return [...fromCommandLine, ...fromFile].find(Boolean) ?? null;
}

/** Valkey 8 renamed `masterauth` and `masteruser`, and accepts both names (valkey src/config.c). */
const masterPassword = (config: MemberConfig): string | undefined =>
  readSetting(config, 'primaryauth', 'masterauth') ||
  config.env.REDIS_MASTER_PASSWORD ||
  config.env.VALKEY_PRIMARY_PASSWORD;

/**
 * Returns the options that an entrypoint may add: VALKEY_EXTRA_FLAGS, Bitnami's REDIS_EXTRA_FLAGS, Redis Stack's REDIS_ARGS.
 * Other images ignore them, so they are used only where the server can confirm them.
 */
export const optionsInVariables = (env: MemberConfig['env']): readonly string[] =>
  Object.entries(env)
    .filter(([name, value]) => /REDIS|VALKEY|KEYDB|SENTINEL|^EXTRA/.test(name) && /(^|\s)--\w/.test(value))
    .flatMap(([, value]) => value.trim().split(/\s+/));

const toLogins = (passwords: readonly (string | null | undefined)[]): readonly Credentials[] =>
  passwords.filter(Boolean).map((password) => ({ username: null, password: password ?? null }));

/** Lists the logins in the server's own settings, then those in `variables`, then an ACL user. */
function listLogins({ args, env, file }: MemberConfig, variables: readonly string[]): readonly Credentials[] {
  // These two keys are not Redis directives: `readRedisConf` adds them for the admin user that it finds.
  const aclUser = { username: stringAtPath(file, 'acl user'), password: stringAtPath(file, 'acl password') };
  const logins = toLogins([
    optionValue(args, 'requirepass'),
    optionValue(optionsInVariables(env), 'requirepass'),
    stringAtPath(file, 'requirepass'),
    ...variables.map((name) => env[name]),
  ]);
  return aclUser.password === null ? logins : [...logins, aclUser];
}

/** The replication password comes last, because it may belong to a user that is only allowed to replicate. */
const listRedisLogins = (config: MemberConfig): readonly Credentials[] => [
  ...listLogins(config, ['REDIS_PASSWORD', 'VALKEY_PASSWORD', 'REDISCLI_AUTH']),
  ...toLogins([masterPassword(config)]),
];

/** REDIS_PASSWORD is usually the master's password, so it counts only if the Sentinel's config file is unavailable. */
const listSentinelLogins = (config: MemberConfig): readonly Credentials[] =>
  listLogins(config, [
    'REDIS_SENTINEL_PASSWORD',
    'VALKEY_SENTINEL_PASSWORD',
    'SENTINEL_PASSWORD',
    ...(config.file === null ? ['REDIS_PASSWORD'] : []),
  ]);

/** The name of a variable that may hold a password. ALLOW_EMPTY_PASSWORD is only a flag. */
const passwordVariable = /(?<!EMPTY_)(PASS(WORD|WD)?|PWD?|AUTH|SECRET)$/;

/**
 * Appends guessed passwords, because a start script may take the password from a variable of any name. Variables that
 * name the server come first.
 */
function withGuessedLogins({ env }: MemberConfig, logins: readonly Credentials[]): readonly Credentials[] {
  const names = Object.keys(env).filter((name) => passwordVariable.test(name));
  const namingServer = names.filter((name) => /REDIS|VALKEY|KEYDB|SENTINEL|CACHE/.test(name));
  const namingPassword = names.filter((name) => /PASS/.test(name));
  const guessedLogins = toLogins([...namingServer, ...namingPassword].map((name) => env[name]));
  const configuredLogins = logins.length > 0 ? logins : [noCredentials];
  return [...configuredLogins, ...guessedLogins];
}

async function verifyLogin(access: MemberAccess): Promise<void> {
  const { createRedisCommandProbe } = await import('./probes/client.ts');
  const probe = createRedisCommandProbe(access, 1_000, (send) => send([['info', 'server']]));
  await probe.query().finally(() => probe.close());
}

/** Converts the Redis notation `redis1 6379` to `redis1:6379`. */
const toHostPort = (text: string): string => text.trim().split(/\s+/).slice(0, 2).join(':');

/** Where the usual images keep a Sentinel's file. */
export const sentinelConfigPaths: readonly string[] = [
  '/data/sentinel.conf',
  '/usr/local/etc/redis/sentinel.conf',
  '/etc/redis/sentinel.conf',
  '/etc/sentinel.conf',
  '/opt/bitnami/redis-sentinel/etc/sentinel.conf',
];

export const sentinelDiscovery: DiscoveryRules = {
  matchesCommand: ({ program, args }) =>
    /^(redis|valkey)-sentinel$/.test(program) || (serverProgram.test(program) && isSentinel(args)),
  imageKeywords: ['sentinel'],
  matchesClues({ argv, env, ports, imageKeywords }) {
    const hasRedisImage = redisDiscovery.imageKeywords.some((keyword) => imageKeywords.includes(keyword));
    const hasRedisPort = ports.some(({ port }) => port === redisDiscovery.port);
    if (!hasRedisImage && !hasRedisPort) return false;

    return argv.some((token) => token.toLowerCase().includes('sentinel')) || env.REDIS_SENTINEL_QUORUM !== undefined;
  },
  ports: [26379],

  replacesProcessTitle: true,
  // REDIS_PASSWORD is left out of this list, because it may be the master's password rather than the Sentinel's.
  readConfigFile: (config, read) =>
    readRedisConf(config, read, {
      passwordVariables: [
        'REDIS_SENTINEL_PASSWORD',
        'VALKEY_SENTINEL_PASSWORD',
        'SENTINEL_PASSWORD',
        'ALLOW_EMPTY_PASSWORD',
      ],
      defaultPaths: sentinelConfigPaths,
    }),
  names: ({ env }) => [env.REDIS_SENTINEL_ANNOUNCE_IP ?? null],
  declaredSet: findDeclaredMaster,
  instancePort,
  port: 26379,
  ignoresCertificateNames: true,
  ...tlsFilesFor('REDIS_SENTINEL', 'VALKEY_SENTINEL'),
  listenConfig: (config) =>
    redisListenConfig(config, ['REDIS_SENTINEL', 'VALKEY_SENTINEL', 'SENTINEL'], listSentinelLogins(config)),
  logins: { candidates: (config) => withGuessedLogins(config, listSentinelLogins(config)), verify: verifyLogin },
  // A Sentinel's configuration reveals the login of the servers that it monitors.
  peerCredentials({ file }) {
    // The keys look like `sentinel auth-pass mymaster` and `sentinel known-replica mymaster 10.0.0.2`.
    const lines = Object.entries(file ?? {}).map(([key, value]) => {
      const [, directive = '', masterName, ...keyArgs] = key.split(' ');
      return { directive, masterName, keyArgs, value: String(value) };
    });
    const passwordLines = lines.filter(({ directive }) => directive === 'auth-pass');
    const addressLines = lines.filter(({ directive }) =>
      ['monitor', 'known-replica', 'known-slave'].includes(directive),
    );

    return passwordLines.map(({ masterName, value: password }) => {
      const username = stringAtPath(file, `sentinel auth-user ${masterName}`);
      const addresses = addressLines
        .filter((line) => line.masterName === masterName)
        .map(({ keyArgs, value }) => toHostPort([...keyArgs, value].join(' ')));
      return { system: 'redis', addresses, credentials: { username, password } };
    });
  },
};

/** Reads a TLS variable of images such as Bitnami's: `REDIS_TLS_ENABLED`, `REDIS_SENTINEL_TLS_CERT_FILE`. */
const tlsVariable = (env: MemberConfig['env'], prefixes: readonly string[], name: string): string | null =>
  prefixes.map((prefix) => env[`${prefix}_TLS_${name}`]).find(Boolean) ?? null;

/**
 * `certificates` finds a client certificate that paws-top can present: the server's own client certificate, or else its
 * server certificate. `serverFiles` finds what the server presents. In their results, `own` is for the member's main
 * port, and `postgres` for a PostgreSQL beside it, which Redis never has.
 */
function tlsFilesFor(...prefixes: readonly string[]): Pick<DiscoveryRules, 'certificates' | 'serverFiles'> {
  const tlsSetting = (config: MemberConfig, name: string) =>
    readSetting(config, `tls-${name}`) ?? tlsVariable(config.env, prefixes, name.toUpperCase().replaceAll('-', '_'));
  return {
    certificates(config) {
      const isClientCertRequired = !['no', 'optional'].includes(tlsSetting(config, 'auth-clients') ?? 'yes');
      const settingPrefix = tlsSetting(config, 'client-cert-file') === null ? '' : 'client-';
      const certificateFiles = {
        cert: tlsSetting(config, `${settingPrefix}cert-file`),
        key: tlsSetting(config, `${settingPrefix}key-file`),
      };
      return { own: isClientCertRequired ? certificateFiles : null, postgres: null };
    },
    async serverFiles(config) {
      const cert = tlsSetting(config, 'cert-file');
      if (cert === null) return { own: null };

      // Bitnami's variable is REDIS_TLS_CA_FILE.
      const clientCa = tlsSetting(config, 'ca-cert-file') ?? tlsSetting(config, 'ca-file');
      return { own: { cert, clientCa } };
    },
  };
}

/**
 * Determines the port, TLS mode and credentials. Port 0 disables plaintext connections (redis.conf, "port"). In the
 * result, `port` is null if no setting certainly applies, and `likelyPort` comes from weaker evidence.
 */
function redisListenConfig(
  { args, env, file }: MemberConfig,
  prefixes: readonly string[],
  [credentials = noCredentials]: readonly Credentials[],
): ListenConfig {
  const plainPort = parsePlainPort(optionValue(args, 'port') ?? stringAtPath(file, 'port'));
  const tlsPort = parsePlainPort(optionValue(args, 'tls-port') ?? stringAtPath(file, 'tls-port'));
  if (tlsPort && plainPort === 0) return { port: tlsPort, tls: true, credentials };

  const isTlsEnabledInEnv = /^(yes|true|1)$/i.test(tlsVariable(env, prefixes, 'ENABLED') ?? '');
  const tlsPortFromEnv = isTlsEnabledInEnv ? parsePlainPort(tlsVariable(env, prefixes, 'PORT_NUMBER')) : null;
  const tls = isTlsEnabledInEnv && !plainPort;

  // A process title looks like `redis-server *:6379`.
  const portInTitle = parsePlainPort(/^[^-\s]\S*:(\d+)$/.exec(args[0] ?? '')?.[1]);
  const likelyPort = portInTitle ?? findPortInVariables(env, prefixes);
  // A process title hides the arguments, so the server may not be using the file from which `plainPort` was read.
  const configuredPort = portInTitle === null ? plainPort : null;

  return {
    port: configuredPort || tlsPortFromEnv,
    likelyPort,
    tls,
    ...(tlsPort && !tls ? { tlsPort } : {}),
    credentials,
  };
}

function findPortInVariables(env: MemberConfig['env'], prefixes: readonly string[]): number | null {
  const portFromExtraFlags = parsePlainPort(optionValue(optionsInVariables(env), 'port'));
  const portFromEnv = prefixes
    .flatMap((prefix) => [env[`${prefix}_PORT_NUMBER`], env[`${prefix}_PORT`]])
    .map(parsePlainPort)
    .find((port) => port !== null);
  return portFromExtraFlags ?? portFromEnv ?? null;
}

type LaunchSettings = Parameters<DiscoveryRules['readConfigFile']>[0];
type ImageConventions = { readonly passwordVariables: readonly string[]; readonly defaultPaths: readonly string[] };

/** Lists the config file named on the command line or, if the password is still unknown, the images' default paths. */
function listConfigPaths(
  { args, env }: LaunchSettings,
  { passwordVariables, defaultPaths }: ImageConventions,
): readonly string[] {
  // The file is the first argument, whatever its name. A process title or a script's own arguments may precede it.
  const startsWithPath = /^\.?\//.test(args[0] ?? '');
  const path = startsWithPath ? args[0] : args.find((token) => /^[^-].*\.conf$/.test(token));
  if (path !== undefined) return [path];

  const isPasswordKnown =
    optionValue(args, 'requirepass') !== null || passwordVariables.some((name) => Boolean(env[name]));
  return isPasswordKnown ? [] : defaultPaths;
}

/** Reads the config file's directives, and adds the ACL's admin user if there is one. */
async function readRedisConf(
  config: LaunchSettings,
  read: Parameters<DiscoveryRules['readConfigFile']>[1],
  conventions: ImageConventions,
): Promise<MemberConfig['file']> {
  const { args, env } = config;
  let text = await readFirstExisting(listConfigPaths(config, conventions), read);
  if (text !== null && /^[ \t]*include\s/im.test(text)) {
    const { expandRedisIncludes } = await import('../find/includes.ts');
    text = await expandRedisIncludes(text, read);
  }
  const directives = text === null ? null : parseRedisConf(text);

  const aclPath = optionValue(args, 'aclfile') ?? directives?.aclfile;
  const aclText = await readFirstExisting(keepIfAbsolutePath(aclPath), read);
  const commandLineText = toDirectives([...args, ...optionsInVariables(env)]);
  const user = findAdminUser(aclText ?? `${text ?? ''}\n${commandLineText}`);
  return user === null ? directives : { ...directives, ...user };
}

/** On the command line, each `--name` begins a line of the configuration (redis.io, "Redis configuration"). */
const toDirectives = (args: readonly string[]): string => args.map((arg) => arg.replace(/^--/, '\n')).join(' ');

/** Captures a key and its value. The key is one word, `sentinel DIRECTIVE MASTER`, or `sentinel known-… MASTER HOST`. */
const directiveLine = /^\s*(sentinel\s+(?:known-\S+\s+\S+\s+\S+|\S+\s+\S+)|[a-z][\w-]*)\s+(.*?)\s*$/i;

/** Parses redis.conf or sentinel.conf; the last duplicate wins. A Sentinel key looks like `sentinel monitor mymaster`. */
export function parseRedisConf(text: string): Record<string, string> {
  const directives: Record<string, string> = {};
  for (const line of text.split(/\r?\n/)) {
    const [, key, value] = directiveLine.exec(line) ?? [];
    if (key === undefined || value === undefined) continue;

    const name = key.replace(/^\S+/, (firstWord) => firstWord.toLowerCase()).replace(/\s+/g, ' ');
    directives[name] = unquote(value);
  }
  return directives;
}

/** Removes the quotes around a value. A backslash escapes the next character only between double quotes. */
function unquote(value: string): string {
  const [, doubleQuoted, singleQuoted] = /^"((?:\\.|[^"\\])*)"$|^'([^']*)'$/.exec(value) ?? [];
  if (doubleQuoted !== undefined) return doubleQuoted.replace(/\\(.)/g, '$1');
  return singleQuoted ?? value;
}

type AclUser = Record<'acl user' | 'acl password', string>;

/** Finds an ACL user (redis.io, "ACL") that may run all commands and has a plaintext password rather than only a hash. */
function findAdminUser(text: string): AclUser | null {
  const users: AclUser[] = [];
  // A line looks like `user admin on >secret ~* +@all`.
  for (const [, name = '', rules = ''] of text.matchAll(/^\s*user\s+(\S+)\s+(.*)$/gm)) {
    const tokens = rules.split(/\s+/);
    const password = tokens.find((token) => token.startsWith('>'))?.slice(1);
    const isAdmin = tokens.includes('on') && tokens.some((token) => token === '+@all' || token === 'allcommands');
    if (isAdmin && password !== undefined) users.push({ 'acl user': name, 'acl password': password });
  }
  return users.find((user) => user['acl user'] === 'default') ?? users[0] ?? null;
}
