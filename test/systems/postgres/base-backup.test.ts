import { createHash } from 'node:crypto';
import { expect, onTestFinished, test, vi } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import type { PostgresClient } from '../../../source/systems/postgres/client.ts';
import { checkBaseBackup } from '../../../source/systems/postgres/inspection/base-backup.ts';
import * as queries from '../../../source/systems/postgres/query-once.ts';
import { fakeControl } from '../../helpers/fake-control.ts';
import { details, fakeEngine } from '../../helpers/fake-engine.ts';
import { accessTo } from '../fake-server.ts';

const timeOut = async (): Promise<never> => {
  throw new StackError('timeout', 'no answer');
};
const readable = {
  directory: '/data' as string | null,
  readDisk: async () => ({ exitCode: 0, output: '/dev/sda1 10 4 6 40% /data\n2\t/data\n' }),
  readSize: async () => [{ bytes: 8_192 }],
  runPsql: async () => ({ exitCode: 0, output: '' }),
  readCatalogs: async (_work: (client: PostgresClient) => Promise<unknown>): Promise<unknown> => ({ unknowns: [] }),
  hasDefaultOptions: true,
};

async function check(changes: Partial<typeof readable>) {
  const { directory, readDisk, readSize, runPsql, readCatalogs, hasDefaultOptions } = { ...readable, ...changes };
  vi.spyOn(queries, 'queryPostgresOnce').mockImplementation(readSize);
  vi.spyOn(queries, 'withMonitoringClient').mockImplementation((_access, _timeoutMs, work) => readCatalogs(work));
  onTestFinished(() => void vi.restoreAllMocks());
  const { control } = fakeControl({ command: (_, argv) => (argv.includes('psql') ? runPsql() : readDisk()) });
  const platform = await fakeEngine([], control).connect();
  const access = accessTo(1, 'patroni', { endpoint: null, postgres: null });
  return checkBaseBackup({
    standby: { platform, access, details: details('standby') },
    directory,
    primary: access,
    name: 'standby',
    host: 'standby',
    conninfo: { user: 'replicator', host: 'primary', password: 'secret' },
    hasDefaultOptions,
  });
}

test('a copy may fill the free space and that of the deleted data, but no more', async () => {
  expect(await check({})).toEqual({ unknowns: [] });
  expect(await check({ readSize: async () => [{ bytes: 8_193 }] })).toEqual({
    obstacle: expect.stringMatching(/room/),
  });
});

test.each([
  ['the data directory is unknown', { directory: null }],
  ['the container has no df', { readDisk: async () => ({ exitCode: 127, output: '' }) }],
  ['the engine does not answer', { readDisk: timeOut }],
  ["the primary's size cannot be read", { readSize: timeOut }],
  ['there are further tablespaces', { readSize: async () => [{ bytes: 1, has_others: true }] }],
])('the space is unknown if %s', async (_, changes) => {
  expect(await check(changes)).toEqual({ unknowns: [expect.stringMatching(/room/)] });
});

test("the login is unknown if the primary's catalogs cannot be read", async () => {
  expect(await check({ readCatalogs: timeOut })).toEqual({ unknowns: [expect.stringMatching(/login/)] });
});

test('the network is unknown if psql cannot run on the standby', async () => {
  expect(await check({ runPsql: timeOut })).toEqual({ unknowns: [expect.stringMatching(/connect/)] });
});

const hash = (algorithm: string, text: string): string => createHash(algorithm).update(text).digest('hex');
const catalogRow = {
  may_read_hba: true,
  may_read_verifiers: true,
  free_senders: 2,
  free_slots: 1,
  quoted: 'replicator',
  can_log_in: true,
  can_replicate: true,
  digest: hash('sha256', `md5${hash('md5', 'secretreplicator')}`),
};
const passwordRule = {
  type: 'host',
  database: ['replication'],
  user_name: ['all'],
  address: 'all',
  netmask: null,
  auth_method: 'md5',
  error: null,
};

/** A primary that answers every query but the one for pg_hba.conf with the same row. */
function answerWith(changes: object): typeof readable.readCatalogs {
  const query = async (sql: string) => [
    sql.endsWith('pg_hba_file_rules') ? passwordRule : { ...catalogRow, ...changes },
  ];
  return (work) => work({ query, target: 'primary' } as unknown as PostgresClient);
}
const askForPassword = async () => ({ exitCode: 2, output: 'fe_sendauth: no password supplied' });

test.each([
  ['everything is readable', {}, []],
  ['pg_hba.conf is not readable', { may_read_hba: false }, [/login/]],
  ['pg_authid is not readable', { may_read_verifiers: false, digest: undefined }, [/login/]],
  ['the senders are not readable', { free_senders: undefined }, [/senders/]],
  ['the slots are not readable', { free_slots: undefined }, [/slots/]],
])('what is unknown about a primary that asks for a password, if %s', async (_, changes, patterns) => {
  const unknowns = patterns.map((pattern) => expect.stringMatching(pattern));
  expect(await check({ runPsql: askForPassword, readCatalogs: answerWith(changes) })).toEqual({ unknowns });
});

test('a login that has worked without a password needs no catalog', async () => {
  expect(await check({ readCatalogs: answerWith({ may_read_hba: false }) })).toEqual({ unknowns: [] });
});

test('with other options, it is unknown how many senders and slots the copy needs', async () => {
  const result = await check({ readCatalogs: answerWith({}), hasDefaultOptions: false });
  expect(result).toEqual({ unknowns: [expect.stringMatching(/senders/)] });
});
