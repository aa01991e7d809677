/** Finds the logins that the stack's applications use for PostgreSQL, in their variables and in the project file. */
import { fallbackOnStackError, StackError } from '../../../base/errors.ts';
import { readClientSettings } from '../../../config/clients/variables.ts';
import type { LibpqSettings } from '../../../config/libpq-options.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import { leadsTo, type MemberPort, resolveClientPort } from '../../clients/listening.ts';
import type { InspectionContext } from '../../contract/diagnosis/inspection.ts';
import type { ReadOptionFile } from '../../find/libpq-restrictions.ts';
import { joinHostPort } from '../../find/ports.ts';
import { isPostgresSystem } from '../servers.ts';

export type Login = {
  readonly role: string;
  readonly database: string;
  readonly password: string | null;
  /** Whether the login is meant to write or only to read. Known only for a login from paws-top's project file. */
  readonly wants?: 'writes' | 'reads';
  /** Set if the password is an application's. */
  readonly security?: ApplicationSecurity;
};
/** How an application protects its password. The files that `options` name are in its container. */
export type ApplicationSecurity = {
  readonly options: LibpqSettings;
  readonly hosts: readonly string[];
  readonly readFile: ReadOptionFile;
};
/** A login from an application's environment, with its security options. `hosts` may include ports. */
type ConfiguredLogin = Login & { readonly hosts: readonly string[]; readonly options?: LibpqSettings };

/** For an application's password whose options are unknown. */
export const defaultSecurity: ApplicationSecurity = {
  options: {},
  hosts: [],
  readFile: async (_, option) => {
    throw new StackError('precondition.unreadable-file', `cannot read the application's ${option}`);
  },
};

/** `application` is null for a login from the project file. */
export type ApplicationLogin = Login & { readonly application: ContainerDetails | null };

type Stack = Pick<InspectionContext, 'access' | 'containers' | 'logins' | 'platform'>;

/** The most logins that are probed at one member or port. */
export const maxLogins = 20;
const postgresPort = 5_432;

/** Returns the PostgreSQL ports of the named servers, or of all of them. */
export const listPostgresPorts = ({ access, containers }: Stack, names?: readonly string[]): readonly MemberPort[] =>
  access
    .filter(({ member }) => isPostgresSystem(member.system) && (names?.includes(member.name) ?? true))
    .map((member) => resolveClientPort(member, containers, postgresPort));

/** Returns the logins with which the stack's applications connect to one of these ports. Passwords are never guessed. */
export function findApplicationLogins(
  ports: readonly MemberPort[],
  { access, containers, logins, platform }: Stack,
): readonly ApplicationLogin[] {
  /** Adds the means to read the files that the options name, such as sslrootcert, from the application's container. */
  function withSecurity({ options = {}, ...login }: ConfiguredLogin, application: ContainerDetails | null) {
    const readFile: ReadOptionFile = async (path, option) => {
      const isReadable = application !== null && path.startsWith('/');
      const reading = isReadable ? platform.readFile?.(application.container.id, path) : undefined;
      const content = await reading?.catch(fallbackOnStackError(null));
      // The default reader throws the error for an unreadable file.
      return content ?? defaultSecurity.readFile(path, option);
    };
    return { ...login, application, security: { options, hosts: login.hosts, readFile } };
  }

  const inEnvironments = containers
    .filter(({ container }) => ['running', 'restarting'].includes(container.state))
    .filter(({ container }) => !access.some(({ member }) => member.container === container.name))
    .flatMap((application) => parseLogins(application.env).map((login) => withSecurity(login, application)));
  const inProjectFile = logins.map((login) => withSecurity(login, null));

  const leadsToPorts = (host: string): boolean => ports.some((port) => leadsTo(host, port, postgresPort));
  return [...inProjectFile, ...inEnvironments].filter(({ hosts }) => hosts.some(leadsToPorts));
}

/** Returns the PostgreSQL logins whose role and database an application's variables name. */
export function parseLogins(env: Readonly<Record<string, string>>): readonly ConfiguredLogin[] {
  const logins: ConfiguredLogin[] = [];
  for (const settings of readClientSettings(env)) {
    const { protocol, user: role, password, servers, options, partVariables } = settings;
    // A connection string's database defaults to the role's name. With separate variables, the default is unknown.
    const database = settings.database ?? (partVariables.user === undefined ? role : null);
    if (protocol !== 'postgres' || !role || !database) continue;

    const hosts = servers.map(({ host, port }) => (port === null ? host : joinHostPort(host, port)));
    const login = { role, database, password, hosts };
    logins.push(Object.keys(options).length === 0 ? login : { ...login, options });
  }
  return logins;
}

export const formatLogin = ({ role, database }: Pick<Login, 'role' | 'database'>): string => `${role}@${database}`;

/** Keeps the first of each role and database. */
export const distinctLogins = <L extends Login>(logins: readonly L[]): readonly L[] =>
  [...Map.groupBy(logins, formatLogin).values()].flatMap((same) => same.slice(0, 1));
