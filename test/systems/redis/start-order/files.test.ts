import { expect, test } from 'vitest';
import type { StoredMember } from '../../../../source/systems/contract/actions/start-order.ts';
import { readNodeFiles } from '../../../../source/systems/redis/start-order/files.ts';

const setup = {
  isCertain: true,
  source: 'its command',
  directory: '/data',
  loads: 'appendonlydir/appendonly.aof',
  snapshot: 'dump.rdb',
};

test.each([
  ['REDIS0011', 'sound'],
  ['VALKEY080', 'sound'],
  ['\0\0\0\0\0\0\0\0\0', 'damaged'],
])('an append-only file whose base begins with %j is %s', async (magic, kind) => {
  const files: Record<string, string> = {
    manifest: 'file appendonly.aof.1.base.rdb seq 1 type b\nfile appendonly.aof.1.incr.aof seq 1 type i\n',
    '1.base.rdb': `${magic}\xff${'\0'.repeat(8)}`,
    '1.incr.aof': '*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\nb\r\n',
  };
  const read = (path: string) => {
    const text = files[path.replace('/data/appendonlydir/appendonly.aof.', '')];
    if (text === undefined) return null;
    return { kind: 'file', head: Buffer.from(text, 'latin1'), isWhole: true, size: text.length, modifiedAt: 1 };
  };
  const member = { startup: { env: {} }, readFiles: async (paths: string[]) => paths.map(read) };
  expect((await readNodeFiles(member as unknown as StoredMember, setup)).kind).toBe(kind);
});
