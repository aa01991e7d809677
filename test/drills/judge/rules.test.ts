/** Each rule of the judge, at its boundary. A judgement is shown as its verdict and its codes, without `drill.`. */
import { expect, test } from 'vitest';
import { isChangedByRelay } from '../../../source/drills/judge/attached.ts';
import type { DrillEvidence, LedgerMeasurement, WriteMeasurement } from '../../../source/drills/judge/evidence.ts';
import { formatLedgerSubject } from '../../../source/drills/judge/evidence.ts';
import { judgeDrill, judgeUnmeasured } from '../../../source/drills/judge/judge.ts';
import { isDecidedBeforeUndo } from '../../../source/drills/judge/late-undo.ts';
import type { AppReadBack, WorkloadResult } from '../../../source/model/drills/app.ts';
import type { ClientResult, WriteAvailability } from '../../../source/model/drills/client.ts';
import type { AppDrillResult, AppLimits } from '../../../source/model/drills/report.ts';
import type { Fault } from '../../../source/systems/contract/drills/types.ts';
import { injectedEvidence } from '../../helpers/judge.ts';

type Ledger = Partial<Omit<LedgerMeasurement, 'expects' | 'writes'>> & {
  readonly expects?: Partial<LedgerMeasurement['expects']>;
  readonly writes?: Partial<LedgerMeasurement['writes']>;
  readonly writableMs?: number | null;
};
type Run = Partial<DrillEvidence>;

/** By default, writes resume after 2 s, and the target is 10 s. */
function ledger({ expects, writes, writableMs = 2_000, ...more }: Ledger = {}): LedgerMeasurement {
  return {
    kind: 'ledger',
    system: 'patroni',
    expects: { targetMs: 10_000, change: 'either', loss: 'none', outage: 'expected', ...expects },
    predicted: { minMs: 1_500, maxMs: 3_000, boundMs: 3_000, why: '' },
    phases: { detectedMs: null, electedMs: null, writableMs, redundantMs: null },
    outageMs: 2_000,
    twoPrimariesMs: 0,
    leaderBefore: 'db1',
    leaderAfter: 'db2',
    writes: { acked: 100, lost: 0, unexpected: 0, durability: 'synchronous', ...writes },
    survivedMs: [-50],
    stopsByMs: 1_000,
    isIntermittent: false,
    isLedgerFull: false,
    ...more,
  };
}

const route = { endpoint: 'db:5432', outages: [], slowPeriods: [], server: 'stayed' } as unknown as ClientResult;
const client = (changes: Ledger = {}): WriteMeasurement => ({
  ...ledger(changes),
  kind: 'client',
  client: route,
  guaranteesNoLoss: false,
});

/** By default, the fault is undone after 20 s. */
const toEvidence = (changes: Ledger, run: Run): DrillEvidence => ({
  ...injectedEvidence(20_000),
  measurements: [ledger(changes)],
  ...run,
});
const judge = (changes: Ledger, run: Run = {}) => judgeDrill(toEvidence(changes, run));

function summarize(changes: Ledger, run: Run = {}): string {
  const { verdict, codes } = judge(changes, run);
  return [verdict, ...codes].join(' ').replaceAll('drill.', '');
}

const undoneAt = (healingMs: number | null): Run => ({ fault: injectedEvidence(healingMs).fault });
const limit = (limits: DrillEvidence['limits'][string]): Run => ({ limits: { patroni: limits } });
const blocked = { expects: { outage: 'until-healed' }, writableMs: 21_000 } as const;
const notStored = { lost: null, lossUnknown: { cause: 'not-stored', text: 'nothing is stored' } } as const;
const userFault = {
  kind: 'user',
  command: null,
  hasSettled: true,
  expectsFailover: false,
  allowsNoOutage: true,
} as const;
const unpredicted = { minMs: 0, maxMs: 0, boundMs: 0, why: '' };
const steady: WriteAvailability = { outages: [], unavailableMs: 0, lostSpanMs: 0, recoveredMs: 0, ending: 'steady' };

