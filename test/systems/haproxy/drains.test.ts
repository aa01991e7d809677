import { expect, onTestFinished, test, vi } from 'vitest';
import { openDrainTracker } from '../../../source/systems/haproxy/drains.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';
import { accessTo } from '../fake-server.ts';

test('the status keeps its frontends while a drain is recorded', async () => {
  const folder = createTestFolder();
  vi.stubEnv('XDG_STATE_HOME', folder);
  onTestFinished(() => {
    vi.unstubAllEnvs();
  });

  const drains = openDrainTracker(accessTo(1, 'haproxy'), async () => 1_000);
  await drains.add({ backend: 'primary', server: 'patroni1' });
  const status = { routes: [], frontends: [{ name: 'writes', sessions: 5, maxSessions: 5 }] };
  expect(await drains.annotate(async () => status)).toEqual(status);
});
