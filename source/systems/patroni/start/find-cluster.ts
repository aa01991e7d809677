/**
 * Finds a Patroni cluster from one address, without a container engine. Every kind of address is first followed to some
 * member's REST API, which lists all members. Then the logins are added, and etcd if its address is known.
 */

import { debug } from '../../../base/debug.ts';
import { fallbackOnStackError, StackError } from '../../../base/errors.ts';
import {
  arrayOrEmpty,
  numberOrNull,
  omitNullish,
  recordOrEmpty,
  stringOrEmpty,
  stringOrNull,
} from '../../../base/fields.ts';
import { firstAnswer } from '../../../base/first-answer.ts';
import { sanitizeLine } from '../../../base/format.ts';
import { hostOfAddress, networkHostOf, resolveAdvertisedHost } from '../../../base/members.ts';
import type { LoginVerification } from '../../../base/ssl-modes.ts';
import { warnOnce } from '../../../base/warnings.ts';
import type { ConfiguredConnectionSettings, ConfiguredSystem, ListedMember } from '../../../config/project-file.ts';
import type { StartAddress } from '../../../config/start-address.ts';
import { createProbeError } from '../../clients/failures.ts';
import type { ClusterSearch, DiscoveryRules, ListedCluster } from '../../find/discovery-types.ts';
import { joinHostPort } from '../../find/ports.ts';
import { loadLibpq, loadPostgresQueries } from '../../postgres/index.ts';
import type { LocalConfiguration } from './configuration.ts';

const { resolveStartLogins } = await loadLibpq();
const { querySectionsOnce } = await loadPostgresQueries();

/** This search runs for every postgres:// address, even without Patroni, so parsers and HTTP clients load on demand. */
const loadConfigurationReader = () => import('./configuration.ts');

/** One member's description of its cluster. `scope` is the cluster's name, and `systemId` is PostgreSQL's system identifier. */
type Listing = {
  readonly scope: string;
  readonly systemId: string;
  readonly members: readonly ListedMember[];
  readonly hasCitus?: boolean;
};
type PostgresServer = { readonly host: string; readonly port: number };

/**
 * Finds a cluster from a member's REST API, its PostgreSQL or its configuration file. `search.known` is the result of an
 * earlier search, if there was one. Returns null if the address is that of a PostgreSQL at which no Patroni is found.
 */
export async function findPatroniCluster(search: ClusterSearch, rules: DiscoveryRules): Promise<ListedCluster | null> {
  const { address, env } = search;
  const isFile = address.scheme === 'file';
  const isPostgres = address.scheme.startsWith('postgres');
  const path = isFile ? `/${address.path}` : env.PATRONICTL_CONFIG_FILE;
  const fileConfig = path ? await (await loadConfigurationReader()).readLocalConfiguration(path, env, rules) : null;
  const logins = await resolveStartLogins(address, env, search.accessOf);

  // The search uses a file only if the user gave it as the address. PATRONICTL_CONFIG_FILE may describe another cluster.
  const listing = await findListing(search, isFile ? fileConfig : null, logins);
  if (listing === null) return null;

  const { scope, members } = listing;
  // The credentials in patronictl's file are those of one cluster, so the file is ignored for any other.
  const local = isFile || fileConfig?.scope === scope ? fileConfig : null;
  const addressLogin = isFile || isPostgres ? null : readApiLogin(address);
  const { username, password } = addressLogin ?? local?.apiCredentials ?? {};
  if (username)
    debug?.writeIfNew('login', `Patroni's REST API: the login is from ${addressLogin ? 'the address' : path}`);

  // The API's certificate is not verified if its address was guessed from a PostgreSQL address and no login is sent to
  // it, because the guess tries plain HTTP anyway.
  const defaultVerification: LoginVerification | null = isPostgres && !password ? 'off' : null;
  const patroni: ConfiguredSystem = {
    members: members.map((member) => {
      const { host = member.host, port = 5_432 } = member.postgres ?? {};
      // From a PostgreSQL address, the list comes from whatever answers at Patroni's default port.
      const isGuessed = isPostgres && !logins.servers.some((server) => server.host === host && server.port === port);
      return { ...member, isGuessed, postgres: { host, port, ...logins.loginTo({ host, port }, local?.superuser) } };
    }),
    settings: omitNullish({ user: username, password, verification: local?.apiVerification ?? defaultVerification }),
    ...(local?.otherDcs && { store: local.otherDcs }),
  };

  const { readEtcdctlAddress } = await loadConfigurationReader();
  const etcd = local?.otherDcs ? null : (local?.etcd ?? readEtcdctlAddress(env));
  const etcdSystem = await findEtcd(etcd, search);
  const keys = await readEtcdMemberKeys(etcdSystem, local, search);
  const isCitus =
    listing.hasCitus || local?.group != null || keys.some((key) => key.scope === scope && key.group !== null);
  if (isCitus) warnOfOtherGroups(scope, members);
  return { name: scope, systems: { ...etcdSystem, patroni } };
}

