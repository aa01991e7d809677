import { mkdtemp, readdir, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { readDrillHistory, readDrillReportsSince, saveDrillReport } from '../../../source/drills/report/history.ts';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import {
  projectStateDir,
  selectedEngineEnvVar,
  stackStateDir,
  writePrivateFile,
} from '../../../source/platform/state-dir.ts';
import { cascade, patroniLeaderKill, repeatedRunReports } from '../../helpers/drill-reports.ts';

let env: NodeJS.ProcessEnv;
beforeEach(async () => {
  const home = await mkdtemp(join(tmpdir(), 'paws-top-history-'));
  env = { XDG_STATE_HOME: home };
  onTestFinished(() => rm(home, { recursive: true }));
});
const keep = (report: DrillReport) => saveDrillReport(env, 'paws', report);
const read = (drill = 'patroni-leader-kill') => readDrillHistory(env, 'paws', drill);

test('saved reports are read back oldest first, regardless of the order they were saved in', async () => {
  for (const report of [...repeatedRunReports].reverse()) await keep(report);
  await keep(cascade);
  expect(await read()).toEqual({ reports: repeatedRunReports, notes: [] });
  expect((await read('cascade')).reports).toEqual([cascade]);
});

test('same-named stacks on two engines have separate histories, which both include the reports of version 0.1.0', async () => {
  const [legacy, onA, onB] = repeatedRunReports as [DrillReport, DrillReport, DrillReport];
  const name = `${legacy.startedAt.replaceAll(':', '-')}.json`;
  await writePrivateFile(join(projectStateDir(env, 'paws'), 'drills', legacy.drill, name), JSON.stringify(legacy));
  const [a, b] = [
    { ...env, [selectedEngineEnvVar]: 'ssh://a' },
    { ...env, [selectedEngineEnvVar]: 'ssh://b' },
  ];
  await saveDrillReport(a, 'paws', onA);
  await saveDrillReport(b, 'paws', onB);
  expect((await readDrillHistory(a, 'paws', legacy.drill)).reports).toEqual([legacy, onA]);
  expect(await readDrillReportsSince(b, 'paws', 0)).toEqual([legacy, onB]);
});

test('a drill that was never run has no history', async () => {
  expect(await read()).toEqual({ reports: [], notes: [] });
});

test('only the owner can read a report file', async () => {
  const path = await keep(patroniLeaderKill);
  expect(path).toContain(
    join(stackStateDir(env, 'paws'), 'drills', 'patroni-leader-kill', '2026-02-11T09-14-02.117Z.json'),
  );
  expect((await stat(path)).mode & 0o777).toBe(0o600);
});

test('only the newest 200 reports are kept', async () => {
  const path = await keep(patroniLeaderKill);
  const folder = dirname(path);
  await Promise.all(
    Array.from({ length: 204 }, (_, index) => {
      const startedAt = new Date(Date.UTC(2025, 0, 1, 0, index)).toISOString();
      return writeFile(
        join(folder, `${startedAt.replaceAll(':', '-')}.json`),
        JSON.stringify({ ...patroniLeaderKill, startedAt }),
      );
    }),
  );
  await keep({ ...patroniLeaderKill, startedAt: '2026-03-01T00:00:00.000Z' });
  const { reports } = await read();
  expect(reports).toHaveLength(200);
  expect(reports[0]?.startedAt).toBe('2025-01-01T00:06:00.000Z');
  expect(reports.at(-1)?.startedAt).toBe('2026-03-01T00:00:00.000Z');
  expect(await readdir(folder)).toHaveLength(200);
});

test('a damaged or unrelated file is skipped with a note', async () => {
  const folder = dirname(await keep(patroniLeaderKill));
  await writeFile(join(folder, 'a.json'), '{"schema":1,');
  await writeFile(join(folder, 'b.json'), '{"schema":2}');
  await writeFile(join(folder, 'c.json'), JSON.stringify(cascade));
  await writeFile(join(folder, 'd.txt'), 'ignored');
  const { reports, notes } = await read();
  expect(reports).toEqual([patroniLeaderKill]);
  expect(notes).toEqual([
    expect.stringMatching(/\/a\.json.*JSON/),
    expect.stringMatching(/\/b\.json.*patroni-leader-kill$/),
    expect.stringMatching(/\/c\.json.*patroni-leader-kill$/),
  ]);
});

test.each(['../../escape', '..', 'my chain / two'])(
  'the reports of a drill named %s stay inside the report directory',
  async (drill) => {
    const path = await keep({ ...patroniLeaderKill, drill });
    expect(dirname(dirname(path))).toBe(join(stackStateDir(env, 'paws'), 'drills'));
    expect((await read(drill)).reports).toHaveLength(1);
  },
);

test('the reports of all drills that ended since a given time are read oldest first', async () => {
  for (const report of [...repeatedRunReports, cascade]) await keep(report);
  const ends = [...repeatedRunReports, cascade].map(({ endedAt }) => endedAt).toSorted();
  const since = Date.parse(ends[1] ?? '');
  const found = await readDrillReportsSince(env, 'paws', since);
  expect(found.map(({ endedAt }) => endedAt)).toEqual(ends.slice(1));
  expect(await readDrillReportsSince(env, 'unknown', 0)).toEqual([]);
});
