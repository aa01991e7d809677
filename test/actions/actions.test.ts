import { expect, test } from 'vitest';
import { createActionController } from '../../source/actions/actions.ts';
import { createActionPreview } from '../../source/systems/contract/actions/preview.ts';
import type {
  Action,
  ActionController,
  ActionProgress,
  ActionRunContext,
} from '../../source/systems/contract/actions/types.ts';
import { healthySnapshot, stopped, withChanges } from '../helpers/snapshots.ts';
import { errorWith } from '../platform/error-with.ts';
import { fakeActionDependencies, serviceTarget } from './fake-dependencies.ts';

/** Sets up an action whose preview names the leader and that runs until it is released or stopped. */
function setUpAction({ obstacle = null as string | null } = {}) {
  const world = fakeActionDependencies(healthySnapshot());
  const release = Promise.withResolvers<string>();
  const timeline: string[] = [];
  const endedActions: string[] = [];
  const action: Action = {
    id: 'test.act',
    label: 'Act',
    description: 'Does something.',
    scope: 'container',
    system: null,
    danger: 'disrupts',
    acceptsMultiple: false,
    prompt: null,
    unavailable: () => null,
    preview: async ({ stackState }) =>
      createActionPreview({ effects: [`${stackState.report.patroni?.leader} is the leader`], commands: ['POST /act'] }),
    run: ({ log, signal }: ActionRunContext) => {
      log('first step');
      signal.addEventListener('abort', () => release.reject(signal.reason));
      return release.promise;
    },
  };
  let opened = 0;
  const actions = createActionController({
    builtInActions: () => [action],
    open: async () => {
      opened += 1;
      return { dependencies: world.dependencies, close: async () => {} };
    },
    loadProfileActions: async () => [{ ...action, id: 'profile.full' }],
    assertMayChange: async () => {},
    findBlocker: async () => obstacle,
    logEvent(text, subject, level, code, ends) {
      timeline.push(`${code} ${level} ${subject}: ${text}`);
      if (ends !== undefined) endedActions.push(ends);
    },
    now: () => 1_000,
  });
  const start = async () => {
    const targets = [serviceTarget('patroni2')];
    const preview = await actions.preview(action, targets, '', world.runContext([]).stackState);
    actions.start(action, { targets, input: '', choice: 'go', preview });
  };
  return { actions, action, world, release, timeline, endedActions, start, opened: () => opened };
}

const waitForEnd = ({ progress }: ActionController): Promise<ActionProgress | null> =>
  expect
    .poll(() => progress.get()?.endedAt ?? null)
    .not.toBeNull()
    .then(() => progress.get());

test('the timeline shows the request, each step and the result of an action', async () => {
  const { actions, release, timeline, endedActions, start } = setUpAction();
  await start();
  release.resolve('succeeded');
  expect(await waitForEnd(actions)).toMatchObject({
    action: { id: 'test.act', label: 'Act', danger: 'disrupts' },
    commands: ['POST /act'],
    steps: [{ at: 1_000, text: 'first step' }],
    stage: 'done',
    result: 'succeeded',
  });
  expect(timeline).toEqual([
    'action.started warning patroni2: act patroni2',
    'action.command info patroni2: POST /act',
    'action.step info patroni2: first step',
    'action.finished good patroni2: act patroni2: succeeded',
  ]);
  expect(endedActions).toEqual(['act patroni2']);
});

test('only the commands of the chosen option are put on the timeline', async () => {
  const { actions, action, release, timeline, start } = setUpAction();
  const choices = [{ id: 'go', label: 'cancel', commands: ['POST /cancel'] }];
  const preview = createActionPreview({ effects: [], commands: ['POST /cancel', 'POST /end'], choices });
  Object.assign(action, { preview: async () => preview });
  await start();
  release.resolve('done');
  expect((await waitForEnd(actions))?.commands).toEqual(['POST /cancel']);
  expect(timeline.join()).not.toContain('/end');
});

