/** Whole rehearsals with their default waits, on a simulated clock. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { listRemarks, listTrialProblems } from '../../source/drills/report/rehearsal-view.ts';
import { rehearseSimulatedShop, type Shop } from './simulated-shop.ts';

/** Each run of a property is a test with its own time limit. A `path` selects one run of fast-check's seeded sequence. */
const listRuns = (length: number) => Array.from({ length }, (_, index) => ({ path: String(index), numRuns: 1 }));

describe.each([{ hasRead: true }, { hasRead: false }])('hasRead: $hasRead', ({ hasRead }) => {
  const twice = hasRead ? 'duplicated' : 'repeated';

  test.each<[string, Shop, string]>([
    ['a retry just before the timeout', { retryMs: 9_000 }, twice],
    ['a job that the queue delivers again after a minute', { workerMs: 500, retryMs: 60_000 }, twice],
    ['an exit during the last wait', { retryMs: 2_000, isIdempotent: true, exitsAfterRetry: true }, 'exited'],
  ])('%s fails the rehearsal', async (_, shop, outcome) => {
    const result = await rehearseSimulatedShop(shop, { hasRead, only: ['answer-lost'] });
    expect(result).toMatchObject({ verdict: 'failed', outcomes: [`insert:answer-lost ${outcome}`] });
  });

  test('a write without the id that a worker repeats after an outage is not missing', async () => {
    const shop = { workerMs: 14, retryMs: 8_000, updatesStock: true };
    const result = await rehearseSimulatedShop(shop, { hasRead, only: ['outage'] });
    expect(result).toMatchObject({ verdict: 'passed', isDamaged: false });
  });
});

test('a stall that needs an earlier cut is repeated with all cuts', async () => {
  const shop = { workerMs: 14, retryMs: 100, isIdempotent: true, stallsAfterFailures: 2 };
  const { trials } = await rehearseSimulatedShop(shop, { only: ['cut-before', 'answer-lost'] });
  expect(trials).toMatchObject([
    { verdict: 'passed' },
    { verdict: 'failed', health: 'stalled', needsEarlierTrials: true, repeat: 'cut-before,answer-lost' },
  ]);
});

test.each([{ storesLock: true }, { workerMs: 50 }])('damage that outlasts a restart fails: %o', async (traits) => {
  const shop = { ...traits, updatesStock: true, leavesStockLocked: true };
  const { verdict, trials } = await rehearseSimulatedShop(shop, { only: ['cut-before'] });
  expect(verdict).toBe('failed');
  expect(trials).toMatchObject([{ outcome: 'stalled' }]);
});

test.each([
  ['cut-before', false],
  ['cut-before', true],
  ['outage', true],
])('a lock outside the database is inconclusive (%s, transaction: %s)', async (kind, usesTransaction) => {
  const shop = { updatesStock: true, usesTransaction, leavesStockLocked: true };
  const { verdict, why } = await rehearseSimulatedShop(shop, { only: [kind] });
  expect(verdict, why).toBe('inconclusive');
  expect(why).toMatch(/UPDATE stock.*lock file.*first requests/);
});

test('a write that only most requests make is learned as optional', async () => {
  const shop = {
    updatesStock: true,
    usesTransaction: true,
    skipsStock: (order: number) => order > 5 && order % 3 === 1,
  };
  const { verdict, why, trials } = await rehearseSimulatedShop(shop, { only: ['cut-before'] });
  expect(verdict, why).toBe('passed');
  expect(trials.some(({ isRestarted }) => isRestarted)).toBe(true);
});

test.each([
  ['cut-before', 10, 'inconclusive'],
  ['cut-before', 11, 'inconclusive'],
  ['cut-before', 12, 'inconclusive'],
  ['outage', 6, 'passed'],
  ['outage', 8, 'inconclusive'],
])(
  'a write that ends by itself passes only between clean requests (%s, after %i orders)',
  async (kind, last, expected) => {
    const shop = { updatesStock: true, usesTransaction: true, skipsStock: (order: number) => order > last };
    const { verdict, why } = await rehearseSimulatedShop(shop, { only: [kind] });
    expect(verdict, why).toBe(expected);
  },
);

