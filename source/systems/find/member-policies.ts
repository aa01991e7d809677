import { requiresTls } from '../../base/ssl-modes.ts';
import type { Settings, SslSettings } from '../../engine/project-file.ts';
import type { SslPolicy } from '../../engine/types.ts';
import type { Finding } from './finding.ts';
import type { Servers } from './server-trust.ts';
import { sslPolicyOf } from './ssl-policy.ts';

type Subject = {
  readonly find: Finding;
  /** Its entry in the project file, and that file's top level. */
  readonly settings: Settings | undefined;
  readonly defaults: SslSettings | undefined;
  /** Whether its own port has TLS. */
  readonly hasTls: boolean;
  /** What its configuration says; `unknown`: it has no container, so PostgreSQL is expected to have TLS once a CA is given. */
  readonly servers: Servers | undefined | 'unknown';
  readonly hostNames: readonly string[];
};

export type MemberPolicies = Readonly<Record<'own' | 'postgres', SslPolicy | undefined>>;

/** The policies for a member's own port and for its PostgreSQL, which inherits the member's settings. @throws StackError `usage` */
export async function memberPolicies(subject: Subject): Promise<MemberPolicies> {
  const { find, settings, defaults, hasTls, servers, hostNames } = subject;
  const found = servers === 'unknown' ? { own: { ca: undefined }, postgres: { ca: undefined } } : servers;
  const forPostgres = (port: 'own' | 'postgres', layers: readonly (SslSettings | undefined)[]) =>
    sslPolicyOf({
      hasTls: found?.[port] !== undefined,
      ca: found?.[port]?.ca,
      settings: layers,
      defaults,
      hostNames,
      // A shell's PGSSLMODE is usually set for a server elsewhere, and must not break a stack of containers.
      usesLibpqDefaults: servers === 'unknown',
    });
  const plaintext = settings?.tls === false ? ({ sslmode: 'disable' } as const) : undefined;
  async function forOwnPort(): Promise<SslPolicy | undefined> {
    // Beside `tls: false`, the sslmode of a Patroni member is for its PostgreSQL alone.
    const layers = find.postgres === undefined ? [settings, plaintext] : [plaintext, settings];
    const policy = await sslPolicyOf({ hasTls, ca: found?.own?.ca, settings: layers, defaults, hostNames });
    return policy && requiresTls(policy.mode) && !hasTls ? { ...policy, isTlsAssumed: true } : policy;
  }
  return {
    own: await (find.speaksPostgres ? forPostgres('own', [settings]) : forOwnPort()),
    postgres: find.postgres === undefined ? undefined : await forPostgres('postgres', [settings?.postgres, settings]),
  };
}
