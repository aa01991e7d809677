/** Miniflux from Debian 13. Its write creates a user, and each request also updates the time of the last login. */
import type { PostgresServer } from '../../helpers/postgres-server.ts';
import { commandInRoot, ensureDebianRoot } from '../../helpers/programs.ts';
import { type Application, createSite, password } from './application.ts';

export async function installMiniflux(postgres: PostgresServer): Promise<Application> {
  const root = await ensureDebianRoot('trixie', ['miniflux']);
  const { port, databaseUrl } = await createSite(postgres, 'miniflux');
  const user = JSON.stringify({ username: '{id}', password });
  return {
    args: [databaseUrl, '--app-write', `curl -u admin:${password} --json '${user}' http://127.0.0.1:${port}/v1/users`],
    command: commandInRoot(root, 'usr/bin/miniflux'),
    env: {
      LISTEN_ADDR: `127.0.0.1:${port}`,
      BASE_URL: `http://127.0.0.1:${port}`, // Vitest sets it to "/", which Miniflux refuses
      RUN_MIGRATIONS: '1',
      CREATE_ADMIN: '1',
      ADMIN_USERNAME: 'admin',
      ADMIN_PASSWORD: password,
      DISABLE_SCHEDULER_SERVICE: '1',
    },
  };
}
