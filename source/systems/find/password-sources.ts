/** Extends the error about a missing password with the places where the user can supply one. */
import { StackError } from '../../base/errors.ts';
import { startAddressPrefix } from '../../config/startup.ts';
import type { MemberAccess } from '../../model/access.ts';
import { parseMembersFileAddress } from '../../platform/address.ts';
import type { Probe } from '../clients/connection.ts';

const libpqSources = 'set PGPASSWORD, or add it to ~/.pgpass';

/** `protocol` is the scheme of a start address, or the name of a probe. */
export function describeAddressSources(protocol: string): string {
  if (protocol.startsWith('postgres')) return libpqSources;
  if (protocol.startsWith('etcd')) return 'use etcd://USER:PASSWORD@HOST, or set ETCDCTL_USER and ETCDCTL_PASSWORD';
  return 'set REDISCLI_AUTH';
}

/** Says where to put a member's password. `platformAddress` is the value of `--host`, or what stands in for it. */
function describeMemberSources({ member }: MemberAccess, probe: string, platformAddress: string | null): string {
  // A probe is named after its member's system, except the one for a managed server, such as `postgres` for Patroni.
  const isBehindManager = probe !== member.system;
  if (platformAddress?.startsWith(startAddressPrefix))
    return isBehindManager
      ? 'set PGPASSWORD, add it to ~/.pgpass, or use --patroni-config'
      : describeAddressSources(probe);

  const key = isBehindManager ? `${probe}.password` : 'password';
  const file = parseMembersFileAddress(platformAddress) ?? '.paws-top.yaml';
  return member.container === '' ? `set ${member.system}.${key} in ${file}` : `set services.NAME.${key} in ${file}`;
}

/** Appends `sources` to an error about a missing password. Returns other errors unchanged. */
export function addPasswordSources(error: unknown, sources: string): unknown {
  if (!(error instanceof StackError) || error.code !== 'unauthorized.no-password') return error;
  return new StackError(error.code, `${error.message}; ${sources}`, { cause: error.cause, hint: sources });
}

type ProbeContext = { readonly kind: string; readonly access: MemberAccess; readonly platformAddress: string | null };

export function withPasswordSources<T>(probe: Probe<T>, { kind, access, platformAddress }: ProbeContext): Probe<T> {
  const sources = describeMemberSources(access, kind, platformAddress);
  return {
    query: (hints) => probe.query(hints).catch((error: unknown) => Promise.reject(addPasswordSources(error, sources))),
    close: () => probe.close(),
  };
}
