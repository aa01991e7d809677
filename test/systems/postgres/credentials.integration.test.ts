import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { probeEntryPoint } from '../../../source/evidence/observe/entry-points.ts';
import type { MemberAccess } from '../../../source/model/access.ts';
import type { Report } from '../../../source/model/report.ts';
import type { InspectionContext } from '../../../source/systems/contract/diagnosis/inspection.ts';
import { probeAsClient } from '../../../source/systems/postgres/inspection/client-probe.ts';
import { findApplicationLogins, listPostgresPorts } from '../../../source/systems/postgres/inspection/logins.ts';
import { queryPostgresOnce } from '../../../source/systems/postgres/query-once.ts';
import { certificatesFor, revokedCertificatesFor } from '../../helpers/certificates.ts';
import {
  installCertificates,
  type PostgresServer,
  postgresPassword,
  startPostgres,
} from '../../helpers/postgres-server.ts';
import { ensureCondaPackage } from '../../helpers/programs.ts';
import { type ConnectionInput, runPawsTop, runPsql } from './psql-comparison.ts';

const certificates = revokedCertificatesFor();
const { 'ca.pem': ca = '', 'node.pem': cert = '', 'node.key': key = '', crl = '' } = certificates;
const { 'ca.pem': otherCa = '' } = certificatesFor();
let bin: string;
let plain: PostgresServer;
let secured: PostgresServer;

/** Each role has the authentication method that its name says. `member` is the name in the certificate. */
const hba = `host all clear 127.0.0.1/32 password
host all trusted 127.0.0.1/32 trust
host all hashed 127.0.0.1/32 md5
host all banned 127.0.0.1/32 reject
host all all 127.0.0.1/32 scram-sha-256
`;

async function start(hasTls: boolean): Promise<PostgresServer> {
  const server = await startPostgres({ bin, settings: ['log_connections=on'] });
  const data = join(server.folder, 'data');
  installCertificates(server, certificates);
  writeFileSync(join(data, 'pg_hba.conf'), hasTls ? `hostssl all member 127.0.0.1/32 cert\n${hba}` : hba);
  const roles = ['clear', 'trusted', 'banned', 'scram', 'member', 'stale'];
  await server.query(`${roles.map((role) => `create role ${role} login password 'hunter2';`).join('')}
    set password_encryption = md5; create role hashed login password 'hunter2'`);
  const tls = ['ssl=on', 'ssl_ca_file=ca.pem', 'ssl_max_protocol_version=TLSv1.2'].map((setting) => `-c ${setting}`);
  await server.control('restart', ...(hasTls ? ['-o', tls.join(' ')] : []));
  return server;
}

beforeAll(async () => {
  bin = await ensureCondaPackage('postgresql=18');
  [plain, secured] = await Promise.all([start(false), start(true)]);
});
afterAll(() => Promise.all([plain?.stop(), secured?.stop()]));

type Case = readonly [
  server: 'plain' | 'TLS',
  role: string,
  options: string,
  connects: boolean,
  more?: Partial<ConnectionInput>,
];
const rootFile = (text: string) => ({ files: { '.postgresql/root.crt': text } });
const clientFiles = { files: { 'c.pem': cert, 'c.key': key, 'public.key': key } };
const service = (line: string) => ({ files: { '.pg_service.conf': `[shop]\n${line}\n` } });

