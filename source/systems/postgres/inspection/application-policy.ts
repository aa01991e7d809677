import { omitNullish } from '../../../base/fields.ts';
import { hostOfAddress } from '../../../base/members.ts';
import {
  type LibpqRestrictions,
  parseSslMode,
  type SslMode,
  sslModes,
  tlsVersions,
  verifiesCertificate,
} from '../../../base/ssl-modes.ts';
import { readSslMode } from '../../../config/libpq-options.ts';
import type { SslPolicy } from '../../../platform/platform.ts';
import { resolveLibpqRestrictions } from '../../find/libpq-restrictions.ts';
import type { ApplicationSecurity } from './logins.ts';

/**
 * Returns a TLS policy that is as strict as both the member's and the application's. paws-top logs in with the
 * application's password, and must protect it as well as the application does. @throws StackError
 */
export async function combineWithApplicationPolicy(
  member: SslPolicy | undefined,
  { options, hosts, readFile }: ApplicationSecurity,
): Promise<SslPolicy | undefined> {
  if (Object.keys(options).length === 0 && member?.libpq === undefined) return member;
  const restrictions = await resolveLibpqRestrictions(options, readFile);
  const wanted = parseSslMode(readSslMode(options) ?? 'prefer', 'sslmode');
  let mode: SslMode = pickStricter(sslModes, wanted, member?.mode ?? 'prefer') ?? wanted;

  const { sslrootcert } = options;
  let ca = member?.ca;
  if (sslrootcert && wanted !== 'disable')
    ca = [sslrootcert === 'system' ? 'system' : await readFile(sslrootcert, 'sslrootcert')];

  // Most drivers default to the system's CAs. Anyone can get a certificate from those, so check the host name too,
  // unless those CAs come from the member's own policy.
  if (ca === undefined && verifiesCertificate(mode)) ca = ['system'];
  if (ca?.includes('system') && ca !== member?.ca) mode = 'verify-full';

  const hostNames = [...hosts.map(hostOfAddress), ...(member?.hostNames ?? [])];
  return { mode, hostNames, libpq: combineRestrictions(member?.libpq ?? {}, restrictions), ...omitNullish({ ca }) };
}

function combineRestrictions(member: LibpqRestrictions, application: LibpqRestrictions): LibpqRestrictions {
  // Omit the member's client certificate, which identifies paws-top's role and not the application's.
  const { certificate: _, ...shared } = member;
  const stricter = omitNullish({
    channelBinding: pickStricter(['disable', 'prefer', 'require'], member.channelBinding, application.channelBinding),
    minVersion: pickStricter(tlsVersions, member.minVersion, application.minVersion),
    authMethods: application.authMethods?.filter((method) => member.authMethods?.includes(method) ?? true),
  });
  return { ...shared, ...application, ...stricter };
}

const pickStricter = <const T>(weakestFirst: readonly T[], ...values: readonly (T | undefined)[]): T | undefined =>
  weakestFirst.findLast((value) => values.includes(value));