/** Returns the login for the REST API in an http(s) address. */
const readApiLogin = ({ user, password }: StartAddress) => (user === null ? null : { username: user, password });

/** Asks all members that the address leads to, and returns the first answer. `file` is null unless the address is a file. */
async function findListing(
  search: ClusterSearch,
  file: LocalConfiguration | null,
  { servers, loginTo }: Awaited<ReturnType<typeof resolveStartLogins>>,
): Promise<Listing | null> {
  const { address, known } = search;
  const verification = file === null ? known?.systems.patroni?.settings.verification : file.apiVerification;
  const settings = omitNullish({ verification });
  const ask = (member: ListedMember) => askMember(member, search, settings, known?.name ?? file?.scope);

  // After an earlier search, the members that it found are asked instead of the address.
  if (known !== null) return firstAnswer((known.systems.patroni?.members ?? []).map(ask));
  if (address.scheme.startsWith('postgres'))
    return firstAnswer(servers.map((server) => askPostgres(server, loginTo(server), search)));

  const tls = address.scheme === 'https';
  if (file === null) return firstAnswer(address.servers.map((server) => ask({ ...server, name: server.host, tls })));

  // A file leads to the member that it configures, and through etcd to the others.
  const localRequests = file.api === null ? [] : [ask(file.api)];
  const etcdRequest = readRegisteredMembers(file, search).then((members) => firstAnswer(members.map(ask)));
  return firstAnswer([...localRequests, etcdRequest]);
}

/** Each group of a Citus cluster has its own leader, and `/cluster` lists one group (patroni/api.py, do_GET_cluster). */
function warnOfOtherGroups(scope: string, members: readonly ListedMember[]): void {
  const problem = `${scope} uses Citus, and only the group of ${members[0]?.name} is watched`;
  warnOnce(sanitizeLine(`${problem}; run paws-top with an address of each other group`));
}

async function readEtcdMemberKeys(
  { etcd }: ListedCluster['systems'],
  local: LocalConfiguration | null,
  search: ClusterSearch,
) {
  const { members = [], settings = {} } = etcd ?? {};
  const access = await Promise.all(members.map((member) => search.accessOf('etcd', member, settings)));
  const { readMemberKeys } = await import('../dcs/etcd/member-keys.ts');
  return readMemberKeys(access, local?.namespace);
}

/** Asks a member to list its cluster, without credentials. Fails if the cluster's name is not `expectedScope`. */
async function askMember(
  member: ListedMember,
  { accessOf }: ClusterSearch,
  settings: ConfiguredConnectionSettings,
  expectedScope?: string | null,
): Promise<Listing> {
  const { fetchPatroniJson } = await import('../actions/rest.ts');
  const access = await accessOf('patroni', member, settings);
  const subject = joinHostPort(member.host, access.endpoint?.port ?? null);
  const [status, cluster] = await Promise.all(['/patroni', '/cluster'].map((path) => fetchPatroniJson(access, path)));
  const scope = stringOrEmpty(recordOrEmpty(status?.patroni).scope);
  if (scope === '') throw createProbeError('garbage', subject, undefined, 'the JSON is not a Patroni status');
  if (expectedScope && scope !== expectedScope)
    throw new StackError(
      'usage.other-cluster',
      sanitizeLine(`${subject} belongs to ${scope}, not to ${expectedScope}`),
    );

  const members: ListedMember[] = [];
  for (const row of arrayOrEmpty(cluster?.members)) {
    const { name, api_url: url, host, port } = recordOrEmpty(row);
    const api = URL.parse(stringOrEmpty(url));
    if (api === null) continue;

    const postgres = omitNullish({
      host: host ? resolveAdvertisedHost(String(host), member.host) : null,
      port: numberOrNull(port),
    });
    members.push({ ...toListedMember(stringOrEmpty(name), api, member.host), postgres });
  }
  if (members.length === 0)
    throw new StackError('unreachable.no-member', `${subject} lists no members, because it cannot read its DCS`);
  return { scope, systemId: stringOrEmpty(status?.database_system_identifier), members };
}