const cases: readonly Case[] = [
  ['TLS', 'scram', 'sslmode=require&channel_binding=require', true],
  ['TLS', 'clear', 'sslmode=require&channel_binding=require', false],
  ['TLS', 'hashed', 'channel_binding=require', false],
  ['TLS', 'trusted', 'channel_binding=require', false],
  ['plain', 'scram', 'channel_binding=require', false],
  ['plain', 'scram', 'channel_binding=prefer', true],
  ['plain', 'scram', 'channel_binding=yes', false],
  ['plain', 'clear', '', true],
  ['plain', 'clear', '', false, { env: { PGCHANNELBINDING: 'require' } }],
  ['plain', 'clear', 'channel_binding=disable', true, { env: { PGCHANNELBINDING: 'require' } }],
  ['plain', 'clear', 'service=shop', false, service('channel_binding=require\nchannel_binding=disable')],
  ['plain', 'clear', 'service=shop', false, service('require_auth=scram-sha-256')],
  ['plain', 'scram', 'require_auth=scram-sha-256', true],
  ['plain', 'clear', 'require_auth=md5,scram-sha-256', false],
  ['plain', 'clear', '', false, { env: { PGREQUIREAUTH: '!password' } }],
  ['plain', 'hashed', 'require_auth=!password', true],
  ['plain', 'trusted', 'require_auth=!password', true],
  ['plain', 'trusted', 'require_auth=password', false],
  ['plain', 'scram', 'require_auth=none', false],
  ['plain', 'scram', 'require_auth=!md5,scram-sha-256', false],
  ['TLS', 'scram', 'sslmode=require', true, rootFile(ca)],
  ['TLS', 'scram', 'sslmode=require', false, rootFile(otherCa)],
  ['TLS', 'scram', '', false, { ...rootFile(otherCa), env: { PGSSLMODE: 'require' } }],
  ['TLS', 'scram', 'sslmode=verify-full&sslcrl=crl.pem', false, { files: { ...rootFile(ca).files, 'crl.pem': crl } }],
  ['TLS', 'scram', 'sslmode=require', false, { files: { ...rootFile(ca).files, '.postgresql/root.crl': crl } }],
  ['TLS', 'scram', 'sslmode=require&ssl_min_protocol_version=TLSv1.2', true],
  ['TLS', 'scram', 'sslmode=require&ssl_min_protocol_version=TLSv1.3', false],
  ['TLS', 'scram', 'sslmode=require&sslnegotiation=direct', true],
  ['TLS', 'scram', '', true, { env: { PGSSLMODE: 'require', PGSSLNEGOTIATION: 'direct' } }],
  ['TLS', 'scram', 'sslnegotiation=direct', false],
  ['TLS', 'member', 'sslcert=c.pem&sslkey=c.key', true, clientFiles],
  ['TLS', 'member', 'sslmode=require&sslcert=c.pem&sslkey=public.key', false, clientFiles],
  ['TLS', 'member', 'sslmode=require&sslcert=c.pem&sslkey=c.key&sslcertmode=disable', false, clientFiles],
  ['TLS', 'member', '', true, { files: { '.postgresql/postgresql.crt': cert, '.postgresql/postgresql.key': key } }],
  ['plain', 'scram', 'sslcertmode=require', false],
  ['plain', 'scram', 'requiressl=1', false],
  ['plain', 'scram', '', false, { env: { PGREQUIRESSL: '1' } }],
  ['plain', 'scram', 'ssl=true', false],
  ['plain', 'scram', 'sslmode=', false],
  ['plain', 'scram', 'sslmod=require', false],
  ['plain', 'scram', 'gssencmode=require', false],
  ['plain', 'scram', 'gssencmode=disable&requirepeer=nobody&connect_timeout=5', true],
];

test.for(cases.map((row, index) => [`${index}: ${row.slice(0, 3).join(' ')}`, row] as const))(
  'paws-top logs in exactly where psql does (%s)',
  async ([, [kind, role, options, connects, more]]) => {
    const server = kind === 'TLS' ? secured : plain;
    const input = { address: `postgres://${role}:hunter2@127.0.0.1:${server.port}/postgres?${options}`, ...more };
    expect(await runPsql(bin, server, input)).toBe(connects ? role : null);
    const result = await runPawsTop(server, input);
    expect(result.role, result.output).toBe(connects ? role : null);
    expect(result.output).not.toMatch(/hunter2|"internal"|cannot query/);
    // The server logs this once it has received the password.
    if (!connects) expect(result.log).not.toContain('connection authenticated: identity');
  },
);

test('the variables apply to the members of a --config file', async () => {
  const members = `postgres: { members: ["127.0.0.1:${plain.port}"], user: clear, password: hunter2 }`;
  const input = { address: '', files: { 'm.yaml': members }, env: { PGREQUIREAUTH: 'scram-sha-256' } };
  const { output, log } = await runPawsTop(plain, input, ['status', '--config', 'm.yaml']);
  expect(output).toContain('precondition.require-auth');
  expect(log).not.toContain('connection authenticated');
});

