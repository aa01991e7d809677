import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { runDrills } from '../../../source/commands/drill/drill.ts';
import { printDrillResults } from '../../../source/commands/drill/drill-results.ts';
import { defaultFlags, type Flags } from '../../../source/commands/flags.ts';
import { emptyDrillFacts } from '../../../source/drills/facts.ts';
import { planDrill } from '../../../source/drills/plan.ts';
import { enforceDrillLimits } from '../../../source/drills/report/limits.ts';
import type { DrillRunner } from '../../../source/drills/runner.ts';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import type { DrillPlan, DrillReport } from '../../../source/systems/kit/drills/types.ts';
import { patroniLeaderKill } from '../../helpers/drill-reports.ts';
import { healthySnapshot, stopped, withChanges, withMemberStatus } from '../../helpers/snapshots.ts';

/** A run in which each system is down for the middle of its predicted range, and loses `lost` writes. */
function reportOf({ drill, predictions }: DrillPlan, lost: number): DrillReport {
  const systems = Object.entries(predictions).flatMap(([system, predicted]) =>
    patroniLeaderKill.systems.map((result) => {
      const outageMs = (predicted.minMs + predicted.maxMs) / 2;
      return { ...result, system, predicted, outageMs, writes: { ...result.writes, lost } };
    }),
  );
  return enforceDrillLimits({ ...patroniLeaderKill, drill: drill.id, systems, why: 'It recovered.' }, drill.limits);
}

async function runSuite(changes: Partial<Flags>, snapshot: Snapshot = healthySnapshot(), lost = 0) {
  const state = { snapshot, report: assessSnapshot(snapshot) };
  const facts = { ...emptyDrillFacts, netem: true };
  const runner: DrillRunner = {
    plan: (drill, now) => planDrill(drill, now, facts),
    facts: () => facts,
    refresh: async () => {},
    run: async (plan) => reportOf(plan, lost),
  };
  const monitor = { latest: () => state, until: async () => state, refresh: async () => {}, stop: async () => {} };
  const flags = { ...defaultFlags, yes: true, json: true, ...changes };
  const written: string[] = [];
  const stdout = { color: false, width: 100, write: async (more: string) => void written.push(more) };
  const terminal = { stdout, stderr: { write: () => {} }, confirm: null, signal: new AbortController().signal };
  const outcome = await runDrills({ flags, args: ['suite'], runner, monitor, ...terminal });
  const code = await printDrillResults(outcome, flags, stdout);
  return {
    code,
    text: written.join(''),
    failed: outcome.runs.filter(({ verdict }) => verdict === 'failed').map(({ drill }) => drill),
  };
}

function fileWith(content: string | Buffer): string {
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-baseline-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'baseline.json'), content);
  return join(folder, 'baseline.json');
}

const withDoubledTtl = withChanges(
  healthySnapshot(),
  ...['patroni1', 'patroni2', 'patroni3'].map((name) =>
    withMemberStatus('patroni', name, ({ settings }) => ({
      settings: settings && { ...settings, ttlMs: 2 * settings.ttlMs },
    })),
  ),
);

test('a suite passes against its own baseline, and with ttl doubled it fails and names ttl', async () => {
  const baseline = fileWith((await runSuite({})).text);
  expect(await runSuite({ baseline })).toMatchObject({ code: 0, failed: [] });
  const { code, text, failed } = await runSuite({ baseline }, withDoubledTtl);
  expect(code).toBe(1);
  expect(failed).toEqual([
    ...['kill', 'pause', 'partition', 'isolate'].map((fault) => `patroni-leader-${fault}`),
    'cascade',
  ]);
  expect(JSON.parse(text).scorecard.advice[0]).toMatchObject({
    name: 'ttl',
    value: '40 s',
    was: '20 s',
    drills: failed,
  });
});

test("a second's writes are noise in data loss, and more is a regression", async () => {
  const baseline = fileWith((await runSuite({})).text);
  expect((await runSuite({ baseline }, healthySnapshot(), 20)).code).toBe(0);
  expect((await runSuite({ baseline }, healthySnapshot(), 21)).code).toBe(1);
});

test("a system's own target overrides the general one, and neither applies to a deliberate outage", async () => {
  const { failed } = await runSuite({ maxDowntime: 'patroni=30s, 2.5s' });
  expect(failed).toEqual([...['kill', 'pause', 'partition'].map((fault) => `redis-master-${fault}`), 'cascade']);
});

test('a drill that cannot run on the healthy stack is listed as skipped', async () => {
  const { code, text } = await runSuite({}, healthySnapshot({}, { syncMode: 'off', syncStandbys: [] }));
  expect(code).toBe(0);
  expect(JSON.parse(text).scorecard.skipped).toContainEqual({ drill: 'patroni-standby-kill', why: expect.any(String) });
});

test('a suite is refused on a stack that is not healthy', async () => {
  const degraded = withChanges(healthySnapshot(), stopped('redis3'));
  await expect(runSuite({}, degraded)).rejects.toMatchObject({ code: 'precondition.not-ready' });
});

test.each(['', '{"schema":1', '[]', 'null', '{"runs":[1]}', '{"runs":[]}'])(
  'the baseline %j is refused',
  async (content) => {
    await expect(runSuite({ baseline: fileWith(content) })).rejects.toMatchObject({ code: 'usage.invalid-value' });
  },
);

test.each(['utf8', 'utf16le'] as const)('a baseline in %s with a byte order mark is read', async (encoding) => {
  const baseline = fileWith(Buffer.from(`\uFEFF${(await runSuite({})).text}`, encoding));
  expect((await runSuite({ baseline }, withDoubledTtl)).code).toBe(1);
});

test('a baseline is read from a pipe, as in --baseline <(git show main:baseline.json)', async () => {
  const file = fileWith((await runSuite({})).text);
  const pipe = `${file}.pipe`;
  await execa('mkfifo', [pipe]);
  const [{ code }] = await Promise.all([runSuite({ baseline: pipe }, withDoubledTtl), execa('cp', [file, pipe])]);
  expect(code).toBe(1);
});

test.each([{ maxDowntime: '30' }, { maxDowntime: 'mysql=1s' }, { maxLost: '-1' }, { maxLost: '' }])(
  '%j is refused',
  async (flags) => {
    await expect(runSuite(flags)).rejects.toMatchObject({ code: 'usage.invalid-value' });
  },
);

test('the scorecards for a terminal and for a pull request match the golden file', async () => {
  const flags = { baseline: fileWith((await runSuite({})).text), json: false };
  const outputs = [await runSuite(flags, withDoubledTtl), await runSuite({ ...flags, markdown: true }, withDoubledTtl)];
  await expect(outputs.map(({ text }) => text).join('\n')).toMatchFileSnapshot('../../golden/scorecard.txt');
});
