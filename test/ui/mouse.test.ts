import { expect, test } from 'vitest';
import type { StackEvent } from '../../source/base/events.ts';
import { createTheme } from '../../source/text/theme.ts';
import type { ScreenModel } from '../../source/ui/frame/screen.ts';
import { initialUiState, type Layer, type UiState } from '../../source/ui/layers.ts';
import { createLogsModel } from '../../source/ui/logs/LogView.tsx';
import { openLogLayer } from '../../source/ui/logs/state-logs.ts';
import { layerViews } from '../../source/ui/OpenLayer.tsx';
import { reduceClick, reduceWheel } from '../../source/ui/state-mouse.ts';
import { eventOf } from '../helpers/events.ts';
import { healthySnapshot, now } from '../helpers/snapshots.ts';
import { drawScreen, mountScreen } from './screens/draw-screen.tsx';
import { fakeActions, leaderPreview, restart, target } from './screens/fake-actions.ts';
import { cascade, plan, redisKill } from './screens/fake-drills.ts';
import { fakeLogs } from './screens/fake-logs.ts';
import { viewOf } from './screens/screen.ts';

const events: readonly StackEvent[] = Array.from({ length: 60 }, (_, id) =>
  eventOf({
    id,
    at: now - (60 - id) * 1_000,
    source: 'patroni',
    subject: null,
    level: 'info',
    text: `event ${id}. ${'long '.repeat(id)}`,
  }),
);
const logs = fakeLogs(
  Array.from({ length: 200 }, (_, index) => ({
    ago: 200_000 - index * 1_000,
    service: 'etcd1',
    text: `line ${index}. ${'wide '.repeat(index % 40)}`,
  })),
);
const actions = fakeActions();
await actions.refresh();

const over = (...layers: Layer[]): UiState => ({ ...initialUiState, drills: true, logs: true, actions: true, layers });
const about = { targets: [target('patroni2')], input: '', skippedMessages: [], top: 0, typed: '', error: null };
const following = openLogLayer({ ...initialUiState, logs: true }, null, null);
const states: Record<string, UiState> = {
  panes: initialUiState,
  'one pane': { ...initialUiState, zoomed: true, pane: 'redis' },
  events: over({ kind: 'events', top: 20, filter: '' }),
  drills: over({ kind: 'drills', drill: null, filter: '' }),
  palette: over({ kind: 'palette', index: 9, filter: '' }),
  sort: over({
    kind: 'sort',
    index: 1,
    columns: ['name', 'state', 'cpu'].map((column) => ({ column, title: column, descending: false })),
  }),
  actions: over({ kind: 'actions', of: 'selection', subjects: [target('patroni1')], index: 1, filter: '', note: null }),
  'choices of a dialog': over({ kind: 'action', action: restart, ...about, preview: leaderPreview, index: 0 }),
  log: following,
  'wrapped log': { ...following, logDisplay: { ...following.logDisplay, wrap: true } },
  levels: { ...following, layers: [...following.layers, { kind: 'log-levels', index: 2, changed: false }] },
};

/** The states in which a line can wrap over several rows. */
const wraps: ReadonlySet<string> = new Set(['events', 'wrapped log']);

