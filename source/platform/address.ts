/**
 * Parses the addresses of platforms, and finds those at which a container engine may be listening. The file ends with
 * small helpers for files, sockets and network interfaces that the platforms share.
 */

import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, readlinkSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { logIgnoredError } from '../base/debug.ts';
import { StackError } from '../base/errors.ts';
import { startAddressPrefix } from '../config/startup.ts';

const membersFilePrefix = 'members:';
/** Encodes the path of a members file so that it can be used in place of an engine address. */
export const toMembersFileAddress = (path: string): string => `${membersFilePrefix}${path}`;
export const parseMembersFileAddress = (address: string | null): string | null =>
  address?.startsWith(membersFilePrefix) ? address.slice(membersFilePrefix.length) : null;

/** Begins the address of a Kubernetes namespace: the API server's URL, and a query that selects the context. */
export const kubernetesAddressPrefix = 'kubernetes:';
export const isKubernetesAddress = (address: string | null | undefined): address is `kubernetes:${string}` =>
  address?.startsWith(kubernetesAddressPrefix) === true;

/** What is known about a platform from its address alone, for decisions that cannot wait for a connection. */
export type PlatformTraits = {
  /** Whether the platform provides `Platform.deployer`. */
  readonly hasDeployer: boolean;
  /** Whether the platform can list other stacks to switch to. */
  readonly canListStacks: boolean;
  /** What to do if it does not answer; null if that depends on the error. */
  readonly connectionAdvice: string | null;
};

export function platformTraitsAt(address: string | null | undefined): PlatformTraits {
  if (!isKubernetesAddress(address)) {
    const isEngine = ![membersFilePrefix, startAddressPrefix].some((prefix) => address?.startsWith(prefix));
    return { hasDeployer: false, canListStacks: isEngine, connectionAdvice: null };
  }

  const connectionAdvice = 'Check the context and your login with kubectl get pods.';
  return { hasDeployer: true, canListStacks: true, connectionAdvice };
}

/** Joins several engine addresses into one string, for places that store a single address, such as the journal. */
export function joinEngineAddresses(hosts: readonly string[]): string {
  if (hosts.length === 1) return hosts.join('');
  const addresses = hosts.map((host) => addMissingScheme(host.trim()));
  return [...new Set(addresses)].join(',');
}

function addMissingScheme(host: string): string {
  if (host.includes('://')) return host;
  return host.startsWith('/') ? `unix://${host}` : `tcp://${host}`;
}

const commaBeforeScheme = /,(?=\w+:\/\/)/;
export const splitEngineAddresses = (address: string): readonly string[] => address.split(commaBeforeScheme);

/** Returns the host name in an address; null for a local socket. */
export function parseEngineHostname(address: string): string | null {
  if (/^(unix|npipe):/.test(address)) return null;
  const ipv6Brackets = /^\[|\]$/g;
  return URL.parse(address)?.hostname.replace(ipv6Brackets, '') || null;
}

/** Parses `ssh://[user@]host[:port][/socket]` into ssh arguments. @throws StackError `usage` */
export function parseSshAddress(address: string): { login: readonly string[]; host: string; socket: string | null } {
  const form = /^ssh:\/\/(?:(\w[\w.@+-]*)@)?(?:(\w[\w.-]*)|\[([\da-fA-F:.]+)\])(?::(\d{1,5}))?(\/[^:\n]*)?$/;
  // A user name may contain `@`, which a URL writes as `%40`.
  const [whole, user, name, ipv6 = '', port, path = '/'] = form.exec(address.replaceAll('%40', '@')) ?? [];
  // The error omits the address because it may contain a password.
  if (whole === undefined || Number(port) > 65_535) {
    const expected = 'ssh://[user@]host[:port][/socket], without a password';
    throw new StackError('usage.invalid-engine-address', `invalid ssh address: expected ${expected}`);
  }

  const login: string[] = [];
  if (user !== undefined) login.push('-l', user);
  if (port !== undefined) login.push('-p', port);
  return { login, host: name ?? ipv6, socket: path === '/' ? null : path };
}

/** An address at which an engine may be listening, and where that address came from. */
export type EngineAddressCandidate = {
  /** A URL with the scheme `unix`, `npipe`, `ssh`, `tcp` or `https`, such as `unix:///var/run/docker.sock`. */
  readonly address: string;
  /** Where the address came from: `--host`, `DOCKER_HOST`, `context NAME` or `default`. */
  readonly source: string;
  /** Folder with ca.pem, cert.pem and key.pem; null without TLS. */
  readonly certificates: string | null;
};

/** The inputs of the engine search, injectable for tests. `read` returns null for a missing file. */
export type EngineSearchContext = {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly home: string;
  readonly uid: number | null;
  readonly read: (path: string) => string | null;
};

/**
 * Returns only the configured engine address, or else the default sockets: a silent fallback could show the wrong
 * engine. The precedence is that of docker/cli cli/command/cli.go: --host, DOCKER_HOST, DOCKER_CONTEXT, config.
 */
export function engineAddressCandidates(host: string | null, search: EngineSearchContext): EngineAddressCandidate[] {
  const { env, home, uid } = search;
  const configuredHost = host ?? (env.DOCKER_HOST || null);
  if (configuredHost !== null) {
    const isTlsRequested = (env.DOCKER_TLS_VERIFY ?? '') !== '';
    const folder = env.DOCKER_CERT_PATH || join(env.DOCKER_CONFIG || join(home, '.docker'));
    const address = normalizeEngineAddress(configuredHost, isTlsRequested);
    const certificates = address.startsWith('https://') ? folder : null;
    return [{ address, source: host === null ? 'DOCKER_HOST' : '--host', certificates }];
  }

  const context = contextCandidate(search);
  return context === null ? defaultSockets(env, home, uid) : [context];
}

