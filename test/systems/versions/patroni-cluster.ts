/** A Patroni cluster of two members with one etcd, in synchronous mode. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type pg from 'pg';
import { connectPostgres, queryPostgres } from '../../helpers/postgres-client.ts';
import { ensureCondaPackage, ensureDebianPackages } from '../../helpers/programs.ts';
import { eventually } from '../../helpers/stack.ts';
import type { postgresRows } from './matrix.ts';
import { debianRoot, freePorts, membersAt, password, type Servers, startEtcd } from './servers.ts';
import { waitTimeoutMs } from './watched-stack.ts';

/** A replication slot of this name is left alone by Patroni. */
export const foreignSlot = 'foreign_slot';

const dynamicConfiguration = {
  ...{ loop_wait: 1, ttl: 30, retry_timeout: 10, synchronous_mode: true, ignore_slots: [{ name: foreignSlot }] },
  postgresql: { parameters: { fsync: 'off', shared_buffers: '16MB', log_line_prefix: '<%a|%e> ' } },
};

/** Starts `pg1` as the leader and `pg2` as its standby. Patroni knows them as `of-pg1` and `of-pg2`. */
export async function startPatroniCluster(servers: Servers, row: Omit<(typeof postgresRows)[number], 'node'>) {
  // Patroni is pure Python, so both versions run on this machine's interpreter and libraries.
  await ensureDebianPackages('patroni', 'python3-etcd');
  const root = await debianRoot(row.patroni.from);
  const bin = await ensureCondaPackage(`postgresql=${row.postgres.version}`);
  const etcd = await startEtcd(servers, row.etcd, 1);
  const [apiPorts, postgresPorts] = [await freePorts(2), await freePorts(2)];
  const isOk = async (url: string) => (await fetch(url)).ok || null;
  const waitFor = (url: string) =>
    eventually(() => isOk(url), waitTimeoutMs).catch(() => Promise.reject(new Error(servers.logTails())));

  await waitFor(`http://127.0.0.1:${etcd[0]}/health`);
  for (const [index, name] of ['pg1', 'pg2'].entries()) {
    const [api, postgres] = [apiPorts[index], postgresPorts[index]].map((port) => `127.0.0.1:${port}`);
    const data = join(servers.folder, name);
    const configuration = {
      scope: 'matrix',
      name: `of-${name}`,
      restapi: { listen: api, connect_address: api, authentication: { username: 'patroni', password } },
      etcd3: { hosts: `127.0.0.1:${etcd[0]}` },
      bootstrap: { dcs: dynamicConfiguration, initdb: ['no-sync', { encoding: 'UTF8' }] },
      postgresql: {
        ...{ listen: postgres, connect_address: postgres, data_dir: data, bin_dir: bin, pgpass: `${data}.pgpass` },
        basebackup: ['no-sync', { checkpoint: 'fast' }],
        parameters: { unix_socket_directories: servers.folder },
        pg_hba: ['host all all 127.0.0.1/32 md5', 'host replication all 127.0.0.1/32 md5'],
        authentication: {
          superuser: { username: 'postgres', password },
          replication: { username: 'copier', password },
        },
      },
    };
    const file = servers.write(`${name}.yml`, JSON.stringify(configuration));
    const env = { PYTHONPATH: join(root, 'usr/lib/python3/dist-packages') };
    servers.start(name, ['/usr/bin/python3', join(root, 'usr/bin/patroni'), file], env);
    servers.afterStop(() => stopPostgres(data));
    await waitFor(`http://${api}/${index === 0 ? 'primary' : 'replica'}`);
  }

  const members = {
    etcd: { members: membersAt('etcd', etcd) },
    patroni: {
      members: membersAt('pg', apiPorts),
      user: 'patroni',
      password,
      postgres: { user: 'postgres', password },
    },
  };
  return { members, bin, apiPorts, postgresPorts };
}

/** PostgreSQL outlives Patroni. SIGQUIT is its immediate shutdown, which removes postmaster.pid last. */
export async function stopPostgres(data: string): Promise<void> {
  const file = join(data, 'postmaster.pid');
  const pid = existsSync(file) ? Number.parseInt(readFileSync(file, 'utf8'), 10) : 0;
  if (!(pid > 0 && existsSync(`/proc/${pid}`))) return;
  process.kill(pid, 'SIGQUIT');
  await eventually(() => (existsSync(file) ? null : true), waitTimeoutMs);
}

const login = { user: 'postgres', password, application_name: 'shop' };

/** Connects as the application `shop`. The connection ends with `end` or with the server. */
export function connectClient(port: number | undefined, database = 'postgres'): Promise<pg.Client> {
  return connectPostgres({ ...login, port, database });
}

/** Runs SQL on a new connection and returns the rows of its last statement. */
export const runSql = (port: number | undefined, sql: string, database = 'postgres'): Promise<pg.QueryResultRow[]> =>
  queryPostgres({ ...login, port, database }, sql);

/**
 * Returns the errors and warnings that PostgreSQL logged for sessions of paws-top and of the programs that it runs. A restart
 * causes the SQLSTATEs 57P01 and 57P03, a restore causes 57P04 on the standby, and class 08 is a closed connection
 * (PostgreSQL manual, appendix A).
 */
export const postgresErrorsIn = (servers: Servers): string[] =>
  ['pg1', 'pg2'].flatMap(
    (name) =>
      servers
        .log(name)
        .match(/^<(paws.top|pg_dump|psql)[^|]*\|(?!57P0[134]|08)\w+> (WARNING|ERROR|FATAL|PANIC):.*/gm) ?? [],
  );
