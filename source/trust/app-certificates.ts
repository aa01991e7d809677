/** Decides whether and how paws-top verifies the certificate of an application that it sends HTTPS requests to. */
import process from 'node:process';
import type { ConnectionOptions } from 'node:tls';
import { type HealthCheckedApp, listAppRequests } from '../base/app.ts';
import { sslEnvVariableNames } from '../base/ssl-modes.ts';
import { getSystemContext } from '../base/system-cas.ts';
import { readTextOrNull } from '../platform/address.ts';
import { deferredCheckOptions } from './certificates.ts';
import { previewCertificate } from './handshake.ts';
import { isOwnAddress, type Server, serverOfUrl } from './own-addresses.ts';
import { findTerminal } from './terminal.ts';

/**
 * Returns the host and port whose certificate must be verified. Returns null for plain HTTP, with `--sslmode require`,
 * and for an address of the stack's own containers.
 */
export function findServerToCheck(url: string): Server | null {
  const parsed = URL.parse(url);
  if (parsed?.protocol !== 'https:' || process.env[sslEnvVariableNames.mode] === 'require') return null;
  const server = serverOfUrl(parsed);
  return isOwnAddress(server) ? null : server;
}

/** `--sslrootcert` may be meant for the databases alone, so the system's CAs count as well. */
export function appTlsOptions(): ConnectionOptions {
  const path = process.env[sslEnvVariableNames.rootCert];
  const ca = path && path !== 'system' ? readTextOrNull(path) : null;
  return { secureContext: getSystemContext(process.env, ca), ...deferredCheckOptions };
}

/**
 * Asks the user about unverified certificates in advance, so that no question interrupts a measurement. If the user
 * refuses one, this does not throw: the later requests to that application report the refusal.
 */
export async function askAboutAppCertificates(apps: readonly HealthCheckedApp[]): Promise<void> {
  if (findTerminal(process.env) === null) return;
  for (const request of apps.flatMap(listAppRequests)) {
    const server = 'url' in request ? findServerToCheck(request.url) : null;
    if (server !== null) await previewCertificate(server, appTlsOptions(), true);
  }
}
