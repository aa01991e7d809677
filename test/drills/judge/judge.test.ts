import { expect, test } from 'vitest';
import type { DrillEvidence, LedgerMeasurement } from '../../../source/drills/judge/evidence.ts';
import { judgeDrill } from '../../../source/drills/judge/judge.ts';
import { injectedEvidence } from '../../helpers/judge.ts';

/** A killed leader that was replaced in time, without data loss. */
const good: LedgerMeasurement = {
  kind: 'ledger',
  system: 'patroni',
  expects: { targetMs: 60_000, change: 'new-leader', loss: 'none', outage: 'expected' },
  predicted: { minMs: 18_000, maxMs: 24_000, boundMs: 24_000, why: 'the lease' },
  phases: { detectedMs: 18_900, electedMs: 19_300, writableMs: 20_648, redundantMs: 27_400 },
  outageMs: 20_700,
  twoPrimariesMs: 0,
  leaderBefore: 'patroni2',
  leaderAfter: 'patroni3',
  writes: { acked: 620, lost: 0, unexpected: 0, durability: 'synchronous' },
  survivedMs: [-2_000, -52, 20_648, 20_700],
  stopsByMs: 0,
  isIntermittent: false,
  isLedgerFull: false,
};
const evidence = (measurement: Partial<LedgerMeasurement> = {}, run: Partial<DrillEvidence> = {}): DrillEvidence => ({
  ...injectedEvidence(21_700),
  measurements: [{ ...good, ...measurement }],
  ...run,
});
const expects = (change: Partial<LedgerMeasurement['expects']>) => ({ expects: { ...good.expects, ...change } });
const wrote = (change: Partial<LedgerMeasurement['writes']>) => ({ writes: { ...good.writes, ...change } });
const times = (writableMs: number | null) => ({ phases: { ...good.phases, writableMs } });

test('a timely, predicted recovery without data loss passes, and the explanation includes the measurements', () => {
  const { why, ...judgement } = judgeDrill(evidence());
  expect(judgement).toEqual({
    verdict: 'passed',
    codes: [],
    apps: [],
    measurements: [{ verdict: 'passed', failures: [], failureCodes: [], asPredicted: true }],
  });
  expect(why).toMatchSnapshot();
});

test.each<[string, DrillEvidence, RegExp]>([
  ['drill.slow-recovery', evidence(times(61_200)), /61\.2 s.*60 s/],
  ['drill.not-writable', evidence(times(null)), /^patroni/],
  ['drill.leader-unchanged', evidence({ leaderAfter: 'patroni2' }), /patroni2/],
  ['drill.unexpected-failover', evidence(expects({ change: 'same-leader' })), /patroni2.*patroni3/],
  ['drill.data-loss', evidence(wrote({ lost: 3 })), /3 of 620.*synchronous/],
  ['drill.unexpected-writes', evidence(wrote({ unexpected: 1 })), / 1 /],
  [
    'drill.unexpected-downtime',
    evidence({
      ...expects({ outage: 'none' }),
      predicted: { minMs: 0, maxMs: 0, boundMs: 0, why: '' },
      outageMs: 1_400,
    }),
    /1\.4 s.* 1 s/,
  ],
])('a system fails with %s', (code, input, values) => {
  const { verdict, why, codes, measurements } = judgeDrill(input);
  expect({ verdict, codes }).toEqual({ verdict: 'failed', codes: [code] });
  expect(measurements).toMatchObject([{ failureCodes: [code], failures: [expect.stringMatching(values)] }]);
  expect(why).toBe(`${measurements[0]?.failures[0]}.`);
});

test('a drill that is not healed fails, regardless of the measurements', () => {
  expect(judgeDrill(evidence({}, { healed: false }))).toMatchObject({ verdict: 'failed', codes: ['drill.not-healed'] });
});

test('unexpected ids fail the drill even if data loss is allowed', () => {
  expect(judgeDrill(evidence({ ...expects({ loss: 'as-configured' }), ...wrote({ unexpected: 2 }) })).verdict).toBe(
    'failed',
  );
});

