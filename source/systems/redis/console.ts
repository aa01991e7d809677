import { findApplicationDatabase } from '../clients/application-database.ts';
import { resolveContainerPort } from '../clients/connection-strings.ts';
import type { SystemConsole } from '../contract/actions/console.ts';

const exitHint = 'quit or Ctrl+D';

/** Of a Sentinel's clients, `database` is the name of the master. */
export const findDatabaseNumber: NonNullable<SystemConsole['findDatabase']> = (members, stack) =>
  /^\d+$/.exec(findApplicationDatabase(members, stack) ?? '')?.[0];

export const createRedisConsole = (defaultPort: number): SystemConsole => ({
  clients: ['redis-cli', 'valkey-cli', 'keydb-cli'],
  command: ({ access: { endpoint, credentials, tls }, details, client, database = '0' }) => ({
    argv: [
      client,
      '-p',
      String(resolveContainerPort(endpoint, details, defaultPort)),
      ...(tls ? ['--tls', '--insecure'] : []),
      ...(typeof tls === 'object' ? ['--cert', tls.files.cert, '--key', tls.files.key] : []),
      ...(credentials.username === null ? [] : ['--user', credentials.username]),
      ...(database === '0' ? [] : ['-n', database]),
    ],
    env: credentials.password === null ? {} : { REDISCLI_AUTH: credentials.password },
    name: client,
    exitHint,
    hasOwnExitStatus: true,
  }),
  findDatabase: findDatabaseNumber,
  local: { exitHint, prepare: async (context) => (await import('./local-client.ts')).prepareRedisClient(context) },
});