test.each(['cut-before', 'outage'])('a write that %s ends until a restart is dropped', async (kind) => {
  const shop = { updatesStock: true, usesTransaction: true, disablesStock: true };
  const { trials } = await rehearseSimulatedShop(shop, { only: [kind] });
  expect(trials[0]?.outcome).toBe('dropped');
});

describe.each(['demotion', 'blackhole'])('a request that fails in a %s', (kind) => {
  test.each([{ addsJob: true }, { addsJob: false }])('is partly stored without a transaction: %o', async (traits) => {
    const shop = { ...traits, updatesStock: true, insertsOnNewConnection: true };
    const { verdict, trials, isDamaged } = await rehearseSimulatedShop(shop, { only: [kind] });
    expect(isDamaged).toBe(true);
    // In a black hole, requests overlap, so a write without the id may be of any of them.
    const isProven = kind === 'demotion' || traits.addsJob;
    expect(verdict).toBe(isProven ? 'failed' : 'inconclusive');
    expect(trials).toMatchObject([
      isProven ? { outcome: 'partial', writeId: expect.any(String) } : { outcome: 'unverified' },
    ]);
  });

  test.each<Shop>([
    { usesTransaction: true },
    { usesTransaction: true, addsJob: true },
    { retryMs: 100, addsJob: true },
  ])('passes if it is stored whole or not at all: %o', async (traits) => {
    const result = await rehearseSimulatedShop({ ...traits, updatesStock: true }, { only: [kind] });
    expect(result).toMatchObject({ verdict: 'passed', isDamaged: false });
  });
});

describe.each(['answer-lost', 'demotion'])(
  'an update that is repeated after %s, in rows that cannot be read',
  (kind) => {
    const shop = { setsCart: true, isIdempotent: true, retryMs: 100 };

    test('is inconclusive, and the report says how to decide it', async () => {
      const { verdict, codes, trials } = await rehearseSimulatedShop(shop, { only: [kind] });
      expect({ verdict, code: codes?.[0] }).toEqual({ verdict: 'inconclusive', code: 'drill.app-loss-unknown' });
      expect(trials[0]).toMatchObject({
        outcome: 'unverified',
        data: { differences: [{ kind: 'repeated', weight: 'unknown', target: 'carts' }] },
        fixes: [expect.stringContaining('--app-verify')],
      });
    });

    test.each([{ verify: 'check' }, { accepted: ['carts'] }])('passes with %o', async (settings) => {
      const { verdict, why } = await rehearseSimulatedShop(shop, { ...settings, only: [kind] });
      expect(verdict, why).toBe('passed');
    });

    test('passes if the catalog has no trigger for its table', async () => {
      const links = [{ kind: 'trigger', name: 'orders', text: 'send_mail' }] as const;
      const { verdict, why } = await rehearseSimulatedShop(shop, { links, only: [kind] });
      expect(verdict, why).toBe('passed');
    });

    test.each([false, true])('is inconclusive if its table has a trigger (hasRead: %s)', async (hasRead) => {
      const links = [{ kind: 'trigger', name: 'carts', text: 'send_mail' }] as const;
      const { verdict, trials } = await rehearseSimulatedShop(shop, { links, hasRead, only: [kind] });
      expect(verdict).toBe('inconclusive');
      expect(trials[0]).toMatchObject({
        outcome: 'unverified',
        data: { differences: [{ target: 'carts', reason: 'opaque', mayFireTrigger: true }] },
        fixes: [expect.not.stringContaining('--app-read')],
      });
    });

    test.each([
      [{}, 'inconclusive'],
      [{ verify: 'check' }, 'passed'],
      [{ accepted: ['carts'] }, 'passed'],
    ])('with a trigger, a correct counter and %o is %s', async (settings, verdict) => {
      const links = [{ kind: 'trigger', name: 'carts', text: 'send_mail' }] as const;
      const counter = { hasRead: true, readsCounter: true };
      const { trials } = await rehearseSimulatedShop(shop, { ...settings, ...counter, links, only: [kind] });
      expect(trials[0]).toMatchObject({ verdict, check: { result: 'passed' } });
    });
  },
);

