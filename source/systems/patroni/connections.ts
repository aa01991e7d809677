import { memberAt } from '../../base/members.ts';
import type { Access, ContainerDetails, Credentials, Endpoint } from '../../engine/types.ts';
import { nobody } from '../find/finding.ts';
import type { HaproxyConfiguration } from '../haproxy/configuration.ts';
import {
  connection,
  detailsOf,
  hostPort,
  insideOf,
  type Password,
  type Place,
  passwordLiteral,
  percentEncoded,
  quoted,
  reachable,
  type Strings,
  type Ways,
  waysTo,
} from '../kit/connection-parts.ts';
import type { ClientName, Connection } from '../kit/console-types.ts';
import { nodePostgresSnippet } from './node-postgres.ts';

export const postgresConnections: Strings = (ways, report) => {
  const members = waysTo('patroni', ways);
  const containers = members.flatMap((member) => detailsOf(member, ways) ?? []);
  const endpoint = ({ postgres }: Access) => postgres?.endpoint ?? null;
  const known = { user: databaseUser(members, containers), leader: report?.patroni?.leader ?? null };
  const here = { ...known, places: reachable(members, endpoint) };
  const inside = { ...known, places: insideOf(members, ways, 5_432, endpoint) };
  const proxies = proxiesOf(members, ways);
  const note = 'HAProxy follows the leader, so this works for clients that take only one host.';
  return {
    here: [
      ...fromHere(here),
      ...proxies.here.map((place) => oneHost(`through ${place.name}: writes`, here, place, note)),
    ],
    inside: [
      ...fromInside(inside),
      ...proxies.inside.map((place) => oneHost(`in its network: ${place.name}`, inside, place, note)),
    ],
  };
};

/** Returns the application user of the shipped stack (created by compose/patroni/post-bootstrap), or else the superuser. */
function databaseUser(patroni: readonly Access[], containers: readonly ContainerDetails[]): DatabaseUser {
  const password = containers.map(({ env }) => env.PAWS_APP_PASSWORD).find((value) => value !== undefined);
  if (password !== undefined) return { username: 'paws', password, database: 'paws' };
  const known = patroni.map(({ postgres }) => postgres).find((postgres) => postgres?.credentials.password != null);
  return { ...(known?.credentials ?? nobody), database: known?.database ?? 'postgres' };
}

/** The Postgres login that an application uses. */
type DatabaseUser = Credentials & { readonly database: string };

type Postgres = {
  readonly places: readonly Place[];
  readonly user: DatabaseUser;
  /** Name of the leader; null if there is none or it is unknown. */
  readonly leader: string | null;
};

/**
 * A paused host accepts connections but never responds, so without a per-host timeout a client never tries the next
 * one. In seconds; libpq's minimum is 2 (PostgreSQL manual, libpq-connect).
 */
const timeout = 3;

/** libpq asks each host whether it is writable, so a multi-host URI follows the leader after a failover. */
const libpqUri = ({ places, user }: Postgres, password: Password, parameters: string): string => {
  const who = user.username === null ? '' : `${percentEncoded(user.username)}${secretPart(password(user.password))}@`;
  return `postgresql://${who}${places.map(hostPort).join(',')}/${percentEncoded(user.database)}?${parameters}`;
};
const secretPart = (password: string): string => (password === '' ? '' : `:${password}`);

const listsHosts: readonly ClientName[] = ['psql', 'psycopg', 'pgx'];
const anyClient: readonly ClientName[] = [...listsHosts, 'node-postgres'];
const writes = `target_session_attrs=read-write&connect_timeout=${timeout}`;

