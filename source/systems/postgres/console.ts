import { StackError } from '../../base/errors.ts';
import { requiresTls } from '../../base/ssl-modes.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { resolveContainerPort } from '../clients/connection-strings.ts';
import type { SystemConsole } from '../contract/actions/console.ts';
import { noCredentials } from '../find/discovery-types.ts';
import { findMainDatabase, listUsedDatabases } from './main-database.ts';

const exitHint = '\\q or Ctrl+D';

export const psqlConsole: SystemConsole = {
  clients: ['psql'],
  command: ({ access, details, client, database }) => ({
    argv: [client],
    env: { ...libpqEnv(access, details), ...(database !== undefined && { PGDATABASE: database }) },
    name: client,
    exitHint,
    hasOwnExitStatus: true,
  }),
  findDatabase: findMainDatabase,
  listUsedDatabases,
  local: {
    exitHint,
    prepare: async (context) => (await import('./local-client.ts')).prepareLibpqClient(context),
    checkArgs,
  },
};

/** A second `--dbname` would replace ours, with the port and the TLS options in it, and the password would still be sent. */
function checkArgs(args: readonly string[]): void {
  if (args.some((arg) => /^(-[aAbeEHlnqsStwWxXz01]*d|--d)/.test(arg)))
    throw new StackError(
      'usage.unexpected-argument',
      'cannot use -d with an address; name the database in the address',
    );
}

/** Returns libpq variables for a TCP connection that tries loopback first, then the container's addresses. */
export function libpqEnv({ postgres }: MemberAccess, details: ContainerDetails): Readonly<Record<string, string>> {
  const { username, password } = postgres?.credentials ?? noCredentials;
  const certificateFiles = postgres?.certificate?.files;
  const addresses = details.networks.map(({ address }) => address).filter((address) => address !== null);

  return {
    PGHOST: ['127.0.0.1', ...addresses].join(','),
    PGPORT: String(resolveContainerPort(postgres?.endpoint ?? null, details, 5432)),
    PGDATABASE: postgres?.database ?? 'postgres',
    PGCONNECT_TIMEOUT: '3',
    // Require TLS without verifying the certificate, because the client runs in the server's own container.
    ...(requiresTls(postgres?.endpoint?.ssl?.mode) && { PGSSLMODE: 'require' }),
    ...(certificateFiles === undefined ? {} : { PGSSLCERT: certificateFiles.cert, PGSSLKEY: certificateFiles.key }),
    // Default to `postgres`, as the probes do. libpq would use the container's user, such as root.
    PGUSER: username ?? 'postgres',
    ...(password === null ? {} : { PGPASSWORD: password }),
  };
}
