/** Runs a program's requests through real relays in this process, and cuts one of them. */
import { Redis } from 'ioredis';
import pg from 'pg';
import { type CutPoint, listPoints, selectRegularStatements } from '../../../source/rehearsal/points.ts';
import { openRelays } from '../../../source/rehearsal/relay/open.ts';
import { RequestLog } from '../../../source/rehearsal/request-log.ts';
import { recordStatements } from '../../../source/rehearsal/trace/record.ts';
import type { ShopServers } from '../shops.ts';

/** Both clients reconnect after a cut, and retry nothing. */
export type Clients = {
  readonly id: string;
  readonly url: string;
  sql(text: string, ...values: unknown[]): Promise<pg.QueryResult>;
  redis(): Redis;
};
export type Program = (clients: Clients) => Promise<unknown>;
export type Tracer = Awaited<ReturnType<typeof startTracer>>;

const idPrefix = '70617773-0000-4000-8000-';

export async function startTracer({ urls }: ShopServers) {
  const listenAt = { host: '127.0.0.1', port: 0 };
  const relays = await openRelays([urls.postgres, urls.redis], { env: {}, listenAt, allowsRemote: false });
  const [url = '', redisUrl = ''] = relays.map((relay) => relay.url);
  const rowSources = relays.map(({ system, target }) => ({ system, open: target.openRowReader }));
  const log = new RequestLog(idPrefix, rowSources);
  await log.rows.resume();
  recordStatements(relays, log);
  let postgres: pg.Client | null = null;
  let redisClient: Redis | null = null;

  async function sql(text: string, ...values: unknown[]) {
    if (postgres === null) {
      postgres = new pg.Client(url).on('error', () => {});
      await postgres.connect();
    }
    return postgres.query(text, values).catch((error: unknown) => {
      if (!(error instanceof pg.DatabaseError)) postgres = null;
      throw error;
    });
  }

  function redis(): Redis {
    if (redisClient === null || redisClient.status === 'end')
      redisClient = new Redis(redisUrl, { retryStrategy: null }).on('error', () => {});
    return redisClient;
  }

  async function send(program: Program, cutAt: string | null = null) {
    const request = log.begin(idPrefix + String(log.requests.length).padStart(12, '0'), cutAt);
    const [{ status }] = await Promise.allSettled([program({ id: request.id, url, sql, redis })]);
    request.isAcknowledged = status === 'fulfilled';
    log.close();
    await log.rows.readPending();
    if (cutAt === null && !request.isAcknowledged) throw new Error('a clean request failed');
    if (cutAt !== null && request.cut === null) throw new Error(`not reached: ${cutAt}`);
    return request;
  }

  return {
    variables: relays[0]?.variables,
    async learn(program: Program) {
      // As in a rehearsal, the first request is no sample: it may create what the others update.
      await send(program);
      const clean = [await send(program), await send(program), await send(program)];
      return { clean, points: listPoints(selectRegularStatements(clean.map(({ logged }) => [...logged]))) };
    },
    cut: (program: Program, point: CutPoint | undefined) => send(program, point?.trigger ?? 'no such point'),
    close(): void {
      log.rows.close();
      for (const relay of relays) relay.close();
    },
  };
}
