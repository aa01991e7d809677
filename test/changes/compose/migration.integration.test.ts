/** An application that waits for Knex's migrations on PostgreSQL. Each test continues from the previous one. */
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { ensureNpmPackages, freePort } from '../../helpers/programs.ts';
import { openTerminal } from '../../helpers/pty.ts';
import { after, createProject, replaced } from './own-project.ts';
import { database, sql } from './shop.ts';

const timeoutMs = 120_000;
const port = await freePort();
const packages = await ensureNpmPackages('knex@3', 'pg@8');
const app = { build: '.', volumes: [`${packages}/node_modules:/node_modules:ro`] };

const serverCode = (column: string) => `const knex = require('knex')(require('./knexfile'));
const answer = () => knex('orders').first('${column}').then(JSON.stringify, String);
require('http').createServer(async (_, response) => response.end(await answer())).listen(3000);
process.on('SIGTERM', () => process.exit());`;
const migration = (change: string) => `exports.up = (knex) => knex.schema.${change};\nexports.down = async () => {};`;

const project = createProject({
  'compose.yaml': {
    services: {
      db: await database(),
      migrate: {
        ...app,
        command: 'node /node_modules/knex/bin/cli.js migrate:latest',
        depends_on: { db: { condition: 'service_healthy' } },
      },
      api: { ...app, ...after('migrate'), command: 'node server.js', ports: [`127.0.0.1:${port}:3000`] },
    },
    volumes: { data: null },
  },
  Dockerfile: 'FROM paws-top/backend\nWORKDIR /shop\nCOPY shop .\n',
  'shop/knexfile.js': "module.exports = { client: 'pg', connection: 'postgres://postgres:example@db/postgres' };",
  'shop/migrations/1.js': migration("createTable('orders', (table) => table.integer('id'))"),
  'shop/server.js': serverCode('id'),
});

const ask = async () => (await fetch(`http://127.0.0.1:${port}`)).text();

function addColumn(number: number, name: string, value: string): void {
  project.write(
    `shop/migrations/${number}.js`,
    migration(`alterTable('orders', (table) => table.text('${name}').defaultTo('${value}'))`),
  );
  project.write('shop/server.js', serverCode(name));
}

beforeAll(async () => {
  project.write('.paws-top.yaml', { project: project.name });
  await project.compose('up -d');
  await sql(project, 'INSERT INTO orders VALUES (42)');
});
afterAll(project.remove);

test('after B and Enter, the application answers from the column of a new migration', async () => {
  await expect.poll(ask).toBe('{"id":42}');
  const screen = openTerminal({ cwd: project.folder, env: { PAWS_PROJECT: undefined } });
  onTestFinished(screen.quit);
  await screen.waitFor(/api +running/, timeoutMs);
  addColumn(2, 'currency', 'EUR');

  screen.press('/');
  screen.press('api');
  await screen.waitFor(/\/ ?api/);
  screen.press('Enter');
  screen.press('B');
  await screen.waitFor(/Rebuild ── api[\s\S]*› rebuild/, timeoutMs);
  const plan = screen.screen();
  const { events } = await project.watch(() => {
    screen.press('Enter');
    return screen.waitFor(/(Done|Failed) after/, timeoutMs);
  });

  expect(screen.screen()).toContain('Done after');
  await expect.poll(ask).toBe('{"currency":"EUR"}');
  expect(events).toEqual({ 'migrate-1': 'create destroy start', 'api-1': replaced });
  expect(plan).toMatch(/Rebuild ── api[\s\S]*migrate[\s\S]*› rebuild/);
});

test('up --compose-file applies a migration that Compose has built', async () => {
  addColumn(3, 'country', 'NL');
  await project.compose('build');
  const { code, stdout, stderr } = await project.paws('up --compose-file compose.yaml --yes');
  expect(code, stdout + stderr).toBe(0);
  expect(await sql(project, 'SELECT max(name) FROM knex_migrations')).toBe('3.js');
  await expect.poll(ask).toBe('{"country":"NL"}');
});

test('up --compose-file also runs the job if nothing has changed', async () => {
  const { result, events } = await project.watch(() => project.paws('up --compose-file compose.yaml --yes'));
  expect(result.code, result.stdout + result.stderr).toBe(0);
  expect(events).toEqual({ 'migrate-1': 'start' });
});

test('a migration that fails is not told to run the migrations', async () => {
  project.write('shop/migrations/4.js', migration("alterTable('ordres', (table) => table.text('note'))"));
  const { code, stderr } = await project.paws('up --build --yes');
  expect(code, stderr).toBe(1);
  expect(stderr).toContain('fix: Correct the name in the statement of migrate');
});
