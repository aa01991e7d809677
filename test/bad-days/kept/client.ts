/** A client that uses no code of paws-top. It connects through published ports, so it outlives networks and the engine. */
import { Redis } from 'ioredis';
import pg from 'pg';
import { addressOf, listMembers, type Store } from '../members.ts';

export type Client = ReturnType<typeof createClient>;

type Options = {
  readonly subnetPrefix: string;
  findPort(member: string): number;
  readonly redisPassword?: string;
  readonly postgresPassword?: string;
};

const host = '127.0.0.1';
const timeoutMs = 2_000;
/** The table, and the prefix of the keys. */
const name = 'kept';

export function createClient({ subnetPrefix, findPort, redisPassword, postgresPassword }: Options) {
  async function sendToRedis<T>(member: string, command: string, ...args: readonly string[]): Promise<T> {
    const client = new Redis({
      host,
      port: findPort(member),
      password: redisPassword,
      lazyConnect: true,
      enableReadyCheck: false,
      disableClientInfo: true,
      retryStrategy: null,
      maxRetriesPerRequest: 0,
      commandTimeout: timeoutMs,
    });
    client.on('error', () => {}); // the failing command reports the error
    try {
      await client.connect();
      return (await client.call(command, ...args)) as T;
    } finally {
      client.disconnect();
    }
  }

  async function query(member: string, text: string): Promise<string[]> {
    const login = { user: 'paws', database: 'paws', password: postgresPassword };
    const limits = { connectionTimeoutMillis: timeoutMs, query_timeout: timeoutMs };
    const client = new pg.Client({ host, port: findPort(member), ...login, ...limits });
    client.on('error', () => {});
    try {
      await client.connect();
      return (await client.query(text)).rows.map(({ value }) => String(value));
    } finally {
      void client.end(); // a paused server would never confirm it
    }
  }

  async function findMaster(): Promise<string> {
    const ask = (sentinel: string) => sendToRedis<string[]>(sentinel, 'sentinel', 'get-master-addr-by-name', 'paws');
    const [address] = await Promise.any(listMembers('sentinel').map(ask));
    const master = listMembers('redis').find((member) => addressOf(member, subnetPrefix) === address);
    if (master === undefined) throw new Error(`the Sentinels name ${address}, which is no member's address`);
    return master;
  }

  async function requirePrimary(member: string): Promise<string> {
    const [isStandby] = await query(member, 'select pg_is_in_recovery() as value');
    if (isStandby !== 'false') throw new Error(`${member} is not the primary`);
    return member;
  }

  const findLeader = (store: Store): Promise<string> =>
    store === 'redis' ? findMaster() : Promise.any(listMembers('patroni').map(requirePrimary));

  return {
    findLeader,
    createTable: async () => query(await findLeader('patroni'), `create table if not exists ${name} (value text)`),
    dropTable: async () => query(await findLeader('patroni'), `drop table if exists ${name}`),
    deleteKeys: async (marks: readonly string[]) => sendToRedis(await findMaster(), 'del', name, ...marks),
    /** Resolves once the write is acknowledged. It is not retried. */
    async write(store: Store, leader: string, mark: string): Promise<void> {
      if (store === 'redis') await sendToRedis(leader, 'set', mark, '1');
      else await query(leader, `insert into ${name} values ('${mark}')`);
    },
    read: (store: Store, member: string): Promise<string[]> =>
      store === 'redis' ? sendToRedis(member, 'keys', `${name}*`) : query(member, `select value from ${name}`),
    async countReplicas(): Promise<number> {
      const info = await sendToRedis<string>('redis1', 'info', 'replication');
      return info.match(/state=online/g)?.length ?? 0;
    },
    delayFailovers: () =>
      Promise.all(
        listMembers('sentinel').map((member) =>
          sendToRedis(member, 'sentinel', 'set', 'paws', 'down-after-milliseconds', '120000'),
        ),
      ),
    async areSentinelsReady(): Promise<boolean> {
      const infos = await Promise.all(
        listMembers('sentinel').map((member) => sendToRedis<string>(member, 'info', 'sentinel')),
      );
      return infos.every((info) => /status=ok.*slaves=2,sentinels=3/.test(info));
    },
  };
}
