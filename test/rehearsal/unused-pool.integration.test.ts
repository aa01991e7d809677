import { afterAll, beforeAll, expect, test } from 'vitest';
import { freePort } from '../helpers/programs.ts';
import { rehearse, type ShopServers, startShopServers } from './shops.ts';

/** Its health check opens a connection of its own, to the server that a group of variables names. */
const source = `
import http from 'node:http';
import pg from '${import.meta.resolve('pg')}';
const { DB_HOST, DB_PORT, HAS_POOL, PORT } = process.env;
const connect = () => new pg.Client({ host: DB_HOST, port: DB_PORT }).on('error', () => {}).connect();
if (HAS_POOL === 'true') await connect();
http.createServer(async (_, response) => {
  const client = await connect();
  await client.query('select 1');
  await client.end();
  response.end();
}).listen(PORT, '127.0.0.1');`;

let servers: ShopServers;
beforeAll(async () => {
  servers = await startShopServers();
});
afterAll(() => servers?.stop());

test.each([
  [false, 'unaffected', 0],
  [true, 'not-reached', 3],
])('a check connects for each request; another connection stays open: %s', async (hasPool, outcome, code) => {
  const PORT = String(await freePort());
  const env = { DB_HOST: 'localhost', DB_PORT: String(servers.postgres.port), HAS_POOL: String(hasPool), PORT };
  const flags = ['--app', `http://127.0.0.1:${PORT}/health`, '--only', 'demotion'];
  const command = [process.execPath, '--input-type=module', '-e', source];
  const result = await rehearse(['rehearse', servers.urls.postgres, ...flags, '--', ...command], env);
  expect(result, result.report.why).toMatchObject({ code, trials: [{ outcome }] });
});
