/** Gitea from conda-forge, with its rows in PostgreSQL, its sessions in Redis, and its attachments in a volume. Needs micromamba. */
import { dirname } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ensureCondaPackage, freePort } from '../../helpers/programs.ts';
import { openTerminal } from '../../helpers/pty.ts';
import { server } from '../compose/own-project.ts';
import { database, sql } from '../compose/shop.ts';
import { cache, startProject } from './shop.ts';

const settings = (port: number): string => `RUN_USER = root
I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true
[server]
ROOT_URL = http://127.0.0.1:${port}/
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = postgres
HOST = db
NAME = postgres
USER = postgres
PASSWD = example
[session]
PROVIDER = redis
PROVIDER_CONFIG = redis://cache:6379/0
[security]
INSTALL_LOCK = true
[cron.update_checker]
ENABLED = false`;

test("a destructive migration of Gitea's rows, sessions and files is undone", { timeout: 900_000 }, async () => {
  const [bin, port] = [await ensureCondaPackage('gitea=1.25.5'), await freePort()];
  const gitea = {
    image: server.image,
    command: [
      'sh',
      '-c',
      '[ -e /data/app.ini ] || echo "$$SETTINGS" >/data/app.ini; exec gitea -w /data -c /data/app.ini web',
    ],
    environment: { PATH: `${bin}:/usr/bin:/bin`, USER: 'root', SETTINGS: settings(port) },
    volumes: ['files:/data', `${dirname(bin)}:${dirname(bin)}:ro`],
    ports: [`127.0.0.1:${port}:3000`],
    depends_on: { db: { condition: 'service_healthy' } },
  };
  const project = await startProject({ db: await database(), cache: await cache(), gitea }, ['data', 'files']);
  const origin = `http://127.0.0.1:${port}`;
  const statusOf = (path: string, cookie = '') =>
    fetch(`${origin}${path}`, { headers: { cookie }, redirect: 'manual' }).then(({ status }) => status);
  await expect.poll(() => statusOf('/api/healthz'), { timeout: 120_000 }).toBe(200);

  const create = 'admin user create --admin --username dev --password example-1 --email dev@example.invalid';
  await project.exec('gitea', ...`gitea -w /data -c /data/app.ini ${create}`.split(' '));
  async function post(path: string, body: object) {
    const isForm = body instanceof FormData;
    const headers = {
      authorization: `Basic ${btoa('dev:example-1')}`,
      ...(!isForm && { 'content-type': 'application/json' }),
    };
    const response = await fetch(`${origin}/api/v1${path}`, {
      method: 'POST',
      headers,
      body: isForm ? body : JSON.stringify(body),
    });
    expect(response.status).toBe(201);
    return (await response.json()) as { uuid: string };
  }
  await post('/user/repos', { name: 'shop' });
  await post('/repos/dev/shop/issues', { title: 'invoice' });
  const upload = new FormData();
  upload.set('attachment', new File(['paid'], 'a.txt'));
  const { uuid } = await post('/repos/dev/shop/issues/1/assets', upload);
  const body = new URLSearchParams({ user_name: 'dev', password: 'example-1' });
  const login = await fetch(`${origin}/user/login`, { method: 'POST', body, redirect: 'manual' });
  const cookie = login.headers
    .getSetCookie()
    .findLast((line) => line.startsWith('i_like_gitea='))
    ?.split(';')[0];
  const areServed = async () => {
    const paths = ['/api/v1/repos/dev/shop/issues/1', '/user/settings', `/attachments/${uuid}`];
    return Promise.all(paths.map(async (path) => (await statusOf(path, cookie)) === 200));
  };
  expect(await areServed()).toEqual([true, true, true]);

  const terminal = openTerminal({ cwd: project.folder, columns: 80, rows: 24, env: { PAWS_PROJECT: undefined } });
  onTestFinished(() => terminal.close());
  const step = async (keys: readonly string[], next: RegExp | ((screen: string) => boolean)): Promise<void> => {
    for (const key of keys) terminal.press(key);
    await terminal.waitFor(next, 120_000);
  };
  await step([], /\bOK\b/);
  await step(['V'], /save a new snapshot/);
  await step(['Enter'], /Name of the snapshot/);
  await step(['Enter'], /› save snapshot-/);
  await step(['Enter'], /Done after/);
  await step(['Esc'], (screen) => !screen.includes('Done after'));

  await sql(project, 'drop table issue');
  await project.exec('cache', 'redis-cli', 'flushall');
  await project.exec('gitea', 'rm', '-r', '/data/data/attachments');
  expect(await areServed()).toEqual([false, false, false]);

  await step(['V'], /Choose a snapshot/);
  await step(['↓', 'Enter'], /› restore snapshot-/);
  await step(['Enter'], /Done after/);
  expect(await areServed()).toEqual([true, true, true]);
  expect(await (await fetch(`${origin}/attachments/${uuid}`)).text()).toBe('paid');
});
