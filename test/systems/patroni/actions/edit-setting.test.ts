import { afterEach, expect, test, vi } from 'vitest';
import { editPatroniSettingAction } from '../../../../source/systems/patroni/actions/edit-setting.ts';
import * as parameters from '../../../../source/systems/patroni/actions/parameter.ts';
import { clusterTarget, fakeActionDependencies } from '../../../actions/fake-dependencies.ts';
import { fakePatroni } from '../../../actions/fake-patroni.ts';
import { healthySnapshot } from '../../../helpers/snapshots.ts';

afterEach(() => void vi.restoreAllMocks());

test.each([
  ['work_mem', 'user', /^work_mem is \S+ on [^;]+$/],
  ['shared_buffers', 'postmaster', /require a restart$/],
])('while a restart is pending, the result for %s follows its context, %s', async (name, context, result) => {
  let polls = 0;
  const patroni = await fakePatroni({ onGet: () => ({ dcs_last_seen: ++polls, pending_restart: true }) });
  vi.spyOn(parameters, 'readPostgresParameter').mockImplementation(async () => {
    const displayValue = context === 'user' && patroni.changes.length > 0 ? '8MB' : '4MB';
    return { name, displayValue, context, type: 'integer', allowed: [], min: null, max: null };
  });
  const fake = fakeActionDependencies(healthySnapshot(), patroni);
  const given = fake.runContext([clusterTarget('patroni')], { input: `${name} = 8MB` });
  expect(await editPatroniSettingAction.run(given)).toMatch(result);
});
