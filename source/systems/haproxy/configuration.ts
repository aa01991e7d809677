/** Reads HAProxy's configuration files, and extracts how to reach the stats page and what each backend is for. */
import { posix } from 'node:path';
import type { ProxyRoute } from '../clients/connection-strings.ts';
import type { CertificateFile } from '../contract/diagnosis/prerequisites.ts';
import { readFirstExisting } from '../find/config.ts';
import type { ReadContainerFile, ServerTlsFiles } from '../find/discovery-types.ts';
import { maxTimeToMarkUpMs, parseDurationMs, roleSelectedByHealthCheck } from './health-checks.ts';
import { type HaproxyListener, isCheckOnly, listAlternatives, listenersLeadingTo } from './listeners.ts';
import {
  directiveArguments,
  type HaproxyConfigLine,
  type HaproxyEnvironment,
  type HaproxySection,
  lastOptionValue,
  parseProxySections,
} from './sections.ts';

/** The parts of haproxy.cfg that the stats page does not show (configuration manual, 4.2 "stats", "option httpchk"). */
export type HaproxyConfiguration = {
  readonly stats: StatsListenConfig | null;
  readonly routes: Readonly<Record<string, BackendConfiguration>>;
  /** The certificates of `bind` and `server` lines; absent if there are none. */
  readonly certificateFiles?: readonly CertificateFile[];
};

export type StatsListenConfig = {
  readonly port: number;
  readonly tls: boolean;
  readonly isLoopback?: true;
  /** The `crt` and `ca-file` of the `bind` line; present only if it names a CA. */
  readonly files?: ServerTlsFiles;
  /** The path of the stats page, such as `/haproxy?stats`. */
  readonly uri: string;
  readonly username: string | null;
  readonly password: string | null;
};

export type BackendConfiguration = ProxyRoute & {
  /** Maximum time until a server that passes its checks gets traffic. */
  readonly markUpMs: number;
  /** A plain connection to the port may be refused by design, so it says nothing about clients. */
  readonly isRestricted?: true;
  /** No connection is routed to the backend. It only runs health checks. */
  readonly isCheckOnly?: true;
  /** The backends that take its connections while it has no server. */
  readonly alternatives?: readonly string[];
  /** HAProxy resolves the servers' names again while it runs. */
  readonly hasResolvers?: true;
  /** The servers that the configuration itself puts into maintenance. */
  readonly disabled?: readonly string[];
};

/** Parses `text`, which is all of HAProxy's configuration files, concatenated in load order. */
export function parseHaproxyConfig(text: string, env: HaproxyEnvironment): HaproxyConfiguration {
  const sections = parseProxySections(text, env);
  const routes = new Map<string, BackendConfiguration>();
  for (const section of sections) {
    const route = parseBackend(section, sections);
    if (route !== null) routes.set(section.name, route);
  }
  const certificateFiles = sections.flatMap(({ lines }) => lines).flatMap(parseCertificateFiles);

  return {
    stats: findStatsPage(sections),
    routes: Object.fromEntries(routes),
    ...(certificateFiles.length > 0 && { certificateFiles }),
  };
}

/** Relative paths depend on `crt-base` and `ca-base`, and are left out. */
function parseCertificateFiles(line: HaproxyConfigLine): readonly CertificateFile[] {
  if (!/^(bind|server|server-template|default-server)$/.test(line[0] ?? '')) return [];

  const files: CertificateFile[] = [];
  for (const [index, path] of line.entries()) {
    const setting = line[index - 1];
    if (!path.startsWith('/') || path.endsWith('/')) continue;
    if (setting === 'crt') files.push({ setting, path, kind: 'own' });
    if (setting === 'ca-file') files.push({ setting, path, kind: 'authorities' });
  }
  return files;
}

/** Finds the stats page, preferring a proxy with its own `stats` lines. Inherited `stats` lines apply only in HTTP mode. */
function findStatsPage(sections: readonly HaproxySection[]): StatsListenConfig | null {
  const hasStats = (lines: readonly HaproxyConfigLine[]) => directiveArguments(lines, 'stats').length > 0;
  const isHttp = ({ lines }: HaproxySection) => directiveArguments(lines, 'mode').at(-1)?.[0] === 'http';
  const candidates = [
    ...sections.filter(({ ownLines }) => hasStats(ownLines)),
    ...sections.filter((section) => hasStats(section.lines) && isHttp(section)),
  ];
  for (const section of candidates) {
    const [listener] = listenersLeadingTo(section, sections);
    if (listener !== undefined) return parseStatsPage(section, listener);
  }
  return null;
}

function parseStatsPage(
  { lines, ownLines }: HaproxySection,
  { port, options, isLoopback }: HaproxyListener,
): StatsListenConfig {
  // A proxy's own `stats` lines replace those of its defaults as a whole (src/cfgparse-listen.c).
  const source = directiveArguments(ownLines, 'stats').length > 0 ? ownLines : lines;
  const login = directiveArguments(source, 'stats', 'auth')[0]?.[0] ?? '';
  const [, username = null, password = null] = /^([^:]*):(.*)$/.exec(login) ?? [];
  const clientCa = lastOptionValue(options, 'ca-file');

  return {
    port,
    tls: options.includes('ssl'),
    ...(isLoopback && { isLoopback }),
    ...(clientCa === undefined ? {} : { files: { cert: lastOptionValue(options, 'crt') ?? null, clientCa } }),
    uri: directiveArguments(source, 'stats', 'uri').at(-1)?.[0] ?? '/haproxy?stats',
    username,
    password,
  };
}

