import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { debug, ignoreError } from '../../base/debug.ts';
import { findMemberByAddress, hostOfAddress, isLoopback, networkHostOf } from '../../base/members.ts';
import { getSystemContext } from '../../base/system-cas.ts';
import { compareByName, type SystemName as Name } from '../../base/topology.ts';
import type {
  ConfiguredConnectionSettings,
  ListedMember,
  ProjectFile,
  SslSettings,
} from '../../config/project-file.ts';
import type { DiscoveredStack, MemberAccess } from '../../model/access.ts';
import type { Endpoint } from '../../platform/platform.ts';
import { isOwnAddress } from '../../trust/own-addresses.ts';
import { systemNames } from '../by-system.ts';
import type { System } from '../system.ts';
import { systems } from '../systems.ts';
import { disambiguateAliases } from './aliases.ts';
import { credentialsFromSettings, withOwnPostgres } from './discovery-types.ts';
import { resolveListedTlsPolicies } from './member-policies.ts';
import { joinHostPort } from './ports.ts';
import { usesTls, withSslPolicy } from './ssl-policy.ts';

/** Builds a stack from a member list file. Host names are resolved because peers use IPs. @throws StackError `usage` */
export async function discoverListedMembers({
  stack,
  systems: listed,
  ssl,
}: Pick<ProjectFile, 'stack' | 'systems' | 'ssl'>): Promise<DiscoveredStack> {
  const resolveMembers = (system: Name) => {
    const { members = [], settings = {} } = listed[system] ?? {};
    return members.map((member) => resolveListedMemberAccess(system, member, settings, ssl));
  };

  const entries = await Promise.all(systemNames.flatMap(resolveMembers));
  // Aliases are the names by which members refer to each other. Those that several share get the member's port.
  const isOneHost = new Set(entries.map(({ host }) => host)).size === 1;
  const placements = new Map(
    entries.map(({ access, host, port }) => [
      access.member,
      { port, shared: false, loopbacks: listLoopbackNames([host, ...access.member.aliases], isOneHost) },
    ]),
  );
  const disambiguated = disambiguateAliases(
    entries.map(({ access }) => access.member),
    (member) => placements.get(member) ?? { port: null, shared: false },
  );

  // A cluster may keep its state in a store that is not monitored. Note which of its servers are members themselves.
  const members = disambiguated.map((member) => {
    const { kind, addresses = [] } = listed[member.system]?.store ?? {};
    const peers = disambiguated.filter(({ system }) => system === member.system);
    const servers = addresses.map((address) => {
      const peer = findMemberByAddress(peers, address);
      return { address, container: null, ...(peer && { member: peer.name }) };
    });
    return kind === undefined ? member : { ...member, store: { kind, servers } };
  });
  return {
    topology: { stack, profile: null, containers: [], members: members.toSorted(compareByName) },
    access: entries.map(({ access }, index) => ({ ...access, member: members[index] ?? access.member })),
  };
}

const localhost = ['127.0.0.1', 'localhost', '::1'];

/** Members on one host may refer to each other by any name of the loopback address. 127.0.0.2 counts as a separate host. */
function listLoopbackNames(aliases: readonly string[], isOneHost: boolean): readonly string[] {
  const loopbackHosts = aliases.filter((alias) => isLoopback(alias) && alias === hostOfAddress(alias));
  return isOneHost || loopbackHosts.some((alias) => localhost.includes(alias))
    ? [...loopbackHosts, ...localhost]
    : loopbackHosts;
}

/** Builds one member's connection details. `shared` holds the settings for all members of its system. */
export async function resolveListedMemberAccess(
  system: Name,
  { name, host, ...configured }: ListedMember,
  shared: ConfiguredConnectionSettings,
  defaults?: SslSettings,
): Promise<{ readonly access: MemberAccess; readonly host: string; readonly port: number }> {
  const { discovery }: System = systems[system];
  // A member's `postgres` settings apply to its own port if it is a PostgreSQL server itself.
  const memberSettings = discovery.isPostgresServer
    ? configured.postgres
    : configured.postgres && { postgres: configured.postgres };
  const settings = { ...shared, ...memberSettings };
  const postgresHost = configured.postgres?.host ?? host;
  const port = configured.port ?? settings.port ?? discovery.port;
  const endpoint: Endpoint = { via: 'address', host, port, ...(configured.isGuessed && { isGuessed: true }) };

  const networkHost = networkHostOf(host);
  const resolved =
    isIP(networkHost) > 0 ? [] : await lookup(networkHost, { all: true }).catch(ignoreError('resolve a host name', []));
  if (resolved.length > 0)
    debug?.writeIfNew('route', `${networkHost} resolves to ${resolved.map(({ address }) => address).join(', ')}`);
  debug?.hide(settings.password);

  const names = [
    name,
    networkHost,
    networkHostOf(postgresHost),
    joinHostPort(networkHost, port),
    ...resolved.map(({ address }) => address),
  ];
  const aliases = [...new Set(names.map((alias) => alias.toLowerCase()))];

  const { postgres = {} } = settings;
  const hasTls = settings.tls ?? configured.tls;
  const hostNames = [...new Set([host, postgresHost])];
  const { needsTrust: wantsTrustCheck, ...policies } = await resolveListedTlsPolicies({
    discovery,
    settings,
    defaults,
    hasTls,
    hostNames,
  });
  // An address that leads into the project's own containers needs no check of its certificate.
  const needsTrust = wantsTrustCheck && !isOwnAddress({ host, port });

  // Parsing the system's CAs takes 0.2 s, which must not count against a probe's timeout.
  if (needsTrust && policies.own?.ca === undefined) getSystemContext(process.env);

  const { keyFiles } = settings;
  const certificate = keyFiles && (await (await import('./libpq-restrictions.ts')).readFoundCertificate(keyFiles));

  const access: MemberAccess = {
    member: { name, system, container: '', aliases },
    endpoint: withSslPolicy(needsTrust ? { ...endpoint, needsTrust } : endpoint, policies.own),
    credentials: credentialsFromSettings(settings),
    postgres:
      discovery.postgres === undefined
        ? null
        : {
            endpoint: withSslPolicy(
              { ...endpoint, host: postgresHost, port: postgres.port ?? 5432 },
              policies.postgres,
            ),
            credentials: credentialsFromSettings({ user: 'postgres', ...postgres }),
            database: postgres.database ?? 'postgres',
          },
    tls: usesTls(policies.own, hasTls) && (certificate ?? true),
  };

  return {
    access: discovery.isPostgresServer ? withOwnPostgres(access, settings.database) : access,
    host: networkHost,
    port,
  };
}