test('only the redacted form of user input is put on the timeline', async () => {
  const { actions, action, release, timeline, start } = setUpAction();
  const preview = createActionPreview({ effects: [], commands: ['POST /act hush'], redactedCommands: ['POST /act …'] });
  Object.assign(action, { preview: async () => preview });
  await start();
  release.resolve('done');
  expect((await waitForEnd(actions))?.commands).toEqual(['POST /act hush']);
  expect(timeline).toContain('action.command info patroni2: POST /act …');
  expect(timeline.join()).not.toContain('hush');
});

test('only one action runs at a time', async () => {
  const { actions, release, start } = setUpAction();
  await start();
  await expect(start()).rejects.toThrow(errorWith('precondition.busy', 'Act'));
  release.resolve('done');
  await waitForEnd(actions);
  await start();
  expect(actions.progress.get()?.stage).not.toBe('failed');
});

test('an action sends nothing and reports it if the leader changed since the preview', async () => {
  const { actions, action, world, timeline } = setUpAction();
  const targets = [serviceTarget('patroni2')];
  const preview = await actions.preview(action, targets, '', world.runContext([]).stackState);
  world.change(
    withChanges(healthySnapshot({}, { patroniLeader: 'patroni3', syncStandbys: ['patroni1'] }), stopped('backend')),
  );
  actions.start(action, { targets, input: '', choice: 'go', preview });
  const progress = await waitForEnd(actions);
  expect(progress).toMatchObject({ stage: 'failed', result: expect.stringContaining('patroni3 is the leader') });
  expect(progress?.changedPreview?.effects).toEqual(['patroni3 is the leader']);
  expect(progress?.steps).toEqual([]);
  expect(timeline).toEqual([expect.stringMatching(/^action\.not-started info /)]);
});

test('an action runs if only a measurement has changed since the preview', async () => {
  const { actions, action, release, start } = setUpAction();
  let sessions = 0;
  const measure = () => [`It has ${++sessions} sessions now.`];
  Object.assign(action, {
    preview: async () => createActionPreview({ effects: [], measurements: measure(), commands: [] }),
  });
  release.resolve('succeeded');
  await start();
  expect(await waitForEnd(actions)).toMatchObject({ stage: 'done' });
  expect(sessions).toBe(2);
});

test('an action is checked against a new poll, because the last one may be older than the preview', async () => {
  const { actions, action, world, release } = setUpAction();
  const current = healthySnapshot({}, { patroniLeader: 'patroni3', syncStandbys: ['patroni1'] });
  Object.assign(world.dependencies, { refresh: async () => world.change(current) });
  const targets = [serviceTarget('patroni2')];
  const preview = await actions.preview(action, targets, '', fakeActionDependencies(current).runContext([]).stackState);
  release.resolve('succeeded');
  actions.start(action, { targets, input: '', choice: 'go', preview });
  expect(await waitForEnd(actions)).toMatchObject({ stage: 'done' });
});

test('an action is refused while the journal holds a fault', async () => {
  const { actions, start } = setUpAction({ obstacle: 'patroni-leader-kill is running' });
  await start();
  expect((await waitForEnd(actions))?.result).toBe('patroni-leader-kill is running');
});

test('stop resolves once the action has ended, and the failure is logged as bad', async () => {
  const { actions, timeline, endedActions, start } = setUpAction();
  await start();
  await expect.poll(() => actions.progress.get()?.steps.length).toBe(1);
  const stopping = actions.stop();
  expect(actions.progress.get()?.stage).toBe('stopping');
  await stopping;
  expect(actions.progress.get()).toMatchObject({ stage: 'failed', result: 'interrupted' });
  expect(timeline.at(-1)).toMatch(/^action\.failed bad patroni2: .*interrupted$/);
  expect(endedActions).toEqual(['act patroni2']);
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
