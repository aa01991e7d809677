import stringWidth from 'string-width';
import { expect, test } from 'vitest';
import { deriveIncidents } from '../../source/stack/incidents.ts';
import { createTheme } from '../../source/text/theme.ts';
import type { ScreenModel } from '../../source/ui/frame/screen.ts';
import { initialUiState, type UiState } from '../../source/ui/layers.ts';
import { layerViews } from '../../source/ui/OpenLayer.tsx';
import { eventOf } from '../helpers/events.ts';
import { healthySnapshot, now, stopped, withChanges } from '../helpers/snapshots.ts';
import { drawScreen } from './screens/draw-screen.tsx';
import { progress } from './screens/fake-drills.ts';
import { viewOf } from './screens/screen.ts';

const themes = [{ LANG: 'C.UTF-8' }, { LANG: 'C', NO_COLOR: '1' }].map((env) => createTheme(env));
const minute = 60_000;
const events = Array.from({ length: 40 }, (_, index) =>
  eventOf({
    id: index + 1,
    at: now - minute + index * 1_000,
    source: 'redis',
    level: index % 4 === 0 ? 'bad' : 'info',
    by: `drill ${'redis-数据-'.repeat(index % 5)}kill`,
    text: `redis 事件 ${'long '.repeat(index % 30)}`,
    fact: { topic: 'verdict.redis', value: index % 4 === 3 ? 'ok' : 'degraded' },
  }),
);
const view = {
  ...viewOf(withChanges(healthySnapshot(), stopped('redis3')), events),
  incidents: deriveIncidents(events),
};

const state: UiState = { ...initialUiState, timeTravel: true, logs: true };
const past: UiState = { ...state, past: now };
const replay: UiState = { ...state, replay: true, readOnlyReason: 'cannot change the stack in a replay' };
const note = `recording to /home/somebody/${'folder/'.repeat(30)}2026.paws; press R to stop`;
const layers = [[], [{ kind: 'events', top: Infinity, filter: '' }], [{ kind: 'help', top: 0, filter: '' }]] as const;
const range = { from: now - 90 * minute, to: now + minute };
const recording = { since: now - minute, bytes: 123_456_789 };
const play = { name: `${'映像'.repeat(30)}.paws`, speed: 0.25, at: now, range, isAdvancing: false };
const drills = { plans: () => [], progress: progress(), journal: [] };

const times: readonly (Partial<ScreenModel> & { readonly state: UiState })[] = [
  { state: past, clock: now + 100 * minute },
  { state: { ...past, statusMessage: { text: note, isError: false } }, clock: now + 1_000, recording },
  { state: past, clock: now + 1_000, recording, drills },
  { state: replay, clock: now + 999 * minute, play },
  { state: replay, clock: now, play: { ...play, name: 'demo', isAdvancing: true, range: null } },
  { state, recording },
];

const bare: Omit<ScreenModel, 'columns' | 'rows' | 'theme' | 'state'> = {
  view,
  now,
  refreshing: true,
  readOnly: true,
  drills: null,
  isExitPending: false,
  layerViews,
  logs: null,
  actions: null,
  connections: null,
  doctor: null,
};
const sizes = [
  [60, 15],
  [61, 24],
  [80, 24],
  [99, 32],
  [100, 40],
  [200, 60],
] as const;

for (const [columns, rows] of sizes) {
  test(`every line is as wide as the terminal in history, in a replay and while recording: ${columns}×${rows}`, () => {
    for (const theme of themes) {
      for (const time of times) {
        for (const over of layers) {
          const state = { ...time.state, layers: over };
          const { lines } = drawScreen({ ...bare, columns, rows, theme, ...time, state });
          expect(lines).toHaveLength(rows);
          expect(new Set(lines.map((line) => stringWidth(line)))).toEqual(new Set([columns]));
        }
      }
    }
  });

  test(`the PAST or REPLAY indicator is always shown next to the verdict: ${columns}×${rows}`, () => {
    const theme = createTheme({ LANG: 'C.UTF-8', NO_COLOR: '1' });
    for (const time of times.slice(0, 5)) {
      const [header] = drawScreen({ ...bare, columns, rows, theme, ...time }).lines;
      expect(header).toMatch(/\u001b\[7m (PAST \d\d:\d\d:\d\d|REPLAY.*) \u001b\[27m/);
      expect(header).toMatch(/DEGRADED/);
    }
  });
}

test.each([
  [{ isAdvancing: true, speed: 4 }, / REPLAY demo +4x +1 h 30 min|REPLAY demo.*4x/],
  [{ speed: 1 }, /REPLAY demo +paused +1h 30m of 1h 31m/],
  [{ speed: 8 }, /REPLAY demo +paused 8x/],
  [{ speed: 1, at: range.to }, /REPLAY demo +ended/],
])('the header shows whether a replay is playing, its speed and whether it has ended: %o', (playback, expected) => {
  const at = { ...play, name: 'demo', ...playback };
  const theme = createTheme({ LANG: 'C.UTF-8', NO_COLOR: '1' });
  const [header] = drawScreen({ ...bare, columns: 120, rows: 40, theme, state: replay, now: at.at, play: at }).lines;
  expect(header?.replaceAll(/\u001b\[\d+m/g, '')).toMatch(expected);
});
