import { expect, onTestFinished, test, vi } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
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
  readCatalogs: async (): Promise<unknown> => ({ unknowns: [] }),
};

async function check(changes: Partial<typeof readable>) {
  const { directory, readDisk, readSize, runPsql, readCatalogs } = { ...readable, ...changes };
  vi.spyOn(queries, 'queryPostgresOnce').mockImplementation(readSize);
  vi.spyOn(queries, 'withMonitoringClient').mockImplementation(readCatalogs);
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
    conninfo: { user: 'replicator', host: 'primary' },
    hasDefaultOptions: true,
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
])('the space is unknown if %s', async (_, changes) => {
  expect(await check(changes)).toEqual({ unknowns: [expect.stringMatching(/room/)] });
});

test("the login is unknown if the primary's catalogs cannot be read", async () => {
  expect(await check({ readCatalogs: timeOut })).toEqual({ unknowns: [expect.stringMatching(/login/)] });
});

test('the network is unknown if psql cannot run on the standby', async () => {
  expect(await check({ runPsql: timeOut })).toEqual({ unknowns: [expect.stringMatching(/connect/)] });
});
