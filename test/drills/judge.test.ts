import { expect, test } from 'vitest';
import { type DrillEvidence, judgeDrill, type Measurement } from '../../source/drills/judge.ts';

/** A killed leader that was replaced in time, without data loss. */
const good: Measurement = {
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
  fitful: false,
  full: false,
};
const evidence = (one: Partial<Measurement> = {}, run: Partial<DrillEvidence> = {}): DrillEvidence => ({
  missing: [],
  stopped: false,
  meddled: false,
  healed: true,
  healingMs: 21_700,
  systems: [{ ...good, ...one }],
  ...run,
});
const expects = (change: Partial<Measurement['expects']>) => ({ expects: { ...good.expects, ...change } });
const wrote = (change: Partial<Measurement['writes']>) => ({ writes: { ...good.writes, ...change } });
const times = (writableMs: number | null) => ({ phases: { ...good.phases, writableMs } });

test('a timely, predicted recovery without data loss passes, and the explanation includes the measurements', () => {
  expect(judgeDrill(evidence())).toEqual({
    verdict: 'passed',
    why: 'patroni writable after 20.6 s (target 60 s, predicted 18–24 s), no acknowledged write lost.',
    systems: [{ system: 'patroni', failures: [], asPredicted: true }],
  });
});

test.each<[string, DrillEvidence, string]>([
  ['after the target', evidence(times(61_200)), 'patroni writable 61.2 s after the fault, target 60 s'],
  ['never', evidence(times(null)), 'patroni did not become writable again'],
  [
    'with the old leader where a new one was expected',
    evidence({ leaderAfter: 'patroni2' }),
    'patroni: a new leader was expected, but patroni2 leads as before',
  ],
  [
    'with a new leader where the old one was to stay',
    evidence(expects({ change: 'same-leader' })),
    'patroni: patroni2 was expected to stay leader, but patroni3 leads',
  ],
  [
    'with a loss where none is promised',
    evidence(wrote({ lost: 3 })),
    'patroni: 3 of 620 acknowledged writes lost (synchronous)',
  ],
  ['with ids nobody wrote', evidence(wrote({ unexpected: 1 })), 'patroni: 1 id read back that nobody ever wrote'],
  [
    'with an outage where writes were to go on',
    evidence({
      ...expects({ outage: 'none' }),
      predicted: { minMs: 0, maxMs: 0, boundMs: 0, why: '' },
      outageMs: 1_400,
    }),
    'patroni: writes were to go on, but stopped for 1.4 s (at most 1 s)',
  ],
])('a system that recovers %s fails', (_, input, failure) => {
  const { verdict, why, systems } = judgeDrill(input);
  expect({ verdict, why, failures: systems[0]?.failures }).toEqual({
    verdict: 'failed',
    why: `${failure}.`,
    failures: [failure],
  });
});

test('a drill that is not healed fails, regardless of the measurements', () => {
  expect(judgeDrill(evidence({}, { healed: false }))).toMatchObject({
    verdict: 'failed',
    why: 'Not everything is healed.',
  });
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
  expect(why).toContain('two members took writes for 9.6 s, 187 of 919 acknowledged writes lost (asynchronous)');
});

test.each([27_118, 12_000])(
  'a recovery time of %i ms is reported as outside the prediction, but is not a failure',
  (writableMs) => {
    const { verdict, why, systems } = judgeDrill(evidence(times(writableMs)));
    expect({ verdict, inside: systems[0]?.asPredicted }).toEqual({ verdict: 'passed', inside: false });
    expect(why).toContain(
      `patroni writable after ${(writableMs / 1000).toFixed(1)} s, predicted 18–24 s: either the stack or the model is wrong; `,
    );
  },
);

test('if no outage is predicted, a gap of up to a second matches the prediction and a longer one does not', () => {
  const noOutage = { predicted: { minMs: 0, maxMs: 0, boundMs: 0, why: '' }, ...expects({ change: 'either' }) };
  expect(judgeDrill(evidence({ ...noOutage, outageMs: 196 }))).toMatchObject({
    why: 'patroni: writes went on (longest gap 196 ms), no acknowledged write lost.',
    systems: [{ asPredicted: true }],
  });
  expect(judgeDrill(evidence({ ...noOutage, outageMs: 4_000 }))).toMatchObject({
    verdict: 'passed',
    why: expect.stringContaining(
      'was to go on taking writes, but they stopped for 4.0 s: either the stack or the model',
    ),
    systems: [{ asPredicted: false }],
  });
});

