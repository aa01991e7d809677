import { beforeAll, expect, test } from 'vitest';
import { execInService } from '../helpers/drill.ts';
import { ensureStack, status } from '../helpers/stack.ts';
import { runInClient, undoAfterTest, waitForFinding, waitForReason } from './advice.ts';

// Checks the diagnosis of problems reported by users of such stacks. follow-advice.e2e.test.ts also follows the advice.

beforeAll(ensureStack);

test('a Redis master that refuses writes because of min-replicas-to-write is reported as down', async () => {
  const master = (await status()).report.redis?.master ?? '';
  undoAfterTest(() => runInClient('redis', master, 'config set min-replicas-to-write 0'));
  await runInClient('redis', master, 'config set min-replicas-to-write 5');
  expect(await waitForReason('redis.too-few-replicas', new RegExp(`^${master} `))).toBe('down');
}, 90_000);

test('a Redis replica whose password the master rejects is diagnosed from its log', async () => {
  const { redis } = (await status()).report;
  const replica = redis?.members.find(({ name }) => name !== redis.master)?.name ?? '';
  const restoreCommand = `REDISCLI_AUTH=$REDIS_PASSWORD redis-cli config set masterauth "$REDIS_PASSWORD"`;
  undoAfterTest(() => execInService(replica, restoreCommand));
  await runInClient('redis', replica, 'config set masterauth by-hand\nclient kill type master');
  await waitForFinding('redis.link', /\(masterauth\)/);
}, 90_000);
