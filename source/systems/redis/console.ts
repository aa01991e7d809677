import { resolveContainerPort } from '../clients/connection-strings.ts';
import type { SystemConsole } from '../contract/actions/console.ts';

const exitHint = 'quit or Ctrl+D';

export const createRedisConsole = (defaultPort: number): SystemConsole => ({
  clients: ['redis-cli', 'valkey-cli', 'keydb-cli'],
  command: ({ access: { endpoint, credentials, tls }, details, client }) => ({
    argv: [
      client,
      '-p',
      String(resolveContainerPort(endpoint, details, defaultPort)),
      ...(tls ? ['--tls', '--insecure'] : []),
      ...(typeof tls === 'object' ? ['--cert', tls.files.cert, '--key', tls.files.key] : []),
      ...(credentials.username === null ? [] : ['--user', credentials.username]),
    ],
    env: credentials.password === null ? {} : { REDISCLI_AUTH: credentials.password },
    name: client,
    exitHint,
    hasOwnExitStatus: true,
  }),
  local: { exitHint, prepare: async (context) => (await import('./local-client.ts')).prepareRedisClient(context) },
});
