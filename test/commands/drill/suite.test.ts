import { join } from 'node:path';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { runDrills } from '../../../source/commands/drill/drill.ts';
import { printDrillResults } from '../../../source/commands/drill/drill-results.ts';
import { emptyDrillFacts } from '../../../source/drills/plan/facts.ts';
import { planDrill } from '../../../source/drills/plan/plan.ts';
import type { DrillRunner } from '../../../source/drills/runner.ts';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import type { DrillPlan } from '../../../source/systems/contract/drills/types.ts';
import { patroniLeaderKill } from '../../helpers/drill-reports.ts';
import { defaultFlagsOf, type Flags } from '../../helpers/flags.ts';
import { rejudge } from '../../helpers/judge.ts';
import { proxySnapshot } from '../../helpers/proxies.ts';
import { healthySnapshot, stopped, withChanges, withMemberStatus } from '../../helpers/snapshots.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';
import { primary, snapshotOf, standby } from '../../systems/postgres/servers.ts';

type Outcome = {
  readonly lost?: number;
  readonly slowerByMs?: number;
  readonly refused?: Pick<RegExp, 'test'>;
  readonly codes?: DrillReport['codes'];
};

/** A run in which each system is down for the middle of its predicted range. Only Redis loses writes. */
function reportOf({ drill, predictions }: DrillPlan, { lost = 0, slowerByMs = 0 }: Outcome): DrillReport {
  const holdMs = typeof drill.hold === 'object' ? drill.hold.ms : null;
  const systems = Object.entries(predictions).flatMap(([system, predicted]) =>
    patroniLeaderKill.systems.map((result) => {
      const { targetMs = 0, change, loss } = drill.expects[system] ?? {};
      const outageMs = (predicted.minMs + predicted.maxMs) / 2 + (drill.id === 'patroni-leader-kill' ? slowerByMs : 0);
      return {
        ...result,
        system,
        predicted,
        targetMs,
        outageMs,
        phases: { ...result.phases, writableMs: outageMs },
        leaderAfter: change === 'new-leader' ? result.leaderAfter : result.leaderBefore,
        writes: { ...result.writes, lost: loss === 'none' ? 0 : lost },
      };
    }),
  );
  const report = { ...patroniLeaderKill, drill: drill.id, systems, healedMs: holdMs };
  return rejudge(report, { limits: drill.limits ?? {}, baseline: drill.baseline ?? {} }, drill.expects);
}

async function runSuite(
  changes: Partial<Flags<'drill'>>,
  snapshot: Snapshot = healthySnapshot(),
  result: Outcome = {},
) {
  const state = { snapshot, report: assessSnapshot(snapshot) };
  const facts = { ...emptyDrillFacts, netem: true, etcdElectionMs: 1_000 };
  const refusal = { verdict: 'not-run', codes: result.codes ?? ['precondition.pod-security'], systems: [] } as const;
  const runner: DrillRunner = {
    plan: (drill, now) => planDrill(drill, now, facts),
    facts: () => facts,
    refresh: async () => {},
    run: async (plan) => ({ ...reportOf(plan, result), ...(result.refused?.test(plan.drill.id) && refusal) }),
  };
  const monitor = { latest: () => state, until: async () => state, refresh: async () => {}, stop: async () => {} };
  const flags = { ...defaultFlagsOf('drill'), yes: true, json: true, ...changes };
  const written: string[] = [];
  const stdout = { color: false, width: 100, write: async (more: string) => void written.push(more) };
  const terminal = { stdout, stderr: { write: () => {} }, confirm: null, signal: new AbortController().signal };
  const outcome = await runDrills({ flags, args: ['suite'], runner, monitor, ...terminal });
  const code = await printDrillResults(outcome, flags, stdout);
  return {
    code,
    text: written.join(''),
    gaps: outcome.stepFailures.map((failure) => failure.code),
    failed: outcome.runs.filter(({ verdict }) => verdict === 'failed').map(({ drill }) => drill),
  };
}

function fileWith(content: string | Buffer): string {
  const folder = createTestFolder({ 'baseline.json': content });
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
  expect((await runSuite({ baseline }, healthySnapshot(), { lost: 20 })).code).toBe(0);
  expect((await runSuite({ baseline }, healthySnapshot(), { lost: 21 })).code).toBe(1);
});

test("a system's own target overrides the general one, and neither applies to a deliberate outage", async () => {
  const { failed } = await runSuite({ maxDowntime: 'patroni=30s, 2.5s' });
  expect(failed).toEqual([...['kill', 'pause', 'partition'].map((fault) => `redis-master-${fault}`), 'cascade']);
});

test('a drill whose target the healthy stack lacks is skipped without a doubt', async () => {
  const { code, text } = await runSuite({}, healthySnapshot({}, { syncMode: 'off', syncStandbys: [] }));
  expect(code).toBe(0);
  expect(JSON.parse(text).scorecard.skipped).toContainEqual(expect.objectContaining({ drill: 'patroni-standby-kill' }));
});

test("a drill that the cluster's policy refuses is a doubt, and a failure if the baseline has it", async () => {
  const refused = { refused: /^redis-master-kill$/ };
  const { code, text } = await runSuite({}, healthySnapshot(), refused);
  expect(code).toBe(3);
  expect(JSON.parse(text).scorecard.skipped).toMatchObject([{ drill: 'redis-master-kill' }]);

  const baseline = fileWith((await runSuite({})).text);
  expect(await runSuite({ baseline }, healthySnapshot(), refused)).toMatchObject({
    code: 1,
    gaps: ['drill.baseline-skipped'],
  });
  expect((await runSuite({}, healthySnapshot(), { refused: /./ })).code).toBe(2);
});

