import { lookup } from 'node:dns/promises';
import { debug, ignoreError } from '../../base/debug.ts';
import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { compareByName } from '../../base/topology.ts';
import { warnOnce } from '../../base/warnings.ts';
import { isPostgresScheme } from '../../config/connection-string.ts';
import type { ConfiguredSystem, ListedMember } from '../../config/project-file.ts';
import type { StartAddress } from '../../config/start-address.ts';
import type { DiscoveredStack, MemberAccess } from '../../model/access.ts';
import { explainAssumedTlsFailure } from '../clients/failures.ts';
import type { System } from '../system.ts';
import { systems } from '../systems.ts';
import { describeCluster, describeStartAddress } from './describe.ts';
import type { ClusterSearch, ListedCluster } from './discovery-types.ts';
import { discoverListedMembers, resolveListedMemberAccess } from './listed-members.ts';
import { addPasswordSources, describeAddressSources } from './password-sources.ts';
import { addTypedPassword, recordAddressLogin } from './typed-passwords.ts';

// A start address, such as `postgres://db1`, names a server, which is asked for the other members of its cluster. The
// result is cached and refreshed in the background. The clusters of all addresses are combined into one stack.

/** How often the known members are asked for new ones. */
const refreshIntervalMs = 30_000;

/** Shared by all monitors, drills and actions of this process, so that none of them depends on the first server. */
const clusters = new Map<string, { cluster: Promise<ListedCluster>; askedAt: number }>();

/** Makes the next discovery start afresh, as it must once the user has accepted a server that it had to skip. */
export const forgetClusters = (): void => clusters.clear();

/** Discovers the cluster of each address. `project`: the name that the stack must have. @throws StackError */
export async function discoverFromAddresses(
  addresses: readonly StartAddress[],
  project: string | null,
): Promise<DiscoveredStack> {
  const searches = addresses.map(findClusterWithLogin);
  // Wait for all searches, so that each records whether it needs a password before the first error is thrown.
  await Promise.allSettled(searches);

  const discovered = await Promise.all(searches);
  const byNameAndSystems = Map.groupBy(discovered, (cluster) => `${cluster.name} ${Object.keys(cluster.systems)}`);
  const namesakes = [...byNameAndSystems.values()];
  // The stack is named after its clusters. The name comes from servers and is used for a directory, so it is cleaned.
  const name = namesakes
    .map(([cluster]) => cluster?.name)
    .toSorted()
    .join('_');
  const stack = name.replace(/[^\w.-]|^\./g, '_').slice(0, 100) || 'cluster';
  if (project !== null && project !== stack)
    throw new StackError('usage.other-cluster', `the address leads to ${stack}, not to ${sanitizeLine(project)}`);

  const distinct = (await Promise.all(namesakes.map(removeSharedServers))).flat();
  const parts = await Promise.all(distinct.map(({ systems }) => discoverListedMembers({ stack, systems })));
  const access = removeRepeatedMembers(parts.flatMap((part) => part.access));
  const members = access.map(({ member }) => member).toSorted(compareByName);
  return { topology: { stack, profile: null, containers: [], members }, access };
}

/**
 * Finds an address's cluster with any password that the user typed, and records whether the screen must ask for one.
 * @throws StackError
 */
async function findClusterWithLogin(address: StartAddress): Promise<ListedCluster> {
  try {
    const cluster = await findCachedCluster(addTypedPassword(address));
    recordAddressLogin(address, null);
    return cluster;
  } catch (error) {
    const explained = addPasswordSources(error, describeAddressSources(address.scheme));
    if (explained instanceof StackError) recordAddressLogin(address, explained);
    throw explained;
  }
}

/** Clusters with the same name may share servers. Each server is kept only in the first of them, with its login. */
async function removeSharedServers(namesakes: readonly ListedCluster[]): Promise<readonly ListedCluster[]> {
  if (namesakes.length === 1) return namesakes;

  const taken = new Set<string>();
  const remaining: ListedCluster[] = [];
  for (const { name, systems } of namesakes) {
    const kept: Record<string, ConfiguredSystem> = {};
    for (const [system, configured] of Object.entries(systems)) {
      const members: ListedMember[] = [];
      for (const member of configured.members) {
        const identities = (await resolveIdentities(member)).map((identity) => `${system} ${identity}`);
        if (!identities.some((identity) => taken.has(identity))) members.push(member);
        for (const identity of identities) taken.add(identity);
      }
      if (members.length > 0) kept[system] = { ...configured, members };
    }
    if (Object.keys(kept).length > 0) remaining.push({ name, systems: kept });
  }
  return remaining;
}

/** Two addresses may lead to the same servers, as do two databases of one Redis. @throws StackError `usage` */
function removeRepeatedMembers(all: readonly MemberAccess[]): readonly MemberAccess[] {
  const byName = new Map<string, MemberAccess>();
  for (const access of all) {
    const key = `${access.member.system} ${access.member.name}`;
    const first = byName.get(key) ?? access;
    if (first.endpoint?.host !== access.endpoint?.host || first.endpoint?.port !== access.endpoint?.port) {
      const message = `two clusters have a member named ${access.member.name}; watch them separately`;
      throw new StackError('usage.other-cluster', sanitizeLine(message));
    }
    byName.set(key, first);
  }
  return [...byName.values()];
}