test.each([
  [3_199, true, 'writes stopped for 3.2 s at most, predicted up to 4 s, no'],
  [4_800, false, 'writes stopped for 4.8 s at most, predicted up to 4 s: either the stack or the model is wrong; no'],
])(
  'with intermittent writes, the longest gap of %i ms is compared with the prediction',
  (outageMs, inside, fragment) => {
    const lossy = {
      ...expects({ change: 'same-leader' }),
      predicted: { minMs: 0, maxMs: 4_000, boundMs: 3_000, why: '' },
      leaderAfter: 'patroni2',
      fitful: true,
      outageMs,
    };
    const { verdict, why, systems } = judgeDrill(evidence({ ...lossy, ...times(20) }));
    expect({ verdict, inside: systems[0]?.asPredicted }).toEqual({ verdict: 'passed', inside });
    expect(why).toBe(`patroni: ${fragment} acknowledged write lost.`);
    expect(judgeDrill(evidence({ ...lossy, ...times(20), outageMs: 61_000 })).systems[0]?.failures).toEqual([
      'patroni: writes stopped for 61.0 s, target 60 s',
    ]);
  },
);

const quorum = {
  ...expects({ outage: 'until-healed', change: 'either', targetMs: 20_000 }),
  predicted: { minMs: 15_000, maxMs: 22_000, boundMs: 22_000, why: '' },
  stopsByMs: 2_000,
};
test('an expected outage until healing passes, and its target counts from the healing', () => {
  const run = { ...quorum, ...times(36_200), survivedMs: [-50, 900, 36_200] };
  const outside = judgeDrill(evidence(run, { healingMs: 15_000 }));
  expect(outside.systems[0]?.failures).toEqual(['patroni writable 21.2 s after the healing, target 20 s']);
  const { verdict, why } = judgeDrill(evidence({ ...run, ...times(16_200) }, { healingMs: 15_000 }));
  expect({ verdict, why }).toEqual({
    verdict: 'passed',
    why: 'patroni took no writes until it was healed, as expected, and was writable 1.2 s after that, no acknowledged write lost.',
  });
});

test('an expected outage fails if a write survived before the healing', () => {
  const { verdict, why } = judgeDrill(
    evidence({ ...quorum, survivedMs: [-50, 900, 3_100, 3_200, 15_000] }, { healingMs: 14_000 }),
  );
  expect({ verdict, why }).toMatchObject({
    verdict: 'failed',
    why: expect.stringContaining('no write was to last before the healing, but 2 did, the first 3.1 s after the fault'),
  });
});

test.each<[string, DrillEvidence, string]>([
  [
    'nobody could read back',
    evidence({ ...wrote({ lost: null, unexpected: null }), ...times(null) }),
    'nobody could read back',
  ],
  ['nothing was written before the fault', evidence({ survivedMs: [20_648] }), 'no write from before the fault'],
  ['nobody knows who leads', evidence({ leaderAfter: null }), 'who led afterwards is not known'],
  ['it was stopped', evidence(times(null), { stopped: true }), 'It was stopped before its end'],
  ['the ledger was full', evidence({ full: true, ...times(null) }), 'the ledger was full before the end'],
  [
    'somebody else healed it',
    evidence({ leaderAfter: 'patroni2' }, { meddled: true }),
    'Somebody else undid the fault while it was measured',
  ],
  [
    'it was healed too early to show',
    evidence({ ...quorum, ...times(1_500) }, { healingMs: 1_000 }),
    'healed before writes were bound',
  ],
  ['nothing was measured', evidence({}, { systems: [] }), 'Nothing was measured'],
])('the drill is inconclusive when %s', (_, input, fragment) => {
  const { verdict, why } = judgeDrill(input);
  expect({ verdict, why }).toEqual({ verdict: 'inconclusive', why: expect.stringContaining(fragment) });
});

test('a definite failure takes precedence over missing data, and both are reported', () => {
  const { verdict, why } = judgeDrill(evidence({ ...wrote({ lost: null, unexpected: null }), ...times(70_000) }));
  expect(verdict).toBe('failed');
  expect(why).toMatch(/^patroni writable 70\.0 s after the fault, target 60 s\. .*nobody could read back/);
});

test('unmet preconditions are the reason for a not-run verdict', () => {
  expect(judgeDrill(evidence({}, { missing: ['etcd3 is missing', 'Sentinel is in TILT.'] }))).toEqual({
    verdict: 'not-run',
    why: 'etcd3 is missing. Sentinel is in TILT.',
    systems: [],
  });
});
