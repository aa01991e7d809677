import pg from 'pg';

/** Connects to PostgreSQL, by default on the loopback. The caller ends the client. */
export async function connectPostgres(config: pg.ClientConfig | string): Promise<pg.Client> {
  const client = new pg.Client(typeof config === 'string' ? config : { host: '127.0.0.1', ...config });
  // A test may end the session or stop the server at any time. The connection's error then also rejects the query.
  await client.on('error', () => {}).connect();
  return client;
}

/** Runs SQL on a new connection, and returns the rows of its last statement. */
export async function queryPostgres(config: pg.ClientConfig | string, sql: string): Promise<pg.QueryResultRow[]> {
  const client = await connectPostgres(config);
  return [await client.query(sql).finally(() => client.end())].flat().at(-1)?.rows ?? [];
}
