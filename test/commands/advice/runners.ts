/** Runs a printed connection string or snippet with a real client. Each runner returns the port of the server that it reached. */
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { ClientName } from '../../../source/systems/contract/actions/console-types.ts';
import { ensureCondaPackage, ensureDebianPackages } from '../../helpers/programs.ts';

export type Env = Readonly<Record<string, string>>;
export type Runner = (text: string, env?: Env) => Promise<number>;

const compiled = join(tmpdir(), `paws-top-clients-${randomUUID()}`);

/** Installs the clients and compiles the Java and Go programs. The returned function removes the compiled programs. */
export async function installClients(): Promise<() => void> {
  await Promise.all([
    ensureDebianPackages(
      ...['postgresql-client-15', 'python3-psycopg', 'default-jdk-headless', 'libpostgresql-jdbc-java'],
      ...['golang-go', 'golang-github-jackc-pgx-v4-dev', 'redis-tools', 'python3-redis', 'etcd-client'],
    ),
    // Debian 12 has SQLAlchemy 1.4, which has no dialect for psycopg 3.
    ensureCondaPackage('sqlalchemy=2'),
  ]);
  mkdirSync(compiled);
  await run('javac', ['-d', compiled, source('Jdbc.java'), source('ReadProperties.java')]);
  await run('/usr/bin/go', ['build', '-o', join(compiled, 'pgx'), source('pgx.go')], {
    GO111MODULE: 'off',
    GOPATH: '/usr/share/gocode',
    CGO_ENABLED: '0',
  });
  return () => rmSync(compiled, { recursive: true });
}

/** Runs a program in the repository's root, where Node finds pg and ioredis, and returns its output. */
export async function run(program: string, args: readonly string[], env: Env = {}): Promise<string> {
  const options = { cwd: join(import.meta.dirname, '..', '..', '..'), timeout: 240_000 };
  const base = { PATH: process.env.PATH, HOME: process.env.HOME, LANG: 'C.UTF-8' };
  return (await promisify(execFile)(program, args, { ...options, env: { ...base, ...env } })).stdout.trim();
}

export const node = (code: string, env: Env = {}): Promise<string> =>
  run(process.execPath, ['--input-type=module', '-e', `${code}\nprocess.exit();`], env);
const python = (code: string, env: Env = {}): Promise<string> => run('/usr/bin/python3', ['-c', code], env);
const java = (args: readonly string[], env: Env = {}): Promise<string> =>
  run('java', ['-XX:TieredStopAtLevel=1', '-cp', `${compiled}:/usr/share/java/postgresql.jar`, ...args], env);
const source = (name: string): string => join(import.meta.dirname, 'programs', name);
const literal = JSON.stringify;

export const portQuery = 'select inet_server_port() as port';

/** `options` are keyword arguments of create_engine. */
export async function sqlalchemy(url: string, options = ''): Promise<number> {
  const code = `
import sys
sys.path.append("/usr/lib/python3/dist-packages")
from sqlalchemy import create_engine, text
print(create_engine(${literal(url)}, ${options}).connect().scalar(text("${portQuery}")))`;
  return Number(await run(join(await ensureCondaPackage('sqlalchemy=2'), 'python'), ['-c', code]));
}

const ioredis: Runner = async (text, env) => {
  const code = `
import { Redis } from "ioredis";
const redis = ${text.startsWith('redis') ? `new Redis(${literal(text)})` : text};
await redis.set("key", "value");
console.log((await redis.info("server")).match(/tcp_port:(\\d+)/)[1]);`;
  return Number(await node(code, env));
};

/**
 * Spring is not available from the package sources that the tests use. Instead, Java's Properties class parses the
 * text, as in Spring Boot, and ioredis connects with the values. The property names are not verified.
 */
const spring: Runner = async (text, env) => {
  const lines = (await java(['ReadProperties'], { TEXT: text })).split('\n');
  const values = new Map(
    lines.map((line) => line.split(' ').map((part) => Buffer.from(part, 'hex').toString()) as [string, string]),
  );
  const value = (name: string) => values.get(`spring.data.redis.${name}`);
  const options = {
    name: value('sentinel.master'),
    sentinels: value('sentinel.nodes')
      ?.split(',')
      .map((address) => ({ host: address.split(':')[0], port: Number(address.split(':')[1]) })),
    sentinelCommandTimeout: 1_000,
    sentinelUsername: value('sentinel.username'),
    sentinelPassword: value('sentinel.password'),
    username: value('username'),
    password: value('password'),
    ...(value('ssl.enabled') === 'true' ? { tls: {}, sentinelTLS: {}, enableTLSForSentinelMode: true } : {}),
  };
  return ioredis(`new Redis(${literal(options)})`, env);
};

export const runners: Readonly<Record<ClientName, Runner>> = {
  // Run through a shell in single quotes, as a user would paste it.
  psql: async (url) => Number(await run('sh', ['-c', `psql '${url}' -XwAtc '${portQuery}'`])),
  psycopg: async (url) =>
    Number(
      await python(`import psycopg; print(psycopg.connect(${literal(url)}).execute("${portQuery}").fetchone()[0])`),
    ),
  pgx: async (url) => Number(await run(join(compiled, 'pgx'), [url])),
  JDBC: async (url) => Number(await java(['Jdbc', url])),
  'SQLAlchemy 2': (url) => sqlalchemy(url),
  async 'node-postgres'(text) {
    const setup = text.startsWith('postgresql:')
      ? `const connect = () => new pg.Pool({ connectionString: ${literal(text)} }).connect();`
      : text;
    return Number(
      await node(
        `import pg from "pg";\n${setup}\nconsole.log((await (await connect()).query("${portQuery}")).rows[0].port);`,
      ),
    );
  },
  async 'redis-cli'(url, env) {
    const info = await run('sh', ['-c', `redis-cli --no-auth-warning -u '${url}' info server`], env);
    return Number(/tcp_port:(\d+)/.exec(info)?.[1]);
  },
  ioredis,
  async 'redis-py'(text, env) {
    const code = `
from redis import from_url
from redis.sentinel import Sentinel
client = ${text.startsWith('redis') ? `from_url(${literal(text)})` : text}
client.set("key", "value")
print(client.info("server")["tcp_port"])`;
    return Number(await python(code, env));
  },
  'Spring Boot 3': spring,
  async etcdctl(variables) {
    const output = await run('sh', ['-ec', `${variables} etcdctl put key value; ${variables} etcdctl member list`]);
    return Number(/:(\d+), false$/.exec(output)?.[1]);
  },
};