/** Converts a member's API URL. A loopback host in it is replaced with `advertiser`, the host that reported the URL. */
function toListedMember(name: string, url: URL, advertiser: string): ListedMember {
  const tls = url.protocol === 'https:';
  const host = resolveAdvertisedHost(hostOfAddress(url.host), advertiser);
  return { name: sanitizeLine(name), host, port: Number(url.port) || (tls ? 443 : 80), tls };
}

const identitySections = {
  id: 'select system_identifier::text as id from pg_control_system()',
  host: 'select host(inet_server_addr()) as host',
  sessions: "select exists (select from pg_stat_activity where application_name like 'Patroni%') as has_patroni",
  citus: "select exists (select from pg_stat_activity where application_name like 'Citus Maintenance%') as has_citus",
};

/**
 * Finds the REST API on a PostgreSQL server's host by trying Patroni's default port, with and without TLS. The system
 * identifier proves that the API belongs to the same cluster. Returns null if Patroni has no session on the server,
 * which means that it does not manage the server (patroni/postgresql/connection.py).
 */
async function askPostgres(server: PostgresServer, login: ConfiguredConnectionSettings, search: ClusterSearch) {
  const givenHost = networkHostOf(server.host);
  const member = { name: givenHost, host: givenHost, port: null };
  const access = await search.accessOf('patroni', { ...member, tls: false, postgres: { ...server, ...login } }, {});
  const { row } = await querySectionsOnce(access, 'identity', identitySections);
  const { id, host, has_patroni: hasPatroni, has_citus: hasCitus } = row;
  if (hasPatroni !== true || id === undefined) return null;

  const hosts = [...new Set([givenHost, resolveAdvertisedHost(stringOrNull(host) ?? givenHost, givenHost)])];
  const apis = hosts.flatMap((apiHost) => [false, true].map((tls) => ({ ...member, host: apiHost, tls })));
  const requests = apis.map(async (api) => {
    const listing = await askMember(api, search, { verification: 'off' });
    if (listing.systemId !== id) throw new StackError('usage.other-cluster', 'the system identifier differs');
    return listing;
  });
  const listing = await firstAnswer(requests).catch(fallbackOnStackError(null));
  // No API answers if it uses another port or the host is a pooler. The server is then watched as plain PostgreSQL.
  return listing && { ...listing, hasCitus: hasCitus === true };
}

/**
 * Finds etcd's members, in the first search only. If etcd cannot be asked, its configured addresses stand in for its
 * members, so that polling reports why.
 */
async function findEtcd(
  etcd: StartAddress | null,
  { known, findOther }: ClusterSearch,
): Promise<ListedCluster['systems']> {
  if (etcd === null || known !== null) return {};
  const tls = etcd.scheme === 'etcds';
  const members = etcd.servers.map(({ host, port }) => ({ name: joinHostPort(host, port ?? 2_379), host, port, tls }));
  const configured = {
    etcd: {
      members,
      settings: omitNullish({
        user: etcd.user,
        password: etcd.password,
        verification: etcd.verification,
        keyFiles: etcd.keyFiles,
      }),
    },
  };
  const cluster = await findOther(etcd).catch(fallbackOnStackError(null));
  return cluster?.systems ?? configured;
}

/** Lists the members in etcd, for when the Patroni of a configuration file is down. */
async function readRegisteredMembers(local: LocalConfiguration, search: ClusterSearch) {
  const etcdSystem = await findEtcd(local.etcd, search);
  const keys = await readEtcdMemberKeys(etcdSystem, local, search);
  const members = keys
    .filter(({ scope, group }) => scope === local.scope && (local.group === null || group === local.group))
    .map(({ name, api }) => toListedMember(name, api, etcdSystem.etcd?.members[0]?.host ?? ''));
  if (members.length > 0) return members;

  const message = 'the Patroni configuration leads to no member: it needs restapi.connect_address, or scope and etcd3';
  throw new StackError('unreachable.no-member', message);
}
