import { expect, test } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import { createReason } from '../../../source/model/member-reasons.ts';
import type { StackState } from '../../../source/model/view.ts';
import {
  createQuorumGoal,
  findObstacle,
  serversGoal,
  waitUntilReady,
} from '../../../source/systems/contract/actions/ready.ts';
import type { ActionRunContext } from '../../../source/systems/contract/actions/types.ts';

function createState(answers: readonly string[], hasQuorum: boolean): StackState {
  const etcd = answers.map((kind) => ({ reading: kind === 'ok' ? { status: 'ok' } : { problem: { kind } } }));
  const reasons = hasQuorum ? [] : [createReason('etcd.no-quorum', 'down', null, 'no quorum')];
  return { snapshot: { etcd, at: 5 }, report: { verdict: { reasons } } } as unknown as StackState;
}

async function wait(...states: readonly StackState[]): Promise<void> {
  async function waitUntil(isMet: (state: StackState) => boolean): Promise<StackState> {
    const state = states.find(isMet);
    if (state === undefined) throw new StackError('timeout.condition', 'timed out');
    return state;
  }
  const context = { dependencies: { waitUntil } } as unknown as ActionRunContext;
  await waitUntilReady(context, createQuorumGoal('etcd'), { since: 0 });
}

const minority = createState(['ok', 'timeout', 'timeout'], false);
const silent = createState(['timeout', 'timeout', 'timeout'], true);

test.each([
  ['time out', silent],
  ['refuse our connections', createState(['refused', 'refused', 'refused'], true)],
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

test('a problem counts only if it is new or has become worse, and only a poll after the change counts', () => {
  function withProblem(level: 'degraded' | 'down', member: string): StackState {
    const reasons = [createReason('etcd.member-down', level, member, `${member} is ${level}`)];
    return { snapshot: { at: 5 }, report: { verdict: { reasons } } } as unknown as StackState;
  }
  const before = withProblem('degraded', 'etcd1');
  const judge = (state: StackState, since = 5) => findObstacle(serversGoal, state, { since, before });
  expect(judge(before)).toBeNull();
  expect(judge(before, 6)).not.toBeNull();
  expect(judge(withProblem('down', 'etcd1'))).toBe('etcd1 is down');
  expect(judge(withProblem('degraded', 'etcd2'))).toBe('etcd2 is degraded');
});
