/** For each client library, an HTTP server that makes one write per request. The code of a change is pasted into it. */
import type { ByPlace } from '../../../source/model/drills/client-libraries.ts';
import { databaseLogin as login } from '../../drills/imitation/single-servers.ts';

export type Runtime = 'node' | 'python' | 'java';

/** A program reads DATABASE_HOST, DATABASE_PORT, PORT and SERIAL from its environment. */
export type ClientProgram = {
  readonly runtime: Runtime;
  /** The packages whose versions the table names. */
  readonly packages: readonly string[];
  source(change: ByPlace): string;
};

const insert = 'insert into orders default values';

const node = (body: string): string => `
import http from 'node:http';
import net from 'node:net';
const address = { host: process.env.DATABASE_HOST, port: Number(process.env.DATABASE_PORT) };
const login = { ...address, ...${JSON.stringify(login)} };
${body}
let last = Promise.resolve();
http.createServer((_, response) => {
  const written = process.env.SERIAL ? last.then(write) : write();
  last = written.then(() => response.end(), () => response.writeHead(500).end());
}).listen(process.env.PORT, '127.0.0.1');`;

const python = (body: string): string => `
import http.server, os
host, port = os.environ['DATABASE_HOST'], int(os.environ['DATABASE_PORT'])
address = f'${login.user}:${login.password}@{host}:{port}/${login.database}'
${body}
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        try:
            write()
            self.send_response(200)
        except Exception:
            self.send_response(500)
        self.end_headers()
server = http.server.HTTPServer if os.environ.get('SERIAL') else http.server.ThreadingHTTPServer
server.request_queue_size = 128
server(('127.0.0.1', int(os.environ['PORT'])), Handler).serve_forever()`;

export const clientPrograms: Readonly<Record<string, ClientProgram>> = {
  'node-postgres, pool.connect': {
    runtime: 'node',
    packages: ['pg'],
    source: ({ options = '', setup = '', onError = 'client.release()' }) =>
      node(`
import pg from 'pg';
const pool = new pg.Pool({ ...login, ${options} });
${setup};
async function write() {
  const client = await pool.connect();
  try { await client.query('${insert}'); } catch (error) { ${onError}; throw error; }
  client.release();
}`),
  },
  'node-postgres, pool.query': {
    runtime: 'node',
    packages: ['pg'],
    source: ({ options = '', setup = '' }) =>
      node(`
import pg from 'pg';
const pool = new pg.Pool({ ...login, ${options} });
${setup};
const write = () => pool.query('${insert}');`),
  },
  'postgres.js': {
    runtime: 'node',
    packages: ['postgres'],
    source: ({ options = '' }) =>
      node(`
import postgres from 'postgres';
const sql = postgres({ ...login, ${options} });
const write = async () => await sql\`${insert}\`;`),
  },
  Knex: {
    runtime: 'node',
    packages: ['knex', 'pg'],
    source: ({ setup }) =>
      node(`
import createKnex from 'knex';
const knex = createKnex({ client: 'pg', connection: login,
  ${setup === undefined ? '' : `pool: { afterCreate(client, done) { ${setup}; done(); } }`} });
const write = async () => await knex.raw('${insert}');`),
  },
  'psycopg pool': {
    runtime: 'python',
    packages: ['psycopg-pool', 'psycopg'],
    source: ({ options = '', onError = 'pass' }) =>
      python(`
import psycopg, psycopg_pool
pool = psycopg_pool.ConnectionPool(f'postgresql://{address}', open=True, ${options})
def write():
    with pool.connection() as connection:
        try:
            connection.execute('${insert}')
        except (psycopg.errors.ReadOnlySqlTransaction, psycopg.errors.FeatureNotSupported):
            ${onError}
            raise`),
  },
  SQLAlchemy: {
    runtime: 'python',
    packages: ['sqlalchemy', 'psycopg'],
    source: ({ options = '', onError = 'pass' }) =>
      python(`
import sqlalchemy
engine = sqlalchemy.create_engine(f'postgresql+psycopg://{address}', ${options})
@sqlalchemy.event.listens_for(engine, 'handle_error')
def on_error(context):
    ${onError}
def write():
    with engine.begin() as connection:
        connection.execute(sqlalchemy.text('${insert}'))`),
  },
  'JDBC with HikariCP': {
    runtime: 'java',
    packages: ['libhikaricp-java', 'libpostgresql-jdbc-java'],
    source: ({ options = '', setup = '', onError = '' }) => `
import java.sql.*;
public class Application {
  public static void main(String[] args) throws Exception {
    var env = System.getenv();
    var pool = new com.zaxxer.hikari.HikariDataSource();
    pool.setJdbcUrl("jdbc:postgresql://" + env.get("DATABASE_HOST") + ":" + env.get("DATABASE_PORT") + "/${login.database}?${options}");
    pool.setUsername("${login.user}");
    pool.setPassword("${login.password}");
    ${setup};
    var address = new java.net.InetSocketAddress("127.0.0.1", Integer.parseInt(env.get("PORT")));
    var server = com.sun.net.httpserver.HttpServer.create(address, 128);
    if (!env.containsKey("SERIAL")) server.setExecutor(java.util.concurrent.Executors.newCachedThreadPool());
    server.createContext("/", exchange -> {
      int status = 500;
      try (Connection connection = pool.getConnection()) {
        try (Statement statement = connection.createStatement()) {
          statement.execute("${insert}");
          status = 200;
        } catch (SQLException error) {
          if ("25006".equals(error.getSQLState()) || "0A000".equals(error.getSQLState())) { ${onError}; }
        }
      } catch (SQLException error) {
        error.printStackTrace();
      }
      exchange.sendResponseHeaders(status, -1);
      exchange.close();
    });
    server.start();
  }
}`,
  },
  ioredis: {
    runtime: 'node',
    packages: ['ioredis'],
    source: ({ options = '' }) =>
      node(`
import { Redis } from 'ioredis';
const client = new Redis({ ...address, ${options} });
const write = () => client.incr('orders');`),
  },
  'node-redis': {
    runtime: 'node',
    packages: ['redis'],
    source: ({ setup = '', onError }) =>
      node(`
import { createClient } from 'redis';
const client = createClient({ socket: address });
${setup};
await client.connect();
async function write() {
  const timer = setTimeout(async () => { ${onError ?? ''} }, 2000);
  await client.incr('orders').finally(() => clearTimeout(timer));
}`),
  },
  'redis-py': {
    runtime: 'python',
    packages: ['redis-py'],
    source: ({ options = '' }) =>
      python(`
import redis
client = redis.Redis(host=host, port=port, ${options})
def write():
    client.incr('orders')`),
  },
  BullMQ: {
    runtime: 'node',
    packages: ['bullmq'],
    source: ({ options = '' }) =>
      node(`
import { Queue } from 'bullmq';
const queue = new Queue('orders', { connection: { ...address, ${options} } });
const write = () => queue.add('order', {});`),
  },
};