function blur(minOutageMs: number, untestedMs: number, ending: WriteAvailability['ending'] = 'steady'): Ledger {
  return {
    availability: { ...steady, ending, ownTrouble: { cause: 'back-off', text: 'it waited', minOutageMs, untestedMs } },
  };
}

test.each<[string, Ledger, Run, string]>([
  ['no write from before the fault', { survivedMs: [0] }, {}, 'inconclusive no-baseline'],
  ['writes that were not read', { survivedMs: [], writes: { lost: null } }, {}, 'inconclusive loss-unknown'],
  ['no acknowledged write', { survivedMs: [], writes: { lost: null, acked: 0 } }, {}, 'inconclusive no-baseline'],
  ['a relapse', { hasRelapsed: true }, {}, 'inconclusive writes-stalled'],
  ['a full ledger', { hasRelapsed: true, isLedgerFull: true }, {}, 'inconclusive too-many-writes'],
  ['a loss that cannot be measured', { writes: notStored }, {}, 'inconclusive loss-unknown'],
  ["the same in a user's fault", { writes: notStored }, { fault: userFault }, 'inconclusive loss-unknown'],
  [
    'the same with a limit',
    { writes: notStored },
    { fault: userFault, ...limit({ lost: 0 }) },
    'inconclusive loss-unknown',
  ],
  ['the same for a client', {}, { measurements: [client({ writes: notStored })] }, 'inconclusive loss-unknown'],
  ['a fault without an undo', {}, undoneAt(null), 'passed'],
  [
    'a blocking fault without an undo',
    { ...blocked, writableMs: 2_000, stopsByMs: -1 },
    undoneAt(null),
    'inconclusive healed-early',
  ],
  ['an undo at the deadline to stop', { ...blocked, writableMs: 2_000 }, undoneAt(1_000), 'inconclusive healed-early'],
  ['writes at both ends of a block', { ...blocked, survivedMs: [-50, 1_000, 20_000] }, {}, 'passed'],
  ['an unknown leader that does not matter', { leaderBefore: null }, {}, 'passed'],
  [
    'an unknown earlier leader',
    { leaderBefore: null, expects: { change: 'same-leader' } },
    {},
    'inconclusive leader-unknown',
  ],
  [
    'an unknown later leader',
    { leaderAfter: null, expects: { change: 'same-leader' } },
    {},
    'inconclusive leader-unknown',
  ],
  ['no recovery, and no read', { writableMs: null, writes: { lost: null } }, {}, 'inconclusive loss-unknown'],
  ['no recovery, and nothing to read', { writableMs: null, writes: notStored }, {}, 'failed not-writable loss-unknown'],
  [
    'no recovery of a client',
    {},
    { measurements: [client({ writableMs: null, writes: { lost: null } })] },
    'failed not-writable loss-unknown',
  ],
  ['no recovery, and a long gap', { writableMs: null, outageMs: 30_000 }, {}, 'failed not-writable'],
  ['a recovery at the target', { writableMs: 10_000 }, {}, 'passed'],
  ['a gap at the target', { outageMs: 10_000 }, {}, 'passed'],
  ['a gap that began before the fault', { writableMs: 9_500, outageMs: 10_500 }, {}, 'passed'],
  ['a tolerated gap', { expects: { outage: 'none' }, predicted: unpredicted, outageMs: 1_000 }, {}, 'passed'],
  ['a limit on the recovery', {}, limit({ writableMs: 1_999 }), 'failed limit-writable'],
  [
    'a limit that the baseline would allow',
    {},
    { ...limit({ outageMs: 1_999 }), baseline: { patroni: { outageMs: 5_000 } } },
    'failed limit-downtime',
  ],
  ['a limit on an unknown time', { outageMs: null }, limit({ outageMs: 5_000 }), 'inconclusive not-measured'],
  [
    'a proxy without a route',
    {},
    { planned: [{ subject: 'haproxy', obstacle: { text: 'no route', alternative: 'leave it out' } }] },
    'inconclusive not-measured',
  ],
  ['an unverified healing', {}, { healed: false, isHealingUnknown: true }, 'inconclusive not-healed'],
  [
    'a limit on an unknown time in a stopped drill',
    { outageMs: null },
    { ...limit({ outageMs: 5_000 }), stopped: true },
    'inconclusive stopped',
  ],
  [
    'a limit for another system in a stopped drill',
    {},
    { limits: { redis: { lost: 0 } }, stopped: true },
    'inconclusive stopped',
  ],
  [
    'a limit for an application that is not checked',
    {},
    { limits: { app: { outageMs: 1 } } },
    'failed limit-not-measured',
  ],
  ['a Service that stays down', { service: 'db', writableMs: null }, {}, 'failed not-writable'],
  [
    'a Service that loses too much',
    { service: 'db', expects: { loss: 'as-configured' }, writes: { lost: 2 } },
    { baseline: { 'Service db': { lost: 1 } } },
    'failed limit-data-loss',
  ],
  ['a healed stack that is out of sight', {}, { isHealingUnknown: true }, 'passed'],
  ['an untested period', blur(2_000, 1), {}, 'inconclusive own-trouble'],
  ['a hidden ending', { ...blur(2_000, 0, 'unknown'), writableMs: null }, {}, 'inconclusive own-trouble'],
  ['a blurred outage without a recovery', { ...blur(2_000, 0), writableMs: null }, {}, 'failed not-writable'],
  ['a limit within a blurred outage', blur(500, 0), limit({ outageMs: 1_000 }), 'inconclusive own-trouble'],
  ['a limit above a blurred outage', blur(500, 0), limit({ outageMs: 3_000 }), 'passed'],
])('a drill with %s', (_, changes, run, expected) => {
  expect(summarize(changes, run)).toBe(expected);
});

