import { expect, test } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import type { ContainerState } from '../../../source/base/topology.ts';
import { createUndoHandler } from '../../../source/journal/undo-dispatcher.ts';
import { withEngineFaults } from '../../../source/platform/docker/connect.ts';
import type { EngineUndo, NetworkAttachment } from '../../../source/platform/faults/undo-steps.ts';
import type { ContainerControl } from '../../../source/platform/platform.ts';
import type { JournalEntry } from '../../../source/systems/contract/drills/types.ts';
import { fakeControl } from '../../helpers/fake-control.ts';
import { details, fakeEngine } from '../../helpers/fake-engine.ts';

const networkSettings: NetworkAttachment = {
  network: 'paws',
  ipv4: '172.28.3.1',
  ipv6: null,
  aliases: ['redis1'],
  links: [],
};
const stepFor = <Op extends 'start' | 'end' | 'unpause' | 'clear-network'>(op: Op) =>
  ({ op, container: 'c1', name: 'redis1' }) as const;
const reconnected = expect.stringMatching(/^redis1 reconnected .*paws.*172\.28\.3\.1$/);
const connect = { op: 'connect', container: 'c1', name: 'redis1', networks: [networkSettings] } as const;

/** Applies an undo step on a fake engine that obeys every request, except as overridden by `parts`. */
async function runUndo(undo: EngineUndo, initial: ContainerState | null, parts: Partial<ContainerControl> = {}) {
  let state = initial;
  let networks: readonly NetworkAttachment[] = [];
  const becomes = (next: ContainerState) => async () => {
    state = next;
  };
  const { control, calls } = fakeControl({
    start: becomes('running'),
    unpause: becomes('running'),
    kill: becomes('exited'),
    connect: async (_, wanted) => {
      networks = [wanted];
    },
    networksOf: async () => networks,
    ...parts,
  });
  const inspect = async () => (state === null ? null : details('c1', state as 'running'));
  const engine = { ...(await fakeEngine([], control).connect()), inspect };
  const applyUndo = createUndoHandler(async () => []);
  return { message: await applyUndo(undo, { project: 'paws' } as JournalEntry, withEngineFaults(engine, {})), calls };
}

test.each(['created', 'exited', 'dead'] as const)('a container that is %s is started', async (state) => {
  expect(await runUndo(stepFor('start'), state)).toEqual({ message: 'redis1 started', calls: ['start c1'] });
});

test.each(['running', 'paused', 'restarting', 'removing', null] as const)(
  'a container that is %s is not started',
  async (state) => {
    expect(await runUndo(stepFor('start'), state)).toEqual({ message: null, calls: [] });
  },
);

test('an undo whose request the engine fails is sent once more', async () => {
  let attempts = 0;
  async function unpause(): Promise<void> {
    attempts += 1;
    throw new StackError('closed', 'the engine closed the connection');
  }
  await expect(runUndo(stepFor('unpause'), 'paused', { unpause })).rejects.toMatchObject({ kind: 'closed' });
  expect(attempts).toBe(2);
});

test('only a paused container is unpaused', async () => {
  expect(await runUndo(stepFor('unpause'), 'paused')).toEqual({ message: 'redis1 unpaused', calls: ['unpause c1'] });
  expect(await runUndo(stepFor('unpause'), 'running')).toEqual({ message: null, calls: [] });
});

test('a stand-in container is killed, and one that is already gone is not an error', async () => {
  expect(await runUndo(stepFor('end'), 'running')).toEqual({ message: 'redis1 stopped', calls: ['kill c1'] });
  expect(await runUndo(stepFor('end'), null)).toEqual({ message: null, calls: [] });
});

test('losing a race to another process is not a failure, but an engine timeout is', async () => {
  const fails = (kind: 'not-running' | 'timeout') => async () => {
    throw new StackError(kind, 'failed');
  };
  expect((await runUndo(stepFor('end'), 'exited', { kill: fails('not-running') })).message).toBe(null);
  await expect(runUndo(stepFor('unpause'), 'paused', { unpause: fails('timeout') })).rejects.toMatchObject({
    kind: 'timeout',
  });
  expect((await runUndo(stepFor('clear-network'), 'running', { runSidecar: fails('not-running') })).message).toBe(null);
});

test('an undo that the engine accepts but that has no effect fails', async () => {
  const ignore = async () => {};
  const results = await Promise.allSettled([
    runUndo(stepFor('start'), 'exited', { start: ignore }),
    runUndo(stepFor('unpause'), 'paused', { unpause: ignore }),
    runUndo(stepFor('end'), 'running', { kill: ignore }),
    runUndo(connect, 'running', { connect: ignore }),
  ]);
  expect(results).toMatchObject(Array(4).fill({ status: 'rejected', reason: { code: 'rejected.undo-ineffective' } }));
});

test('a disconnected container is reconnected with its original settings', async () => {
  expect(await runUndo(connect, 'running')).toEqual({
    message: reconnected,
    calls: [`connect c1 ${JSON.stringify(networkSettings)}`],
  });
});

test.each([
  ['address', { ipv4: null }],
  ['names', { aliases: [] }],
] as const)('a container with the wrong %s is reconnected', async (_, wrong) => {
  const { message, calls } = await runUndo(connect, 'running', {
    networksOf: async () => [{ ...networkSettings, ...wrong }],
  });
  expect(message).toEqual(reconnected);
  expect(calls).toEqual(['disconnect c1 paws', `connect c1 ${JSON.stringify(networkSettings)}`]);
});

test('a correctly connected container is left alone, even if the engine added an alias', async () => {
  const networksOf = async () => [{ ...networkSettings, aliases: ['redis1', 'added'] }];
  expect(await runUndo(connect, 'running', { networksOf })).toEqual({ message: null, calls: [] });
});

test('a removed network does not make the undo fail', async () => {
  const connectFails: ContainerControl['connect'] = async () => {
    throw new StackError('rejected', 'not found', { cause: Object.assign(new Error('404'), { statusCode: 404 }) });
  };
  expect((await runUndo(connect, 'running', { connect: connectFails })).message).toMatch(
    /^redis1 not reconnected .*paws/,
  );
});

test('network rules are cleared only if the namespace exists, and reported only if there were any', async () => {
  const clears = (output: string) => ({ runSidecar: async () => ({ exitCode: 0, output }) });
  for (const state of ['running', 'paused'] as const) {
    const { message } = await runUndo(stepFor('clear-network'), state, clears('cleared\n'));
    expect(message, state).toBe('redis1: network rules removed');
  }
  expect((await runUndo(stepFor('clear-network'), 'paused', clears(''))).message).toBe(null);
  const never = { runSidecar: async () => expect.fail('no helper may run') };
  expect((await runUndo(stepFor('clear-network'), 'exited', never)).message).toBe(null);
  const fails = { runSidecar: async () => ({ exitCode: 4, output: 'no permission\n' }) };
  await expect(runUndo(stepFor('clear-network'), 'running', fails)).rejects.toThrow('no permission');
});
