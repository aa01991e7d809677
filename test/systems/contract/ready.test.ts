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

test.each([
  ['no progress', 3_600_000, 0, [180_000]],
  ['progress for a while', 3_600_000, 2, [180_000, 30_000, 30_000]],
  ["progress up to the user's limit", 220_000, Infinity, [180_000, 30_000, 10_000]],
  ['a limit below the usual time', 5_000, Infinity, [5_000]],
])('a wait with %s', async (_, limitMs, progressCount, expected) => {
  const waits: number[] = [];
  async function waitUntil(isMet: (state: StackState) => boolean, { timeoutMs }: { timeoutMs: number }) {
    isMet(minority);
    waits.push(timeoutMs);
    throw new StackError('timeout.condition', 'timed out');
  }
  const patience = { limitMs, showsProgress: async () => waits.length <= progressCount };
  const context = { dependencies: { waitUntil }, patience } as unknown as ActionRunContext;
  const seconds = expected.reduce((sum, ms) => sum + ms) / 1_000;
  await expect(waitUntilReady(context, serversGoal, { since: 0 })).rejects.toThrow(`after ${seconds} s`);
  expect(waits).toEqual(expected);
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
