/** Discovers a PostgreSQL cluster from the `postgres://` address that paws-top was started with. */
import { lookup } from 'node:dns/promises';
import { debug, ignoreError } from '../../base/debug.ts';
import { fallbackOnStackError } from '../../base/errors.ts';
import { arrayOrEmpty, numberOrNull, recordOrEmpty, stringOrEmpty } from '../../base/fields.ts';
import { firstAnswer } from '../../base/first-answer.ts';
import { sanitizeLine } from '../../base/format.ts';
import { networkHostOf, resolveAdvertisedHost } from '../../base/members.ts';
import { warnOnce } from '../../base/warnings.ts';
import type { ListedMember } from '../../config/project-file.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { OpenProbe } from '../clients/connection.ts';
import type { ClusterSearch, ListedCluster } from '../find/discovery-types.ts';
import { resolveStartLogins, toListedMember } from './libpq.ts';
import { querySections } from './probes/sections.ts';
import { withPostgresReader } from './reader.ts';
import type { PostgresServerStatus, ServerAddress } from './types.ts';

/** The timeout for querying one server, including the login. A query that times out is not repeated. */
const timeoutMs = 3_000;
/** Ends the search even if each server names yet another one. */
const maxServers = 64;
/** PostgreSQL truncates a longer application_name. */
const maxNameLength = 63;

/**
 * Selects a server's port, start time and standbys. Logical subscribers and backup tools are excluded, so that they are
 * never sent the password. Tools are recognised by their default name, or by replaying no WAL (PostgreSQL manual,
 * "Synchronous Replication").
 */
const peerSections = {
  port: 'select inet_server_port() as port',
  start: 'select pg_postmaster_start_time()::text as started',
  standbys: `select json_agg(json_build_object('host', host(stream.client_addr), 'name', stream.application_name)) as standbys
    from pg_stat_replication as stream join pg_stat_activity as session using (pid)
    where session.datid is null and stream.client_addr is not null and stream.state is distinct from 'backup'
      and (stream.state is distinct from 'streaming' or replay_lsn is not null)
      and stream.application_name !~ '^(pg_(basebackup|receivewal|receivexlog)|barman_(receive_wal|streaming_backup))$'`,
};

/** A standby as its upstream lists it. The port is a guess. */
type ListedStandby = ServerAddress & { readonly name: string };
/** A server to query. `isGuessed`: its address is a guess, or comes from a server whose address is one. */
type Candidate = ServerAddress & Pick<ListedMember, 'isGuessed'>;
type ServerAnswer = {
  readonly server: Candidate;
  readonly status: PostgresServerStatus;
  /** Identifies the running server, which may answer at several addresses. */
  readonly id: string;
  /** The peers whose exact address it knows: its upstream, and the servers that its manager lists. */
  readonly configured: readonly ServerAddress[];
  /** The standbys that stream from it. */
  readonly guessed: readonly ListedStandby[];
};

const resolveServerKey = async ({ host, port }: ServerAddress): Promise<string> => `${await resolveHost(host)} ${port}`;

const formatServer = ({ host, port }: ServerAddress): string => `${host}:${port}`;

const nameAfterAddress = ({ host, port }: ServerAddress): string => `postgres-${host.replace(/\W+/g, '-')}-${port}`;

function logDecision(server: ServerAddress, decision: string): void {
  debug?.writeIfNew('discovery', `PostgreSQL at ${formatServer(server)}: ${decision}`);
}

/** Returns the IPv4 address, or else the host itself. Polling reports an unknown host. */
async function resolveHost(host: string): Promise<string> {
  const result = await lookup(networkHostOf(host), 4).catch(ignoreError('resolve a host name', null));
  return result?.address ?? host;
}

/**
 * Returns the streams that belong to none of the standbys that answered. Each standby is matched with one stream: by
 * address and name if possible, or else by name alone, because it may connect from another address.
 */
async function findUnmonitoredStandbys(answers: readonly ServerAnswer[]): Promise<readonly ListedStandby[]> {
  const streams = answers.flatMap(({ guessed }) => guessed);
  const unmatched = new Set(answers.filter(({ status }) => status.inRecovery && !status.lacksWalReceiver));
  for (const comparesAddress of [true, false]) {
    for (const standby of unmatched) {
      const address = await resolveHost(standby.server.host);
      const expectedName = standby.status.upstream?.applicationName?.slice(0, maxNameLength);
      const index = streams.findIndex(({ host, name }) => {
        const matchesName = expectedName === undefined || name === expectedName;
        return matchesName && (!comparesAddress || host === address);
      });
      if (index === -1) continue;

      streams.splice(index, 1);
      unmatched.delete(standby);
    }
  }
  return streams;
}

async function readStatusAndPeers(access: MemberAccess, openProbe: OpenProbe<PostgresServerStatus>) {
  const probe = openProbe(access, timeoutMs);
  try {
    const status = await probe.query();
    const { row } = await withPostgresReader(access, (reader) => querySections(reader, 'peers', peerSections));
    return { status, row };
  } finally {
    probe.close();
  }
}