test('data loss that the configuration allows passes, and the count and durability are reported', () => {
  const { verdict, why } = judgeDrill(
    evidence({
      ...expects({ loss: 'as-configured' }),
      ...wrote({ acked: 919, lost: 187, durability: 'asynchronous' }),
      twoPrimariesMs: 9_588,
    }),
  );
  expect(verdict).toBe('passed');
  expect(why).toMatch(/split brain.* 9\.6 s.* 187 of 919 .*asynchronous/);
});

test.each([27_118, 12_000])(
  'a recovery time of %i ms is reported as outside the prediction, but is not a failure',
  (writableMs) => {
    const { verdict, why, measurements } = judgeDrill(evidence(times(writableMs)));
    expect({ verdict, inside: measurements[0]?.asPredicted }).toEqual({ verdict: 'passed', inside: false });
    expect(why).toMatchSnapshot();
  },
);

test('if no outage is predicted, a gap of up to a second matches the prediction and a longer one does not', () => {
  const noOutage = { predicted: { minMs: 0, maxMs: 0, boundMs: 0, why: '' }, ...expects({ change: 'either' }) };
  const judgements = [196, 4_000].map((outageMs) => judgeDrill(evidence({ ...noOutage, outageMs })));
  expect(judgements).toMatchObject([
    { verdict: 'passed', measurements: [{ asPredicted: true }] },
    { verdict: 'passed', measurements: [{ asPredicted: false }] },
  ]);
  expect(judgements.map(({ why }) => why)).toMatchSnapshot();
});

test.each([
  [3_199, true],
  [4_800, false],
])('with intermittent writes, the longest gap of %i ms is compared with the prediction', (outageMs, inside) => {
  const lossy = {
    ...expects({ change: 'same-leader' }),
    predicted: { minMs: 0, maxMs: 4_000, boundMs: 3_000, why: '' },
    leaderAfter: 'patroni2',
    isIntermittent: true,
    outageMs,
  };
  const { verdict, why, measurements } = judgeDrill(evidence({ ...lossy, ...times(20) }));
  expect({ verdict, inside: measurements[0]?.asPredicted }).toEqual({ verdict: 'passed', inside });
  expect(why).toMatchSnapshot();
  expect(judgeDrill(evidence({ ...lossy, ...times(20), outageMs: 61_000 })).measurements).toMatchObject([
    { failureCodes: ['drill.long-downtime'], failures: [expect.stringMatching(/61\.0 s.*60 s/)] },
  ]);
});

test('a gap after the recovery fails the drill if it exceeds the target', () => {
  expect(judgeDrill(evidence({ outageMs: 30_000 })).verdict).toBe('passed');
  expect(judgeDrill(evidence({ outageMs: 61_000 })).codes).toEqual(['drill.long-downtime']);
});

const quorum = {
  ...expects({ outage: 'until-healed', change: 'either', targetMs: 20_000 }),
  predicted: { minMs: 15_000, maxMs: 22_000, boundMs: 22_000, why: '' },
  stopsByMs: 2_000,
};
test('an expected outage until healing passes, and its target counts from the healing', () => {
  const run = { ...quorum, ...times(36_200), survivedMs: [-50, 900, 36_200] };
  const outside = judgeDrill(evidence(run, { fault: injectedEvidence(15_000).fault }));
  expect(outside).toMatchObject({ codes: ['drill.slow-recovery'], why: expect.stringMatching(/21\.2 s.*20 s/) });
  const { verdict, why } = judgeDrill(
    evidence({ ...run, ...times(16_200) }, { fault: injectedEvidence(15_000).fault }),
  );
  expect(verdict).toBe('passed');
  expect(why).toMatchSnapshot();
});

test('an expected outage fails if a write survived before the healing', () => {
  const input = evidence(
    { ...quorum, survivedMs: [-50, 900, 3_100, 3_200, 15_000] },
    { fault: injectedEvidence(14_000).fault },
  );
  expect(judgeDrill(input)).toMatchObject({
    verdict: 'failed',
    codes: ['drill.writes-not-blocked'],
    why: expect.stringMatching(/ 2 writes.*3\.1 s/),
  });
});