describe('the requests that fail in an outage do not hide', () => {
  // The first request after the outage meets the pool's closed connection, and repeats its earlier writes.
  const shop = { setsCart: true, retriesAtOnce: true };

  test.each([
    ['an insert with the id', false, 'repeated'],
    ['an insert without the id', true, 'unverified'],
  ])('the repetition of %s', async (_, omitsId, outcome) => {
    const traits = { omitsId, insertsOnNewConnection: true, updatesStock: true };
    const result = await rehearseSimulatedShop({ ...shop, ...traits }, { only: ['outage'], accepted: ['carts'] });
    expect(result).toMatchObject({ isDamaged: true, outcomes: [`postgres:outage ${outcome}`] });
  });

  test('the repetition of an update that may fire a trigger', async () => {
    expect((await rehearseSimulatedShop(shop, { only: ['outage'] })).outcomes).toEqual(['postgres:outage unverified']);
    expect((await rehearseSimulatedShop(shop, { only: ['outage'], links: [] })).verdict).toBe('passed');
  });
});

describe.each(['cut-before', 'demotion'])('a failed request that has written to a table named cache (%s)', (kind) => {
  const shop = { firstQuery: 'INSERT INTO cache VALUES (1)' };

  test('is inconclusive, and the report has the line that accepts it', async () => {
    const { verdict, rehearsal } = await rehearseSimulatedShop(shop, { only: [kind] });
    expect(verdict).toBe('inconclusive');
    const facts = rehearsal && listTrialProblems(rehearsal)[0]?.facts;
    expect(facts).toContainEqual(['to accept', 'rehearse: { accept: [cache] }']);
  });

  test('passes with that line', async () => {
    const { verdict, why } = await rehearseSimulatedShop(shop, { only: [kind], accepted: ['cache'] });
    expect(verdict, why).toBe('passed');
  });
});

const faults = ['outage', 'demotion', 'blackhole'];
const recovered = faults.map((kind) => `postgres:${kind} recovered`);

describe('a write without an id', () => {
  const overlapping = { omitsId: true, firstQuery: 'SELECT 1', failureMs: 700, lastQuery: 'SELECT 2' };
  const queue = { firstQuery: 'INSERT INTO jobs VALUES (1)', lastQuery: 'DELETE FROM jobs WHERE id = 1' };
  const worker = { ...queue, omitsId: true, workerMs: 14, keepsJobs: true };

  describe.each<[string, Shop]>([
    ['beside failures that overlap', { ...overlapping, retriesAtOnce: true }],
    ['by a worker', { ...worker, retryMs: 100 }],
    ['by a worker, after the recovery', { ...worker, retryMs: 30_000 }],
  ])('that is retried %s', (_, shop) => {
    test('is inconclusive if an outage makes it stored twice', async () => {
      const buggy = { ...shop, insertsOnNewConnection: true };
      const { verdict, trials, isDamaged } = await rehearseSimulatedShop(buggy, { hasId: false, only: ['outage'] });
      expect({ verdict, isDamaged }).toEqual({ verdict: 'inconclusive', isDamaged: true });
      expect(trials).toMatchObject([
        {
          code: 'drill.app-loss-unknown',
          data: { differences: [{ kind: 'repeated', target: 'orders', reason: 'unattributed' }] },
        },
      ]);
    });

    test('passes each fault if the first attempt is rolled back', async () => {
      const result = await rehearseSimulatedShop({ ...shop, usesTransaction: true }, { hasId: false, only: faults });
      expect(result).toMatchObject({ verdict: 'passed', outcomes: recovered, isDamaged: false });
    });
  });

  test.each([false, true])('fails a demotion if its job is delivered again later (hasId: %s)', async (hasId) => {
    const shop = { ...worker, omitsId: !hasId, retryMs: 30_000, insertsOnNewConnection: true };
    const result = await rehearseSimulatedShop(shop, { hasId, only: ['demotion'] });
    expect(result).toMatchObject({ verdict: 'failed', outcomes: ['postgres:demotion repeated'], isDamaged: true });
  });
});

