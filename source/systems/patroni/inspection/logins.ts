import { findMemberByAddress } from '../../../base/members.ts';
import type { SystemName } from '../../../base/topology.ts';
import type { InspectionContext } from '../../kit/inspection.ts';

export type Login = { readonly role: string; readonly database: string; readonly password: string | null };
/** A login from an application's environment. `hosts` may include ports. */
export type ConfiguredLogin = Login & { readonly hosts: readonly string[] };

/** Returns the logins with which the stack's applications connect to one of these members. Passwords are never guessed. */
export function applicationLoginsTo(
  system: SystemName,
  names: readonly string[],
  { access, containers }: Pick<InspectionContext, 'access' | 'containers'>,
): readonly ConfiguredLogin[] {
  const members = access.map(({ member }) => member);
  const targets = members.filter((member) => member.system === system && names.includes(member.name));
  return containers
    .filter(({ container }) => ['running', 'restarting'].includes(container.state))
    .filter(({ container }) => !members.some((member) => member.container === container.name))
    .flatMap(({ env }) => parseLogins(env))
    .filter(({ hosts }) => hosts.some((host) => findMemberByAddress(targets, host) !== null));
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
