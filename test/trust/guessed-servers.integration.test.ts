/** A real standby at the address that paws-top guesses for it: on another host, at the primary's port. */
import { once } from 'node:events';
import { appendFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import type { Report } from '../../source/model/report.ts';
import { runCli } from '../helpers/cli.ts';
import { connectPostgres } from '../helpers/postgres-client.ts';
import { type PostgresServer, postgresPassword, startPostgres } from '../helpers/postgres-server.ts';

let primary: PostgresServer;
let standby: PostgresServer;
// Linux connects from 127.0.0.1 to every loopback address, so that is where the primary sees its standby.
const primaryHost = '127.0.9.2';

beforeAll(async () => {
  primary = await startPostgres();
  standby = await startPostgres({ standbyOf: primary });
  const configure = ({ folder }: PostgresServer, ...lines: readonly string[]) =>
    appendFileSync(join(folder, 'data', 'postgresql.auto.conf'), `${lines.join('\n')}\n`);
  configure(primary, `listen_addresses='${primaryHost}'`);
  await primary.control('restart');
  const source = `host=${primaryHost} port=${primary.port} user=postgres password=${postgresPassword}`;
  configure(standby, `port=${primary.port}`, `primary_conninfo='${source}'`, 'log_connections=on');
});
afterAll(() => Promise.all([primary, standby].map((server) => server?.stop())));

/** Restarts the standby with this login method, and returns a reader of what it logs from then on. */
async function restartStandby(method: string): Promise<() => Promise<string>> {
  writeFileSync(join(standby.folder, 'data', 'pg_hba.conf'), `host all all all ${method}`);
  await standby.control('stop');
  const logStart = (await standby.log()).length;
  const readLog = async () => (await standby.log()).slice(logStart);
  await standby.control('start');
  await vi.waitUntil(async () => (await readLog()).includes('started streaming'), 30_000);
  return readLog;
}

function runStatus(hosts: readonly string[]) {
  const address = `postgres://postgres@${hosts.map((host) => `${host}:${primary.port}`).join()}/postgres`;
  const env = { PGPASSWORD: postgresPassword, XDG_STATE_HOME: join(primary.folder, 'state') };
  return runCli(['status', '--json', address], { env });
}

test.each([
  ['scram-sha-256', 'is a guess', true],
  ['password', 'is a guess', false],
  ['password', 'is given', true],
])('a standby that asks for the method %s, and whose address %s, gets a login: %s', async (method, origin, isSent) => {
  const readLog = await restartStandby(method);
  const { stdout, stderr } = await runStatus(origin === 'is given' ? [primaryHost, 'localhost'] : [primaryHost]);

  expect(await readLog()).toContain('connection received');
  expect((await readLog()).includes('connection authenticated')).toBe(isSent);
  expect((JSON.parse(stdout) as Report).postgres?.members).toHaveLength(isSent ? 2 : 1);
  expect(stderr.includes('add it to the address')).toBe(!isSent);
});

test("a server that is listed by whatever answers at Patroni's default port gets no cleartext password", async () => {
  const readLog = await restartStandby('password');
  const login = { host: primaryHost, port: primary.port, user: 'postgres', password: postgresPassword };
  const session = await connectPostgres({ ...login, application_name: 'Patroni' });
  onTestFinished(() => session.end());
  const { rows } = await session.query('select system_identifier::text as id from pg_control_system()');

  const body = JSON.stringify({
    state: 'running',
    role: 'replica',
    patroni: { scope: 'a' },
    database_system_identifier: rows[0].id,
    members: [{ name: 'a', api_url: `http://${primaryHost}:8008/patroni`, host: 'localhost', port: primary.port }],
  });
  const api = createServer((_, response) => response.setHeader('connection', 'close').end(body));
  await once(api.listen(8008, primaryHost), 'listening');
  onTestFinished(() => void api.close());

  const { stdout } = await runStatus([primaryHost]);
  expect(stdout).toContain('its address is only a guess');
  expect(await readLog()).not.toContain('connection authenticated');
});
