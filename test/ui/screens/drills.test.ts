import { expect, test } from 'vitest';
import type { DrillProgress } from '../../../source/systems/contract/drills/types.ts';
import {
  cascade,
  done,
  type FakeDrills,
  fakeDrills,
  lane,
  plan,
  progress,
  report,
  result,
  unhealedEntry,
} from './fake-drills.ts';
import { openScreen, type TestScreen } from './screen.ts';

const sizes = [
  [120, 40],
  [80, 24],
  [60, 15],
] as const;

type Situation = {
  readonly name: string;
  /** The drill that is running or has finished when the screen opens. */
  readonly running?: DrillProgress;
  readonly prepare?: (drills: FakeDrills) => void;
  readonly keys: string;
  /** A further step to perform once the screen matches `shown`. */
  readonly next?: readonly [shown: RegExp, act: (screen: TestScreen, drills: FakeDrills) => void];
  readonly until: RegExp;
  /** Patterns that must be visible at every terminal size. */
  readonly facts: readonly RegExp[];
  /** The name of the golden file to compare the screen with. */
  readonly golden?: string;
};

const patroni = (electedMs: number | null, writableMs: number | null) => ({
  patroni: { detectedMs: 400, electedMs, writableMs, redundantMs: null },
});
const lost = result({
  outageMs: 66_000,
  asPredicted: false,
  twoPrimariesMs: 9_800,
  phases: { detectedMs: 400, electedMs: 65_100, writableMs: 65_900, redundantMs: 71_000 },
  writes: { ...result().writes, lost: 143, viaOldPrimary: { attempted: 40, acked: 12, failed: 18, indeterminate: 10 } },
  failures: ['patroni: 143 of 412 acknowledged writes lost', 'patroni writable 65.9 s after the fault, target 60 s'],
});
const unread = result({
  outageMs: null,
  asPredicted: null,
  writes: { ...result().writes, lost: null, unexpected: null, recovered: null },
});