function fromHere(postgres: Postgres): readonly Connection[] {
  const { places, leader } = postgres;
  if (places.length === 0) return [];
  return [
    connection(
      'psql, libpq: writes',
      listsHosts,
      (password) => libpqUri(postgres, password, writes),
      'Each new connection goes to the current leader. node-postgres rejects this URL.',
    ),
    connection(
      'psql, libpq: reads',
      listsHosts,
      (password) => libpqUri(postgres, password, `target_session_attrs=prefer-standby&connect_timeout=${timeout}`),
      'Connects to a replica, else to the leader; requires libpq 14 or later. A replica may lag behind.',
    ),
    connection('JDBC: writes', ['JDBC'], (password) => jdbcUrl(postgres, password)),
    connection(
      'SQLAlchemy: writes',
      ['SQLAlchemy 2'],
      (password) => sqlalchemyUrl(postgres, password),
      'Uses psycopg 3.',
    ),
    connection(
      'node-postgres: writes',
      ['node-postgres'],
      (password) => nodeSnippet(postgres, password),
      'Add ssl to the options if the server requires TLS.',
    ),
    ...places
      .filter(({ name }) => name === leader)
      .map((place) => oneHost(`the leader now, ${place.name}`, postgres, place, 'It does not follow the leader.')),
  ];
}

const oneHost = (title: string, postgres: Postgres, place: Place, note: string): Connection =>
  connection(
    title,
    anyClient,
    (password) => libpqUri({ ...postgres, places: [place] }, password, `connect_timeout=${timeout}`),
    note,
  );

/** See jdbc.postgresql.org/documentation/use, "Connection Fail-over". */
function jdbcUrl({ places, user }: Postgres, password: Password): string {
  const parameters = [
    ...(user.username === null ? [] : [`user=${percentEncoded(user.username)}`]),
    ...(user.password === null ? [] : [`password=${password(user.password)}`]),
    'targetServerType=primary',
    `connectTimeout=${timeout}`,
    'hostRecheckSeconds=2',
  ];
  return `jdbc:postgresql://${places.map(hostPort).join(',')}/${percentEncoded(user.database)}?${parameters.join('&')}`;
}

/** SQLAlchemy accepts multiple hosts only in the query string. Separate host and port lists also work with IPv6 addresses. */
function sqlalchemyUrl({ places, user }: Postgres, password: Password): string {
  const hosts = `host=${places.map(({ host }) => host).join(',')}&port=${places.map(({ port }) => port).join(',')}`;
  const login = `${percentEncoded(user.username ?? '')}${secretPart(password(user.password))}`;
  return `postgresql+psycopg://${login}@/${percentEncoded(user.database)}?${hosts}&${writes}`;
}

function nodeSnippet({ places, user }: Postgres, password: Password): string {
  const options = [
    ...(user.username === null ? [] : [`user: ${quoted(user.username)}`]),
    ...(user.password === null ? [] : [`password: ${passwordLiteral(password, user.password)}`]),
    `database: ${quoted(user.database)}`,
  ];
  return nodePostgresSnippet({ places, options, timeoutMs: timeout * 1_000 });
}

/** Connection strings for containers on the same network. */
const fromInside = (postgres: Postgres): readonly Connection[] =>
  postgres.places.length === 0
    ? []
    : [connection('in its network: libpq', listsHosts, (password) => libpqUri(postgres, password, writes))];

/** Returns the HAProxy addresses that route to these members' leader, as seen from this machine and inside the network. */
function proxiesOf(
  members: readonly Access[],
  ways: Ways,
): { readonly here: readonly Place[]; readonly inside: readonly Place[] } {
  const isMember = ([name, address]: readonly [string, string]): boolean =>
    memberAt(
      members.map(({ member }) => member),
      address,
    ) !== null || members.some(({ member }) => member.name === name);
  const found = waysTo('haproxy', ways).flatMap((proxy) => {
    const routes = Object.values((proxy.told ?? {}) as HaproxyConfiguration['routes']);
    const port = routes.find(
      ({ wants, servers }) => wants === 'writes' && Object.entries(servers).some(isMember),
    )?.port;
    return port == null ? [] : [{ proxy, port }];
  });
  return {
    here: found.flatMap(({ proxy, port }) => reachable([proxy], () => otherPort(proxy, port, ways))),
    inside: found.flatMap(({ proxy, port }) => insideOf([proxy], ways, port, () => null)),
  };
}

/** Returns the endpoint for another port of a member, reached like the monitored port; null if it is not published. */
function otherPort(member: Access, port: number, ways: Ways): Endpoint | null {
  const { endpoint } = member;
  if (endpoint?.via !== 'published') return endpoint && { ...endpoint, port };
  const published = detailsOf(member, ways)?.ports.find((binding) => binding.port === port)?.hostPort;
  return published == null ? null : { ...endpoint, port: published };
}
