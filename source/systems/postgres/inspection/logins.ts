import type { ContainerDetails } from '../../../platform/container.ts';
import type { InspectionContext } from '../../kit/inspection.ts';
import { clientPortOf, leadsTo, type MemberPort } from '../../kit/listening.ts';
import { isPostgresSystem } from '../servers.ts';

export type Login = {
  readonly role: string;
  readonly database: string;
  readonly password: string | null;
  /** Known only for a login from the project file. */
  readonly wants?: 'writes' | 'reads';
};
/** A login from an application's environment. `hosts` may include ports. */
type ConfiguredLogin = Login & { readonly hosts: readonly string[] };

/** `application` is null for a login from the project file. */
export type ApplicationLogin = Login & { readonly application: ContainerDetails | null };

type Stack = Pick<InspectionContext, 'access' | 'containers' | 'logins'>;

/** The most logins that are probed at one member or port. */
export const maxLogins = 20;
const postgresPort = 5_432;

/** Returns the PostgreSQL ports of the named servers, or of all of them. */
export const postgresPortsOf = ({ access, containers }: Stack, names?: readonly string[]): readonly MemberPort[] =>
  access
    .filter(({ member }) => isPostgresSystem(member.system) && (names?.includes(member.name) ?? true))
    .map((member) => clientPortOf(member, containers, postgresPort));

/** Returns the logins with which the stack's applications connect to one of these ports. Passwords are never guessed. */
export function applicationLoginsTo(
  ports: readonly MemberPort[],
  { access, containers, logins }: Stack,
): readonly ApplicationLogin[] {
  const inEnvironments = containers
    .filter(({ container }) => ['running', 'restarting'].includes(container.state))
    .filter(({ container }) => !access.some(({ member }) => member.container === container.name))
    .flatMap((application) => parseLogins(application.env).map((login) => ({ ...login, application })));
  return [...logins.map((login) => ({ ...login, application: null })), ...inEnvironments].filter(({ hosts }) =>
    hosts.some((host) => ports.some((port) => leadsTo(host, port, postgresPort))),
  );
}

/** Returns the address from which an application reaches a member; null unless they share exactly one network. */
export function sourceAddressOf(application: ContainerDetails, member: ContainerDetails | null): string | null {
  if (member === null || member.container.host !== application.container.host) return null;
  const shared = application.networks.filter(({ name }) => member.networks.some((other) => other.name === name));
  return shared.length === 1 ? (shared[0]?.address ?? null) : null;
}

/** Finds connection URIs, and groups of variables with one prefix, such as libpq's PGHOST, PGUSER and PGDATABASE. */
export const parseLogins = (env: Readonly<Record<string, string>>): readonly ConfiguredLogin[] =>
  Object.entries(env).flatMap(([name, value]) => loginOfUri(value) ?? loginOfVariables(name, env) ?? []);

/** The URL class rejects a list of hosts, which libpq allows (PostgreSQL manual, "Connection URIs"). */
const uriPattern = /^postgres(?:ql)?(?:\+\w+)?:\/\/([^:@/]+)(?::([^@]*))?@([^/?@]+)(?:\/([^?]*))?(?:\?|$)/;

function loginOfUri(text: string): ConfiguredLogin | null {
  const [, role, password, hosts = '', database] = uriPattern.exec(text) ?? [];
  if (role === undefined) return null;
  return {
    role: percentDecode(role),
    password: password ? percentDecode(password) : null,
    database: percentDecode(database || role),
    hosts: hosts.split(','),
  };
}

const percentDecode = (text: string): string =>
  text.replace(/(?:%[0-9a-f]{2})+/gi, (codes) => Buffer.from(codes.replaceAll('%', ''), 'hex').toString());

function loginOfVariables(name: string, env: Readonly<Record<string, string>>): ConfiguredLogin | null {
  const prefix = /^(\w*?(?:PG|POSTGRES(?:QL)?|DB|DATABASE)_?)USER(?:NAME)?$/.exec(name)?.[1];
  if (prefix === undefined) return null;
  const read = (...suffixes: readonly string[]) => suffixes.map((suffix) => env[prefix + suffix]).find(Boolean);
  const [role, hosts, port] = [env[name], read('HOST', 'HOSTS', 'HOSTNAME', 'SERVER'), read('PORT')];
  const database = read('DATABASE', 'DB', 'DBNAME', 'NAME');
  if (!role || hosts === undefined || database === undefined) return null;
  const withPort = (host: string): string => (port === undefined || host.includes(':') ? host : `${host}:${port}`);
  return { role, database, password: read('PASSWORD', 'PASS') ?? null, hosts: hosts.split(',').map(withPort) };
}

export const formatLogin = ({ role, database }: Pick<Login, 'role' | 'database'>): string => `${role}@${database}`;

/** Keeps the first of each role and database. */
export const distinctLogins = <L extends Login>(logins: readonly L[]): readonly L[] =>
  [...Map.groupBy(logins, formatLogin).values()].flatMap((same) => same.slice(0, 1));