describe.each([
  { name: 'keeps its finished jobs', lastQuery: "UPDATE jobs SET state = 'done' WHERE id = 1" },
  { name: 'removes its jobs in a function', lastQuery: 'SELECT finish_job(1)' },
])('a queue that $name', ({ lastQuery }) => {
  const queue = { firstQuery: 'INSERT INTO jobs VALUES (1)', lastQuery, keepsJobs: true, retryMs: 30_000 };
  const accepted = ['jobs', 'finish_job'];

  describe.each([false, true])('hasId: %s', (hasId) => {
    const shop = { ...queue, workerMs: 14, omitsId: !hasId };

    test.each([[['demotion']], [['demotion', 'blackhole']]])('fails for a late duplicate in %j', async (only) => {
      const buggy = { ...shop, insertsOnNewConnection: true };
      const { verdict, outcomes, isDamaged } = await rehearseSimulatedShop(buggy, { hasId, accepted, only });
      expect({ verdict, isDamaged }).toEqual({ verdict: 'failed', isDamaged: true });
      expect(outcomes[0]).toBe('postgres:demotion repeated');
    });

    test('passes each fault if the first attempt is rolled back', async () => {
      const result = await rehearseSimulatedShop({ ...shop, usesTransaction: true }, { hasId, accepted, only: faults });
      expect(result).toMatchObject({ verdict: 'passed', outcomes: recovered, isDamaged: false });
    });
  });
});

describe('the wait after the faults', () => {
  const settleMs = 65_000;

  test('finds the duplicate from an attempt that only the end of a black hole frees', async () => {
    const shop = { workerMs: 14, hasNoQueryTimeout: true, noticesClose: true, redeliveryMs: 60_000, retryMs: 20_000 };
    const result = await rehearseSimulatedShop(shop, { only: ['blackhole'] });
    expect(result).toMatchObject({ verdict: 'failed', isDamaged: true, trials: [{ data: { result: 'repeated' } }] });
  });

  test('is one for all faults, although the removal of a job lacks the id', async () => {
    const queue = { firstQuery: 'INSERT INTO jobs VALUES (1)', lastQuery: 'DELETE FROM jobs WHERE id = 1' };
    const shop = { ...queue, workerMs: 14, retryMs: 100, isIdempotent: true };
    const { outcomes, durationMs } = await rehearseSimulatedShop(shop, { only: faults });
    expect(outcomes).toEqual(recovered);
    expect(Math.floor(durationMs / settleMs)).toBe(1);
  });

  test("does not fail for a counter that a failed request's late job has moved", async () => {
    const shop = { firstQuery: 'SELECT 1', workerMs: 14, retryMs: 100, failedJobMs: 30_000 };
    const result = await rehearseSimulatedShop(shop, { only: ['outage'], hasRead: true, readsCounter: true });
    expect(result).toMatchObject({ verdict: 'inconclusive', isDamaged: false });
  });

  test('lasts from the second run of a fault that a restart has interrupted', async () => {
    const shop = { workerMs: 14, retryMs: 30_000, exitsAtReadOnly: true };
    const { outcomes, idleTimesMs } = await rehearseSimulatedShop(shop, { only: faults });
    expect(outcomes).toEqual(['postgres:outage recovered', 'postgres:demotion exited', 'postgres:blackhole recovered']);
    // The last start is the restart that follows the wait.
    expect(idleTimesMs.at(-1)).toBeGreaterThanOrEqual(settleMs);
  });
});

