import { expect, test } from 'vitest';
import type { ActionProgress } from '../../../source/systems/contract/actions/types.ts';
import { healthySnapshot, stopped, withChanges } from '../../helpers/snapshots.ts';
import {
  done,
  type FakeActions,
  fakeActions,
  leaderPreview,
  planPreview,
  preview,
  progress,
  settingPreview,
} from './fake-actions.ts';
import { openScreen, type TestScreen, viewOf } from './screen.ts';

const sizes = [
  [120, 40],
  [80, 24],
  [60, 15],
] as const;

type Situation = {
  readonly name: string;
  readonly prepare?: (actions: FakeActions) => void;
  /** The action that is running or has finished when the screen opens. */
  readonly running?: ActionProgress;
  readonly keys: string;
  /** A further step to perform once the screen matches `shown`. */
  readonly next?: readonly [shown: RegExp, act: (screen: TestScreen, actions: FakeActions) => void];
  readonly until: RegExp;
  /** Patterns that must be visible at every terminal size. */
  readonly facts: readonly RegExp[];
  /** The name of the golden file to compare the screen with. */
  readonly golden?: string;
};

const situations: readonly Situation[] = [
  {
    name: 'marked rows',
    keys: '3 j ',
    until: /2 marked/,
    facts: [/\*patroni1 /, /\*patroni3 /, /[ │]patroni2 ★/],
    golden: 'marks',
  },
  {
    name: 'the action menu of a member',
    keys: '3jx',
    until: /Actions ── patroni2/,
    facts: [/container +Restart/, /Patroni +Edit a setting/],
    golden: 'menu',
  },
  {
    name: 'the profiles',
    keys: 'P',
    until: /profile +minimal(?![\s\S]*loading the)/,
    facts: [/Profiles ── paws/, /full +13 cont.*● active/, /stack +Pause everything/, /5 containers, using 1\d\dM/],
    golden: 'profiles',
  },
  {
    name: 'a dialog with choices',
    prepare: (actions) => actions.setPreview(leaderPreview),
    keys: '3jr',
    next: [/› switch over first/, (screen) => screen.type('\x1b[B')],
    until: /› restart now/,
    facts: [/Restart ── patroni2 \(paws-patroni2-1\)/, /▲ patroni2 is the leader: expect about 3 s/, /cancel/],
    golden: 'choices',
  },
  {
    name: 'the input prompt',
    keys: '3xedit set\r',
    until: /max_connections=100/,
    facts: [/Edit a setting ── Patroni cluster/, /Setting and value/, /> ▏/],
    golden: 'ask',
  },
  {
    name: 'a dialog with a diff',
    prepare: (actions) => actions.setPreview(settingPreview),
    keys: '3xedit set\rmax_connections=100\r',
    until: /› send it/,
    facts: [/- +max_connections: 50/, /\+ +max_connections: 100/, /→ commands/],
    golden: 'diff',
  },
  {
    name: 'a dialog that requires the target name',
    prepare: (actions) =>
      actions.setPreview(
        preview({
          effects: [
            'patroni1 deletes its data and copies 30M from patroni2; until then only patroni3 confirms commits.',
          ],
          commands: ['POST http://172.28.2.1:8008/reinitialize {"force":true}'],
          choices: [{ id: 'go', label: 'reinitialise it' }],
        }),
      ),
    keys: '3xreini\rpatroni',
    next: [/› reinitialise it/, () => {}],
    until: /> patroni▏/,
    facts: [/Reinitialise ── patroni1/, /✖ patroni1 deletes its data/, /Type patroni1 and press Enter/],
    golden: 'destroys',
  },
  {
    name: 'a wrong name',
    keys: '3xreini\rpatroni2',
    next: [/› restart it/, (screen) => screen.type('\r')],
    until: /> patroni2▏ ✖ does not match "patroni1"/,
    facts: [/Type patroni1/],
  },
  {
    name: 'a dialog whose preview is loading',
    prepare: (actions) => actions.setPreview(Promise.withResolvers<never>().promise),
    keys: '3r',
    until: /loading …/,
    facts: [/Restart ── patroni1/],
  },
  {
    name: 'an action that its preview refuses',
    prepare: (actions) => actions.setPreview(preview({ refused: 'no failover candidate: patroni1 and patroni3 lag' })),
    keys: '3r',
    until: /cannot run now/,
    facts: [/✖ no failover candidate/],
  },
  {
    name: 'the plan of a profile',
    prepare: (actions) => actions.setPreview(planPreview),
    keys: 'P',
    next: [/minimal/, (screen) => screen.type('mini\r')],
    until: /› change to minimal/,
    facts: [/Profile minimal ── paws/, /▲ patroni1 takes over from patroni2: writes to Postgres/],
    golden: 'plan',
  },
  {
    name: 'a running action',
    running: progress(),
    keys: 'x',
    until: /running for 12 s/,
    facts: [/Profile minimal ── paws/, /\+11\.6 s +patroni3 is stopped and removed/, /minimal 12 s/],
    golden: 'running',
  },
  {
    name: 'an action that is stopping',
    running: progress({ stage: 'stopping' }),
    keys: 'P',
    until: /stopping .*12 s/,
    facts: [/\+11\.6 s/],
  },
  {
    name: 'an action that is done',
    running: progress(),
    keys: 'x',
    next: [/running for/, (_, actions) => actions.setProgress(done())],
    until: /✔ Done after 12 s: minimal is running/,
    facts: [/minimal ✔ done/],
    golden: 'done',
  },
  {
    name: 'an action that failed',
    running: done({
      stage: 'failed',
      steps: progress().steps.slice(0, 2),
      result:
        'timed out after 30 s: patroni1 did not become the leader. No container was stopped; run the action again to resume.',
    }),
    keys: 'x\r',
    until: /✖ Failed after 12 s: timed out after 30 s/,
    facts: [/minimal ✖ failed/, /\+4\.1 s +patroni1 takes over/],
    golden: 'failed',
  },
  {
    name: 'the quit confirmation during an action',
    running: progress(),
    keys: 'q',
    until: /An action is running ── profile minimal/,
    facts: [/q again to stop the action/],
  },
];