/** The endpoint of the current context (docker/cli cli/context/store: folders are named by the SHA-256 of the name). */
function contextCandidate({ env, home, read }: EngineSearchContext): EngineAddressCandidate | null {
  const folder = env.DOCKER_CONFIG || join(home, '.docker');
  const name = env.DOCKER_CONTEXT || jsonStringAt(read(join(folder, 'config.json')), ['currentContext']);
  if (name === null || name === '' || name === 'default') return null;

  const digest = createHash('sha256').update(name).digest('hex');
  const meta = read(join(folder, 'contexts', 'meta', digest, 'meta.json'));
  const host = jsonStringAt(meta, ['Endpoints', 'docker', 'Host']);
  if (host === null) {
    throw new StackError('no-engine.unknown-context', `unknown Docker context "${name}"; see "docker context ls"`);
  }

  const certificates = join(folder, 'contexts', 'tls', digest, 'docker');
  const usesTls = read(join(certificates, 'cert.pem')) !== null;
  const address = normalizeEngineAddress(host, usesTls);
  return { address, source: `context ${name}`, certificates: usesTls ? certificates : null };
}

function defaultSockets(env: EngineSearchContext['env'], home: string, uid: number | null): EngineAddressCandidate[] {
  const runtime = env.XDG_RUNTIME_DIR || (uid === null ? null : `/run/user/${uid}`);
  const sockets = [
    '/var/run/docker.sock',
    join(home, '.docker', 'run', 'docker.sock'),
    ...(runtime === null ? [] : [join(runtime, 'docker.sock'), join(runtime, 'podman', 'podman.sock')]),
    '/run/podman/podman.sock',
    // A Podman machine on macOS, where TMPDIR is private to each user.
    ...(env.TMPDIR?.includes('/var/folders/') ? [join(env.TMPDIR, 'podman', 'podman-machine-default-api.sock')] : []),
  ];
  return [...new Set(sockets)].map((path) => ({ address: `unix://${path}`, source: 'default', certificates: null }));
}

const dockerPorts = { plain: '2375', tls: '2376' };

/** @throws StackError `usage` if the address is invalid */
function normalizeEngineAddress(text: string, isTlsRequested: boolean): string {
  const value = text.trim();
  if (/^(unix|npipe):\/\/./.test(value)) return value;
  if (value.startsWith('/')) return `unix://${value}`;
  if (value.startsWith('ssh://')) {
    // The address is parsed only to reject an invalid one.
    parseSshAddress(value);
    return value;
  }

  const url = URL.parse(value.includes('://') ? value : `tcp://${value}`);
  if (url === null || url.hostname === '' || !['tcp:', 'http:', 'https:'].includes(url.protocol)) {
    const expected = 'unix:///path, ssh://user@host, tcp://host:port, http://host:port or https://host:port';
    throw new StackError('usage.invalid-engine-address', `invalid engine address "${value}": expected ${expected}`);
  }

  // `URL` drops a default port, such as 443 in `https://host:443`. Parsing the address again as `ftp://` keeps it.
  const port = url.port || URL.parse(value.replace(/^https?:\/\//i, 'ftp://'))?.port;
  const usesTls = isTlsRequested || url.protocol === 'https:' || url.port === dockerPorts.tls;
  if (usesTls) return `https://${url.hostname}:${port || dockerPorts.tls}`;
  return `tcp://${url.hostname}:${port || dockerPorts.plain}`;
}

/** Returns the string under these nested keys of a JSON text; null if there is none, or if the text is invalid. */
function jsonStringAt(json: string | null, path: readonly string[]): string | null {
  try {
    const value: unknown = path.reduce((parent, key) => parent?.[key], JSON.parse(json ?? 'null'));
    return typeof value === 'string' ? value : null;
  } catch (error) {
    logIgnoredError("parse Docker's configuration", error);
    return null;
  }
}

export function createEngineSearchContext(env: EngineSearchContext['env']): EngineSearchContext {
  return { env, home: env.HOME || homedir(), uid: process.getuid?.() ?? null, read: readTextOrNull };
}

/** Returns the target of a link; empty if it is missing or unreadable, as the links of other users' processes are. */
export function readLinkOrEmpty(path: string): string {
  try {
    return readlinkSync(path);
  } catch {
    return '';
  }
}

/** Reads a text file; null if it is missing or unreadable. */
export function readTextOrNull(path: string): string | null {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    logIgnoredError('read an optional file', error);
    return null;
  }
}

/** Whether an interface belongs to a container network. Its addresses do not identify the machine. */
export const isContainerInterface = (name: string): boolean => /^(docker|br-|veth|podman|cni)/.test(name);

/** Connects, retrying on EAGAIN. connect(2) returns that when the backlog is full, as happens with forwarded sockets. */
export async function connectUnixSocket(path: string): Promise<Socket> {
  for (let pauseMs = 5; ; pauseMs *= 1.5) {
    const socket = connect(path);
    try {
      await once(socket, 'connect');
      return socket;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN' || pauseMs > 1_000) throw error;
    }
    await sleep(pauseMs);
  }
}

export const isWildcardAddress = (address: string): boolean => ['', '0.0.0.0', '::'].includes(address);