describe.each([true, false])('an exit at the end of a black hole, with hasRead: %s', (hasRead) => {
  const worker = { workerMs: 14, retryMs: 30_000 };
  const shops = [{}, worker, { shutdownMs: 9_000 }, { ...worker, shutdownMs: 9_000 }];

  test.each(shops)('fails that trial, and no other: %o', async (traits) => {
    const shop = { ...traits, exitsAtLateClose: true };
    const { verdict, outcomes, trials } = await rehearseSimulatedShop(shop, { only: faults, hasRead });
    expect(verdict).toBe('failed');
    expect(outcomes).toEqual(['postgres:outage recovered', 'postgres:demotion recovered', 'postgres:blackhole exited']);
    expect(trials.filter(({ isInterrupted }) => isInterrupted)).toEqual([]);
    expect(trials.at(-1)?.fixes).toHaveLength(1);
  });
});

test('an exit at the end of a black hole does not hide that only the restart has done its work', async () => {
  const shop = { workerMs: 14, exitsAtLateClose: true, resumesAtStart: true };
  const { trials } = await rehearseSimulatedShop(shop, { only: ['blackhole'], hasRead: true });
  expect(trials).toMatchObject([{ outcome: 'exited', needsRestart: true }]);
});

describe('a call with an unknown effect that is repeated beside the order', () => {
  const shop = { chargesCustomer: true, isIdempotent: true, retriesAtOnce: true };

  test.each([{ hasRead: true }, { hasRead: true, readsCounter: true }])('is not settled by %o', async (settings) => {
    const result = await rehearseSimulatedShop(shop, { ...settings, only: ['answer-lost'] });
    expect(result).toMatchObject({ verdict: 'inconclusive', isDamaged: true });
  });

  test("is settled by the user's check of all data, and the report names the call", async () => {
    const { verdict, rehearsal } = await rehearseSimulatedShop(shop, { verify: 'check', only: ['answer-lost'] });
    expect(verdict).toBe('passed');
    expect(rehearsal && listRemarks(rehearsal)).toContainEqual(expect.stringMatching(/\bcharge\b/));
  });
});

