/**
 * Decides how each of a member's ports uses TLS. `own` is its own port, and `postgres` that of a server that it
 * manages.
 */
import process from 'node:process';
import { parseSslMode, requiresTls, sslEnvVariableNames, verifiesCertificate } from '../../base/ssl-modes.ts';
import type { ConfiguredConnectionSettings, SslSettings } from '../../config/project-file.ts';
import type { SslPolicy } from '../../platform/platform.ts';
import type { DiscoveryRules, ServerTrust } from './discovery-types.ts';
import { resolveSslPolicy, usesTls } from './ssl-policy.ts';

type PolicyInput = {
  readonly discovery: DiscoveryRules;
  /** `settings` is the member's entry in the project file; `defaults` is that file's top level. */
  readonly settings: ConfiguredConnectionSettings | undefined;
  readonly defaults: SslSettings | undefined;
  readonly hasTls: boolean;
  /** The member's own TLS settings; `unknown` if it has no container. Its PostgreSQL is then assumed to support TLS. */
  readonly servers: ServerTrust | undefined | 'unknown';
  readonly hostNames: readonly string[];
  /** The settings that came with the login. They do not apply to the member's PostgreSQL. */
  readonly loginSettings?: SslSettings | undefined;
};

export type MemberTlsPolicies = Readonly<Record<'own' | 'postgres', SslPolicy | undefined>>;

/** Returns the TLS policies for a member's own port and for its PostgreSQL server. @throws StackError `usage` */
export async function resolveMemberTlsPolicies(input: PolicyInput): Promise<MemberTlsPolicies> {
  const { discovery, settings, defaults, hasTls, servers, hostNames } = input;
  const trust = servers === 'unknown' ? { own: { ca: undefined }, postgres: { ca: undefined } } : servers;

  const forPostgres = (port: 'own' | 'postgres', layers: readonly (SslSettings | undefined)[]) =>
    resolveSslPolicy({
      hasTls: trust?.[port] !== undefined,
      ca: trust?.[port]?.ca,
      settings: layers,
      defaults,
      hostNames,
      // A shell's PGSSLMODE is usually meant for some other server, and must not break a stack of containers.
      usesLibpqDefaults: servers === 'unknown',
    });

  const plaintext = settings?.tls === false ? ({ sslmode: 'disable' } as const) : undefined;

  async function forOwnPort(): Promise<SslPolicy | undefined> {
    // The first layer wins, so with `tls: false`, the sslmode of a Patroni member applies only to its PostgreSQL.
    const layers = discovery.postgres === undefined ? [settings, plaintext] : [plaintext, settings];
    const policy = await resolveSslPolicy({
      hasTls,
      // A container's login may be found later, from its peers or by trying.
      hasNoPassword: servers === 'unknown' && !settings?.password,
      ca: trust?.own?.ca,
      settings: [...layers, input.loginSettings],
      defaults,
      hostNames,
    });
    return policy && requiresTls(policy.mode) && !hasTls ? { ...policy, isTlsAssumed: true } : policy;
  }

  return {
    own: await (discovery.speaksPostgres ? forPostgres('own', [settings]) : forOwnPort()),
    postgres:
      discovery.postgres === undefined ? undefined : await forPostgres('postgres', [settings?.postgres, settings]),
  };
}

/**
 * Resolves the TLS policies of a member that is given by address. `needsTrust` is set if the user has not said how to
 * verify its own port. The certificate must then be valid, as the system's own client would demand, unless the user
 * accepts it. PostgreSQL keeps libpq's rules. @throws StackError `usage`
 */
export async function resolveListedTlsPolicies(
  input: Omit<PolicyInput, 'servers' | 'loginSettings'>,
): Promise<MemberTlsPolicies & { readonly needsTrust: boolean }> {
  const { discovery, settings, defaults, hasTls } = input;
  const { verification } = settings ?? {};
  const hasSslModeFlag = Boolean(process.env[sslEnvVariableNames.mode]);
  // `verification` is an object if the login came with its own sslmode and CA.
  const loginSettings = hasTls && typeof verification === 'object' && !isCheckTurnedOff() ? verification : undefined;
  const policies = await resolveMemberTlsPolicies({ ...input, servers: 'unknown', loginSettings });

  const { own } = policies;
  const isModeChosen = (settings?.sslmode ?? defaults?.sslmode) !== undefined;
  // With a CA, redis-cli checks no name, whereas etcdctl and every HTTP client do.
  const isCheckedByDefault = !isModeChosen && (own?.ca === undefined || discovery.ignoresCertificateNames !== true);
  // The source of the login, such as a Patroni configuration, decides if it has a `verification`. Only
  // `unless-accepted` asks for this check, which the user may overrule: `off` asks for none, and a CA is binding.
  const isCheckWanted = verification === undefined ? isCheckedByDefault : verification === 'unless-accepted';
  // libpq's rules, `--sslmode` and `verify-full` each settle the matter without this check.
  const isUnsettled = !discovery.speaksPostgres && !hasSslModeFlag && own?.mode !== 'verify-full';
  return { ...policies, needsTrust: isUnsettled && isCheckWanted && usesTls(own, hasTls) };
}

/** Whether `--sslmode` says not to check, which overrides the CA and the mode that come with a login. */
export function isCheckTurnedOff(env: NodeJS.ProcessEnv = process.env): boolean {
  const flag = env[sslEnvVariableNames.mode];
  return Boolean(flag) && !verifiesCertificate(parseSslMode(flag ?? '', '--sslmode'));
}