export type ConfiguredServer = { readonly name: string; readonly address: string; readonly options: HaproxyConfigLine };

function parseBackend(section: HaproxySection, all: readonly HaproxySection[]): BackendConfiguration | null {
  const servers = parseServers(section);
  if (servers.length === 0) return null;

  const disabled = servers.filter(({ options }) => options.lastIndexOf('disabled') > options.lastIndexOf('enabled'));
  const [listener] = listenersLeadingTo(section, all);
  const alternatives = listAlternatives(section, all);
  return {
    role: roleSelectedByHealthCheck(section.lines),
    servers: Object.fromEntries(servers.map(({ name, address }) => [name, address])),
    markUpMs: Math.max(...servers.map(({ options }) => maxTimeToMarkUpMs(options))),
    ...parseIdleTimeout(section),
    port: listener?.port ?? null,
    ...(listener?.isRestricted ? { isRestricted: true } : {}),
    ...(isCheckOnly(section, all) && { isCheckOnly: true }),
    ...(alternatives.length > 0 && { alternatives }),
    ...(servers.some(({ options }) => options.includes('resolvers')) && { hasResolvers: true }),
    ...(disabled.length === 0 ? {} : { disabled: disabled.map(({ name }) => name) }),
  };
}

/** `timeout tunnel` overrides the client and server timeouts. A separate frontend's `timeout client` is ignored. */
function parseIdleTimeout({ kind, lines }: HaproxySection): Pick<ProxyRoute, 'idleTimeoutMs'> {
  const read = (name: string): number | null =>
    parseDurationMs(directiveArguments(lines, 'timeout', name).at(-1)?.[0] ?? '0');
  const sides = kind === 'listen' ? ['client', 'server'] : ['server'];
  const hasTunnelTimeout = read('tunnel') !== 0; // 0 stands for a timeout that is not set
  const timeouts = (hasTunnelTimeout ? ['tunnel'] : sides).map(read);
  // A value that cannot be read, such as an unknown variable, may be the shortest.
  if (!timeouts.every((ms) => ms !== null)) return {};

  const idleTimeoutMs = Math.min(...timeouts.filter((ms) => ms > 0));
  // If no timeout is set, `Math.min` has no arguments and returns Infinity.
  return Number.isFinite(idleTimeoutMs) ? { idleTimeoutMs } : {};
}

/** Lists a section's servers, each with the options of the preceding `default-server` lines followed by its own. */
export function parseServers({ lines }: HaproxySection): readonly ConfiguredServer[] {
  return lines.flatMap(([keyword, name = '', ...rest], index) => {
    if (keyword !== 'server' && keyword !== 'server-template') return [];

    // The forms are `server NAME ADDRESS …` and `server-template PREFIX RANGE ADDRESS …`.
    const [address = '', ...serverOptions] = keyword === 'server' ? rest : rest.slice(1);
    const defaultOptions = directiveArguments(lines.slice(0, index), 'default-server').flat();
    const options = [...defaultOptions, ...serverOptions];
    const names = keyword === 'server' ? [name] : templateNames(name, rest[0] ?? '');
    return names.map((serverName) => ({ name: serverName, address, options }));
  });
}

const maxTemplateServers = 10_000;

/** `server-template pg 3` and `server-template pg 1-3` both make pg1, pg2 and pg3. */
function templateNames(prefix: string, range: string): readonly string[] {
  const [, first = '1', last = '0'] = /^(?:(\d+)-)?(\d+)$/.exec(range) ?? [];
  const length = Math.min(Number(last) - Number(first) + 1, maxTemplateServers);
  return Array.from({ length }, (_, index) => `${prefix}${Number(first) + index}`);
}

const defaultPaths = [
  '/usr/local/etc/haproxy/haproxy.cfg',
  '/etc/haproxy/haproxy.cfg',
  '/bitnami/haproxy/conf/haproxy.cfg',
];

/** Reads all configuration files that the command line names, in order; null if none can be read. */
export async function readHaproxyConfigText(args: readonly string[], read: ReadContainerFile): Promise<string | null> {
  const paths = listConfigPaths(args);
  if (paths.length === 0) return readFirstExisting(defaultPaths, read);

  const textsByPath = await Promise.all(paths.map((path) => readPath(path, read)));
  const texts = textsByPath.flat().filter((text) => text !== null);
  return texts.length === 0 ? null : texts.join('\n');
}

/** Returns each `-f` path and all paths after `--`, resolved against `-C` (management guide, "Starting HAProxy"). */
function listConfigPaths(args: readonly string[]): readonly string[] {
  const end = args.includes('--') ? args.indexOf('--') : args.length;
  const valuesOf = (flag: string) => args.slice(0, end).filter((_, index) => args[index - 1] === flag);
  const folder = valuesOf('-C').at(-1) ?? '';
  return [...valuesOf('-f'), ...args.slice(end + 1)]
    .map((path) => (posix.isAbsolute(path) ? path : posix.join(folder, path)))
    .filter(posix.isAbsolute);
}

/** Reads a file or a directory. From a directory, HAProxy loads the non-hidden `.cfg` files in lexical order. */
async function readPath(path: string, read: ReadContainerFile): Promise<readonly (string | null)[]> {
  // Reading a directory through the engine returns its first file, so list the path to see if it is a directory.
  const listed = path.endsWith('.cfg') ? [] : ((await read.list?.(path)) ?? []);
  const names = listed.filter((name) => /^[^.].*\.cfg$/.test(name)).toSorted();
  return Promise.all(names.length === 0 ? [read(path)] : names.map((name) => read(posix.join(path, name))));
}
