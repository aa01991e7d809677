import { stripVTControlCharacters } from 'node:util';
import stringWidth from 'string-width';
import { afterEach, expect, test } from 'vitest';
import type { StackEvent } from '../../source/base/events.ts';
import type { StackView } from '../../source/model/view.ts';
import type { DrillProgress } from '../../source/systems/contract/drills/types.ts';
import { createTheme } from '../../source/text/theme.ts';
import { initialUiState, type Layer, type UiState } from '../../source/ui/layers.ts';
import { createLogsModel } from '../../source/ui/logs/LogView.tsx';
import { openLogLayer, withLogMessage } from '../../source/ui/logs/state-logs.ts';
import { layerViews } from '../../source/ui/OpenLayer.tsx';
import { insertText } from '../../source/ui/state.ts';
import { eventOf } from '../helpers/events.ts';
import {
  container,
  engineLost,
  healthySnapshot,
  missing,
  noLeader,
  now,
  paused,
  silent,
  stopped,
  twoMasters,
  withChanges,
} from '../helpers/snapshots.ts';
import { drawScreen } from './screens/draw-screen.tsx';
import {
  done as ended,
  fakeActions,
  planPreview,
  preview,
  remove,
  progress as running,
  setting,
  target,
} from './screens/fake-actions.ts';
import { cascade, done, lane, plan, progress, result, unhealedEntry } from './screens/fake-drills.ts';
import { fakeLogs, hostileLines } from './screens/fake-logs.ts';
import { viewOf } from './screens/screen.ts';

const base = healthySnapshot();
const named = (name: string) => ({ ...container('x', null), name, service: null, image: '映像/数据:latest' });
const events: readonly StackEvent[] = Array.from({ length: 90 }, (_, id) =>
  eventOf({
    id,
    at: now - id * 1000,
    source: 'patroni',
    subject: null,
    level: 'bad',
    text: `事件 ${id} ${'long '.repeat(id)}`,
  }),
);

const views: Record<string, StackView | null> = {
  nothing: null,
  healthy: viewOf(base, events),
  unhealthy: viewOf(
    withChanges(base, stopped('redis3'), silent('etcd1', 2000), paused('patroni3'), missing('sentinel2')),
    events,
  ),
  leaderless: viewOf(withChanges(base, noLeader, twoMasters())),
  lost: viewOf(withChanges(base, engineLost(9000))),
  crowded: viewOf({
    ...base,
    containers: [
      ...base.containers,
      ...Array.from({ length: 200 }, (_, index) => named(`数据库 😀 ${index} 很长的名字很长的名字`)),
    ],
  }),
  minimal: viewOf(healthySnapshot({ profile: 'minimal' })),
};

const states: Record<string, UiState> = {
  overview: initialUiState,
  zoomed: { ...initialUiState, zoomed: true, pane: 'redis', sorts: { redis: { column: 'lag', descending: true } } },
  filtered: { ...initialUiState, filters: { containers: 'a(' }, typing: true },
  held: { ...initialUiState, isPaused: true, pane: 'timeline' },
  help: { ...initialUiState, layers: [{ kind: 'help', top: 3, filter: '' }] },
  events: { ...initialUiState, layers: [{ kind: 'events', top: Infinity, filter: '' }] },
  detail: { ...initialUiState, layers: [{ kind: 'detail', pane: 'patroni', key: 'patroni2', top: 0, filter: '' }] },
  sentinel: {
    ...initialUiState,
    layers: [{ kind: 'detail', pane: 'redis', key: 'sentinel:sentinel1', top: 9, filter: '' }],
  },
  container: {
    ...initialUiState,
    layers: [{ kind: 'detail', pane: 'containers', key: 'paws-etcd1-1', top: 0, filter: 'a' }],
  },
  gone: { ...initialUiState, layers: [{ kind: 'detail', pane: 'etcd', key: 'etcd9', top: 99, filter: '数' }] },
  palette: { ...initialUiState, layers: [{ kind: 'palette', index: 2, filter: 'e' }] },
  sort: {
    ...initialUiState,
    pane: 'patroni',
    layers: [
      {
        kind: 'sort',
        index: 1,
        columns: ['name', 'state', 'cpu'].map((column) => ({ column, title: column, descending: false })),
      },
    ],
  },
};

