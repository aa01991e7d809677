/** Notes the state of a project's servers, and stays connected to them as a client. It uses no code of paws-top. */
import { readdirSync } from 'node:fs';
import Docker from 'dockerode';
import { execa } from 'execa';
import { Redis } from 'ioredis';
import pg from 'pg';
import { vi } from 'vitest';
import type { OwnProject } from '../changes/compose/own-project.ts';
import { password } from './servers.ts';

const docker = new Docker();

/** An entry of a server's log has the first aspect that matches it. */
export const logPatterns = {
  crashes: /terminated by signal|reinitializing|not properly shut down|untracked child|unmatched pid|BUG REPORT/i,
  /** The statement with which a process turns logging off. */
  greetings: /statement: \/\* paws-top \*\/ select name, current_setting/,
  statements: /LOG: {2}(statement|execute)/,
  disconnects: /could not (receive|send) data|unexpected EOF|connection to client lost|canceling statement due to user/,
  messages: /./,
};

export const queries = {
  sessions: `select concat_ws(' ', application_name, datname, state) from pg_stat_activity
    where backend_type in ('client backend', 'walsender') and pid <> pg_backend_pid()`,
  locks: `select concat_ws(' ', locktype, relation::regclass, mode) from pg_locks where pid is distinct from pg_backend_pid()`,
  objects: `select concat_ws(' ', 'database', datname, datallowconn, datconnlimit) from pg_database
    union all select 'role ' || rolname from pg_roles
    union all select 'schema ' || nspname from pg_namespace
    union all select 'relation ' || relname from pg_class where oid > 16383 and relname !~ '^pg_toast'
    union all select 'function ' || proname from pg_proc where oid > 16383
    union all select 'large object ' || oid from pg_largeobject_metadata
    union all select 'slot ' || slot_name from pg_replication_slots
    union all select 'setting ' || setconfig::text from pg_db_role_setting
    union all select concat_ws(' ', 'setting', name, setting) from pg_file_settings`,
  rows: 'select id::text from orders',
  unlogged: 'select id::text from carts',
};

/** Writing an order waits for as long as the role `hold` exists, in whichever database. */
const schema = `drop role if exists hold;
create or replace function wait_for_release() returns boolean language plpgsql as $$ begin
  while exists (select from pg_roles where rolname = 'hold') loop perform pg_sleep(0.05); end loop;
  return true;
end $$;
create table if not exists orders (id int check (wait_for_release()));
create unlogged table if not exists carts (id int);
delete from orders; insert into orders values (1);
delete from carts; insert into carts values (1)`;

type OtherAspect = 'processes' | 'zombies' | 'keys' | 'client' | 'containers' | 'helpers' | 'files';
export type Aspect = keyof typeof logPatterns | keyof typeof queries | OtherAspect;
/** Each fact is one line, such as `zombies: cache 17 (cat)`. */
export type Facts = readonly string[];

export const label = (aspect: string, values: readonly string[]): Facts => values.map((value) => `${aspect}: ${value}`);

export function listDifferences(before: Facts, now: Facts): Facts {
  const added = now.filter((fact) => !before.includes(fact));
  const removed = before.filter((fact) => !now.includes(fact));
  return [...added.map((fact) => `+ ${fact}`), ...removed.map((fact) => `- ${fact}`)];
}

export const waitUntil = (condition: () => boolean | Promise<boolean>): Promise<boolean> =>
  vi.waitUntil(condition, { timeout: 60_000, interval: 50 });

export class Witness {
  readonly #project: OwnProject;
  #postgres: pg.Client | null = null;
  #redis: Redis | null = null;
  #before: Facts = [];
  #since = '';

  constructor(project: OwnProject) {
    this.#project = project;
  }

  async findAddress(service: string): Promise<string> {
    const { NetworkSettings } = await docker.getContainer(`${this.#project.name}-${service}-1`).inspect();
    const address = Object.values(NetworkSettings.Networks)[0]?.IPAddress;
    if (!address) throw new Error(`${service} has no address`);
    return address;
  }

  async openPostgres(database = 'shop', name = 'witness'): Promise<pg.Client> {
    const host = await this.findAddress('db');
    const login = { host, user: 'postgres', password, database, application_name: name };
    const client = new pg.Client({ ...login, options: '-c log_statement=none', connectionTimeoutMillis: 5_000 });
    client.on('error', () => {});
    await client.connect();
    return client;
  }

  async openRedis(connectionName = 'witness'): Promise<Redis> {
    const host = await this.findAddress('cache');
    const client = new Redis({ host, connectionName, lazyConnect: true, retryStrategy: () => null });
    await client.on('error', () => {}).connect();
    return client;
  }

