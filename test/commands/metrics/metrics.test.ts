import { afterEach, expect, test, vi } from 'vitest';
import * as locks from '../../../source/base/process/lock.ts';
import type { CommandDependencies } from '../../../source/commands/command-dependencies.ts';
import { metricsCommand } from '../../../source/commands/metrics/metrics.ts';
import { stopMetricsProcess } from '../../../source/commands/metrics/metrics-process.ts';
import * as notifiers from '../../../source/commands/metrics/notifiers.ts';
import * as monitors from '../../../source/commands/open-monitor.ts';
import { defaultFlagsOf, type Flags } from '../../helpers/flags.ts';

afterEach(() => void vi.restoreAllMocks());

test('the monitor gets the program that removes its test writes if the process is killed', async () => {
  const opened = new Error('the monitor was opened');
  vi.spyOn(notifiers, 'loadSelectedAlertReceivers').mockResolvedValue([]);
  const openMonitor = vi.spyOn(monitors, 'openMonitor').mockImplementation(() => {
    throw opened;
  });
  const program = ['node', 'paws-top'];
  const dependencies: Partial<CommandDependencies<Flags<'metrics'>>> = {
    flags: { ...defaultFlagsOf('metrics'), project: 'paws' },
    env: {},
    program,
  };
  await expect(metricsCommand(dependencies as CommandDependencies<Flags<'metrics'>>)).rejects.toBe(opened);
  expect(openMonitor).toHaveBeenCalledWith(expect.objectContaining({ program }));
});

function stopWhileKillFails(code: string): Promise<void> {
  vi.spyOn(locks, 'findLockHolder').mockResolvedValue({ pid: process.pid, startedAt: 'earlier' });
  vi.spyOn(process, 'kill').mockImplementation(() => {
    throw Object.assign(new Error(`kill ${code}`), { code });
  });
  return stopMetricsProcess({}, 'paws');
}

test('a metrics process that exits just before the signal counts as stopped', async () => {
  await expect(stopWhileKillFails('ESRCH')).resolves.toBeUndefined();
});

test('a metrics process that may not be signalled does not count as stopped', async () => {
  await expect(stopWhileKillFails('EPERM')).rejects.toMatchObject({ code: 'EPERM' });
});