const longWideText = '数据库 😀 '.repeat(20);
const odd = plan({ missing: [longWideText], confirm: longWideText, on: longWideText.slice(0, 60) });
const drillStates: Record<string, UiState> = {
  drills: { ...initialUiState, drills: true, layers: [{ kind: 'drills', drill: 'cascade', filter: '' }] },
  none: { ...initialUiState, drills: true, typing: true, layers: [{ kind: 'drills', drill: null, filter: '数' }] },
  confirm: {
    ...initialUiState,
    layers: [{ kind: 'confirm', top: 0, plan: plan(), typed: longWideText, error: { kind: 'wrong' } }],
  },
  moved: {
    ...initialUiState,
    layers: [{ kind: 'confirm', top: 0, plan: cascade, typed: '', error: { kind: 'moved', from: longWideText } }],
  },
  missing: { ...initialUiState, layers: [{ kind: 'confirm', top: 0, plan: odd, typed: '', error: null }] },
  drill: { ...initialUiState, layers: [{ kind: 'drill', top: null }] },
  scrolled: { ...initialUiState, layers: [{ kind: 'drill', top: 7 }] },
  isPolling: { ...initialUiState, layers: [{ kind: 'heal', top: 0, stage: 'confirming', message: [] }] },
  healed: { ...initialUiState, layers: [{ kind: 'heal', top: 0, stage: 'done', message: [longWideText] }] },
  leave: { ...initialUiState, layers: [{ kind: 'leave' }] },
};
const drillProgress: Record<string, DrillProgress | null> = {
  none: null,
  writing: progress({ lanes: {} }, null),
  recovering: progress({ plan: cascade, waitsFor: longWideText, lanes: { redis: lane('a'.repeat(500)) } }, 99_000),
  done: done({
    healed: false,
    verdict: 'failed',
    why: longWideText,
    systems: [result({ failures: [longWideText], leaderAfter: null })],
  }),
  bare: done({ verdict: 'not-run', systems: [] }, { report: null, timeline: [] }),
};

/** Most lines recur in many frames, and measuring wide characters is slow. */
const widths = new Map<string, number>();
afterEach(() => widths.clear());
function widthOf(line: string): number {
  const width = widths.get(line) ?? stringWidth(line);
  widths.set(line, width);
  return width;
}

function expectFullRows(lines: readonly string[], name: string, columns: number, rows: number): void {
  const label = `${name} ${columns}×${rows}`;
  expect(lines, label).toHaveLength(rows);
  expect(
    lines.filter((line) => widthOf(line) !== columns),
    label,
  ).toEqual([]);
  // The canvas cuts what overflows, so the last row would then be a frame instead of the footer.
  if (columns >= 60 && rows >= 15) expect(stripVTControlCharacters(lines.at(-1) ?? ''), label).toMatch(/^ [^│║╰╚]*\w/);
}

const theme = createTheme({ LANG: 'C.UTF-8' });
const nothingElse = { layerViews, actions: null, connections: null, doctor: null, isExitPending: false };

for (const [what, view] of Object.entries(views)) {
  test.each([1, 15, 24, 60])(`%i rows are full on every screen: ${what}`, { timeout: 30_000 }, (rows) => {
    for (const columns of [1, 59, 60, 75, 76, 80, 100, 120, 170, 233]) {
      for (const [name, state] of Object.entries(states)) {
        const { lines } = drawScreen({
          view,
          state,
          columns,
          rows,
          now,
          refreshing: true,
          readOnly: true,
          theme,
          ...nothingElse,
          drills: null,
          logs: null,
        });
        expectFullRows(lines, name, columns, rows);
      }
    }
  });
}

for (const [what, shown] of Object.entries(drillProgress)) {
  test.each([15, 24, 60])(`%i rows are full on all drill screens: ${what}`, { timeout: 30_000 }, (rows) => {
    const drills = { plans: () => [plan(), odd, cascade], progress: shown, journal: [unhealedEntry] };
    for (const columns of [59, 60, 76, 80, 100, 120, 233]) {
      for (const [name, state] of Object.entries(drillStates)) {
        const model = { view: views.healthy ?? null, columns, rows, now, refreshing: true, readOnly: false, theme };
        const { lines } = drawScreen({ ...model, ...nothingElse, isExitPending: true, state, drills, logs: null });
        expectFullRows(lines, name, columns, rows);
      }
    }
  });
}

