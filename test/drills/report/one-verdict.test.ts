import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { type DrillRunResults, printDrillResults } from '../../../source/commands/drill/drill-results.ts';
import { createDrillReportWatcher } from '../../../source/commands/recording/recording-drills.ts';
import { type LoadSample, startHostLoadSampling, summarizeHostLoad } from '../../../source/drills/observe/host-load.ts';
import { saveDrillReport } from '../../../source/drills/report/history.ts';
import { formatJunit } from '../../../source/drills/report/report-junit.ts';
import { createMetricCounters } from '../../../source/metrics/counters.ts';
import { inconclusiveReport, patroniLeaderKill } from '../../helpers/drill-reports.ts';
import { defaultFlagsOf } from '../../helpers/flags.ts';
import { rejudge } from '../../helpers/judge.ts';
import { printRuns } from '../../helpers/print-reports.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';

const options = { color: false, ascii: false, width: 200 };

describe('a drill file’s limit', () => {
  test('fails the JUnit test case of its own system', () => {
    const report = rejudge(patroniLeaderKill, { limits: { patroni: { outageMs: 1 } } });
    const codes = ['drill.limit-downtime'];
    expect(report).toMatchObject({
      verdict: 'failed',
      codes,
      systems: [{ failures: [expect.any(String)], failureCodes: codes }],
    });
    expect(formatJunit([report])).toMatch(/<testcase name="patroni".*\n *<failure/);
  });

  test('is counted as failed in the metrics', async () => {
    const env = { XDG_STATE_HOME: createTestFolder() };
    const counters = createMetricCounters();
    const watch = createDrillReportWatcher(env, () => 'shop')(counters.recordDrill);
    const now = new Date().toISOString();
    const report = { ...patroniLeaderKill, startedAt: now, endedAt: now };
    await saveDrillReport(env, 'shop', rejudge(report, { limits: { patroni: { outageMs: 1 } } }));
    await watch.close();
    const samples = counters.families().find(({ name }) => name === 'drills')?.samples ?? [];
    expect(samples.filter(([, count]) => count !== 0)).toEqual([[{ result: 'failed' }, 1]]);
  });

  test('does not fail an inconclusive drill for missing measurements', () => {
    const limits = { patroni: { lost: 0 }, redis: { lost: 0 }, etcd: { lost: 0 } };
    expect(rejudge(inconclusiveReport, { limits }).verdict).toBe('inconclusive');
  });
});

describe('a drill file', () => {
  async function outputsOf(more: Partial<DrillRunResults>) {
    const folder = createTestFolder();
    const files = { junit: join(folder, 'junit.xml'), html: join(folder, 'page.html') };
    const outcome = {
      name: 'night',
      runs: [patroniLeaderKill],
      stepFailures: [],
      runnable: true,
      stopped: false,
      ...more,
    };
    const printed = async (json: boolean) => {
      let text = '';
      const write = async (part: string) => {
        text += part;
      };
      return {
        code: await printDrillResults(outcome, { ...defaultFlagsOf('drill'), ...files, json }, { ...options, write }),
        text,
      };
    };
    const { code, text } = await printed(false);
    const { summary, brokenCodes } = JSON.parse((await printed(true)).text);
    return {
      code,
      terminal: /^([A-Z ]+) {2}night$/m.exec(text)?.[1]?.toLowerCase(),
      json: summary?.verdict,
      brokenCodes,
      html: /<title>.*: (.*)<\/title>/.exec(readFileSync(files.html, 'utf8'))?.[1],
      junit: /<(failure|error) /.exec(readFileSync(files.junit, 'utf8'))?.[1],
    };
  }
  const everywhere = (verdict: string) => ({ terminal: verdict, json: verdict, html: verdict });

  test.each([[[patroniLeaderKill]], [[]]])(
    'whose `until` times out is shown as failed in every output (%#)',
    async (runs) => {
      const outputs = await outputsOf({ runs, stepFailures: [{ code: 'drill.until-timeout', text: 'timed out' }] });
      expect(outputs).toEqual({
        code: 1,
        junit: 'failure',
        brokenCodes: ['drill.until-timeout'],
        ...everywhere('failed'),
      });
    },
  );

  test('that is interrupted between two steps is shown as inconclusive in every output', async () => {
    const outputs = await outputsOf({ stopped: true, unfinished: true });
    expect(outputs).toEqual({ code: 130, junit: 'error', ...everywhere('inconclusive') });
  });
});

describe('host load', () => {
  /** Returns 30 s of samples, in which the first `busyS` seconds have 6 tasks per core and full CPU pressure. */
  const samples = (busyS: number, hasPressure = true): readonly LoadSample[] =>
    Array.from({ length: 60 }, (_, index) => ({
      at: index * 500,
      runnablePerCore: index < 2 * busyS ? 6 : 0.5,
      stalledMs: hasPressure ? Math.min(index * 500, busyS * 1_000) : null,
    }));

  test('is an overload if it is sustained, but not if it is a short burst', () => {
    expect(summarizeHostLoad(samples(2), 30)).toMatchObject({ overloaded: false, cpuPressurePercent: 40 });
    expect(summarizeHostLoad(samples(6), 30)).toMatchObject({ overloaded: true, cpuPressurePercent: 100 });
    expect(summarizeHostLoad(samples(6, false), 30)).toMatchObject({ overloaded: true, cpuPressurePercent: null });
  });

  test('includes a stall of this process', async () => {
    const load = startHostLoadSampling();
    const ticks = () => new Promise((resolve) => setTimeout(resolve, 60));
    await ticks();
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 600);
    await ticks();
    expect(load.stop().eventLoopDelayMs).toBeGreaterThanOrEqual(500);
  });

  test.each([true, false])('is noted in every report format only if it was an overload: %s', (overloaded) => {
    const report = { ...patroniLeaderKill, hostLoad: summarizeHostLoad(samples(overloaded ? 6 : 0), 30) };
    const screen = printRuns('screen', [report], options);
    for (const text of [
      printRuns('terminal', [report], options),
      printRuns('html', [report]),
      formatJunit([report]),
      screen,
    ])
      expect(text.includes('was overloaded')).toBe(overloaded);
  });
});