describe('beside a health check', () => {
  const reading = 'SELECT 1';
  const writing = "INSERT INTO orders VALUES ('health')";
  const retrying = { retriesAtOnce: true, updatesStock: true };

  test.each([
    [false, reading, 'repeated'],
    [false, writing, 'repeated'],
    [true, reading, 'unverified'],
  ])('a repeated insert is found (omitsId: %s, check: %s)', async (omitsId, healthQuery, outcome) => {
    const shop = { ...retrying, insertsOnNewConnection: true, omitsId, healthQuery };
    const result = await rehearseSimulatedShop(shop, { only: ['demotion'] });
    expect(result).toMatchObject({ isDamaged: true, outcomes: [`postgres:demotion ${outcome}`] });
  });

  test('a repeated update that may fire a trigger is inconclusive', async () => {
    const shop = { setsCart: true, retriesAtOnce: true, healthQuery: reading };
    const { outcomes } = await rehearseSimulatedShop(shop, { only: ['demotion'] });
    expect(outcomes).toEqual(['postgres:demotion unverified']);
  });

  test.each<Shop>([
    { healthQuery: reading },
    { healthQuery: reading, omitsId: true },
    { healthQuery: writing },
    { healthQuery: 'UPDATE stock SET n = n - 1 WHERE id = 2' },
  ])('a retry of a transaction that was rolled back passes: %o', async (traits) => {
    const shop = { ...retrying, ...traits, usesTransaction: true };
    const result = await rehearseSimulatedShop(shop, { only: faults });
    expect(result).toMatchObject({ outcomes: recovered, isDamaged: false });
  });

  test('a surplus that the health check may have written passes', async () => {
    const shop = { retriesAtOnce: true, omitsId: true, healthQuery: writing };
    const result = await rehearseSimulatedShop(shop, { only: ['demotion'] });
    expect(result).toMatchObject({ outcomes: ['postgres:demotion recovered'], isDamaged: false });
  });

  test.each([
    { traits: { omitsId: true, healthQuery: writing }, kind: 'demotion', isNamed: true },
    { traits: { omitsId: true, healthQuery: writing }, kind: 'cut-before', isNamed: false },
    { traits: { omitsId: true, healthQuery: reading }, kind: 'demotion', isNamed: false },
    { traits: { omitsId: false, healthQuery: writing }, kind: 'demotion', isNamed: false },
  ])('the report names a table only if a fault cannot find its duplicates: %j', async ({ traits, kind, isNamed }) => {
    const { rehearsal } = await rehearseSimulatedShop({ retriesAtOnce: true, ...traits }, { only: [kind] });
    expect(rehearsal?.remarks.some((remark) => /\borders\b/.test(remark))).toBe(isNamed);
  });

  test('that surplus does not hide a missing write', async () => {
    const shop = { ...retrying, usesTransaction: true, disablesStock: true, healthQuery: writing };
    const { outcomes } = await rehearseSimulatedShop(shop, { only: ['demotion'] });
    expect(outcomes).toEqual(['postgres:demotion dropped']);
  });
});

test.each([false, true])('a retry after a rollback passes each fault (omitsId: %s)', async (omitsId) => {
  const shop = { retriesAtOnce: true, usesTransaction: true, updatesStock: true, omitsId };
  const result = await rehearseSimulatedShop(shop, { only: faults });
  expect(result).toMatchObject({ outcomes: recovered, isDamaged: false });
});

test('a longer timeout finds a later retry', async () => {
  const result = await rehearseSimulatedShop({ retryMs: 30_000 }, { only: ['answer-lost'], limitMs: 40_000 });
  expect(result.outcomes).toEqual(['insert:answer-lost repeated']);
});

test.each<[Shop, string, string]>([
  [{}, 'recovered', 'recovered'],
  [{ connectsPerRequest: true }, 'unaffected', 'unaffected'],
  [{ keepsReadOnlyConnections: true }, 'failing', 'recovered'],
  [{ hasNoQueryTimeout: true }, 'recovered', 'hanging'],
])('the pool %o is %s after a demotion, and %s after a black hole', async (shop, demotion, blackhole) => {
  const { outcomes } = await rehearseSimulatedShop(shop, { only: ['demotion', 'blackhole'] });
  expect(outcomes).toEqual([`postgres:demotion ${demotion}`, `postgres:blackhole ${blackhole}`]);
});

test.for(listRuns(20))('a rehearsal fails if the tables are damaged, and passes if they are not (%#)', async (run) => {
  const shops = fc.record({
    retryMs: fc.option(fc.integer({ min: 10, max: 9_000 }), { nil: undefined, freq: 3 }),
    workerMs: fc.option(fc.nat(2_000), { nil: undefined, freq: 2 }),
    ignoresFailures: fc.boolean(),
    isIdempotent: fc.boolean(),
    updatesStock: fc.boolean(),
    usesTransaction: fc.boolean(),
    connectsPerRequest: fc.boolean(),
  });
  const selections = fc.constantFrom([], ['answer-lost'], ['cut-before'], ['outage']);
  const property = fc.property(shops, fc.boolean(), selections, fc.gen(), async (shop, hasRead, only, draw) => {
    const reorder = <Cut>(cuts: Cut[]) => draw(() => fc.shuffledSubarray(cuts, { minLength: cuts.length }));
    const { verdict, why, isDamaged } = await rehearseSimulatedShop(shop, { hasRead, only, reorder });
    expect(verdict, why).toBe(isDamaged ? 'failed' : 'passed');
  });
  await fc.assert(property, run);
});

