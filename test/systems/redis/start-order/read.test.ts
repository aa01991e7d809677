import { globSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, test, vi } from 'vitest';
import type { StoredMember } from '../../../../source/systems/contract/actions/start-order.ts';
import { hasSavedConflict, saveConflict } from '../../../../source/systems/redis/start-order/conflicts.ts';
import { orderRedisStart } from '../../../../source/systems/redis/start-order/order.ts';

const key = { project: 'shop', name: 'r1' };

beforeEach(async () => {
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-conflicts-'));
  vi.stubEnv('XDG_STATE_HOME', folder);
  await saveConflict(key, 'r2');
  return () => {
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  };
});

/** A node without a container, whose volume has a snapshot with keys. r1 is the declared master. */
function createMember(name: string, more: Partial<StoredMember> = {}): StoredMember {
  const role = name === 'r1' ? [] : ['--replicaof', 'r1', '6379'];
  const snapshot = { kind: 'file', head: Buffer.from('REDIS0012'), isWhole: false, modifiedAt: 1_000 };
  return {
    name,
    container: name,
    project: 'shop',
    system: 'redis',
    aliases: [name],
    state: 'stopped',
    isStarted: true,
    startup: { argv: ['redis-server', ...role], env: {}, workingDirectory: '/data', origin: {} },
    run: null,
    missingVolume: null,
    readSettings: async () => null,
    readFiles: async (paths) => paths.map(() => snapshot as never),
    isEmpty: async () => false,
    readLog: async () => [],
    findAccess: async () => null,
    ...more,
  };
}

test('a recorded conflict stops a start without containers', async () => {
  const { candidates } = await orderRedisStart([createMember('r1'), createMember('r2')], null);
  expect(candidates).toEqual(['r2', 'r1']);
  expect(hasSavedConflict(key)).toBe(true);
});

test('a record that cannot be looked up is not taken for absent', async () => {
  const [path = ''] = globSync(`${process.env.XDG_STATE_HOME}/**/conflicts/r1.json`);
  rmSync(path);
  // Unlike a missing permission, a loop of links also stops root.
  symlinkSync(path, path);
  const order = orderRedisStart([createMember('r1'), createMember('r2')], null);
  await expect(order).rejects.toMatchObject({ code: 'precondition.state-dir-unwritable' });
});

const copied: Partial<StoredMember> = {
  run: { startedAt: 0, endedAt: 2_000, isCleanExit: true },
  readLog: async () => [{ at: 1, text: '1:S 03 Jan 2027 * MASTER <-> REPLICA sync: Finished with success' }],
};

test.each([
  ['the node has lost its volume', { missingVolume: 'data' }, {}],
  ['the other node has copied it', {}, copied],
])('the record ends once %s', async (_, first, second) => {
  const { dangers } = await orderRedisStart([createMember('r1', first), createMember('r2', second)], null);
  expect(dangers).toEqual([]);
  expect(hasSavedConflict(key)).toBe(false);
});
