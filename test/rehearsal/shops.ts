/** The servers for shop.mjs, and what a rehearsal must find in each of its services. */
import { join } from 'node:path';
import type { DrillReport } from '../../source/model/drills/report.ts';
import { startRedis } from '../drills/measure/servers.ts';
import { runCli } from '../helpers/cli.ts';
import { startPostgres } from '../helpers/postgres-server.ts';
import { freePort } from '../helpers/programs.ts';

export const shopPassword = 'plum-4711';
export type ShopServers = Awaited<ReturnType<typeof startShopServers>>;

/** The role is an ordinary one. */
export async function startShopServers() {
  const postgres = await startPostgres({ settings: ['max_connections=200', 'max_prepared_transactions=1'] });
  const redis = await startRedis();
  await postgres.query(`create role shop login password '${shopPassword}'`);
  await postgres.query('create database shop owner shop');
  const tables = 'create table orders (id uuid, key uuid unique); create table jobs (queue int, id uuid)';
  await postgres.query(`set role shop; ${tables}; create index on orders (id)`, 'shop');
  const accounts = `create table accounts (id int primary key, balance int default 1000, token text, seen_at timestamptz);
    insert into accounts values (1), (2);
    create function transfer(int) returns void language sql as 'update accounts set balance = balance + $1 where id = 1'`;
  await postgres.query(`set role shop; ${accounts}`, 'shop');
  await postgres.query('create database empty_shop template shop');
  const redisServers = [redis];
  let databases = 0;

  /** Rehearsals that run at the same time would read each other's rows. */
  async function createSite(hasRedis = false) {
    const database = `shop_${++databases}`;
    await postgres.query(`create database ${database} template empty_shop owner shop`);
    const ownRedis = hasRedis ? await startRedis() : redis;
    if (hasRedis) redisServers.push(ownRedis);
    return { urls: formatUrls(database, ownRedis.port), query: (sql: string) => postgres.query(sql, database) };
  }
  const formatUrls = (database: string, redisPort: number) => ({
    postgres: `postgres://shop:${shopPassword}@127.0.0.1:${postgres.port}/${database}`,
    redis: `redis://127.0.0.1:${redisPort}`,
  });
  return {
    postgres,
    urls: formatUrls('shop', redis.port),
    createSite,
    stop: () => Promise.all([postgres.stop(), ...redisServers.map((server) => server.kill())]),
  };
}

export type Shop = { readonly name: string; readonly systems?: readonly ('postgres' | 'redis')[] };

const atEveryCut = (verbs: readonly string[], outcome: string): string[] =>
  verbs.flatMap((verb) => [`${verb} cut-before ${outcome}`, `${verb} answer-lost ${outcome}`]);

export const plantedBugs: readonly (Shop & { readonly findings: readonly string[] })[] = [
  { name: 'redis-queue', systems: ['postgres', 'redis'], findings: ['BRPOP answer-lost lost'] },
  { name: 'forgotten-response', findings: atEveryCut(['INSERT'], 'hanging') },
  { name: 'late-retry', findings: ['INSERT answer-lost duplicated'] },
  { name: 'cached-write', findings: ['INSERT cut-before lost'] },
  { name: 'table-queue', findings: ['DELETE answer-lost lost'] },
  { name: 'repeated-transaction', findings: ['COMMIT answer-lost duplicated'] },
  { name: 'repeated-commit', findings: ['COMMIT cut-before lost'] },
  { name: 'unheard-error', findings: atEveryCut(['BEGIN', 'INSERT', 'COMMIT'], 'exited') },
  { name: 'swallowed-error', findings: ['INSERT cut-before lost'] },
  { name: 'counter', systems: ['redis'], findings: ['INCR answer-lost duplicated'] },
];

export const onlyCuts = ['--only', 'cut-before,answer-lost'];

/** Returns the parts of the command line. */
export async function prepareShop({ createSite }: ShopServers, shop: Shop, version: 'buggy' | 'correct') {
  const port = await freePort();
  const origin = `http://127.0.0.1:${port}`;
  const { systems = ['postgres'] } = shop;
  const { urls, query } = await createSite(systems.includes('redis'));
  return {
    urls,
    query,
    origin,
    start: ['rehearse', ...systems.map((system) => urls[system]), '--settle', '3s'],
    checks: ['--app-write', `${origin}/{id}`, '--app-read', `${origin}/{id}`],
    command: [process.execPath, join(import.meta.dirname, 'shop.mjs'), shop.name, version, String(port)],
  };
}

export async function rehearse(args: readonly string[], env: Readonly<Record<string, string>> = {}) {
  const result = await runCli(['--json', ...args], { timeoutMs: 280_000, env });
  if (result.stdout === '') throw new Error(`no report: ${result.stderr}`);
  const report: DrillReport = JSON.parse(result.stdout);
  const trials = report.rehearsal?.trials ?? [];
  const findings = trials
    .filter(({ verdict }) => verdict !== 'passed')
    .map(({ statement, system, kind, outcome }) => `${statement?.text.split(' ')[0] ?? system} ${kind} ${outcome}`);
  return { ...result, report, trials, findings };
}

export async function rehearseShop(
  servers: ShopServers,
  shop: Shop,
  version: 'buggy' | 'correct',
  flags: readonly string[] = [],
) {
  const { start, checks, command, query } = await prepareShop(servers, shop, version);
  return { ...(await rehearse([...start, ...checks, ...flags, '--', ...command])), query };
}
