/**
 * Runs the database layers of four frameworks, healthy and with each step of their link broken. It needs root on Debian:
 * the containers use this machine's /usr, so that no image has to be built.
 */
import { expect, test } from 'vitest';
import type { Report } from '../../../source/model/report.ts';
import { runCli } from '../../helpers/cli.ts';
import { defineForeignStack } from '../../helpers/foreign-stack.ts';
import { ensureDebianPackages, ensureNpmPackages } from '../../helpers/programs.ts';
import {
  brokenSteps,
  clientDefaults,
  listFailedSteps,
  postgresService,
  type Setup,
  toComposeFile,
  toUrl,
  working,
} from './stack.ts';

const asUrl = (setup: Setup) => ({ DATABASE_URL: toUrl(setup) });
const frameworks = {
  django: {
    program: '/usr/bin/python3',
    variables: ({ host, port, user, password, database, sslmode }: Setup) => ({
      SQL_HOST: host,
      SQL_PORT: port,
      SQL_USER: user,
      SQL_PASSWORD: password,
      SQL_NAME: database,
      PGSSLMODE: sslmode,
    }),
    source: `import os, time, traceback
from django.conf import settings
given = {key[4:]: value for key, value in os.environ.items() if key.startswith('SQL_')}
settings.configure(DATABASES={'default': {'ENGINE': 'django.db.backends.postgresql', **given}})
from django.db import connection
while True:
    try: connection.cursor().execute('select 1')
    except Exception: traceback.print_exc()
    time.sleep(2)`,
  },
  rails: {
    program: '/usr/bin/ruby',
    variables: asUrl,
    source: `require 'active_record'
ActiveRecord::Base.establish_connection(ENV['DATABASE_URL'])
loop do
  begin; ActiveRecord::Base.connection.execute('select 1'); rescue => error; warn error.full_message; end
  sleep 2
end`,
  },
  laravel: {
    program: '/usr/bin/php',
    variables: ({ host, port, user, password, database, sslmode }: Setup) => ({
      DB_CONNECTION: 'pgsql',
      DB_HOST: host,
      DB_PORT: port,
      DB_USERNAME: user,
      DB_PASSWORD: password,
      DB_DATABASE: database,
      DB_SSLMODE: sslmode,
    }),
    source: `<?php require 'Illuminate/Database/autoload.php';
$config = ['driver' => getenv('DB_CONNECTION')];
foreach (['host', 'port', 'username', 'password', 'database', 'sslmode'] as $key) $config[$key] = getenv('DB_' . strtoupper($key));
$manager = new Illuminate\\Database\\Capsule\\Manager;
$manager->addConnection($config);
for (;; sleep(2)) try { $manager->getConnection()->select('select 1'); } catch (Exception $error) { echo $error, "\\n"; }`,
  },
  sequelize: {
    program: '/node',
    variables: asUrl,
    source: `const database = new (require('sequelize'))(process.env.DATABASE_URL, { logging: false });
setInterval(() => database.query('select 1').catch(console.error), 2000);`,
  },
};

test.for(Object.entries(frameworks))(
  '%s',
  { timeout: 600_000 },
  async ([name, { program, variables, source }], { onTestFinished }) => {
    await ensureDebianPackages(
      'python3-django',
      'python3-psycopg2',
      'ruby-activerecord',
      'ruby-pg',
      'php-cli',
      'php-pgsql',
      'php-illuminate-database',
    );
    const modules = await ensureNpmPackages('sequelize@6', 'pg@8');
    const shared = ['/usr', '/etc/php', '/etc/alternatives'].map((path) => `${path}:${path}`);
    const volumes = [
      ...shared,
      `${process.execPath}:/node`,
      `${modules}/node_modules:/node_modules`,
      './main:/main',
    ].map((volume) => `${volume}:ro`);
    const application = (setup: Setup) => ({
      ...clientDefaults,
      init: false,
      image: 'paws-top/nettools',
      entrypoint: [program, '/main'],
      environment: variables(setup),
      networks: [setup.network],
      volumes,
    });
    const services: Record<string, object> = { db: postgresService('0.0.0.0'), web: application(working) };
    const project = `links-${name}`;
    const broken: Record<string, object> = { loopback: postgresService('localhost') };
    for (const [step, change] of Object.entries(brokenSteps)) broken[step] = application({ ...working, ...change });
    const stack = defineForeignStack(project, {
      main: source,
      'compose.yaml': toComposeFile(services),
      'broken.yaml': toComposeFile({ ...services, ...broken }),
    });
    const withBroken = (...args: string[]) => stack.compose('--file', 'broken.yaml', ...args);
    onTestFinished(() => withBroken('down', '--volumes', '--timeout', '0').then(stack.end), 120_000);
    await stack.start();

    const status = async (): Promise<Report> =>
      JSON.parse((await runCli(['status', '--json', '--project', project])).stdout);
    const aboutClient: string[] = [];
    async function observeStart() {
      const { verdict, evidence } = await status();
      // A client that starts before its server has truly failed once, which gets this note.
      const reasons = verdict.reasons.filter(({ code }) => code !== 'containers.last-failure');
      aboutClient.push(...reasons.filter(({ member }) => member === 'web').map(({ text }) => text));
      return { verdict, states: evidence?.links?.map(({ state }) => state) };
    }
    await expect
      .poll(observeStart, { timeout: 60_000, interval: 1_000 })
      .toEqual({ verdict: { level: 'ok', reasons: [] }, states: ['connected'] });
    expect(aboutClient).toEqual([]);

    await withBroken('up', '--detach');
    const steps = Object.fromEntries(Object.keys(brokenSteps).map((step) => [step, step]));
    await expect.poll(async () => listFailedSteps(await status()), { timeout: 70_000, interval: 8_000 }).toEqual(steps);
  },
);