test.each([
  ['', ['--no-client-probes']],
  ['client-probes: false', []],
])('client probes can be turned off, which the verdict says (%s%s)', async (setting, flags) => {
  const address = `127.0.0.1:${plain.port}`;
  const file = `postgres: { members: ["${address}"], password: ${postgresPassword} }
logins: [{ address: "${address}", user: stale, password: wrong, database: postgres }]
${setting}`;
  const args = ['status', '--config', 'm.yaml', ...flags];
  const { report, log } = await runPawsTop(plain, { address, files: { 'm.yaml': file } }, args);
  expect(report?.verdict).toMatchObject({ level: 'ok', reasons: [{ code: 'engine.client-probes-off' }] });
  expect(report?.evidence?.entryPoints).toContainEqual(
    expect.objectContaining({ login: 'stale@postgres', result: 'not-probed' }),
  );
  expect(log).not.toContain('stale');
});

function accessTo({ port }: PostgresServer, username: string, password: string) {
  const endpoint = { via: 'address', host: '127.0.0.1', port } as const;
  const postgres = { endpoint, credentials: { username, password }, database: 'postgres' };
  const member = { name: 'localhost', system: 'postgres', container: '', aliases: [] } as const;
  return { member, ...postgres, postgres, tls: false } satisfies MemberAccess;
}

describe("an application's login", () => {
  async function probe(server: PostgresServer, login: string, options = '', env = {}) {
    const access = accessTo(server, 'postgres', postgresPassword);
    const DATABASE_URL = `postgres://${login}@localhost:${server.port}/postgres?${options}`;
    const stack = {
      access: [access],
      logins: [],
      containers: [{ container: { name: 'app', state: 'running' }, env: { DATABASE_URL, ...env } }],
      platform: { readFile: async (_: string, path: string) => (path === '/ca.pem' ? ca : otherCa) },
    } as unknown as InspectionContext;
    const [found] = findApplicationLogins(listPostgresPorts(stack), stack);
    if (found === undefined) throw new Error('the login was not found');
    const run = () =>
      probeAsClient({ access, postgres: access.postgres, login: found, wants: 'writes', isPasswordInUse: true });
    const entry = { member: 'localhost', name: 'direct', login: null, purpose: 'writes', probe: run } as const;
    return probeEntryPoint('postgres', entry, { report: {} as Report, hasKnownProblem: () => false });
  }

  test.for([
    ['plain', 'clear', 'sslmode=verify-full&channel_binding=require', 'not-probed'],
    ['plain', 'clear', '', 'not-probed'],
    ['plain', 'scram', 'sslmode=require', 'not-probed'],
    ['plain', 'scram', '', 'not-probed', { PGSSLMODE: 'require' }],
    ['plain', 'scram', 'sslaccept=strict', 'not-probed'],
    ['plain', 'scram', 'sslmode=disable&schema=public', 'ok'],
    ['TLS', 'clear', 'sslmode=disable', 'ok'],
    ['TLS', 'clear', 'require_auth=scram-sha-256', 'not-probed'],
    ['TLS', 'scram', 'sslmode=verify-full', 'not-probed'],
    ['TLS', 'scram', 'sslmode=require&sslrootcert=/other.pem', 'not-probed'],
    ['TLS', 'scram', 'sslmode=verify-full&sslrootcert=/ca.pem&channel_binding=require', 'ok'],
  ] as const)('on a %s server as %s with "%s" is %s', async ([kind, role, options, expected, env]) => {
    const server = kind === 'TLS' ? secured : plain;
    const logged = (await server.log()).length;
    const { result, detail } = await probe(server, `${role}:hunter2`, options, env);
    expect(result, detail ?? '').toBe(expected);
    expect((await server.log()).slice(logged).includes('connection authenticated')).toBe(expected === 'ok');
  });

  test('is tried once with a rejected password, keeps failing, and is tried at once with a new one', async () => {
    for (let round = 0; round < 3; round++) expect(await probe(plain, 'stale:old')).toMatchObject({ result: 'failed' });
    expect((await plain.log()).match(/authentication failed for user "stale"/g)).toHaveLength(1);
    expect(await probe(plain, 'stale:hunter2')).toMatchObject({ result: 'ok' });
  });
});

test.each([
  ['hashed', /authentication failed for user "hashed"/g],
  ['banned', /rejects connection .* user "banned"/g],
])("paws-top's own rejected login as %s is not repeated at once", async (role, line) => {
  const query = () => queryPostgresOnce(accessTo(plain, role, 'wrong'), 'select', []);
  for (let round = 0; round < 5; round++) await expect(query()).rejects.toMatchObject({ kind: 'unauthorized' });
  expect((await plain.log()).match(line)).toHaveLength(1);
});
