import { expect, test, vi } from 'vitest';
import type { MemberAccess } from '../../../source/model/access.ts';
import { saveMemory } from '../../../source/systems/redis/memory.ts';

const server = vi.hoisted(() => ({ answers: [] as string[], sent: [] as unknown[] }));
vi.mock('../../../source/systems/redis/inspection/client-probe.ts', () => ({
  withRedisSession: async () => [server.answers.shift()?.replaceAll(' ', '\r\n')],
}));
vi.mock('../../../source/systems/redis/probes/session.ts', () => ({
  openRedisSession: () => ({ send: async (command: unknown) => server.sent.push(command), close() {} }),
}));

async function save(answers: readonly string[], loads?: string) {
  Object.assign(server, { answers: [...answers], sent: [] });
  await saveMemory({} as MemberAccess, { loads });
  return server;
}

test('it waits for the writes that Redis holds back during an fsync', async () => {
  const answers = [512, 512, 0].map((bytes) => `aof_enabled:1 aof_buffer_length:${bytes}`);
  expect(await save(answers)).toEqual({ answers: [], sent: [] });
});

test('an append-only file that cannot be written is an error', async () => {
  await expect(save(['aof_enabled:1 aof_last_write_status:err aof_buffer_length:9'])).rejects.toThrow(/cannot write/);
});

test('an append-only file that the next start would ignore does not count', async () => {
  expect((await save(['aof_enabled:1 aof_buffer_length:0'], 'dump.rdb')).sent).toEqual([['save']]);
});