test.each<[string, DrillEvidence]>([
  ['drill.loss-unknown', evidence({ ...wrote({ lost: null, unexpected: null }), ...times(null) })],
  ['drill.no-baseline', evidence({ survivedMs: [20_648] })],
  ['drill.leader-unknown', evidence({ leaderAfter: null })],
  ['drill.stopped', evidence(times(null), { stopped: true })],
  ['drill.too-many-writes', evidence({ isLedgerFull: true, ...times(null) })],
  ['drill.healed-externally', evidence({ leaderAfter: 'patroni2' }, { fault: injectedEvidence(21_700, true).fault })],
  ['drill.healed-early', evidence({ ...quorum, ...times(1_500) }, { fault: injectedEvidence(1_000).fault })],
  ['drill.nothing-measured', evidence({}, { measurements: [] })],
])('the drill is inconclusive with %s', (code, input) => {
  const { verdict, why, codes } = judgeDrill(input);
  expect({ verdict, codes }).toEqual({ verdict: 'inconclusive', codes: [code] });
  expect(why).toMatchSnapshot();
});

test('a definite failure takes precedence over missing data, and both are reported', () => {
  expect(judgeDrill(evidence({ ...wrote({ lost: null, unexpected: null }), ...times(70_000) }))).toMatchObject({
    verdict: 'failed',
    codes: ['drill.slow-recovery', 'drill.loss-unknown'],
  });
});

const service = (changes: Partial<LedgerMeasurement>): LedgerMeasurement => ({ ...good, service: 'db', ...changes });
const cleanBaseline = { patroni: { lost: 20, outageMs: 27_000 } };

test.each([{}, { baseline: cleanBaseline }, { limits: cleanBaseline }, { wasConnectionLost: true }])(
  'writes that are lost through a Service fail a synchronous system, also with %j',
  (more) => {
    const measurements = [good, service(wrote({ lost: 15 }))];
    expect(judgeDrill(evidence({}, { measurements, ...more }))).toMatchObject({
      verdict: 'failed',
      measurements: [{ failureCodes: [] }, { failureCodes: ['drill.data-loss'] }],
    });
  },
);

test('a Service that is down for longer than the target or a limit fails the drill', () => {
  const slow = evidence({}, { measurements: [good, service({ ...times(61_000), outageMs: 61_000 })] });
  expect(judgeDrill(slow).codes).toEqual(['drill.slow-recovery']);
  const limited = evidence({}, { measurements: [good, service({ outageMs: 28_000 })], baseline: cleanBaseline });
  expect(judgeDrill(limited).codes).toEqual(['drill.limit-downtime']);
  const ownBaseline = { ...cleanBaseline, 'Service db': { outageMs: 29_000 } };
  expect(judgeDrill({ ...limited, baseline: ownBaseline }).verdict).toBe('passed');
});

test('after a lost connection, no time decides the verdict', () => {
  const more = { wasConnectionLost: true, limits: { patroni: { outageMs: 1 } } };
  expect(judgeDrill(evidence(times(70_000), more))).toMatchObject({
    verdict: 'inconclusive',
    codes: ['drill.connection-lost'],
  });
});

test("the time for which an undo was delayed is not the stack's downtime", () => {
  const more = { wasUndoDelayed: true, limits: { patroni: { outageMs: 30_000 } } };
  expect(judgeDrill(evidence(times(70_000), more))).toMatchObject({
    verdict: 'inconclusive',
    codes: ['drill.undo-delayed'],
  });
  expect(judgeDrill(evidence(times(70_000), { ...more, healed: false }))).toMatchObject({
    verdict: 'failed',
    codes: ['drill.not-healed', 'drill.undo-delayed'],
  });
});

