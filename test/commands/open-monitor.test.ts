import { expect, onTestFinished, test } from 'vitest';
import { openMonitor } from '../../source/commands/open-monitor.ts';
import { defaultScreenFlags } from '../helpers/flags.ts';
import { tempStateEnv } from '../journal/journal-entries.ts';

test('past states are kept in memory only with keepsPast', async () => {
  const flags = { ...defaultScreenFlags, host: 'unix:///nowhere/docker.sock' };
  const hasPast = async (keepsPast: boolean) => {
    const monitor = openMonitor({ flags, env: tempStateEnv(), isContinuous: true, keepsPast });
    onTestFinished(() => monitor.stop());
    monitor.start();
    await expect.poll(() => monitor.store.get()).not.toBeNull();
    return monitor.past.range !== null;
  };
  expect(await hasPast(true)).toBe(true);
  expect(await hasPast(false)).toBe(false);
});