test('a drill that the guard refuses only after a failover is skipped too', async () => {
  const outcome = { refused: /^redis-master-kill$/, codes: ['precondition.volatile-data'] } as const;
  const { code, text } = await runSuite({}, healthySnapshot(), outcome);
  expect(code).toBe(3);
  expect(JSON.parse(text).scorecard.skipped).toMatchObject([{ drill: 'redis-master-kill' }]);
});

test('a drill that a policy refuses in only one repetition is not skipped, and the suite does not pass', async () => {
  let runs = 0;
  const refused = { test: (drill: string) => drill === 'redis-master-kill' && ++runs === 2 };
  const { code, text } = await runSuite({ repeat: 2 }, healthySnapshot(), { refused });
  expect(code).toBe(2);
  expect(JSON.parse(text).scorecard.skipped).toEqual([]);
});

test('a failed baseline does not raise the target', async () => {
  const slow = { slowerByMs: 73_000 };
  const first = await runSuite({}, healthySnapshot(), slow);
  expect(first).toMatchObject({ code: 1, failed: ['patroni-leader-kill'] });
  const second = await runSuite({ baseline: fileWith(first.text) }, healthySnapshot(), slow);
  expect(second).toMatchObject({ code: 1, failed: ['patroni-leader-kill'] });
  expect(JSON.parse(second.text).scorecard.rows[0]).toMatchObject({ drill: 'patroni-leader-kill', limitMs: 60_000 });
});

const minimal = healthySnapshot({ profile: 'minimal' });

test('a suite that skips its leader drills is inconclusive, and says what would change that', async () => {
  const { code, text } = await runSuite({}, minimal);
  const { doubts, doubtCodes } = JSON.parse(text);
  expect({ code, doubtCode: doubtCodes[0] }).toEqual({ code: 3, doubtCode: 'drill.skipped' });
  expect(doubts[0]).toMatch(/skipped patroni-leader-kill.*add members/);
});

test('a limit without a name covers the proxies and the application, except in a deliberate outage', async () => {
  const flags = { maxDowntime: '30s', app: ['http://127.0.0.1/'], dryRun: true };
  const { text } = await runSuite(flags, proxySnapshot());
  const plans: DrillPlan[] = JSON.parse(`[${text.replaceAll('}\n{', '},{')}]`);
  const limitsOf = (id: string) => plans.find(({ drill }) => drill.id === id)?.drill.limits;
  const limit = { outageMs: 30_000 };
  expect(limitsOf('patroni-leader-kill')).toEqual({ patroni: limit, haproxy: limit, pgbouncer: limit, app: limit });
  expect(limitsOf('etcd-quorum-loss')).toBeUndefined();
});

test.each([{ maxDowntime: 'redis=1ms' }, { maxLost: 'redis=0' }])(
  '%j fails if it applies to no drill',
  async (flags) => {
    expect(await runSuite(flags, minimal)).toMatchObject({ code: 1, failed: [], gaps: ['drill.limit-not-measured'] });
    expect((await runSuite({ ...flags, dryRun: true }, minimal)).code).toBe(2);
  },
);

test("a suite fails if one of the baseline's drills is skipped or no longer applies", async () => {
  const baseline = fileWith((await runSuite({})).text);

  for (const snapshot of [minimal, healthySnapshot({ redis: null, sentinel: null })]) {
    const { code, gaps } = await runSuite({ baseline }, snapshot);
    expect(code).toBe(1);
    expect(new Set(gaps)).toEqual(new Set(['drill.baseline-skipped']));
  }
});

test('a target applies to the outage of a primary that has no failover', async () => {
  const { failed } = await runSuite({ maxDowntime: 'postgres=1s' }, snapshotOf(primary('a'), standby('b', 'a')));
  expect(failed).toEqual(['postgres-primary-kill', 'postgres-primary-stop']);
});

test('the suite of a single server has no imitated failover', async () => {
  const { text } = await runSuite({}, snapshotOf(primary('a')));
  expect(text).toContain('postgres-primary-kill');
  expect(text).not.toMatch(/demote|blackhole/);
});

test('a note does not keep the suite from running', async () => {
  const snapshot = snapshotOf(primary('a'), standby('b', 'a', { applyDelay: '1h' }));
  expect(assessSnapshot(snapshot).verdict).toMatchObject({ level: 'ok', reasons: [{ level: 'ok' }] });
  expect((await runSuite({}, snapshot)).code).toBe(0);
});

test('a missing service that is not a member does not keep the suite from running', async () => {
  const healthy = healthySnapshot();
  const web = { id: '', name: 'web', service: 'web', role: null, state: 'missing' } as const;
  const missing = healthy.containers.slice(0, 1).map((container) => ({ ...container, ...web }));
  const snapshot = { ...healthy, containers: [...healthy.containers, ...missing] };
  expect(assessSnapshot(snapshot).verdict.level).toBe('degraded');
  expect((await runSuite({}, snapshot)).code).toBe(0);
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

test('a baseline with a byte order mark is read', async () => {
  const baseline = fileWith(`\uFEFF${(await runSuite({})).text}`);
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
