/** An unmodified Gitea from conda-forge in a Compose project. Its database's address is only in app.ini. */
import { dirname } from 'node:path';
import { execa } from 'execa';
import { defineForeignStack, type Files } from '../../helpers/foreign-stack.ts';
import { ensureCondaPackage, freePort } from '../../helpers/programs.ts';
import { resolveImage } from '../../platform/images/stand-ins.ts';

const password = 'plum-4711';

const createFiles = (image: string, installation: string, port: number): Files => ({
  'compose.yaml': `
services:
  db:
    image: ${image}
    environment: { POSTGRES_PASSWORD: ${password} }
    healthcheck: { test: pg_isready -h 127.0.0.1 -U postgres, interval: 2s, start_period: 120s }
  gitea:
    depends_on: { db: { condition: service_healthy } }
    image: paws-top/backend
    user: nobody
    command: sh -e /start
    healthcheck: { disable: true }
    environment: { HOME: /tmp, USER: nobody, GITEA_WORK_DIR: /tmp, PATH: "/opt/gitea/bin:/usr/bin:/bin" }
    volumes: ["${installation}:/opt/gitea:ro", ./app.ini:/app.ini, ./start:/start]
    ports: ["127.0.0.1:${port}:3000"]
`,
  start: `
if [ ! -f /tmp/app.ini ]; then
  cp /app.ini /tmp/app.ini
  gitea -c /tmp/app.ini migrate
  gitea -c /tmp/app.ini admin user create --admin --username dev --password ${password} --email dev@example.invalid
fi
exec gitea -c /tmp/app.ini web
`,
  'app.ini': `
RUN_USER = nobody
[server]
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = postgres
HOST = db:5432
NAME = postgres
USER = postgres
PASSWD = ${password}
[security]
INSTALL_LOCK = true
[cron.update_checker]
ENABLED = false
`,
});

async function request(url: string, options: RequestInit = {}): Promise<string> {
  const response = await fetch(url, options);
  const text = await response.text();
  if (!response.ok) throw new Error(`${url}: ${response.status} ${text}`);
  return text;
}

/** Returns the URL of a new file on an issue. */
async function uploadFile(origin: string): Promise<string> {
  const headers = { authorization: `Basic ${btoa(`dev:${password}`)}` };
  const post = (path: string, body: Blob | FormData) =>
    request(`${origin}/api/v1/${path}`, { method: 'POST', headers, body });
  const toJson = (value: object) => new Blob([JSON.stringify(value)], { type: 'application/json' });
  await post('user/repos', toJson({ name: 'shop' }));
  await post('repos/dev/shop/issues', toJson({ title: 'invoice' }));
  const form = new FormData();
  form.set('attachment', new File(['paid'], 'a.txt'));
  return `${origin}/attachments/${JSON.parse(await post('repos/dev/shop/issues/1/assets', form)).uuid}`;
}

export type GiteaStack = { download(): Promise<string>; countDownloads(): Promise<number> };

/** Starts the project with one file to download. `defer` receives the function that removes it. */
export async function startGiteaStack(project: string, defer: (end: () => Promise<void>) => void): Promise<GiteaStack> {
  const port = await freePort();
  const installation = dirname(await ensureCondaPackage('gitea=1.25.5'));
  const stack = defineForeignStack(project, createFiles(await resolveImage('postgres:17'), installation, port));
  defer(stack.end);
  await stack.start();

  const origin = `http://127.0.0.1:${port}`;
  await execa`curl -fs --retry 240 --retry-delay 1 --retry-all-errors ${origin}/api/v1/version`;
  const file = await uploadFile(origin);
  const query = 'select download_count from attachment';
  return {
    download: () => request(file),
    countDownloads: async () => Number(await stack.compose('exec', 'db', 'psql', '-U', 'postgres', '-Atc', query)),
  };
}