const shortWaits = { limitMs: 3_000, settleMs: 3_000 };
/** Puts the cuts of BEGIN first. */
const reverse = <Cut>(cuts: Cut[]): Cut[] => cuts.toReversed();

describe.each([{ hasRead: true }, { hasRead: false }])(
  'a restart by paws-top, with hasRead: $hasRead',
  ({ hasRead }) => {
    const missing = hasRead ? 'lost' : 'dropped';

    test('does not repair the loss of an earlier trial', async () => {
      const shop = { workerMs: 14, resumesAtStart: true, isIdempotent: true, exitsAtTimeout: true };
      const { trials } = await rehearseSimulatedShop(shop, { ...shortWaits, hasRead, only: ['demotion', 'blackhole'] });
      expect(trials[0]).toMatchObject({ kind: 'demotion', verdict: 'failed', outcome: missing, needsRestart: true });
    });

    test('does not hide the late duplicate of a run that it has interrupted', async () => {
      const shop = { workerMs: 14, retryMs: 20_000, usesTransaction: true, exitsAt: 'INSERT' };
      const queue = { keepsJobs: true, retriesUntilRestart: true };
      const { trials } = await rehearseSimulatedShop(
        { ...shop, ...queue },
        { hasRead, only: ['cut-before', 'answer-lost'], reorder: reverse },
      );
      const trial = trials.find(({ id }) => /^commit-.*:answer-lost$/.test(id));
      expect(trial).toMatchObject({ outcome: hasRead ? 'duplicated' : 'unconfirmed', data: { result: 'repeated' } });
    });

    test('does not turn the late retry of an earlier trial into a loss', async () => {
      const shop = { retryMs: 2_000, usesTransaction: true, exitsAt: 'COMMIT' };
      const { trials } = await rehearseSimulatedShop(shop, { ...shortWaits, hasRead, only: ['cut-before'] });
      expect(trials.map(({ outcome }) => outcome)).toEqual(['stored', 'retried', 'exited']);
    });
  },
);

describe.each([{ hasRead: true }, { hasRead: false }])(
  'a duplicate that a start makes, with hasRead: $hasRead',
  ({ hasRead }) => {
    const shop = { workerMs: 14, resumesAtStart: true, exitsAtTimeout: true };
    const twice = `insert:answer-lost ${hasRead ? 'duplicated' : 'repeated'}`;

    test.each(['answer-lost', 'answer-lost,blackhole'])('fails its trial in the run of %s', async (kinds) => {
      const { outcomes } = await rehearseSimulatedShop(shop, { ...shortWaits, hasRead, only: kinds.split(',') });
      expect(outcomes[0]).toBe(twice);
    });
  },
);

test.each([
  [false, 'dropped'],
  [true, 'lost'],
])('a job that only the end of a black hole frees fails the trial (hasRead: %s)', async (hasRead, outcome) => {
  const shop = { workerMs: 14, retryMs: 100, hasNoQueryTimeout: true, noticesClose: true };
  const { trials, isDamaged } = await rehearseSimulatedShop(shop, { ...shortWaits, hasRead, only: ['blackhole'] });
  expect(isDamaged).toBe(false);
  expect(trials).toMatchObject([{ outcome, needsRelease: true, fixes: [expect.stringContaining('timeout')] }]);
});