test.each<[Ledger, boolean | null]>([
  [{ writableMs: 1_500 }, true],
  [{ writableMs: 3_000 }, true],
  [{ writableMs: null }, null],
  [{ predicted: unpredicted, outageMs: 1_000 }, true],
  [{ predicted: unpredicted, outageMs: null }, null],
  [{ isIntermittent: true, outageMs: 3_000 }, true],
  [{ isIntermittent: true, outageMs: null }, null],
])('whether %j is as predicted', (changes, asPredicted) => {
  expect(judge(changes).measurements).toMatchObject([{ asPredicted }]);
});

test.each<[string, Ledger, Run, string[]]>([
  ['an expectation', { writes: { lost: 1 } }, {}, ['failed', 'passed', 'inconclusive']],
  ['a limit', {}, limit({ outageMs: 1 }), ['failed', 'passed', 'inconclusive']],
  ['both', { writes: { lost: 1 } }, limit({ outageMs: 1 }), ['failed', 'passed', 'inconclusive']],
  ['the healing', {}, { healed: false }, ['failed', 'failed', 'failed']],
])('the verdicts of three systems if the drill fails by %s', (_, changes, run, verdicts) => {
  const measurements = [ledger(changes), ledger({ system: 'redis' }), ledger({ system: 'etcd', hasRelapsed: true })];
  expect(judge({}, { ...run, measurements }).measurements.map(({ verdict }) => verdict)).toEqual(verdicts);
});

test('a loss is reported with the most that was allowed', () => {
  const lossy: Ledger = { expects: { loss: 'as-configured' }, writes: { lost: 2 } };
  expect(judge({ writes: { lost: 2 } }).measurements).toMatchObject([{ maxLost: 0 }]);
  expect(judge(lossy).measurements).toMatchObject([{ maxLost: null }]);
  expect(judge(lossy, limit({ lost: 5 })).measurements).toMatchObject([{ maxLost: 5 }]);
});