test.each<[string, Partial<LedgerMeasurement>, Partial<DrillEvidence>, string]>([
  ['a recovery', {}, {}, 'passed'],
  ['a missed target', times(70_000), injectedEvidence(61_000), 'failed'],
  ['an exceeded limit', times(70_000), { limits: { patroni: { writableMs: 21_000 } } }, 'failed'],
  ['a write that should have been blocked', expects({ outage: 'until-healed' }), {}, 'failed'],
  ['the blocking of writes', { ...expects({ outage: 'until-healed' }), survivedMs: [-52] }, {}, 'inconclusive'],
])('a delayed undo after %s', (_, measurement, run, verdict) => {
  const measurements = [{ ...good, ...measurement }];
  expect(judgeDrill(evidence({}, { ...run, measurements, wasUndoDelayed: true })).verdict).toBe(verdict);
});

test('a recovery that paws-top could not see is a doubt, and no failure', () => {
  const more = { healed: false, isHealingUnknown: true };
  expect(judgeDrill(evidence({}, more))).toMatchObject({ verdict: 'inconclusive', codes: ['drill.not-healed'] });
});

test.each(['limits', 'baseline'])('%s for something that was not measured fail the drill', (source) => {
  expect(judgeDrill(evidence({}, { [source]: { haproxy: { lost: 0 } } }))).toMatchObject({
    verdict: 'failed',
    codes: ['drill.limit-not-measured'],
  });
});

test.each([
  [20_000, 'passed', []],
  [62_000, 'inconclusive', ['drill.own-trouble']],
  [70_000, 'failed', ['drill.slow-recovery']],
])('a recovery after %i ms, of which 5 s may be our own back-off, is %s', (outageMs, verdict, codes) => {
  const minMs = outageMs - 5_000;
  const availability = {
    outages: [
      { startMs: 0, durationMs: outageMs, minMs, isOngoing: false, unavailableMs: outageMs, errors: 0, why: null },
    ],
    unavailableMs: outageMs,
    lostSpanMs: null,
    recoveredMs: outageMs,
    ending: 'steady',
    ownTrouble: { cause: 'back-off', text: 'it backed off', minOutageMs: minMs, untestedMs: 0 },
  } as const;
  expect(judgeDrill(evidence({ ...times(outageMs), outageMs, availability }))).toMatchObject({ verdict, codes });
});

const recoveredApp = {
  app: 'web',
  requests: 90,
  failed: 9,
  slowestMs: 5_000,
  outageMs: 25_000,
  backMs: 25_000,
  ownMs: 4_000,
  why: null,
};
const failedWorkload = {
  command: 'npm test',
  exitCode: 1,
  signal: null,
  connected: true,
  ending: 'after-fault',
  output: [],
} as const;

test.each<[string, Partial<DrillEvidence>, string, string]>([
  ['an application that recovers', { apps: [recoveredApp] }, 'passed', 'inconclusive'],
  ['an application that hangs', { apps: [{ ...recoveredApp, backMs: null }] }, 'failed', 'inconclusive'],
  ['a slow application', { apps: [recoveredApp], limits: { app: { outageMs: 22_000 } } }, 'failed', 'inconclusive'],
  ['a failed workload', { workload: failedWorkload }, 'failed', 'inconclusive'],
  ['a database alone', {}, 'passed', 'passed'],
  ['a slow database', { apps: [recoveredApp], limits: { patroni: { outageMs: 1 } } }, 'failed', 'failed'],
])('the verdict on %s, without and with a relay that changes the fault', (_, run, direct, attached) => {
  expect(judgeDrill(evidence({}, run)).verdict).toBe(direct);
  expect(judgeDrill(evidence({}, { ...run, wasChangedByRelay: true })).verdict).toBe(attached);
});

test('a lost connection excuses downtime above its limit, but no data loss', () => {
  const lossy = { ...expects({ loss: 'as-configured' }), ...wrote({ lost: 3, durability: 'asynchronous' }) };
  const limits = { patroni: { lost: 2, outageMs: 1_000 } };
  const { verdict, measurements } = judgeDrill(evidence(lossy, { wasConnectionLost: true, limits }));
  expect(verdict).toBe('failed');
  expect(measurements).toMatchObject([{ failureCodes: ['drill.limit-data-loss'] }]);
});