const situations: readonly Situation[] = [
  {
    name: 'the menu',
    keys: '!',
    until: /Failure drills ── 10 drills/,
    facts: [
      /Patroni +kill leader +patroni2 .*18.2–24 s .*yes/,
      /patroni-leader-kill/,
      /summary +Kills the Patroni leader/,
    ],
    golden: 'menu',
  },
  {
    name: 'a drill with unmet prerequisites',
    keys: `!${'\x1b[B'.repeat(6)}\r`,
    until: /cannot run now/,
    facts: [
      /switch over ── patroni-switchover/,
      /✖ patroni3 has not answered for 4 s/,
      /✖ the stack is degraded, not ok/,
    ],
  },
  {
    name: 'the confirmation dialog',
    keys: '!\rpatr',
    until: /> patr▏/,
    facts: [
      /▲ Kills patroni2 \(container paws-patroni2-1\) with/,
      /Patroni downtime: 18.2–24 s/,
      /Heals automatically/,
      /Type patroni2 and press Enter/,
    ],
    golden: 'confirm',
  },
  {
    name: 'a wrong confirmation text',
    keys: '!\rpatroni1\r',
    until: /> patroni1▏ ✖ does not match "patroni2"/,
    facts: [/Type patroni2 and press Enter/],
  },
  {
    name: 'a target that changed before Enter',
    keys: '!\rpatroni2',
    next: [
      /> patroni2▏/,
      (screen, drills) => {
        drills.setPlans([plan({ on: 'patroni3' })]);
        screen.type('\r');
      },
    ],
    until: /changed from patroni2 to patroni3/,
    facts: [/not\s+started/, /▲ Kills patroni3/, /Type patroni3 and press Enter/, /> ▏/],
  },
  {
    name: 'starting test writes',
    running: progress({}, null),
    keys: '!',
    until: /starting test writes/,
    facts: [/kill of patroni2/, /waiting for twenty acknowledged writes/, /Patroni +· +· +·/, /█{4}/],
  },
  {
    name: 'recovering, no leader yet',
    running: progress(),
    keys: '!',
    until: /12\.3 s since the fault/,
    facts: [
      /kill of patroni2 · recovering/,
      /Patroni +400 ms +12\.3 s… +12\.3 s… .*18.2–24 s/,
      /Patroni +41 acked +243 failed +2 indeterminate/,
      /█│▄\?*✖[✖.]+ +~+/,
      /\+0\.40? s +Patroni +patroni1 and patroni3/,
    ],
    golden: 'recovering',
  },
  {
    name: 'recovering, elected and not yet writable',
    running: progress({ phases: patroni(20_600, null), waitsFor: 'the first acknowledged write' }, 20_900),
    keys: '!',
    until: /20\.9 s since the fault/,
    facts: [/Patroni +400 ms +20\.6 s +20\.9 s… /],
  },
  {
    name: 'recovering longer than predicted',
    running: progress({ lanes: { patroni: lane(`${'a'.repeat(8)}${'f'.repeat(106)}`) } }, 26_400),
    keys: '!',
    until: /26\.4 s since the fault/,
    facts: [/▲ Patroni has taken 2\.4 s longer/, /✖{40}/],
  },
  {
    name: 'healing',
    running: progress(
      { stage: 'healing', waitsFor: 'patroni2 to stream again', phases: patroni(20_600, 21_240) },
      24_000,
    ),
    keys: '!',
    until: /kill of patroni2 · healing · 24\.0 s since the fault/,
    facts: [/waiting for patroni2 to stream again/, /Patroni +400 ms +20\.6 s +21\.2 s /],
  },
  {
    name: 'three systems at once',
    running: progress({
      plan: cascade,
      phases: {
        etcd: { detectedMs: 200, electedMs: 1_800, writableMs: 1_900, redundantMs: null },
        patroni: { detectedMs: 400, electedMs: null, writableMs: null, redundantMs: null },
        redis: { detectedMs: 2_100, electedMs: 3_700, writableMs: 4_100, redundantMs: null },
      },
      counts: Object.fromEntries(
        ['etcd', 'patroni', 'redis'].map((system) => [
          system,
          { attempted: 286, acked: 141, failed: 143, indeterminate: 2 },
        ]),
      ),
      lanes: {
        etcd: lane(`${'a'.repeat(8)}iffffff${'a'.repeat(42)}`),
        patroni: lane(`${'a'.repeat(8)}bii${'f'.repeat(46)}`),
        redis: lane(`${'a'.repeat(8)}${'f'.repeat(16)}b${'a'.repeat(32)}`),
      },
    }),
    keys: '!',
    until: /kill of etcd1, patroni2 and redis1/,
    facts: [
      /etcd +200 ms +1\.8 s +1\.9 s /,
      /Patroni +400 ms +12\.3 s… /,
      /Redis +2\.1 s +3\.7 s +4\.1 s /,
      /█│\??✖{3,}▄?█/,
    ],
    golden: 'cascade',
  },
  {
    name: 'passed',
    running: done(),
    keys: '!',
    until: /● PASSED · kill of patroni2/,
    facts: [/\(RTO\) .*\(RPO\) +TARGET.*\n.*● Patroni +21\.3 s +0 of 412 +60 s/, /elected 20\.6 s/],
    golden: 'passed',
  },
  {
    name: 'failed with lost writes',
    running: done({ verdict: 'failed', why: `${lost.failures.join('. ')}.`, systems: [lost] }),
    keys: '!',
    until: /✖ FAILED · kill of patroni2/,
    facts: [
      /✖ Patroni +66\.0 s +143 of 412 +60 s/,
      /▲ recovered later than predicted/,
      /Split brain +✖ .*\s+9\.8\s/,
      /Old primary +· 40 writes sent, 12 acked/,
    ],
    golden: 'failed',
  },
  {
    name: 'inconclusive',
    running: done({ verdict: 'inconclusive', why: 'patroni: could not read back the test writes.', systems: [unread] }),
    keys: '!',
    until: /\? INCONCLUSIVE · kill of patroni2/,
    facts: [/\? Patroni +unknown +unknown /],
  },
  {
    name: 'finished with unhealed faults',
    running: done({ healed: false, verdict: 'failed', why: 'healing failed.' }),
    keys: '!',
    until: /✖ FAILED/,
    facts: [/✖ some faults remain/],
  },
  {
    name: 'not run',
    running: {
      ...done({ verdict: 'not-run', why: 'the roles changed.', systems: [], healed: true }),
      phases: {},
      lanes: {},
    },
    keys: '!',
    until: /NOT RUN/,
    facts: [/the roles changed/],
  },
  {
    name: 'the heal dialog with faults from an earlier run',
    prepare: (drills) => drills.setJournal([unhealedEntry]),
    keys: 'H',
    until: /Heal now ── press Enter/,
    facts: [/▲ 1 unhealed fault from an earlier run/, /▲ pause of patroni2 \(patroni-leader-pause, 5m ago\)/],
  },
  {
    name: 'the quit confirmation during a drill',
    running: progress(),
    keys: 'q',
    until: /A drill is running ── patroni-leader-kill/,
    facts: [/q again to heal/, /drill( patroni-leader-kill)? 12 s/],
  },
];

