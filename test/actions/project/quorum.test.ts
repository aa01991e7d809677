import { expect, test, vi } from 'vitest';
import { waitForQuorum } from '../../../source/actions/project/quorum.ts';
import { StackError } from '../../../source/base/errors.ts';
import { createReason } from '../../../source/model/member-reasons.ts';
import type { StackState } from '../../../source/model/view.ts';
import type { ActionRunContext } from '../../../source/systems/contract/actions/types.ts';

function createState(answers: readonly string[], hasQuorum: boolean): StackState {
  const etcd = answers.map((kind) => ({ reading: kind === 'ok' ? { status: 'ok' } : { problem: { kind } } }));
  const reasons = hasQuorum ? [] : [createReason('etcd.no-quorum', 'down', null, 'no quorum')];
  return { snapshot: { etcd }, report: { verdict: { reasons } } } as unknown as StackState;
}

async function wait(...states: readonly StackState[]): Promise<void> {
  async function waitUntil(isMet: (state: StackState) => boolean): Promise<StackState> {
    const state = states.find(isMet);
    if (state === undefined) throw new StackError('timeout.condition', 'timed out');
    return state;
  }
  await waitForQuorum('etcd', { dependencies: { refresh: vi.fn(), waitUntil } } as unknown as ActionRunContext);
}

const minority = createState(['ok', 'timeout', 'timeout'], false);
const silent = createState(['timeout', 'timeout', 'timeout'], true);

test.each([
  ['time out', silent],
  ['refuse our connections', createState(['refused', 'refused', 'refused'], false)],
  ['reject our login', createState(['unauthorized', 'unauthorized', 'unauthorized'], true)],
])('members that all %s fail the wait', async (_, state) => {
  await expect(wait(state)).rejects.toThrow('no member can be read');
});

test('a minority that answers fails the wait, even if it then misses a poll', async () => {
  await expect(wait(minority, silent)).rejects.toMatchObject({ code: 'timeout.condition' });
});

test('a quorum that forms ends the wait', async () => {
  await expect(wait(silent, minority, createState(['ok', 'ok', 'timeout'], true))).resolves.toBeUndefined();
});