test('a client is named with its address', () => {
  expect(formatLedgerSubject({ system: 'redis', client: route })).toContain('db:5432');
});

test('a drill that has measured nothing is inconclusive, for its own reason if it has one', () => {
  const error = { code: 'timeout.condition', text: 'No answer' };
  expect(judgeUnmeasured({})).toMatchObject({ verdict: 'inconclusive', codes: ['drill.nothing-measured'], apps: [] });
  expect(judgeUnmeasured({ error })).toMatchObject({ verdict: 'inconclusive', codes: [error.code] });
  expect(judgeUnmeasured({ workload: workload({ connected: false }) }).codes).toEqual(['drill.workload-not-connected']);
});

function app(changes: Partial<AppDrillResult> = {}): AppDrillResult {
  const times = { slowestMs: 10, outageMs: 2_000, backMs: 2_000, ownMs: 0 };
  return { app: 'http://shop', requests: 200, failed: 10, why: null, ...times, ...changes };
}

function readBack(changes: Partial<AppReadBack>): Partial<AppDrillResult> {
  const counts = { lost: 0, duplicated: 0, recovered: 0, unread: 0, reads: 9, staleReads: 0 };
  const found = { ...counts, whyUnread: null, lostIds: [], duplicatedIds: [], staleIds: [], ...changes };
  return { writes: { attempted: 9, acked: 9, failed: 0, indeterminate: 0, idPrefix: 'paws', readBack: found } };
}

const down = { backMs: null, outageMs: null };

function maxFailed(failedPercent: number): Run {
  const limits: AppLimits = { failedPercent };
  return { limits: { app: limits } };
}

test.each<[string, Partial<AppDrillResult>, Run, string]>([
  ['stays down', down, {}, 'failed app-down'],
  ['stays down with its database', { ...down, excused: 'database' }, maxFailed(0), 'inconclusive app-inconclusive'],
  ['reads stale data', readBack({ staleReads: 1 }), {}, 'failed app-stale-reads'],
  ['proves nothing', { unproven: 'redirected' }, {}, 'inconclusive app-unproven'],
  ['fails as often as allowed', {}, maxFailed(5), 'passed'],
  ['fails more often', {}, maxFailed(4.9), 'failed limit-failed-requests'],
  [
    'fails more often, and is excused',
    { excused: 'database', failingSinceMs: 0 },
    maxFailed(4.9),
    'inconclusive app-inconclusive',
  ],
  ['fails more often in a stopped drill', {}, { ...maxFailed(4.9), stopped: true }, 'inconclusive stopped'],
  ['gets no request', { requests: 0, failed: 0 }, maxFailed(100), 'inconclusive not-measured'],
  ['gets no request, and must not always fail', { requests: 0, failed: 0 }, maxFailed(99), 'inconclusive not-measured'],
])('an application that %s', (_, changes, run, expected) => {
  expect(summarize({}, { ...run, apps: [app(changes)] })).toBe(expected);
});

test("an application's result carries the limits that it has broken, and a relay's excuse", () => {
  expect(judge({}, { apps: [app()] }).apps).toEqual([app()]);
  expect(judge({}, { apps: [app()], ...maxFailed(1) }).apps).toMatchObject([
    { brokenLimitCodes: ['drill.limit-failed-requests'] },
  ]);
  expect(judge({}, { apps: [app(down)], wasChangedByRelay: true }).apps).toMatchObject([
    { unproven: 'attached', excused: 'attached' },
  ]);
});

test.each([
  ['pause', true],
  ['blackhole', true],
  ['command', true],
  ['kill', false],
])('whether a relay changes how a client meets the fault %s', (kind, expected) => {
  expect(isChangedByRelay({ kind } as Fault)).toBe(expected);
});

const perRequest = app({ connectsPerRequest: true });

