import { omitNullish, stringOrEmpty } from '../../../base/fields.ts';
import { sanitizeLine } from '../../../base/format.ts';
import { findMemberByAddress, resolveAdvertisedHost } from '../../../base/members.ts';
import { readRedisTlsSettings } from '../../../config/redis-address.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { ClientRouteSource } from '../../contract/drills/client-route.ts';
import { requireLedgerMemberAccess } from '../../contract/drills/ledger-store.ts';
import { joinHostPort } from '../../find/ports.ts';

/** The Redis servers that a client knows, by name. It starts with the seeds, and grows as those refer to others. */
export type ServerDirectory = {
  /** The servers that a new connection may contact first. */
  readonly seeds: readonly string[];
  /** The host names in the user's address. */
  readonly hosts: readonly string[];
  /** The names are those of discovered members, and not addresses. */
  readonly isDiscovered: boolean;
  /** Set if the seeds are Sentinels. */
  readonly masterName?: string;
  /** Does not connect. @throws StackError if the server is unknown */
  accessTo(server: string): Promise<MemberAccess>;
  /** Returns the name by which `accessTo` knows the server. The same address always gets the same name. */
  register(host: string, port: number): string;
};

/** Only the given members can be reached, even if one of them refers to another server. */
export function createMemberDirectory(members: readonly MemberAccess[]): ServerDirectory {
  return {
    seeds: members.map(({ member }) => member.name),
    hosts: [],
    isDiscovered: true,
    accessTo: async (server) => requireLedgerMemberAccess(members, server),
    register(host, port) {
      const address = joinHostPort(host, port);
      const servers = members.map(({ member }) => member);
      return findMemberByAddress(servers, address)?.name ?? address;
    },
  };
}

/** Every server that the address leads to gets the same credentials. */
export function createAddressDirectory(source: Exclude<ClientRouteSource, { members: unknown }>): ServerDirectory {
  const { address, env, accessOf } = source;
  const settings = omitNullish({
    user: address.user,
    password: (address.password ?? env.REDISCLI_AUTH) || null,
    ...readRedisTlsSettings(address),
  });
  const accessLoaders = new Map<string, () => Promise<MemberAccess>>();

  function register(host: string, port: number): string {
    const name = sanitizeLine(joinHostPort(host, port));
    if (accessLoaders.has(name)) return name;

    const member = { name, host, port, tls: address.scheme === 'rediss' };
    let access: Promise<MemberAccess> | undefined;
    const loadAccess = (): Promise<MemberAccess> => {
      access ??= accessOf('redis', member, settings);
      return access;
    };
    accessLoaders.set(name, loadAccess);
    return name;
  }

  return {
    seeds: address.servers.map(({ host, port }) => register(host, port ?? 6_379)),
    hosts: address.servers.map(({ host }) => host),
    isDiscovered: false,
    async accessTo(server) {
      const access = await accessLoaders.get(server)?.();
      // The lookup in an empty list throws the usual error for an unknown member.
      return access ?? requireLedgerMemberAccess([], server);
    },
    register,
  };
}

/**
 * Registers a server that another one has referred us to, and returns its name. An empty host stands for that of the
 * server that was asked: https://redis.io/commands/cluster-slots/
 */
export function registerAdvertisedServer(
  directory: ServerDirectory,
  host: unknown,
  port: unknown,
  asked: MemberAccess,
): string {
  const askedHost = asked.endpoint?.host ?? '';
  const advertisedHost = stringOrEmpty(host) || askedHost;
  return directory.register(resolveAdvertisedHost(advertisedHost, askedHost), Number(port));
}
