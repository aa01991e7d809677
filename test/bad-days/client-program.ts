/**
 * The independent client. It runs in a container on the stack's network, and uses no code of paws-top. Each line of its
 * input is a request, and each line of its output an answer. Every request uses new connections, and no write is retried.
 */
import { createInterface } from 'node:readline';
import { Redis } from 'ioredis';
import pg from 'pg';
import { addressOf, listMembers, type Store, systemOf } from './members.ts';

/** What a member says about itself. */
export type MemberFacts = {
  readonly isLeader: boolean;
  /** Whether it votes, leads, or replicates from a leader. */
  readonly isWorking: boolean;
  /** Of a Patroni leader. */
  readonly syncStandbys?: readonly string[];
  readonly isInMaintenance?: boolean;
};

/** The member that acknowledged a write, and all ids that it then had. */
export type Acknowledgement = { readonly member: string; readonly ids: readonly number[] };

export type Requests = typeof requests;

const { SUBNET_PREFIX = '', POSTGRES_PASSWORD = '', REDIS_PASSWORD = '' } = process.env;
const timeoutMs = Number(process.env.TIMEOUT_MS);
/** The table and the key. */
const name = 'bad_days';

async function withPostgres<T>(member: string, use: (client: pg.Client) => Promise<T>): Promise<T> {
  const client = new pg.Client({
    host: addressOf(member, SUBNET_PREFIX),
    user: 'paws',
    database: 'paws',
    password: POSTGRES_PASSWORD,
    connectionTimeoutMillis: timeoutMs,
    query_timeout: timeoutMs,
  });
  client.on('error', () => {}); // the failing query reports the error
  try {
    await client.connect();
    return await use(client);
  } finally {
    void client.end(); // a paused server would never confirm it
  }
}

async function withRedis<T>(member: string, use: (client: Redis) => Promise<T>): Promise<T> {
  const client = new Redis({
    host: addressOf(member, SUBNET_PREFIX),
    port: systemOf(member) === 'sentinel' ? 26379 : 6379,
    password: REDIS_PASSWORD,
    lazyConnect: true,
    enableReadyCheck: false,
    disableClientInfo: true,
    retryStrategy: null,
    maxRetriesPerRequest: 0,
    connectTimeout: timeoutMs,
    commandTimeout: timeoutMs,
  });
  client.on('error', () => {}); // the failing command reports the error
  try {
    await client.connect();
    return await use(client);
  } finally {
    client.disconnect();
  }
}

/** Like libpq's `target_session_attrs=read-write`, but it tries all members at once. */
function withPrimary<T>(use: (client: pg.Client, member: string) => Promise<T>): Promise<T> {
  let isTaken = false;
  const attempt = (member: string) =>
    withPostgres(member, async (client) => {
      const { rows } = await client.query('show transaction_read_only');
      if (rows[0].transaction_read_only !== 'off' || isTaken) throw new Error(`${member} is not the primary`);
      isTaken = true;
      return use(client, member);
    });
  return Promise.any(listMembers('patroni').map(attempt));
}

/** Asks the first Sentinel that answers. A replica would reject the write. */
async function withMaster<T>(use: (client: Redis, member: string) => Promise<T>): Promise<T> {
  const ask = (sentinel: string) =>
    withRedis(sentinel, (client) => client.call('sentinel', 'get-master-addr-by-name', 'paws') as Promise<string[]>);
  const [address] = await Promise.any(listMembers('sentinel').map(ask));
  const master = listMembers('redis').find((member) => addressOf(member, SUBNET_PREFIX) === address);
  if (master === undefined) throw new Error(`the Sentinels name ${address}, which is no member's address`);
  return withRedis(master, (client) => use(client, master));
}

const readTable = async (client: pg.Client): Promise<number[]> =>
  (await client.query(`select id from ${name}`)).rows.map(({ id }) => id);

const readKey = async (client: Redis): Promise<number[]> => (await client.smembers(name)).map(Number);

async function fetchJson<T>(member: string, portAndPath: string): Promise<T> {
  const url = `http://${addressOf(member, SUBNET_PREFIX)}:${portAndPath}`;
  const response = await fetch(url, { signal: AbortSignal.timeout(timeoutMs) });
  return (await response.json()) as T;
}

type EtcdVariables = { readonly 'raft.status': { readonly id: string; readonly lead: string } };
type PatroniStatus = {
  readonly state: string;
  readonly role: string;
  readonly pause?: boolean;
  readonly replication_state?: string;
  readonly replication?: readonly { readonly application_name: string; readonly sync_state: string }[];
};

const describers = {
  async etcd(member: string): Promise<MemberFacts> {
    // The status of the API needs a login, and a login needs a quorum.
    const { id, lead } = (await fetchJson<EtcdVariables>(member, '2379/debug/vars'))['raft.status'];
    return { isLeader: lead === id, isWorking: lead !== '0' };
  },
  async patroni(member: string): Promise<MemberFacts> {
    const status = await fetchJson<PatroniStatus>(member, '8008/patroni');
    const isLeader = status.state === 'running' && ['master', 'primary'].includes(status.role);
    const syncStandbys = (status.replication ?? []).filter(({ sync_state }) => sync_state === 'sync');
    return {
      isLeader,
      isWorking: isLeader || status.replication_state === 'streaming',
      syncStandbys: syncStandbys.map(({ application_name }) => application_name),
      isInMaintenance: status.pause === true,
    };
  },
  async redis(member: string): Promise<MemberFacts> {
    const info = await withRedis(member, (client) => client.info('replication'));
    const isLeader = info.includes('role:master');
    return { isLeader, isWorking: isLeader || info.includes('master_link_status:up') };
  },
  async sentinel(member: string): Promise<MemberFacts> {
    await withRedis(member, (client) => client.call('sentinel', 'master', 'paws'));
    return { isLeader: false, isWorking: true };
  },
};

const requests = {
  /** Empties the table and the key. */
  async clear(): Promise<void> {
    await withPrimary((client) => client.query(`create table if not exists ${name} (id integer); delete from ${name}`));
    await withMaster((client) => client.del(name));
  },
  async drop(): Promise<void> {
    await withPrimary((client) => client.query(`drop table if exists ${name}`));
    await withMaster((client) => client.del(name));
  },
  write(store: Store, id: number): Promise<Acknowledgement> {
    if (store === 'redis') {
      return withMaster(async (client, member) => {
        await client.sadd(name, id);
        return { member, ids: await readKey(client) };
      });
    }
    return withPrimary(async (client, member) => {
      await client.query(`insert into ${name} values ($1)`, [id]);
      return { member, ids: await readTable(client) };
    });
  },
  read: (member: string): Promise<number[]> =>
    systemOf(member) === 'redis' ? withRedis(member, readKey) : withPostgres(member, readTable),
  describe: (member: string): Promise<MemberFacts> => describers[systemOf(member)](member),
};

const describeError = (error: unknown): string =>
  error instanceof AggregateError ? error.errors.map(describeError).join('; ') : String(error);

async function answer(line: string): Promise<void> {
  const { number, method, args } = JSON.parse(line) as { number: number; method: keyof Requests; args: unknown[] };
  const outcome = await Reflect.apply(requests[method], null, args).then(
    (value: unknown) => ({ value }),
    (error: unknown) => ({ error: describeError(error) }),
  );
  process.stdout.write(`${JSON.stringify({ number, ...outcome })}\n`);
}

createInterface({ input: process.stdin })
  .on('line', (line) => void answer(line))
  .on('close', () => process.exit(0));
