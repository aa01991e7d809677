import { expect, test } from 'vitest';
import { createActions } from '../../source/actions/actions.ts';
import { previewOf } from '../../source/systems/kit/preview.ts';
import type { Action, ActionController, ActionProgress, ActionRunContext } from '../../source/systems/kit/types.ts';
import { having, healthySnapshot, stopped } from '../helpers/snapshots.ts';
import { fakeActionDependencies, serviceTarget } from './fake-means.ts';

/** Sets up an action whose preview names the leader and that runs until it is released or stopped. */
function setUpAction({ obstacle = null as string | null } = {}) {
  const world = fakeActionDependencies(healthySnapshot());
  const release = Promise.withResolvers<string>();
  const told: string[] = [];
  const action: Action = {
    id: 'test.act',
    label: 'Act',
    does: 'Does something.',
    scope: 'container',
    system: null,
    danger: 'disrupts',
    many: false,
    ask: null,
    unavailable: () => null,
    preview: async ({ seen }) =>
      previewOf({ effects: [`${seen.report.patroni?.leader} leads`], literal: ['POST /act'] }),
    run: ({ say, signal }: ActionRunContext) => {
      say('begun');
      signal.addEventListener('abort', () => release.reject(signal.reason));
      return release.promise;
    },
  };
  let opened = 0;
  const actions = createActions({
    table: () => [action],
    open: async () => {
      opened += 1;
      return { means: world.means, close: async () => {} };
    },
    more: async () => [{ ...action, id: 'profile.full' }],
    obstacle: async () => obstacle,
    tell: (text, subject, level) => told.push(`${level} ${subject}: ${text}`),
    now: () => 1_000,
  });
  const start = async () => {
    const targets = [serviceTarget('patroni2')];
    const preview = await actions.preview(action, targets, '', world.running([]).seen);
    actions.start(action, { targets, input: '', choice: 'go', preview });
  };
  return { actions, action, world, release, told, start, opened: () => opened };
}

const waitForEnd = ({ progress }: ActionController): Promise<ActionProgress | null> =>
  expect
    .poll(() => progress.get()?.endedAt ?? null)
    .not.toBeNull()
    .then(() => progress.get());

test('the timeline shows the request, each step and the result of an action', async () => {
  const { actions, release, told, start } = setUpAction();
  await start();
  release.resolve('all is well');
  expect(await waitForEnd(actions)).toMatchObject({
    action: { id: 'test.act', label: 'Act', danger: 'disrupts' },
    literal: ['POST /act'],
    steps: [{ at: 1_000, text: 'begun' }],
    stage: 'done',
    result: 'all is well',
  });
  expect(told).toEqual([
    'warning patroni2: act patroni2',
    'info patroni2: POST /act',
    'info patroni2: begun',
    'good patroni2: act patroni2: all is well',
  ]);
});

test('only the redacted form of user input is put on the timeline', async () => {
  const { actions, action, release, told, start } = setUpAction();
  const preview = previewOf({ effects: [], literal: ['POST /act hush'], kept: ['POST /act …'] });
  Object.assign(action, { preview: async () => preview });
  await start();
  release.resolve('done');
  expect((await waitForEnd(actions))?.literal).toEqual(['POST /act hush']);
  expect(told).toContain('info patroni2: POST /act …');
  expect(told.join()).not.toContain('hush');
});

test('only one action runs at a time', async () => {
  const { actions, release, start } = setUpAction();
  await start();
  await expect(start()).rejects.toThrow('Act still runs');
  release.resolve('done');
  await waitForEnd(actions);
  await start();
  expect(actions.progress.get()?.stage).not.toBe('failed');
});

test('an action sends nothing and reports it if the leader changed since the preview', async () => {
  const { actions, action, world, told } = setUpAction();
  const targets = [serviceTarget('patroni2')];
  const preview = await actions.preview(action, targets, '', world.running([]).seen);
  world.change(
    having(healthySnapshot({}, { patroniLeader: 'patroni3', syncStandbys: ['patroni1'] }), stopped('backend')),
  );
  actions.start(action, { targets, input: '', choice: 'go', preview });
  const progress = await waitForEnd(actions);
  expect(progress?.result).toBe('roles have moved since: patroni3 leads');
  expect(progress?.fresh?.effects).toEqual(['patroni3 leads']);
  expect(progress?.steps).toEqual([]);
  expect(told.filter((line) => line.startsWith('warning'))).toEqual([]);
});

test('an action is refused while the journal holds a fault', async () => {
  const { actions, start } = setUpAction({ obstacle: 'patroni-leader-kill runs: wait until it has ended' });
  await start();
  expect((await waitForEnd(actions))?.result).toBe('patroni-leader-kill runs: wait until it has ended');
});

test('stop resolves once the action has ended, and the failure is logged as bad', async () => {
  const { actions, told, start } = setUpAction();
  await start();
  await expect.poll(() => actions.progress.get()?.steps.length).toBe(1);
  const stopping = actions.stop();
  expect(actions.progress.get()?.stage).toBe('stopping');
  await stopping;
  expect(actions.progress.get()).toMatchObject({ stage: 'failed', result: 'stopped' });
  expect(told.at(-1)).toBe('bad patroni2: act patroni2 failed: stopped');
});

test('a finished action can be dismissed, but a running one cannot', async () => {
  const { actions, release, start } = setUpAction();
  await start();
  actions.dismiss();
  expect(actions.progress.get()).not.toBeNull();
  release.resolve('done');
  await waitForEnd(actions);
  await expect
    .poll(() => {
      actions.dismiss();
      return actions.progress.get();
    })
    .toBeNull();
});

test('the connection opens lazily and only once, and refresh adds the profile actions', async () => {
  const { actions, opened, start, release } = setUpAction();
  expect([opened(), actions.list().length]).toEqual([0, 1]);
  await actions.refresh();
  expect(actions.list().map(({ id }) => id)).toEqual(['test.act', 'profile.full']);
  await start();
  release.resolve('done');
  await waitForEnd(actions);
  expect(opened()).toBe(1);
});