describe('a late exit', () => {
  const settings = { ...shortWaits, only: ['cut-before'], reorder: reverse };

  test.each([
    ['during a later trial', 200],
    ['during the last wait', 2_500],
  ])('%s fails only the trial that causes it', async (_, retryMs) => {
    const shop = { retryMs, usesTransaction: true, exitsAfterRetryOf: 'BEGIN' };
    const { trials } = await rehearseSimulatedShop(shop, settings);
    expect(trials.map(({ outcome }) => outcome)).toEqual(['exited', 'retried', 'retried']);
  });

  test('that needs several cuts fails the rehearsal, but none of its trials', async () => {
    const shop = { workerMs: 14, retryMs: 100, usesTransaction: true, exitsAfterFailures: 3 };
    const { verdict, codes, trials } = await rehearseSimulatedShop(shop, settings);
    expect({ verdict, code: codes?.[0] }).toEqual({ verdict: 'failed', code: 'drill.app-exited' });
    expect(trials).toMatchObject(
      Array(3).fill({ verdict: 'inconclusive', outcome: 'suspected', why: 'exited with 1' }),
    );
  });
});

test('a check of all data that a late write breaks fails no other trial', async () => {
  const shop = { retryMs: 2_500, usesTransaction: true };
  const settings = { ...shortWaits, only: ['answer-lost'], verify: 'check' };
  const reorder = <Cut>(cuts: Cut[]) => [...cuts.slice(1), ...cuts.slice(0, 1)];
  const { codes, outcomes } = await rehearseSimulatedShop(shop, { ...settings, reorder });
  expect(codes).toContain('drill.app-check-failed');
  expect(outcomes).toEqual(['begin:answer-lost unread', 'insert:answer-lost unread', 'commit:answer-lost repeated']);
});

test("a trial waits for its late retry, although an earlier trial's wait brought nothing", async () => {
  const stock = { updatesStock: true, usesTransaction: true, commitsBeforeStock: true };
  const shop = { ...stock, retryMs: 2_000, retriesOnly: 'INSERT' };
  const { outcomes } = await rehearseSimulatedShop(shop, { ...shortWaits, only: ['cut-before'], reorder: reverse });
  expect(outcomes.slice(0, 2)).toEqual(['begin:cut-before dropped', 'insert:cut-before retried']);
});

const comparisons = listRuns(Number(process.env.PAWS_TEST_RUNS ?? 24));

test.for(comparisons)('each trial has the same verdict alone as in the whole run (%#)', async (run) => {
  const shops = fc.record({
    retryMs: fc.option(fc.integer({ min: 10, max: 2_000 }), { nil: undefined, freq: 2 }),
    workerMs: fc.option(fc.nat(300), { nil: undefined, freq: 3 }),
    exitsAt: fc.constantFrom(undefined, 'UPDATE', 'COMMIT'),
    exitsAfterRetryOf: fc.constantFrom(undefined, undefined, 'BEGIN', 'INSERT', 'COMMIT'),
    retriesOnly: fc.constantFrom(undefined, undefined, 'INSERT', 'UPDATE'),
    resumesAtStart: fc.boolean(),
    isIdempotent: fc.boolean(),
    updatesStock: fc.boolean(),
    usesTransaction: fc.boolean(),
    commitsBeforeStock: fc.boolean(),
    hasNoQueryTimeout: fc.boolean(),
    noticesClose: fc.boolean(),
    exitsAtTimeout: fc.boolean(),
  });
  const property = fc.property(shops, fc.boolean(), fc.gen(), async (shop, hasRead, draw) => {
    const reorder = <Cut>(cuts: Cut[]) => draw(() => fc.shuffledSubarray(cuts, { minLength: cuts.length }));
    const whole = await rehearseSimulatedShop(shop, { ...shortWaits, hasRead, reorder });
    expect(whole.trials.length).toBeGreaterThan(4);
    for (const { id, verdict, outcome } of whole.trials) {
      const alone = await rehearseSimulatedShop(shop, { ...shortWaits, hasRead, only: [id] });
      expect(alone.trials, `${outcome} in the whole run`).toMatchObject([{ id, verdict }]);
    }
  });
  await fc.assert(property, { ...run, endOnFailure: true });
});
