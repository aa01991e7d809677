import { expect, test } from 'vitest';
import { extendActions, type WatchSwitch } from '../../source/compose-watch/actions.ts';
import { createFailureReason } from '../../source/compose-watch/text.ts';
import type { WatchActivity } from '../../source/model/compose-watch.ts';
import type { Finding } from '../../source/model/finding.ts';
import { createActionPreview } from '../../source/systems/contract/actions/preview.ts';
import type { ActionContext } from '../../source/systems/contract/actions/types.ts';
import { container, healthySnapshot } from '../helpers/snapshots.ts';
import { action, fakeActions } from '../ui/screens/fake-actions.ts';
import { openScreen, viewOf } from '../ui/screens/screen.ts';

function viewWith(activity: WatchActivity, reasons: readonly Finding[] = []) {
  const healthy = healthySnapshot();
  return viewOf({
    ...healthy,
    containers: [container('api', null), ...healthy.containers],
    project: { profiles: [], inactiveServices: [], watchableServices: ['api'] },
    watch: { services: [{ service: 'api', activity, since: healthy.at - 12_000 }], reasons },
  });
}

const createSwitch = (isOn: boolean): WatchSwitch => ({
  isOn: () => isOn,
  isDeclared: () => true,
  start: () => expect.unreachable(),
  stop: () => expect.unreachable(),
  yieldTo: (change) => change(),
});

test('a row shows the age of its last sync', async () => {
  const screen = await openScreen({ view: viewWith('synced') });
  await screen.until(/api +running.*synced 12s ago/);
});

test("f shows a failed build's output, and offers a rebuild, under an OK", async () => {
  const failure = { service: 'api', activity: 'build-failed', error: 'exit code: 3', output: ['no left-pad'] } as const;
  const view = viewWith('build-failed', [createFailureReason(failure)]);
  const rebuild = action({ id: 'container.rebuild', label: 'Rebuild', description: '' });
  const screen = await openScreen({ view, actions: { ...fakeActions(), list: () => [rebuild] } });
  expect(view.report.verdict.level).toBe('ok');
  await screen.until(/api +running.*build failed[\s\S]*f fix/);
  screen.type('f');
  await screen.until(/exit code: 3[\s\S]*no left-pad[\s\S]*Enter: Rebuild api[\s\S]*containers\.watch-failed/);
});

test.each([
  [false, 'stack.watch'],
  [true, 'stack.unwatch'],
])('while watching is %s, W opens %s', async (isOn, id) => {
  const actions = { ...fakeActions(), list: () => extendActions([], createSwitch(isOn)) };
  const screen = await openScreen({ view: viewWith(isOn ? 'watching' : 'off'), actions });
  screen.type('W');
  await expect.poll(() => actions.calls).toEqual([`preview ${id} paws`]);
});

test.each([
  { given: ['go', 'run-jobs'], isOn: false, offered: ['go', 'watch', 'run-jobs'] },
  { given: ['go'], isOn: true, offered: ['go'] },
  { given: ['leave', 'go+allow-data-loss'], isOn: false, offered: ['leave', 'go+allow-data-loss'] },
])('the start dialog with $given offers $offered', async ({ given, isOn, offered }) => {
  const choices = given.map((id) => ({ id, label: id }));
  const plain = {
    ...action({ id: 'stack.up', label: 'Start all', description: '' }),
    preview: async () => createActionPreview({ effects: [], commands: [], choices }),
  };
  const [start] = extendActions([plain], createSwitch(isOn));
  const context: Pick<ActionContext, 'stackState'> = { stackState: viewWith('off') };
  const preview = await start?.preview(context as ActionContext);
  expect(preview?.choices.map(({ id }) => id)).toEqual(offered);
});