for (const [columns, rows] of sizes) {
  for (const { name, running, prepare, keys, next, until, facts, golden } of situations) {
    test(`${name}, at ${columns}×${rows}`, async () => {
      const drills = fakeDrills();
      prepare?.(drills);
      drills.setProgress(running ?? null);
      const screen = await openScreen({ size: [columns, rows], drills });
      screen.type(keys);
      if (next !== undefined) {
        await screen.until(next[0]);
        next[1](screen, drills);
      }
      const text = await screen.until(until);
      for (const fact of facts) expect(text).toMatch(fact);
      expect(text.split('\n').length).toBeLessThanOrEqual(rows);
      if (golden) await expect(`${text}\n`).toMatchFileSnapshot(`drill-${golden}-${columns}x${rows}.txt`);
    });
  }
}

test('without UTF-8, a drill renders in ASCII and write outcomes are still distinguishable', async () => {
  const drills = fakeDrills();
  drills.setProgress(progress());
  const screen = await openScreen({ env: { LANG: 'C' }, drills });
  screen.type('!');
  const text = await screen.until(/recovering/);
  expect(text).not.toMatch(/[^\x20-\x7e\n]/);
  expect(text).toMatch(/#{6,}\|=\?+X+/);
  expect(text).toMatch(
    /# acknowledged {2}= partly failed {2}X failed {2}\? indeterminate .* ~ predicted recovery {2}\| injected/,
  );
});

test('with NO_COLOR, a drill has no colours and its result has the same text', async () => {
  const frame = async (env: Record<string, string>) => {
    const drills = fakeDrills();
    drills.setProgress(done());
    const screen = await openScreen({ env, drills });
    screen.type('!');
    return { text: await screen.until(/PASSED/), raw: screen.raw() };
  };
  const [plain, colored] = [await frame({ NO_COLOR: '1' }), await frame({})];
  expect(plain.text).toBe(colored.text);
  expect(colored.raw).toMatch(/\x1b\[32m█/);
  expect(plain.raw).not.toMatch(/\x1b\[[\d;]*3[0-7]m/);
});

test('report text is never coloured, because yellow and green are unreadable on some backgrounds', async () => {
  const drills = fakeDrills();
  drills.setProgress(done({ verdict: 'failed', why: 'lost.', systems: [lost] }));
  const screen = await openScreen({ drills });
  screen.type('!');
  await screen.until(/FAILED/);
  const coloured = [...screen.raw().matchAll(/\x1b\[[\d;]*3[1-7]m([^\x1b]*)\x1b/g)].map(([, text]) => text ?? '');
  expect(coloured.length).toBeGreaterThan(5);
  const isTableState = (text: string) => /^ *(?:running|streaming) *$/.test(text);
  expect(coloured.filter((text) => /[a-z]{3}/.test(text) && !isTableState(text))).toEqual([]);
  expect(report().verdict).toBe('passed');
});
