import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { expect, onTestFinished, test, vi } from 'vitest';
import { assertMayChange } from '../../../source/commands/target/screen-stack.ts';
import type { StackView } from '../../../source/model/view.ts';
import { createStore } from '../../../source/monitor/store.ts';
import { defaultScreenFlags } from '../../helpers/flags.ts';
import { healthySnapshot } from '../../helpers/snapshots.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';
import { standardEngineRoutes, startFakeHttpEngine } from '../../platform/http-engine.ts';
import { viewOf } from '../../ui/screens/screen.ts';

type Situation = {
  /** Each project was started from a folder of its name. */
  readonly projects: readonly string[];
  readonly shown: string;
  readonly cwd: string;
  readonly project?: string;
  readonly action?: string;
};

/** Returns `allowed`, or else the code of the refusal. */
async function check({ projects, shown, cwd, project, action = 'container.restart' }: Situation): Promise<string> {
  const root = createTestFolder();
  for (const name of ['shop', 'blog', 'outside']) mkdirSync(join(root, name));
  const containers = projects.map((name) => ({
    Id: name,
    Names: [`/${name}-db-1`],
    State: 'running',
    Labels: {
      'com.docker.compose.project': name,
      'com.docker.compose.service': 'db',
      'com.docker.compose.container-number': '1',
      'com.docker.compose.project.working_dir': join(root, name),
    },
  }));
  const { address } = await startFakeHttpEngine({ ...standardEngineRoutes, '/containers/json': containers });
  const spy = vi.spyOn(process, 'cwd').mockReturnValue(join(root, cwd));
  onTestFinished(() => spy.mockRestore());

  const store = createStore<StackView>();
  store.publish(viewOf({ ...healthySnapshot({ project: { profiles: [], inactiveServices: [] } }), stack: shown }));
  const flags = { ...defaultScreenFlags, host: address, project };
  return assertMayChange({ flags, env: { XDG_STATE_HOME: root }, monitor: { store } }, { id: action }).then(
    () => 'allowed',
    (error) => error.code,
  );
}

const ambiguous = 'usage.ambiguous-stack';
const foreign = 'precondition.foreign-project';
const outside = { projects: ['shop'], shown: 'shop', cwd: 'outside' };

test.each<[string, Situation, string]>([
  ['in its folder', { ...outside, projects: ['shop', 'blog'], cwd: 'shop' }, 'allowed'],
  ["outside any project, another folder's only stack", outside, ambiguous],
  ['the start of that stack', { ...outside, action: 'stack.up' }, ambiguous],
  ['the start of that stack after its removal', { ...outside, projects: [], action: 'stack.up' }, foreign],
  ['that stack with --project', { ...outside, project: 'shop' }, 'allowed'],
  ["the end of the screen's own watch", { ...outside, action: 'stack.unwatch' }, 'allowed'],
  ['the folder has got a project of its own since', { ...outside, projects: ['shop', 'blog'], cwd: 'blog' }, foreign],
  [
    'the start of the included stack beside others, as with up',
    { ...outside, projects: ['shop', 'blog'], shown: '', action: 'stack.up' },
    'allowed',
  ],
])('%s', async (_, situation, expected) => {
  expect(await check(situation)).toBe(expected);
});
