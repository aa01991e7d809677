import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { StackError } from '../../source/base/errors.ts';
import { guardChanges } from '../../source/guard/guard.ts';
import { checkContainerForIgnoredData } from '../../source/guard/ignored-data.ts';
import { readStackStorage } from '../../source/guard/storage.ts';
import type { ContainerChange } from '../../source/model/guard.ts';
import type { ContainerDetails } from '../../source/platform/container.ts';
import { describeEngineStorage } from '../../source/platform/docker/storage.ts';
import type { Platform } from '../../source/platform/platform.ts';
import { containerWith } from '../platform/containers.ts';

const withStatus = (statusCode: number) => new StackError('rejected', 'rejected', { cause: { statusCode } });
const timeout = new StackError('timeout', 'no answer');

type Fault = { readonly read: string; readonly error: StackError; readonly times?: number };
let lastId = 0;

/** Asks about a server whose data is in a named volume. */
async function listHarms(fault: Fault, disruption: ContainerChange['disruption'] = 'remove') {
  let remaining = fault.times ?? Number.POSITIVE_INFINITY;
  async function answer<T>(read: string, value: T): Promise<T> {
    if (read !== fault.read || remaining === 0) return value;
    remaining -= 1;
    throw fault.error;
  }
  const platform = {
    readFile: () => answer('file', ''),
    processes: () => answer('processes', [{ owner: '0:0', argv: ['postgres'] }]),
    listeningPorts: async () => [],
    storage: (details: ContainerDetails) => describeEngineStorage(details, () => answer('volume', false)),
    control: { command: () => answer('command', { exitCode: 127, output: '' }) },
  } as unknown as Platform;

  lastId += 1;
  const details = containerWith({
    // Only the processes reveal a server that a script starts.
    argv: fault.read === 'processes' ? ['/start.sh'] : ['postgres'],
    env: { PGDATA: '/data' },
    mounts: [{ destination: '/data', type: 'volume', name: 'data' }],
    container: { id: `id${lastId}`, name: 'db' },
  });
  const storage = await readStackStorage(platform, [details], []);
  const { dangers } = guardChanges([{ containers: [{ container: 'db', disruption }] }], null, storage);
  return dangers.filter(({ isDoubt }) => !isDoubt).map(({ harm }) => harm);
}

test.each(['volume', 'file', 'command', 'processes'])(
  'a change needs consent if reading the %s fails twice',
  async (read) => {
    expect(await listHarms({ read, error: timeout })).toEqual(['data-loss']);
    expect(await listHarms({ read, error: withStatus(500) })).toEqual(['data-loss']);
    expect(await listHarms({ read, error: timeout, times: 1 })).toEqual([]);
  },
);

test.each([403, 404])('status %i is an answer', async (status) => {
  expect(await listHarms({ read: 'file', error: withStatus(status) })).toEqual([]);
});

test.each([
  'ps: exec: "ps": executable file not found in $PATH',
  "ps: ps: bad -o argument 'uid'",
  "Couldn't find PID field in ps output",
])('a host without a compatible ps has answered: %s', async (text) => {
  const cause = { statusCode: 500, message: `(HTTP code 500) server error - ${text} ` };
  const error = new StackError('rejected', 'rejected', { cause });
  expect(await listHarms({ read: 'processes', error }, 'restart')).toEqual([]);
});

test('a pause loses no data, whatever could be read', async () => {
  expect(await listHarms({ read: 'volume', error: timeout }, 'suspend')).toEqual([]);
});

test.each([
  ['fails twice', [withStatus(500), timeout], ['data-loss']],
  ['fails once', [timeout], []],
  ['is not kept by its driver', [withStatus(501), withStatus(501)], []],
])("a stopped server's start is judged if its log %s", async (_, errors, harms) => {
  const file = { kind: 'file', head: Buffer.from('x'.repeat(200)), size: 200, modifiedAt: 1_000 };
  const platform = {
    async logs() {
      const error = errors.shift();
      if (error !== undefined) throw error;
      return { stream: Readable.from([]), framed: false };
    },
    openFiles: async () => ({
      readEntry: async (_id: string, path: string) => (path.endsWith('manifest') ? null : file),
    }),
  } as unknown as Platform;
  const details = containerWith({
    argv: ['redis-server', '--appendonly', 'yes', '--dir', '/data'],
    container: { name: 'cache', state: 'exited' },
  });
  const { dangers } = await checkContainerForIgnoredData(platform, { ...details, lastStartAt: 1 });
  expect(dangers.map(({ harm }) => harm)).toEqual(harms);
});
