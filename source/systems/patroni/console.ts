import { posix } from 'node:path';
import type { ContainerDetails, MemberAccess } from '../../engine/types.ts';
import { extractCommands } from '../find/command.ts';
import { noCredentials } from '../find/discovery-types.ts';
import { buildCommandsThenShell, type SystemConsole } from '../kit/actions/console.ts';
import { containerPortOf } from '../kit/connection-strings.ts';

export const psqlConsole: SystemConsole = {
  clients: ['psql'],
  command: ({ access, details, client }) => ({
    argv: [client],
    env: libpqEnv(access, details),
    name: client,
    exitHint: '\\q or Ctrl+D',
    hasOwnExitStatus: true,
  }),
};

/** Runs `patronictl list`, then opens a shell with the environment that patronictl and psql need. */
export const patronictlConsole: SystemConsole = {
  clients: ['patronictl'],
  command: (context) => ({
    ...buildCommandsThenShell(['patronictl list'], context),
    env: { ...patronictlEnv(context.details), ...libpqEnv(context.access, context.details) },
    name: 'patronictl',
  }),
};

/** Returns libpq variables for a TCP connection that tries loopback first, then the container's addresses. */
export function libpqEnv({ postgres }: MemberAccess, details: ContainerDetails): Readonly<Record<string, string>> {
  const { username, password } = postgres?.credentials ?? noCredentials;
  const certificateFiles = postgres?.certificate?.files;
  const addresses = details.networks.map(({ address }) => address).filter((address) => address !== null);
  return {
    PGHOST: ['127.0.0.1', ...addresses].join(','),
    PGPORT: String(containerPortOf(postgres?.endpoint ?? null, details, 5432)),
    PGDATABASE: postgres?.database ?? 'postgres',
    PGCONNECT_TIMEOUT: '3',
    ...(certificateFiles === undefined ? {} : { PGSSLCERT: certificateFiles.cert, PGSSLKEY: certificateFiles.key }),
    ...(username === null ? {} : { PGUSER: username }),
    ...(password === null ? {} : { PGPASSWORD: password }),
  };
}

/** Points patronictl at the configuration that Patroni was started with, unless the container already sets the variable. */
function patronictlEnv({ argv, env }: ContainerDetails): Readonly<Record<string, string>> {
  if (env.PATRONICTL_CONFIG_FILE !== undefined) return {};
  // Patroni's only argument is its configuration file or directory.
  const file = extractCommands(argv, env)
    .filter(({ program }) => /^patroni(\.py)?$/.test(program))
    .flatMap(({ args }) => args.filter((arg) => posix.isAbsolute(arg)))[0];
  return file === undefined ? {} : { PATRONICTL_CONFIG_FILE: file };
}
