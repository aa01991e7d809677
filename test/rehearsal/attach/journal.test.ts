import { expect, test, vi } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import { currentProcessIdentity } from '../../../source/base/process/identity.ts';
import { describeAttachments } from '../../../source/journal/attachments.ts';
import { openJournal } from '../../../source/journal/journal.ts';
import { startLiveTrace } from '../../../source/rehearsal/attach/live-trace.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';

const undo = vi.hoisted(() => vi.fn(async () => {}));
vi.mock('../../../source/rehearsal/attach/journal.ts', () => ({ journalAttachments: async () => undo }));
vi.mock('../../../source/rehearsal/attach/start-agent.ts', () => ({
  drainTimeoutMs: 1_000,
  startAgent: async () => ({ call: async (name: string) => (name === 'renew' ? 0 : undefined), close() {} }),
}));

test('a detach that failed can be tried again', async () => {
  undo.mockClear();
  const context = { platform: { events: () => [] } };
  const target = {
    plan: {},
    servers: [],
    attacher: { setUp() {} },
    prepared: { waitForApplicationExit() {} },
    readFacts() {},
  };
  const listener = { onStep() {}, onBatch() {}, onDetached() {} };
  const trace = await startLiveTrace(context as never, target as never, listener, new AbortController().signal);

  undo.mockRejectedValueOnce(new StackError('timeout', 'the engine did not answer'));
  await expect(trace.detach()).rejects.toMatchObject({ code: 'timeout' });
  await trace.detach();
  await trace.detach();
  expect(undo).toHaveBeenCalledTimes(2);
});

test('a member that starts is among the containers whose inspection is retried', async () => {
  const list = vi.fn(async () => []);
  const events = () => [{ type: 'started', containerId: 'b2', name: 'shop-db-1', project: 'shop' }];
  const context = { platform: { events, list }, discover: async () => ({ access: [] }) };
  const target = {
    project: 'shop',
    plan: { containerId: 'a1' },
    details: { container: { name: 'shop-web-1' } },
    servers: [],
    attacher: { setUp() {} },
    prepared: { waitForApplicationExit() {} },
    readFacts() {},
  };
  const listener = { onStep() {}, onBatch() {}, onDetached() {} };
  const trace = await startLiveTrace(context as never, target as never, listener, new AbortController().signal);
  await expect.poll(() => list.mock.calls).toEqual([[['shop-web-1', 'shop-db-1']]]);
  await trace.detach();
});

test('an attachment is described while its owner holds it', async () => {
  const env = { XDG_STATE_HOME: createTestFolder() };
  const journal = openJournal({ env, project: 'shop' });
  const entry = {
    schema: 1,
    id: 'attach-1',
    project: 'shop',
    host: null,
    drill: 'attach',
    what: 'relay: web',
    createdAt: 0,
    deadlineAt: Number.MAX_SAFE_INTEGER,
    undo: [{ op: 'detach', container: 'abc', name: 'shop-web-1', attachment: 'a', startedAt: 0 }],
    owner: await currentProcessIdentity(),
  } as const;

  await journal.write(entry);
  expect(await describeAttachments(env, 'shop')).toEqual([expect.stringContaining('shop-web-1')]);
  await journal.write({ ...entry, deadlineAt: 0 });
  expect(await describeAttachments(env, 'shop')).toEqual([]);
});
