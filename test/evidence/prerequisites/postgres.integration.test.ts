// @module-tag slow

import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import pg from 'pg';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import type { Report } from '../../../source/model/report.ts';
import { runCli } from '../../helpers/cli.ts';
import {
  installCertificates,
  type PostgresServer,
  postgresPassword,
  startPostgres,
} from '../../helpers/postgres-server.ts';
import { dayMs, issueCertificate } from './dated-certificates.ts';

const ca = issueCertificate('ca', [-400, 400]);
const patience = { timeout: 80_000, interval: 500 };

let primary: PostgresServer;
let standby: PostgresServer;
/** A second cluster. Its backlogs age while the other tests run. */
let stalled: Awaited<ReturnType<typeof startStalledCluster>>;

const conninfoWith = (options = ''): string =>
  `host=127.0.0.1 port=${primary.port} user=copier password=hush application_name=second ${options}`;

async function configure(server: PostgresServer, name: string, value: string): Promise<void> {
  await server.query(`alter system set ${name} = '${value}'`);
  await server.query('select pg_reload_conf()');
}

/** Starts a primary whose archive hangs, and a standby whose replay hangs. */
async function startStalledCluster() {
  const source = await startPostgres({ settings: ['archive_mode=on', "archive_command='true'"] });
  const copy = await startPostgres({ standbyOf: source, settings: ['wal_receiver_status_interval=1s'] });
  const release = join(source.folder, 'release');
  await configure(source, 'archive_command', `while [ ! -e ${release} ]; do sleep 1; done`);
  const [startup] = await copy.query("select pid from pg_stat_activity where backend_type = 'startup'");
  // Switching first keeps the replay backlog far below a size that polling reports.
  await source.query('create table orders (); select pg_switch_wal()');
  const caughtUp = () => source.query('select from pg_stat_replication where replay_lsn >= pg_current_wal_lsn()');
  await vi.waitUntil(async () => (await caughtUp()).length === 1, patience);
  process.kill(Number(startup?.pid), 'SIGSTOP');
  await source.query('insert into orders default values');

  function resume(): void {
    process.kill(Number(startup?.pid), 'SIGCONT');
    writeFileSync(release, '');
  }
  return { primary: source, standby: copy, resume };
}

beforeAll(async () => {
  stalled = await startStalledCluster();
  primary = await startPostgres({ settings: ['archive_mode=on', "archive_command='true'"] });
  await primary.query("create role copier login replication password 'hush'");
  standby = await startPostgres({ standbyOf: primary, settings: ['wal_receiver_status_interval=1s'] });
  await configure(standby, 'primary_conninfo', conninfoWith());
  const streams = () => primary.query("select from pg_stat_replication where usename = 'copier'");
  await vi.waitUntil(async () => (await streams()).length === 1, patience);
});
afterAll(() => Promise.all([primary, standby, stalled?.primary, stalled?.standby].map((server) => server?.stop())));

type Cluster = { readonly primary: PostgresServer; readonly standby: PostgresServer };
type ExpectedFinding = readonly [code: string, level: string, text: RegExp];

async function readFindings({ primary, standby }: Cluster) {
  const env = { PGPASSWORD: postgresPassword, XDG_STATE_HOME: `${primary.folder}/state` };
  const address = `postgres://postgres@127.0.0.1:${primary.port},127.0.0.1:${standby.port}/postgres`;
  const { stdout } = await runCli(['status', '--json', address], { env });
  expect(stdout).not.toContain('hush');
  return (JSON.parse(stdout) as Report).verdict.reasons;
}

const expectFindings = (...expected: readonly ExpectedFinding[]) => expectFindingsIn({ primary, standby }, expected);

const expectFindingsIn = (cluster: Cluster, expected: readonly ExpectedFinding[]) =>
  expect
    .poll(() => readFindings(cluster), patience)
    .toMatchObject(
      expected.map(([code, level, text]) => ({
        code: `postgres.${code}`,
        level,
        text: expect.stringMatching(text),
        mend: expect.any(String),
      })),
    );

test('a healthy cluster has no findings', () => expectFindings());