const view = viewOf(healthySnapshot(), events);
const frame = (state: UiState, [columns, rows]: readonly [number, number], draw = drawScreen) => {
  const model: ScreenModel = {
    view,
    state,
    columns,
    rows,
    now,
    refreshing: false,
    readOnly: false,
    theme: createTheme({ LANG: 'C.UTF-8' }),
    drills: { plans: () => [plan(), redisKill, cascade], progress: null, journal: [] },
    layerViews,
    logs: createLogsModel(logs),
    actions: { list: actions.list, progress: null },
    connections: null,
    doctor: null,
    isExitPending: false,
  };
  return draw(model);
};
const plain = (line: string | undefined): string => (line ?? '').replaceAll(/\x1b\[[\d;]*m/g, '');
/** Returns the highlighted text of the top layer; its first row if it spans several. */
function pickedIn(lines: readonly string[]): string {
  const picked = lines.map((line) => plain(/\x1b\[7m(.*?)\x1b\[27m/.exec(line)?.[1]));
  const last = picked.findLastIndex((text) => text !== '');
  return picked[picked.findLastIndex((text, row) => row < last && text === '') + 1] ?? '';
}

/** Returns the first row of the wrapped line at `row`, or undefined if that line starts above the screen. */
function beginning(lines: readonly string[], row: number): string | undefined {
  const texts = lines.slice(2, row + 1).map(plain);
  return texts.findLast((text) => /\d\d:\d\d:\d\d/.test(text));
}

for (const [name, state] of Object.entries(states)) {
  test(`${name}: a click only selects the item under the pointer`, () => {
    const sizes = [
      [120, 40],
      [80, 24],
      [60, 15],
    ] as const;
    for (const size of sizes) {
      const before = frame(state, size, mountScreen());
      let selected = 0;
      for (let row = 0; row < size[1]; row += 1) {
        for (const column of name === 'panes' ? [6, Math.floor(size[0] * 0.7)] : [6]) {
          const spot = before.layout.mouseTargetAt(row, column);
          if (spot === null) continue;
          const after = reduceClick(state, spot, before.layout);
          expect(after.layers.map(({ kind }) => kind)).toEqual(state.layers.map(({ kind }) => kind));
          if (spot.pane === null ? spot.index === null : spot.key === null) continue;
          const clickedOn = wraps.has(name) ? beginning(before.lines, row) : plain(before.lines[row]);
          if (clickedOn === undefined) continue;
          const first = pickedIn(frame(after, size).lines)
            .replace(/^[ ›]+/, '')
            .slice(0, 11);
          expect(first).not.toBe('');
          expect(clickedOn, `${size.join('×')}, ${row}, ${column}`).toContain(first);
          selected += 1;
        }
      }
      expect(selected, size.join('×')).toBeGreaterThan(1);
    }
  });
}

test('the wheel moves a selection by one row and text by three lines, and stops at the ends', () => {
  const size = [120, 40] as const;
  const turned = (state: UiState, by: 1 | -1) => reduceWheel(state, by, frame(state, size).layout);
  expect(pickedIn(frame(turned({ ...initialUiState, pane: 'etcd' }, 1), size).lines)).toMatch(/^etcd2/);
  expect(turned(over({ kind: 'help', top: 0, filter: '' }), 1).layers).toEqual([{ kind: 'help', top: 3, filter: '' }]);
  expect(turned(over({ kind: 'help', top: 2, filter: '' }), -1).layers).toEqual([{ kind: 'help', top: 0, filter: '' }]);
  expect(turned(over({ kind: 'events', top: 10, filter: '' }), -1).layers).toMatchObject([{ top: 7 }]);
});

test('scrolling a log up pauses following, and scrolling down to the newest line resumes it', () => {
  const size = [120, 40] as const;
  const lastLine = (state: UiState) =>
    /line (\d+)\.[^\n]*\n[^\n]*$/.exec(frame(state, size).lines.slice(0, -1).map(plain).join('\n'))?.[1];
  let state = following;
  expect(lastLine(state)).toBe('199');
  for (const expected of ['196', '193']) {
    state = reduceWheel(state, -1, frame(state, size).layout);
    expect(lastLine(state)).toBe(expected);
  }
  for (let turn = 0; turn < 3; turn += 1) state = reduceWheel(state, 1, frame(state, size).layout);
  expect(state).toEqual(following);
});

test('the mouse has no effect in a confirmation dialog that fits', () => {
  const confirm = over({ kind: 'confirm', top: 0, plan: plan(), typed: 'patroni', error: null });
  const { layout } = frame(confirm, [80, 24]);
  for (let row = 0; row < 24; row += 1) {
    const spot = layout.mouseTargetAt(row, 10);
    if (spot !== null) expect(reduceClick(confirm, spot, layout)).toBe(confirm);
  }
  expect(reduceWheel(confirm, 1, layout)).toEqual(confirm);
});