/**
 * Finds a cluster by following each server's upstream, its standbys and its manager's list. A primary knows only the
 * addresses of its standbys, so their port is assumed to be its own.
 */
export async function findPostgresCluster(
  { address, known, env, accessOf }: ClusterSearch,
  openProbe: OpenProbe<PostgresServerStatus>,
): Promise<ListedCluster> {
  const { servers, loginTo } = await resolveStartLogins(address, env, accessOf);
  const memberAt = (server: Candidate): ListedMember => ({
    ...toListedMember(server, loginTo(server)),
    isGuessed: server.isGuessed,
  });

  async function queryServer(server: Candidate): Promise<ServerAnswer> {
    const access = await accessOf('postgres', memberAt(server), {});
    const { status, row } = await readStatusAndPeers(access, openProbe);
    const instance = row.started ?? (await resolveServerKey(server));
    const id = `${instance} ${status.systemId}`;
    // A provider's servers know each other by addresses in its own network.
    if (status.provider !== undefined) return { server, status, id, configured: [], guessed: [] };

    const standbys = arrayOrEmpty(row.standbys)
      .map(recordOrEmpty)
      .map(({ host, name }) => ({
        host: stringOrEmpty(host),
        port: numberOrNull(row.port) ?? server.port,
        name: stringOrEmpty(name),
      }));

    const resolve = <Peer extends ServerAddress>(peer: Peer): Peer => ({
      ...peer,
      host: resolveAdvertisedHost(peer.host, server.host),
    });

    const configured = [...(status.upstream ? [status.upstream] : []), ...(status.manager?.servers ?? [])];
    return { server, status, id, configured: configured.map(resolve), guessed: standbys.map(resolve) };
  }

  // `known` is the result of an earlier search. Its members are asked instead of the user's address.
  const seeds: readonly Candidate[] =
    known?.systems.postgres?.members.map(({ host, port, isGuessed }) => ({ host, port: port ?? 5_432, isGuessed })) ??
    servers;
  const seedAnswers = new Map<string, Promise<ServerAnswer>>();
  for (const seed of seeds) {
    if (!seedAnswers.has(formatServer(seed))) seedAnswers.set(formatServer(seed), queryServer(seed));
  }
  const first = await firstAnswer([...seedAnswers.values()]);
  const { systemId } = first.status;
  // Use the system identifier, so that every member gives the same name. The stack's history is stored under it.
  const name = systemId === '' ? (known?.name ?? nameAfterAddress(first.server)) : `postgres-${systemId.slice(-8)}`;
  // The server that answered now belongs to another cluster, so the earlier result stands.
  if (known !== null && known.name !== name) return known;

  const members: ListedMember[] = [];
  const answers: ServerAnswer[] = [];
  const visited = new Set([await resolveServerKey(first.server)]);
  const certainKeys = await Promise.all(seeds.filter(({ isGuessed }) => !isGuessed).map(resolveServerKey));

  /** Adds a server that answered, unless it is of another cluster or already known, and then visits its peers. */
  async function addMember(answer: ServerAnswer): Promise<void> {
    const { server, status, id, configured, guessed } = answer;
    if (status.systemId !== systemId) return logDecision(server, 'left out, because it has another system identifier');
    if (answers.some((other) => other.id === id)) return logDecision(server, 'it is another address of a known member');

    logDecision(server, status.inRecovery ? 'a member, and a standby' : 'a member, and a primary');
    for (const peer of configured) logDecision(peer, `named in the configuration of ${server.host}:${server.port}`);
    for (const peer of guessed) logDecision(peer, 'a standby streams from this host; its port is a guess');
    answers.push(answer);
    members.push({ ...memberAt(server), id });
    await Promise.all(configured.map((peer) => visit({ ...peer, isGuessed: server.isGuessed }, true)));
    await Promise.all(guessed.map((peer) => visit({ ...peer, isGuessed: true }, false)));
  }

  /** Queries a server once. If it does not answer, it is a member only if the user or a configuration has named it. */
  async function visit(peer: Candidate, isConfigured: boolean): Promise<void> {
    const key = await resolveServerKey(peer);
    if (visited.has(key) || visited.size >= maxServers) return;

    visited.add(key);
    const server = certainKeys.includes(key) ? { ...peer, isGuessed: false } : peer;
    const answering = seedAnswers.get(formatServer(server)) ?? queryServer(server);
    const answer = await answering.catch(fallbackOnStackError(null));
    if (answer !== null) return addMember(answer);

    logDecision(server, isConfigured ? 'a member that cannot be queried' : 'left out, because it cannot be queried');
    if (isConfigured) members.push(memberAt(server));
  }

  await addMember(first);
  await Promise.all(seeds.map((server) => visit(server, true)));

  for (const { host, port } of await findUnmonitoredStandbys(answers)) {
    const hint = 'add it to the address, or list it in a --config file';
    warnOnce(
      sanitizeLine(`the standby at ${host} is not monitored: paws-top cannot log in to it at port ${port}; ${hint}`),
    );
  }
  return { name, systems: { postgres: { members, settings: {} } } };
}
