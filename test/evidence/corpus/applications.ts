/** Applications whose work fails, and healthy ones that look alike. Each has PostgreSQL `db` and Redis `cache`. */
import { applicationService } from '../errors/application.ts';

export type ApplicationCase = {
  /** Run in the database `shop`, by its owner. */
  readonly sql?: string;
  /** Handles a request, with `query(sql, ...values)`, `redis`, `response` and the request's number `n`. */
  readonly work?: string;
  readonly host?: 'standby';
  /** In place of a web server. */
  readonly script?: string;
  /** It has an access log. Otherwise it logs nothing. */
  readonly logsRequests?: true;
  /** Matches the root cause with its evidence and fix; null if the stack is healthy. */
  readonly expected: RegExp | null;
};

const orders = 'create table orders (id serial primary key, note text);';
const insert = `await query('insert into orders (note) values ($1)', 'new')`;
const importedOrders = `${orders} insert into orders select generate_series(1, 50000)`;
const duplicates = {
  sql: `${orders} create table visitors (id serial primary key, name text unique)`,
  work: `await query('insert into visitors (name) values ($1)', 'ann').catch(() => {}); ${insert}`,
  expected: null,
};
const amounts = 'create table orders (amount int check (amount > 0))';
const keepLogging = (text: string): string => `setInterval(() => console.log('${text}'), 1000)`;
/** Like Miniflux, it logs only the requests that fail. */
const invalidSearches = (isInvalid: string, otherWork = "await search('a')") => ({
  sql: orders,
  work: `const search = (term) => query('select * from orders where note = $1', term);
    const log = ({ message }) => console.log('level=ERROR msg="Internal Server Error" error=%j request.method=GET response.status_code=500', 'pq: ' + message);
    if (${isInvalid}) await search(String.fromCharCode(0)).catch(log); else { ${otherWork} }`,
});

export const applicationCases = {
  'sequence-behind': { sql: importedOrders, work: insert, expected: /setval\('public.orders_id_seq'/ },
  'sequence-used-up': {
    sql: `${orders} select setval('orders_id_seq', 2147483647)`,
    work: insert,
    expected: /TYPE bigint/,
  },
  'missing-partition': {
    sql: `create table orders (at date default now(), note text) partition by range (at); create table stock as select 1 as count`,
    work: `await query('update stock set count = count + 1'); ${insert}`,
    expected: /PARTITION OF public.orders DEFAULT/,
  },
  'new-required-column': {
    sql: `${orders} alter table orders add tenant int not null`,
    work: insert,
    expected: /send tenant.*tenant SET DEFAULT/,
  },
  'missing-parent-row': {
    sql: `${orders} create table tenants (id int primary key); alter table orders add tenant int default 1 references tenants`,
    work: insert,
    expected: /orders_tenant_fkey/,
  },
  'rejecting-trigger': {
    sql: `${orders} insert into orders default values;
      create function refuse() returns trigger language plpgsql as 'begin raise ''the books are closed''; end';
      create trigger closing after update on orders for each row execute function refuse()`,
    work: `await query('update orders set note = $1', 'paid')`,
    expected: /trigger closing.*the books are closed/,
  },
  'only-duplicates': {
    sql: importedOrders,
    work: `await query('insert into orders (id) values ($1)', (await query("select nextval('orders_id_seq')")).rows[0].nextval)`,
    expected: /nothing has been written.*setval/,
  },
  'no-policy': {
    sql: `${orders} alter table orders enable row level security, force row level security`,
    work: insert,
    expected: /CREATE POLICY/,
  },
  'upsert-without-index': {
    sql: orders,
    work: `await query('insert into orders (note) values ($1) on conflict (note) do nothing', n)`,
    expected: /CREATE UNIQUE INDEX/,
  },
  'short-statement-timeout': {
    sql: `${orders} insert into orders default values; alter role shop in database shop set statement_timeout = 50`,
    work: `await query('select pg_sleep(0.2) from orders')`,
    expected: / SET statement_timeout/,
  },
  'failing-query': {
    sql: `${orders} insert into orders (note) values ('a'), ('a')`,
    work: `await query('select (select id from orders where note = $1)', 'a')`,
    expected: /more than one row/,
  },
  'failing-half-of-requests': {
    sql: amounts,
    work: `await query('insert into orders values ($1)', n % 2)`,
    logsRequests: true,
    expected: /orders_amount_check.*5xx/,
  },
  'failing-without-error': {
    work: `await query('select 1'); response.statusCode = 500`,
    logsRequests: true,
    expected: /requests-failing/,
  },
  'writes-to-standby': { sql: orders, work: insert, host: 'standby', expected: /to the primary, db/ },
  'failing-commit': {
    sql: `${orders} create table tenants (id int primary key); alter table orders add tenant int default 1 references tenants initially deferred`,
    work: `const client = await pool.connect(); await client.query('begin; insert into orders default values'); await client.query('commit').finally(() => client.release())`,
    expected: /orders_tenant_fkey/,
  },
  'own-invalid-values': { ...invalidSearches('n % 2'), expected: /invalid byte sequence/ },
  'only-invalid-values': { ...invalidSearches('n % 7 === 1', ''), expected: /invalid byte sequence/ },
  'wrong-key-type': { work: `await redis.set('jobs', 1); await redis.lpush('jobs', n)`, expected: /WRONGTYPE.*LPUSH/ },
  'waits-forever': { script: keepLogging('Waiting for the database'), expected: /client-waiting.*Waiting for the/ },

  'expected-duplicates': duplicates,
  'invalid-beside-valid': {
    sql: amounts,
    work: `await query('insert into orders values ($1)', n % 2)`,
    expected: null,
  },
  'invalid-requests': {
    sql: amounts,
    work: `await query('insert into orders values ($1)', 0).catch(() => { response.statusCode = 422 })`,
    logsRequests: true,
    expected: null,
  },
  'rare-invalid-input': { ...invalidSearches('n % 7 === 1'), expected: null },
  'invalid-ids': {
    sql: orders,
    work: `await query('select * from orders where id = $1', n % 2 ? 'x' : 1)`,
    expected: null,
  },
  'typing-errors': {
    sql: orders,
    work: `${insert}; await query(['selct 1;', 'select * form orders;', 'select * from orders wher id = 1;'][n % 3])`,
    expected: null,
  },
  'recreated-tables': {
    work: `if (n % 3 === 1) await query('drop table if exists orders; ${amounts}');
      await query('begin; insert into orders values (1); rollback'); await query('insert into orders values ($1)', 0)`,
    expected: null,
  },
  'idle-worker': { script: keepLogging('Waiting for jobs from Redis'), expected: null },
} satisfies Record<string, ApplicationCase>;

export function toService({ work, script, logsRequests, host }: ApplicationCase) {
  const server = `const query = (sql, ...values) => pool.query(sql, values);
const redis = ${work?.includes('redis.')} && new (require('ioredis'))('redis://cache');
let n = 0;
require('http').createServer(async (request, response) => {
  n++;
  try { ${work} } catch { response.statusCode = 500; }
  if (${logsRequests}) console.log(request.method, request.url, response.statusCode);
  response.end();
}).listen(3000);
setInterval(() => require('http').get('http://127.0.0.1:3000/orders', (response) => response.resume()).on('error', () => {}), 700);`;
  // Compose would take a single dollar sign for a variable.
  return {
    ...applicationService(
      (script ?? server).replaceAll('$', () => '$$'),
      host,
    ),
    profiles: ['later'],
  };
}
