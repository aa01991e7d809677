/** Works out one port's sslmode and trusted CAs from flags, the project file, libpq's variables and the member. */
import { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { type DebugLog, debug, logIgnoredError } from '../../base/debug.ts';
import { StackError } from '../../base/errors.ts';
import {
  parseSslMode,
  requiresTls,
  type SslMode,
  sslEnvVariableNames,
  verifiesCertificate,
} from '../../base/ssl-modes.ts';
import { readLibpqVariables, readSslMode, securityVariables } from '../../config/libpq-options.ts';
import type { SslSettings } from '../../config/project-file.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { Endpoint, SslPolicy } from '../../platform/platform.ts';

type Env = Readonly<Record<string, string | undefined>>;

export type PortTlsConfig = {
  /** Whether the member's configuration enables TLS on this port. */
  readonly hasTls: boolean;
  /** Set if no password is ever sent to this port. */
  readonly hasNoPassword?: boolean | undefined;
  /** The CAs (PEM) in the member's own configuration that verify the server; empty if they could not be read. */
  readonly ca?: readonly string[] | undefined;
  /** The entries of the project file that apply to this port, the most specific first. */
  readonly settings: readonly (SslSettings | undefined)[];
  /** The project file's top level. */
  readonly defaults?: SslSettings | undefined;
  /** Whether libpq's variables, such as PGSSLMODE, and its files in ~/.postgresql apply. */
  readonly usesLibpqDefaults?: boolean;
  /** The names that `verify-full` accepts. */
  readonly hostNames: readonly string[];
};

/**
 * Decides how a port is secured: flags override the project file, which overrides libpq's variables, which override the
 * member's own CA. Returns undefined if none of these is set. @throws StackError `usage`
 */
export async function resolveSslPolicy(
  listener: PortTlsConfig,
  env: Env = process.env,
): Promise<SslPolicy | undefined> {
  const { settings, usesLibpqDefaults = false, hostNames } = listener;
  const variables = usesLibpqDefaults ? readLibpqVariables(securityVariables, env) : {};
  const folder = usesLibpqDefaults ? join(env.HOME || homedir(), '.postgresql') : null;
  const libpq = settingsFrom(readSslMode(variables), variables.sslrootcert, 'PGSSLMODE');
  const policy = await resolveModeAndCa(listener, { libpq, folder }, env);
  if (folder === null) return policy;

  const { resolveLocalRestrictions } = await import('./libpq-restrictions.ts');
  const options = { ...variables, ...settings.find((layer) => layer?.libpq !== undefined)?.libpq };
  const serverName = settings.find((layer) => layer?.serverName !== undefined)?.serverName;
  const restrictions = { ...(await resolveLocalRestrictions(options, folder)), ...(serverName && { serverName }) };
  if (restrictions.isDirect && !requiresTls(policy?.mode))
    throw new StackError('usage.weak-sslmode', 'sslnegotiation=direct needs the sslmode "require" or a stricter one');

  return Object.keys(restrictions).length === 0
    ? policy
    : { mode: 'prefer', hostNames, ...policy, libpq: restrictions };
}

/** `libpq`: the settings from libpq's variables. `folder`: where its default files are, if they apply. */
async function resolveModeAndCa(
  listener: PortTlsConfig,
  { libpq, folder }: { readonly libpq: SslSettings; readonly folder: string | null },
  env: Env,
): Promise<SslPolicy | undefined> {
  const { hasTls, settings, defaults, hostNames } = listener;
  const flags = settingsFrom(env[sslEnvVariableNames.mode], env[sslEnvVariableNames.rootCert], '--sslmode');
  const layers = [flags, ...settings, defaults, libpq];
  const chosenMode = layers.find((layer) => layer?.sslmode !== undefined)?.sslmode;
  if (debug !== null) logLayers(debug, listener, layers);
  if (chosenMode === 'disable') return { mode: chosenMode, hostNames };

  const rootCert = layers.find((layer) => layer?.sslrootcert !== undefined)?.sslrootcert;
  // A CA in the member's configuration enables verification, unless the user chose sslmode `prefer` or `allow`.
  const memberCa = chosenMode === undefined || requiresTls(chosenMode) ? listener.ca : undefined;
  // If libpq's default file exists, even `require` verifies the CA (PostgreSQL manual, "SSL Support").
  const usesDefaultFile = folder !== null && requiresTls(chosenMode) && memberCa === undefined;
  const file = rootCert ?? (usesDefaultFile ? findDefaultRootCert(folder) : undefined);
  const ca = file === undefined ? memberCa : [await readRootCert(file)];
  if (ca === undefined) {
    if (chosenMode === undefined) return undefined;
    // The mode may demand verification although no CA is known. An empty list then rejects every certificate.
    return verifiesCertificate(chosenMode) ? { mode: chosenMode, ca: [], hostNames } : { mode: chosenMode, hostNames };
  }

  debug?.writeIfNew('tls', `${nameOf(listener)}: the trusted CA is ${file ?? "that of the member's configuration"}`);
  if (rootCert === 'system') return { mode: chooseModeForSystemCas(chosenMode), ca, hostNames };

  // A CA that is set for this member implies TLS. One for the whole stack implies it wherever a password may be sent.
  const protectsPassword = file !== undefined && !listener.hasNoPassword;
  const expectsTls = hasTls || protectsPassword || settings.some((layer) => layer?.sslrootcert !== undefined);
  const mode = chosenMode ?? (expectsTls ? 'require' : 'prefer');
  return { mode: mode === 'require' ? 'verify-ca' : mode, ca, hostNames };
}

function findDefaultRootCert(folder: string): string | undefined {
  const path = join(folder, 'root.crt');
  return existsSync(path) ? path : undefined;
}

const nameOf = ({ hostNames }: PortTlsConfig): string => hostNames[0] ?? 'all servers';

/** `layers` are those of `resolveModeAndCa`, in its order. */
function logLayers(log: DebugLog, listener: PortTlsConfig, layers: readonly (SslSettings | undefined)[]): void {
  const memberSources = listener.settings.map(
    () => "the member's settings (its address, a PG variable or its entry in a file)",
  );
  const sources = ['a command-line flag', ...memberSources, 'the top level of the project file', 'a PG variable'];
  for (const option of ['sslmode', 'sslrootcert'] as const) {
    const index = layers.findIndex((layer) => layer?.[option] !== undefined);
    if (index === -1) continue;
    log.writeIfNew('tls', `${nameOf(listener)}: ${option} ${layers[index]?.[option]} is from ${sources[index]}`);
  }
}

/** Anyone can get a certificate from a public CA, so the host name must be checked (libpq manual, "sslrootcert"). */
function chooseModeForSystemCas(chosenMode: SslMode | undefined): SslMode {
  if (chosenMode === undefined || chosenMode === 'verify-full') return 'verify-full';
  const message = `sslmode "${chosenMode}" is too weak for sslrootcert "system": use "verify-full"`;
  throw new StackError('usage.weak-sslmode', message);
}

const settingsFrom = (mode: string | undefined, rootCert: string | undefined, name: string): SslSettings => ({
  ...(mode ? { sslmode: parseSslMode(mode, name) } : {}),
  ...(rootCert ? { sslrootcert: rootCert } : {}),
});

/** Reads a CA file as PEM text. The value `system` is returned unchanged. @throws StackError `usage` */
async function readRootCert(path: string): Promise<string> {
  if (path === 'system') return path;

  const { readText } = await import('../../config/text-file.ts');
  const text = await readText(path).catch((error: unknown) => {
    if (!(error instanceof StackError)) throw error;
    throw new StackError('usage.unreadable-ca-file', `sslrootcert: ${error.message}`, { cause: error.cause });
  });
  if (parseCertificates(text).length > 0) return text;

  const message = `sslrootcert: ${path} contains no certificate; use a CA file in PEM format`;
  throw new StackError('usage.invalid-ca-file', message);
}

/** Parses the certificates in PEM text; keys and damaged entries are skipped. */
export function parseCertificates(text: string): readonly X509Certificate[] {
  const certificates: X509Certificate[] = [];
  for (const pem of text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []) {
    try {
      certificates.push(new X509Certificate(pem));
    } catch (error) {
      logIgnoredError('parse a certificate', error);
    }
  }
  return certificates;
}

export const withSslPolicy = (endpoint: Endpoint | null, ssl: SslPolicy | undefined): Endpoint | null =>
  endpoint === null || ssl === undefined ? endpoint : { ...endpoint, ssl };

/** Whether to use TLS on a port whose protocol cannot negotiate it (HTTP, gRPC, Redis). */
export const usesTls = (ssl: SslPolicy | undefined, hasTls: boolean): boolean =>
  ssl === undefined ? hasTls : requiresTls(ssl.mode) || (hasTls && ssl.mode !== 'disable');

/** Gives a proxy's endpoint the TLS policy of the servers behind it, accepting their host names and the proxy's own. */
export function withProxySslPolicy(
  endpoint: Endpoint | null,
  proxy: MemberAccess,
  servers: readonly MemberAccess[],
): Endpoint | null {
  const serverEndpoints = servers.map(({ postgres }) => postgres?.endpoint).filter((server) => server != null);
  const policies = serverEndpoints.map(({ ssl }) => ssl).filter((policy) => policy !== undefined);
  // The proxy may lead to any of the servers, so it gets the weakest of their policies, or none if one has none.
  const weakest =
    policies.find(({ ca }) => ca === undefined) ??
    policies.find(({ mode }) => !verifiesCertificate(mode)) ??
    policies[0];
  if (weakest === undefined || policies.length < serverEndpoints.length) return endpoint;

  const hostNames = [...policies, proxy.endpoint?.ssl].flatMap((policy) => policy?.hostNames ?? []);
  const libpq = policies.find((policy) => policy.libpq !== undefined)?.libpq;
  return withSslPolicy(endpoint, {
    mode: weakest.mode,
    ...(libpq && { libpq }),
    ...(weakest.ca === undefined ? {} : { ca: [...new Set(policies.flatMap(({ ca }) => ca ?? []))] }),
    hostNames: [...new Set([...hostNames, proxy.member.name])],
  });
}