for (const [columns, rows] of sizes) {
  for (const { name, running, prepare, keys, next, until, facts, golden } of situations) {
    test(`${name}, at ${columns}×${rows}`, async () => {
      const actions = fakeActions();
      prepare?.(actions);
      actions.setProgress(running ?? null);
      const screen = await openScreen({ size: [columns, rows], actions });
      screen.type(keys);
      if (next !== undefined) {
        await screen.until(next[0]);
        next[1](screen, actions);
      }
      const text = await screen.until(until);
      for (const fact of facts) expect(text).toMatch(fact);
      expect(text.split('\n').length).toBeLessThanOrEqual(rows);
      if (golden) await expect(`${text}\n`).toMatchFileSnapshot(`action-${golden}-${columns}x${rows}.txt`);
    });
  }
}

test('selected targets for which the action is unavailable are listed and skipped', async () => {
  const actions = fakeActions();
  const screen = await openScreen({ actions, view: viewOf(withChanges(healthySnapshot(), stopped('etcd2'))) });
  screen.type('2g  xrestart');
  await screen.until(/Actions ── 2 marked: etcd1 and etcd2/);
  expect(screen.text()).toMatch(/Skips etcd2: .*not running/);
  screen.type('\r');
  await screen.until(/Restart ── etcd1 \(paws-etcd1-1\)/);
  expect(await screen.until(/› restart it/)).toMatch(/▲ Skips etcd2: .*not running/);
  expect(actions.calls).toContain('preview container.restart etcd1');
});

test('without UTF-8, actions render in ASCII and marks and results are still visible', async () => {
  const actions = fakeActions();
  actions.setProgress(progress());
  const screen = await openScreen({ env: { LANG: 'C' }, actions });
  screen.type('2 x');
  await screen.until(/running for/);
  actions.setProgress(done());
  const text = await screen.until(/Done after/);
  expect(text).not.toMatch(/[^\x20-\x7e\n]/);
  expect(text).toMatch(/\+ Done after 12 s/);
  expect(text).toMatch(/\*etcd1 /);
});

test('with NO_COLOR, a dialog has no colours and the same text', async () => {
  const frame = async (env: Record<string, string>) => {
    const actions = fakeActions();
    actions.setPreview(settingPreview);
    const screen = await openScreen({ env, actions });
    screen.type('3xedit set\rmax_connections=100\r');
    return { text: await screen.until(/› send it/), raw: screen.raw() };
  };
  const [plain, coloured] = [await frame({ NO_COLOR: '1' }), await frame({})];
  expect(plain.text).toBe(coloured.text);
  expect(coloured.raw).toMatch(/\x1b\[32m\+/);
  expect(plain.raw).not.toMatch(/\x1b\[[\d;]*3[0-7]m/);
  const colouredTexts = [...coloured.raw.matchAll(/\x1b\[[\d;]*3[1-7]m([^\x1b]*)\x1b/g)].map(([, text]) => text ?? '');
  const isTableState = (text: string) => /^ *(?:running|streaming) *$/.test(text);
  expect(colouredTexts.filter((text) => /[a-z]{3}/.test(text) && !isTableState(text))).toEqual([]);
});