/**
 * Returns the cluster of one server. Members are never dropped, because a dead one disappears from its peers' lists.
 * @throws StackError if the cluster has never been found
 */
async function findCachedCluster(address: StartAddress): Promise<ListedCluster> {
  const key = JSON.stringify(address);
  const entry = clusters.get(key) ?? { cluster: findCluster(address, null), askedAt: performance.now() };
  clusters.set(key, entry);

  const previous = await entry.cluster.catch((error: unknown) => {
    clusters.delete(key);
    throw error;
  });
  if (performance.now() - entry.askedAt >= refreshIntervalMs) {
    entry.askedAt = performance.now();
    // Not awaited, because members that hang must not delay a drill. Polling reports them.
    const refreshed = findCluster(address, previous).then(
      (latest) => mergeClusters(previous, latest),
      fallbackOnStackError(previous),
    );
    // The cache gets the promise only once it has settled, so that no caller ever waits for a refresh.
    const publish = () => Object.assign(entry, { cluster: refreshed });
    void refreshed.then(publish, publish);
  }
  return previous;
}

/** Asks each system that knows the address's scheme, until one recognises the server. `known` is the earlier result. */
async function findCluster(address: StartAddress, known: ListedCluster | null): Promise<ListedCluster> {
  let isTlsAssumed = false;
  const search: ClusterSearch = {
    address,
    known,
    env: process.env,
    async accessOf(system, member, settings) {
      const { access } = await resolveListedMemberAccess(system, member, settings);
      isTlsAssumed ||= access.endpoint?.ssl?.isTlsAssumed === true && !isPostgresScheme(address.scheme);
      return access;
    },
    findOther: (other) => findCluster(other, null),
  };
  debug?.hide(address.password);
  debug?.hide(address.query.password);

  for (const [name, { discovery }] of Object.entries<System>(systems)) {
    if (!discovery.start?.schemes.includes(address.scheme)) continue;
    if (known !== null && !(name in known.systems)) continue;

    const findInSystem = await discovery.start.load();
    const searching = findInSystem(search);
    debug?.track('discovery', `look for ${name} at ${describeStartAddress(address)}`, searching, describeCluster);
    const cluster = await searching.catch((error: unknown) => {
      throw isTlsAssumed && error instanceof StackError
        ? explainAssumedTlsFailure(describeStartAddress(address), error)
        : error;
    });
    if (cluster !== null) return tlsSchemes.includes(address.scheme) ? keepPasswordOnTls(cluster, name) : cluster;
  }

  throw new StackError(
    'usage.invalid-address',
    `unsupported scheme ${address.scheme}://: use postgres://, redis://, etcd://, or http:// for Patroni`,
  );
}

const tlsSchemes = ['etcds', 'https'];

/** A password that was given for an address with TLS must not go to a member that advertises one without it. */
function keepPasswordOnTls(cluster: ListedCluster, system: string): ListedCluster {
  const listed = cluster.systems[system];
  if (!listed?.settings.password) return cluster;

  for (const { name } of listed.members.filter(({ tls }) => !tls)) {
    const hint = 'turn TLS on for it, or start from its own address';
    warnOnce(sanitizeLine(`${name} advertises no address with TLS, so it gets no password; ${hint}`));
  }
  const members = listed.members.map((member) => ({ ...member, tls: true }));
  return { ...cluster, systems: { ...cluster.systems, [system]: { ...listed, members } } };
}

/** Adds the new members. A known name gets its new address; a known server under another name is not added again. */
async function mergeClusters(previous: ListedCluster, latest: ListedCluster): Promise<ListedCluster> {
  const merged = Object.entries(latest.systems).map(
    async ([system, latestSystem]): Promise<[string, ConfiguredSystem]> => {
      const byName = new Map(previous.systems[system]?.members.map((member) => [member.name, member]));
      const taken = (await Promise.all([...byName.values()].map(resolveIdentities))).flat();
      for (const member of latestSystem.members) {
        if (!byName.has(member.name)) {
          const identities = await resolveIdentities(member);
          if (identities.some((identity) => taken.includes(identity))) continue;
        }
        byName.set(member.name, member);
      }
      return [system, { ...latestSystem, members: [...byName.values()] }];
    },
  );
  return { name: previous.name, systems: { ...previous.systems, ...Object.fromEntries(await Promise.all(merged)) } };
}

/** Returns a server's id and each of its IP addresses with the port. Entries that share any are the same server. */
async function resolveIdentities({ id, host, port }: ListedMember): Promise<readonly string[]> {
  const resolved = await lookup(host, { all: true }).catch(ignoreError('resolve a host name', [])); // polling reports an unknown host
  const addresses = resolved.map(({ address }) => `${address} ${port}`);
  return id === undefined ? addresses : [id, ...addresses];
}
