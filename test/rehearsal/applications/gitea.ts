/** Gitea from conda-forge. It reads the database's address from app.ini, so the relay gets a fixed port. */
import { spawn } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import type { PostgresServer } from '../../helpers/postgres-server.ts';
import { ensureCondaPackage, freePort } from '../../helpers/programs.ts';
import { stopProcess } from '../../helpers/stop-process.ts';
import { createSite, password } from './application.ts';

const formatConfig = (httpPort: number, databasePort: number): string => `
RUN_USER = nobody
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = ${httpPort}
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = postgres
HOST = 127.0.0.1:${databasePort}
NAME = gitea
USER = gitea
PASSWD = ${password}
[security]
INSTALL_LOCK = true
[cron.update_checker]
ENABLED = false
`;

export async function installGitea(postgres: PostgresServer) {
  const bin = await ensureCondaPackage('gitea=1.25.5');
  const { folder, port, databaseUrl } = await createSite(postgres, 'gitea');
  const config = join(folder, 'app.ini');
  await writeFile(config, formatConfig(port, postgres.port));

  // Gitea refuses to run as root.
  await execa('chown', ['-R', 'nobody', folder]);
  const user = ['--reuid=nobody', '--regid=nogroup', '--clear-groups'];
  const variables = [`HOME=${folder}`, 'USER=nobody', `PATH=${bin}:/usr/bin:/bin`];
  const gitea = [...user, 'env', ...variables, 'gitea', '-w', folder, '-c', config];
  await execa`setpriv ${gitea} migrate`;
  await execa`setpriv ${gitea} admin user create --admin --username dev --password ${password} --email dev@example.invalid`;
  const { stdout } = await execa`setpriv ${gitea} admin user generate-access-token -u dev --scopes all --raw`;
  const authorization = `Authorization: token ${stdout.split('\n').at(-1)}`;

  const origin = `http://127.0.0.1:${port}`;
  const api = `${origin}/api/v1`;
  const server = spawn('setpriv', [...gitea, 'web'], { stdio: 'ignore' });
  const attachment = await createAttachment(api, authorization).finally(() => stopProcess(server));

  const relayPort = await freePort();
  await writeFile(config, formatConfig(port, relayPort));
  return {
    args: [databaseUrl, '--listen', String(relayPort)],
    command: ['setpriv', ...gitea, 'web'],
    gitFolder: join(folder, 'data/gitea-repositories/dev'),
    createRepository: [
      '--app-header',
      authorization,
      '--app-write',
      `${api}/user/repos`,
      '--app-body',
      '{"name":"{id}"}',
    ],
    readRepository: ['--app-read', `${api}/repos/dev/{id}`],
    download: ['--app-write', `curl ${origin}/attachments/${attachment}`],
  };
}

/** Waits for the server, and returns the UUID of a new file on an issue. */
async function createAttachment(api: string, authorization: string): Promise<string> {
  const flags = ['-fsS', '--retry', '60', '--retry-delay', '1', '--retry-connrefused', '-H', authorization];
  await execa`curl ${flags} --json {"name":"shop"} ${api}/user/repos`;
  await execa`curl ${flags} --json {"title":"invoice"} ${api}/repos/dev/shop/issues`;
  const { stdout } = await execa`curl ${flags} -F attachment=paid;filename=a.txt ${api}/repos/dev/shop/issues/1/assets`;
  return JSON.parse(stdout).uuid;
}