test.each([15, 24, 60])('%i rows are full on all log screens', { timeout: 30_000 }, (rows) => {
  const services = ['数据库 😀 很长的名字很长的名字', ...Array.from({ length: 40 }, (_, index) => `service${index}`)];
  const lines = hostileLines.map((line, index) => ({ ...line, service: services[index % services.length] ?? '' }));
  const logs = fakeLogs(lines, { services, error: 'the engine does not answer: '.repeat(10) });
  const log = insertText(
    { ...openLogLayer({ ...initialUiState, logs: true }, null, null), typing: true },
    'x'.repeat(300),
  );
  const over = (layer: Layer): UiState => ({ ...log, typing: false, layers: [...log.layers, layer] });
  const long = `/tmp/${'路径/'.repeat(100)}a.log`;
  const logStates: Record<string, UiState> = {
    typing: log,
    message: withLogMessage({ ...log, typing: false }, `saved 12 lines to ${long}`),
    wrapped: { ...log, typing: false, logDisplay: { ...log.logDisplay, wrap: true, timestamps: 'full' } },
    levels: over({ kind: 'log-levels', index: 2, changed: false }),
    services: over({ kind: 'log-services', index: 40, changed: true }),
    time: over({ kind: 'log-time', typed: '21:0', error: 'a time is 21:04 '.repeat(20) }),
    save: over({ kind: 'log-save', typed: long, error: null }),
    palette: over({ kind: 'palette', index: 3, filter: '' }),
  };
  for (const columns of [59, 60, 76, 80, 100, 120, 233]) {
    for (const [name, state] of Object.entries(logStates)) {
      const model = { view: views.healthy ?? null, columns, rows, now, refreshing: false, readOnly: false, theme };
      const drawn = drawScreen({ ...model, ...nothingElse, state, drills: null, logs: createLogsModel(logs) });
      expectFullRows(drawn.lines, name, columns, rows);
    }
  }
});

test.each([15, 24, 60])('%i rows are full on all action screens', { timeout: 30_000 }, async (rows) => {
  const actions = fakeActions();
  await actions.refresh();
  const subjects = [target('patroni1'), { ...target('patroni2'), name: longWideText }];
  const about = {
    action: remove,
    targets: subjects,
    input: '',
    skippedMessages: [longWideText],
    index: 0,
    top: 3,
    typed: longWideText,
  };
  const dialog = {
    kind: 'action',
    ...about,
    preview: preview({ effects: [longWideText], commands: [longWideText] }),
    error: longWideText,
  } as const;
  const states: Record<string, Layer> = {
    menu: { kind: 'actions', of: 'selection', subjects, index: 2, filter: '', note: null },
    nothing: { kind: 'actions', of: 'selection', subjects, index: 0, filter: '数', note: longWideText },
    profiles: { kind: 'actions', of: 'profiles', subjects: [], index: 99, filter: '', note: longWideText },
    ask: { kind: 'action-input', action: setting, targets: subjects, typed: longWideText, error: longWideText },
    looking: { ...dialog, preview: null },
    dialog,
    refused: { ...dialog, preview: preview({ refused: longWideText }) },
    plan: { ...dialog, action: setting, preview: planPreview, top: 999 },
    progress: { kind: 'action-progress', top: null, from: null },
    scrolled: { kind: 'action-progress', top: 2, from: null },
    leave: { kind: 'leave' },
    palette: { kind: 'palette', index: 5, filter: 're' },
  };
  const marks = { marks: { containers: ['paws-etcd1-1'], redis: ['redis:redis1', 'sentinel:sentinel1'] } };
  const steps = [...running().steps, { at: now, text: longWideText }];
  for (const progress of [
    null,
    running({ steps, targets: subjects }),
    ended({ result: longWideText, stage: 'failed' }),
  ]) {
    for (const columns of [59, 60, 76, 80, 100, 120, 233]) {
      for (const [name, layer] of Object.entries(states)) {
        // The other layers cover the progress, so one size is enough to combine them with it.
        const showsProgress = layer.kind === 'action-progress' || layer.kind === 'leave';
        if (progress !== null && !showsProgress && (columns !== 80 || rows !== 24)) continue;
        const state: UiState = { ...initialUiState, ...marks, actions: true, layers: [layer] };
        const model = { view: views.healthy ?? null, columns, rows, now, refreshing: false, readOnly: false, theme };
        const known = { actions: { list: actions.list, progress }, isExitPending: true, drills: null, logs: null };
        const { lines } = drawScreen({ ...model, ...nothingElse, ...known, state });
        expectFullRows(lines, name, columns, rows);
      }
    }
  }
});