test.each<[string, boolean, Run, string]>([
  ['an application that reconnects', true, { apps: [app()] }, 'passed'],
  ['one that does not', false, { apps: [app()] }, 'inconclusive app-unaffected'],
  ['no application', true, {}, 'inconclusive app-unaffected'],
  ['a connection for each request', false, { apps: [perRequest] }, 'passed'],
  ['the same beside a pool', false, { apps: [perRequest, app()] }, 'inconclusive app-unaffected'],
  ['a failing application', false, { apps: [app(), app(down)] }, 'failed app-down'],
  ['a stop', false, { apps: [app()], stopped: true }, 'inconclusive stopped'],
])('an imitation with %s', (_, hasReconnected, run, expected) => {
  const fault = {
    kind: 'imitated',
    heldMs: 5_000,
    healingMs: 5_000,
    wasHealedExternally: false,
    hasReconnected,
  } as const;
  expect(summarize({}, { ...run, fault })).toBe(expected);
});

test.each([
  [null, 'inconclusive stopped'],
  [1, 'failed command-failed stopped'],
])("a stopped measurement whose command's exit code is %s", (exitCode, expected) => {
  const command = { program: 'aws', exitCode, signal: null, endedMs: null };
  expect(summarize({}, { stopped: true, fault: { ...userFault, hasSettled: false, command } })).toBe(expected);
});

function workload(changes: Partial<WorkloadResult> = {}): WorkloadResult {
  return {
    command: 'pgbench',
    exitCode: 0,
    signal: null,
    connected: true,
    ending: 'after-fault',
    output: [],
    ...changes,
  };
}

test.each<[Partial<WorkloadResult>, Run, string, string | undefined]>([
  [{}, {}, 'passed', undefined],
  [{ ending: 'stopped', exitCode: 130 }, {}, 'passed', undefined],
  [{ ending: 'stopped', exitCode: 1 }, {}, 'failed', 'drill.workload-failed'],
  [{ exitCode: 130 }, {}, 'failed', 'drill.workload-failed'],
  [{ exitCode: 1 }, { wasUndoDelayed: true }, 'inconclusive', 'drill.app-inconclusive'],
  [{ exitCode: 1 }, { wasChangedByRelay: true }, 'inconclusive', 'drill.app-unproven'],
  [{ ending: 'before-fault' }, {}, 'inconclusive', 'drill.workload-ended-early'],
  [{ ending: 'unfinished' }, {}, 'inconclusive', 'drill.workload-unfinished'],
  [{ connected: false }, {}, 'inconclusive', 'drill.workload-not-connected'],
])('a workload with %j in a drill with %j', (changes, run, verdict, code) => {
  const judgement = judge({}, { ...run, workload: workload(changes) });
  expect(judgement.workload).toEqual({ ...workload(changes), code });
  expect([judgement.verdict, judgement.codes[0]]).toEqual([verdict, code]);
});

const neverBack = { writableMs: null, expects: { targetMs: 20_000 } };

test.each<[string, Ledger, Run, boolean]>([
  ['writes resume with the undo', { ...neverBack, writableMs: 20_000 }, {}, true],
  ['writes are down for just their target', neverBack, {}, false],
  ['the downtime has exceeded a limit', neverBack, limit({ outageMs: 5_000 }), true],
  ['one of two systems has failed', {}, { measurements: [ledger(neverBack), ledger({ writableMs: null })] }, true],
  ['one of two systems is back', {}, { measurements: [ledger(neverBack), ledger()] }, false],
  ['writes succeed only at both ends of a block', { ...blocked, survivedMs: [1_000, 20_000] }, {}, false],
  ['there is an application', {}, { apps: [app()] }, false],
  ['there is a workload', {}, { workload: workload() }, false],
  ['there is no ledger', {}, { measurements: [client()] }, false],
  ['there is no undo', { writableMs: 0 }, undoneAt(null), false],
])('whether the verdict is decided before the undo if %s', (_, changes, run, expected) => {
  expect(isDecidedBeforeUndo(toEvidence(changes, run))).toBe(expected);
});