test('status logs in to a standby once for its polls and all of its checks, and once to prove a new login', async () => {
  const log = join(standby.folder, 'logins.log');
  const env = { PGPASSWORD: postgresPassword, XDG_STATE_HOME: `${primary.folder}/state` };
  const address = `postgres://postgres@127.0.0.1:${primary.port},127.0.0.1:${standby.port}/postgres`;
  const countLogins = async (): Promise<number> => {
    rmSync(log, { force: true });
    await runCli(['status', '--debug', log, address], { env });
    // Discovery has logged in before, to find the members behind the address.
    const [, text = ''] = readFileSync(log, 'utf8').split('search for members');
    expect(text).toContain(`:${standby.port} select extract(epoch from clock_timestamp())`);
    return text.split(`:${standby.port} log in to`).length - 1;
  };
  // On a busy machine, a check may rightly stop waiting for the shared connection.
  await expect.poll(countLogins, patience).toBe(2);
});

test.each([
  ["password 'other'", "password 'hush'", /password is no longer/],
  ["valid until '2020-01-01'", "valid until 'infinity'", /has expired/],
  ['nologin', 'login', /LOGIN/],
])('a standby that still streams after ALTER ROLE %s could not log in again', async (change, undo, text) => {
  await primary.query(`alter role copier ${change}`);
  await expectFindings(['failover-obstacle', 'degraded', text]);
  await primary.query(`alter role copier ${undo}`);
  await expectFindings();
});

test('an MD5 password is compared too', async () => {
  await primary.query("set password_encryption = md5; alter role copier password 'other'");
  await expectFindings(['failover-obstacle', 'degraded', /password is no longer/]);
  await primary.query("set password_encryption = md5; alter role copier password 'hush'");
  await expectFindings();
  await primary.query("alter role copier password 'hush'");
});

test('the password of a connected role is announced before it expires', async () => {
  const until = new Date(Date.now() + 10.5 * dayMs).toISOString();
  await primary.query(`create role shop login password 's' valid until '${until}'`);
  const client = new pg.Client({
    host: '127.0.0.1',
    port: primary.port,
    user: 'shop',
    password: 's',
    database: 'postgres',
  });
  await client.connect();
  onTestFinished(() => client.end());
  await expectFindings(['password-expiring', 'ok', /shop .*10d/]);
});

test('the missing programs of a standby are found before it needs them', async () => {
  await configure(standby, 'archive_command', '/opt/gone/archive %p');
  await configure(standby, 'recovery_end_command', '/opt/gone/finish');
  await expectFindings(
    ['program-missing', 'degraded', /archive_command .*\/opt\/gone\/archive/],
    ['failover-obstacle', 'degraded', /recovery_end_command .*\/opt\/gone\/finish/],
  );
  await configure(standby, 'archive_command', '/bin/true');
  await configure(standby, 'recovery_end_command', '');
  await expectFindings();
});

test('a certificate is found in its file, and in the handshake until the server is reloaded', async () => {
  function install(days: readonly [number, number]): void {
    const { pem, key } = issueCertificate('second', days, ca);
    installCertificates(standby, { 'node.pem': pem, 'node.key': key, 'ca.pem': ca.pem });
  }
  install([-355, 10]);
  await configure(standby, 'ssl', 'on');
  await expectFindings(['certificate-expiring', 'ok', /server\.crt/]);

  install([-366, -1]);
  await standby.query('select pg_reload_conf()');
  await expectFindings(['certificate-expired', 'degraded', /server\.crt/]);

  install([-1, 365]);
  await expectFindings(['certificate-expired', 'degraded', /presents/]);
  await standby.query('select pg_reload_conf()');
  await expectFindings();
});

test("the certificate in a standby's primary_conninfo counts too", async () => {
  const path = join(standby.folder, 'copier.crt');
  writeFileSync(path, issueCertificate('copier', [-366, -1], ca).pem, { mode: 0o644 });
  await configure(standby, 'primary_conninfo', conninfoWith(`sslcert=${path}`));
  await expectFindings(['certificate-expired', 'degraded', /copier\.crt/]);
  await configure(standby, 'primary_conninfo', conninfoWith());
  await expectFindings();
});

test('one look shows an archive and a replay that hang, however small they are', { timeout: 240_000 }, async () => {
  const stuck = () => stalled.primary.query("select from pg_stat_replication where replay_lag > '45 s'");
  await vi.waitUntil(async () => (await stuck()).length === 1, { timeout: 120_000, interval: 1_000 });
  await expectFindingsIn(stalled, [
    ['backlog-stalled', 'degraded', /archived/],
    ['backlog-old', 'degraded', /not replayed/],
  ]);
  stalled.resume();
  await expectFindingsIn(stalled, []);
});

test('none of these checks is logged by the servers', async () => {
  for (const server of [primary, standby, stalled.primary, stalled.standby])
    expect(await server.log()).not.toMatch(/ERROR|WARNING|authentication failed|not permitted|could not accept SSL/);
});
