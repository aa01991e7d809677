/** The admin site of a new Django project. Its write adds a group with two permissions, through a form behind a login. */
import { appendFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import type { PostgresServer } from '../../helpers/postgres-server.ts';
import { ensureCondaPackage } from '../../helpers/programs.ts';
import { type Application, createSite, password } from './application.ts';

const settings = `
import os
DATABASES = {'default': {
    'ENGINE': 'django.db.backends.postgresql', 'NAME': 'django', 'USER': 'django', 'PASSWORD': '${password}',
    'HOST': os.environ['DB_HOST'], 'PORT': os.environ['DB_PORT'],
}}
`;
/** Django accepts any 32 letters that the cookie and the form both have (django/middleware/csrf.py). */
const csrfToken = 'a'.repeat(32);

export async function installDjango(postgres: PostgresServer): Promise<Application> {
  const python = join(await ensureCondaPackage('python=3.12', 'django=6.0.3', 'psycopg2'), 'python');
  const { folder, port, databaseUrl } = await createSite(postgres, 'django');
  const env = { DB_HOST: '127.0.0.1', DB_PORT: String(postgres.port), DJANGO_SUPERUSER_PASSWORD: password };
  const manage = join(folder, 'manage.py');
  await execa`${python} -m django startproject shop ${folder}`;
  await appendFile(join(folder, 'shop/settings.py'), settings);
  await execa({ env })`${python} ${manage} migrate`;
  await execa({ env })`${python} ${manage} createsuperuser --noinput --username admin --email admin@example.invalid`;

  const post = (path: string, form: string): string =>
    `curl http://127.0.0.1:${port}/admin/${path}/ -d '${form}&csrfmiddlewaretoken=${csrfToken}'`;
  const login = post('login', `username=admin&password=${password}`);
  const addGroup = post('auth/group/add', 'name={id}&permissions=1&permissions=2');
  const setup = `${login} -si -b csrftoken=${csrfToken} | grep -o 'sessionid=[^;]*'`;
  return {
    args: [databaseUrl, '--app-setup', setup, '--app-write', `${addGroup} -b 'csrftoken=${csrfToken}; {setup}'`],
    command: [python, manage, 'runserver', '--noreload', `127.0.0.1:${port}`],
    env,
  };
}