  /** Returns the first column. It reconnects if it must, which changes the aspect `client`. */
  async query(text: string): Promise<string[]> {
    if (this.#postgres === null) {
      this.#postgres = await vi.waitFor(() => this.openPostgres(), 60_000);
      this.#postgres.once('end', () => {
        this.#postgres = null;
      });
    }
    return readColumn(this.#postgres, text);
  }

  async callRedis(command: string, ...args: string[]): Promise<string> {
    if (this.#redis?.status !== 'ready') this.#redis = await vi.waitFor(() => this.openRedis(), 60_000);
    return String(await this.#redis.call(command, ...args));
  }

  async seed(): Promise<void> {
    await this.query(schema);
    await this.callRedis('set', 'cart', '1');
  }

  async begin(): Promise<void> {
    this.#before = await this.#observe();
    this.#since = new Date().toISOString();
  }

  /** Lists the facts that have appeared (+) or gone (-) since `begin`, except for those of the ignored aspects. */
  async listChanges(ignored: readonly Aspect[] = []): Promise<Facts> {
    const changes = listDifferences(this.#before, [...(await this.#observe()), ...(await this.readLogs())]);
    return changes.filter((change) => !ignored.some((aspect) => change.startsWith(`${aspect}:`, 2)));
  }

  /** Leaves out PID 1, and PostgreSQL's own processes, which the sessions cover. */
  async listProcesses(service: string): Promise<Facts> {
    const script = 'for p in /proc/[0-9]*; do [ $p != /proc/$$ ] && read -r line <$p/stat && echo "$line"; done; true';
    const output = await this.#project.exec(service, 'sh', '-c', script);
    return [...output.matchAll(/^(\d+) \((.*)\) (\w) /gm)]
      .filter(([, pid, name, state]) => state === 'Z' || (pid !== '1' && name !== 'postgres'))
      .map(([, pid, name, state]) => `${state === 'Z' ? 'zombies' : 'processes'}: ${service} ${pid} (${name})`);
  }

  async close(): Promise<void> {
    this.#redis?.disconnect();
    await this.#postgres?.end();
  }

  async #observe(): Promise<Facts> {
    const { name, folder } = this.#project;
    const facts = (await Promise.all(['db', 'cache'].map((service) => this.listProcesses(service)))).flat();
    for (const [aspect, sql] of Object.entries(queries)) facts.push(...label(aspect, await this.query(sql)));
    const maintenance = await this.openPostgres('postgres');
    facts.push(...label('objects', await readColumn(maintenance, queries.objects).finally(() => maintenance.end())));

    const redisClients = (await this.callRedis('client', 'list')).match(/^id=.* name=\S*/gm) ?? [];
    facts.push(
      ...label(
        'sessions',
        redisClients.filter((line) => !line.includes('name=witness')),
      ),
    );
    facts.push(`keys: ${await this.callRedis('keys', '*')}`);
    facts.push(`client: db ${await this.query('select pg_backend_pid()')}`);
    facts.push(`client: cache ${await this.callRedis('client', 'id')}`);
    facts.push(
      ...label(
        'files',
        readdirSync(folder).filter((file) => file.endsWith('.part')),
      ),
    );

    for (const { Id, Names, Labels, State } of await docker.listContainers({ all: true })) {
      if (!Object.values(Labels).includes(name)) continue;
      const aspect = Labels['com.docker.compose.oneoff'] === 'False' ? 'containers' : 'helpers';
      facts.push(`${aspect}: ${Names[0]} ${Id.slice(0, 12)} ${State}`);
    }
    return facts;
  }

  async readLogs(): Promise<Facts> {
    const facts: string[] = [];
    for (const service of ['db', 'cache']) {
      const args = ['logs', '--since', this.#since, `${this.#project.name}-${service}-1`];
      const { all } = await execa('docker', args, { all: true });
      for (const entry of all.split(/\n(?!\t|.*\] (?:DETAIL|STATEMENT|CONTEXT|HINT):)/)) {
        const [firstLine = ''] = entry.split('\n');
        const match = Object.entries(logPatterns).find(([, pattern]) => pattern.test(firstLine));
        if (match !== undefined) facts.push(`${match[0]}: ${service} ${firstLine}`);
      }
    }
    return facts;
  }
}

export async function readColumn(client: pg.Client, text: string): Promise<string[]> {
  const { rows = [] } = await client.query({ text, rowMode: 'array' });
  return rows.map(([value]) => String(value));
}
