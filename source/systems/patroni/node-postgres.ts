import { type MemberAddress, toStringLiteral } from '../kit/connection-strings.ts';

type SnippetOptions = {
  readonly addresses: readonly MemberAddress[];
  /** JavaScript source of the options that all hosts share. */
  readonly options: readonly string[];
  readonly timeoutMs: number;
};

/**
 * Generates JavaScript that follows the leader with node-postgres, which accepts one host and has no
 * `target_session_attrs` (pg-connection-string uses the WHATWG URL class, which rejects a list of hosts).
 *
 * The snippet tests every connection, because a demoted leader accepts connections but refuses writes. Without `error`
 * listeners on the pool and on each client, a broken connection crashes the process (node-postgres.com/apis/pool).
 */
export const nodePostgresSnippet = ({ addresses, options, timeoutMs }: SnippetOptions): string => `\
// Import pg, then call connect() in place of pool.connect(), and release the client as usual.
const hosts = [${addresses.map(({ host, port }) => `{ host: ${toStringLiteral(host)}, port: ${port} }`).join(', ')}];
const options = { ${[...options, `connectionTimeoutMillis: ${timeoutMs}`].join(', ')} };
let pools = hosts.map((host) => new pg.Pool({ ...host, ...options }));
for (const pool of pools) pool.on("error", () => {}).on("connect", (client) => client.on("error", () => {}));
async function connect() {
  const errors = [];
  for (const pool of pools) {
    let client;
    try {
      client = await pool.connect();
      const { rows } = await client.query({ text: "show transaction_read_only", query_timeout: ${timeoutMs} });
      if (rows[0].transaction_read_only !== "off") throw new Error("the server is read-only");
      pools = [pool, ...pools.filter((other) => other !== pool)];
      return client;
    } catch (error) {
      client?.release(true);
      errors.push(error);
    }
  }
  throw new AggregateError(errors, "no PostgreSQL server accepts writes");
}`;
