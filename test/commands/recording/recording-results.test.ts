import { expect, onTestFinished, test } from 'vitest';
import type { CommandDependencies } from '../../../source/commands/command-dependencies.ts';
import { createDrillReportWatcher } from '../../../source/commands/recording/recording-drills.ts';
import { printRecordedDrills } from '../../../source/commands/recording/recording-results.ts';
import { openReplay } from '../../../source/commands/recording/replay.ts';
import { saveDrillReport } from '../../../source/drills/report/history.ts';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import { systemClock } from '../../../source/ui/frame/use-view.ts';
import { patroniLeaderKill, redisFailover } from '../../helpers/drill-reports.ts';
import { defaultFlagsOf, type Flags } from '../../helpers/flags.ts';
import { healthySnapshotAfter, recorderAt, tempRecordingPath } from '../../monitor/recordings.ts';

/** Makes a recording during which these drill reports are saved, as a drill process would save them. */
async function recorded(...reports: readonly DrillReport[]): Promise<string> {
  const path = tempRecordingPath();
  const env = { XDG_STATE_HOME: tempRecordingPath('state') };
  const { recorder, publish } = recorderAt(path, { drillReports: createDrillReportWatcher(env, () => 'paws') });
  publish(healthySnapshotAfter(0));
  const old = new Date(Date.now() - 86_400_000).toISOString();
  await saveDrillReport(env, 'paws', { ...patroniLeaderKill, startedAt: old, endedAt: old });
  for (const report of reports) await saveDrillReport(env, 'paws', report);
  await recorder.stop();
  return path;
}

/** Moves a report's times to just after the recorder has started. */
const inAMoment = (report: DrillReport): DrillReport => {
  const at = new Date(Date.now() + 1_000).toISOString();
  return { ...report, startedAt: at, endedAt: at };
};

async function printed(path: string, flags: Partial<Flags<'drill'>>, ...args: readonly string[]) {
  const [out, err]: [string[], string[]] = [[], []];
  const dependencies = {
    flags: { ...defaultFlagsOf('drill'), ...flags },
    args,
    stdout: { color: false, width: 100, write: async (text: string) => void out.push(text) },
    stderr: { write: (text: string) => void err.push(text) },
  } as unknown as CommandDependencies<Flags<'drill'>>;
  return { code: await printRecordedDrills(path, dependencies), out: out.join(''), err: err.join('') };
}

test('a recording contains the drills that ended during it, but not earlier ones', async () => {
  const reports = [inAMoment(patroniLeaderKill), inAMoment(redisFailover)];
  const path = await recorded(...reports);
  const result = await printed(path, { history: true });
  expect([result.code, result.err]).toEqual([0, '']);
  expect(result.out.match(/· 1 run ·/g)?.length).toBe(2);
  expect((await printed(path, { history: true }, 'redis-failover')).out).not.toContain('patroni-leader-kill');
  const json = await printed(path, { json: true }, 'patroni-leader-kill');
  expect(JSON.parse(json.out)).toEqual(reports[0]);
  expect((await printed(path, {}, 'patroni-leader-kill')).out).toMatch(/^PASSED /);
});

test('replay shows the most recently ended drill, or the first one before any has ended', async () => {
  const [first, second] = [inAMoment(patroniLeaderKill), inAMoment(redisFailover)];
  const later = { ...second, endedAt: new Date(Date.parse(second.endedAt) + 1_000).toISOString() };
  const { reportAt, close } = openReplay(await recorded(later, first), defaultFlagsOf('replay'), systemClock);
  onTestFinished(close);
  const [begun, ended] = [Date.parse(first.endedAt), Date.parse(later.endedAt)];
  const shown = [begun - 1, begun, ended - 1, ended, ended + 1].map((at) => reportAt?.(at)?.drill);
  expect(shown).toEqual([...Array(3).fill(first.drill), ...Array(2).fill(later.drill)]);
});

test('a recording without drills is reported as such', async () => {
  const path = await recorded();
  const { reportAt, close } = openReplay(path, defaultFlagsOf('replay'), systemClock);
  onTestFinished(close);
  expect(reportAt).toBeNull();
  expect(await printed(path, { history: true })).toEqual({
    code: 0,
    out: '',
    err: expect.stringMatching(/^paws-top: .* no .*drill\n$/),
  });
  expect((await printed(path, {}, 'cascade')).code).toBe(2);
});
