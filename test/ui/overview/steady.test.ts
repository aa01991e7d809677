import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { expect, test } from 'vitest';
import type { StackEvent } from '../../../source/base/events.ts';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import type { StackView } from '../../../source/model/view.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { type DiffBaseline, eventsBetween } from '../../../source/stack/differences.ts';
import { deriveIncidents } from '../../../source/stack/incidents.ts';
import { createTheme } from '../../../source/text/theme.ts';
import { activityContents } from '../../../source/ui/activity/contents.ts';
import type { ScreenModel } from '../../../source/ui/frame/screen.ts';
import { initialUiState } from '../../../source/ui/layers.ts';
import { LogPane } from '../../../source/ui/overview/LogPane.tsx';
import { openFakeFeed } from '../../evidence/services/fake-feed.ts';
import { eventOf } from '../../helpers/events.ts';
import * as faults from '../../helpers/snapshots.ts';
import { openTestRecording } from '../../monitor/recordings.ts';
import { drawScreen } from '../screens/draw-screen.tsx';
import { viewOf } from '../screens/screen.ts';
import { exited, listStarted, projectStopped, projects } from './projects.ts';

const sizes = [
  [120, 40],
  [80, 24],
  [60, 15],
] as const;
const theme = createTheme({ LANG: 'C.UTF-8' });
const red = '\x1b[1;31m';

function draw(view: StackView, [columns, rows]: (typeof sizes)[number], more: Partial<ScreenModel> = {}): string[] {
  const features = { layerViews: null, logs: null, drills: null, actions: null, connections: null, doctor: null };
  const flags = { refreshing: false, readOnly: false, isExitPending: false };
  const parts = { LogPane, activityContents, services: { findHost: () => null }, state: initialUiState };
  return [
    ...drawScreen({ ...features, ...flags, ...parts, view, columns, rows, now: view.snapshot.at, theme, ...more })
      .lines,
  ];
}

/** Returns the key and the column of each pane that begins in each row. Where panes begin is also where others end. */
const locatePanes = (lines: readonly string[]): readonly string[] =>
  lines.slice(1, -1).map((line) =>
    [...line.matchAll(/\x1b\[1;36m(\w)\x1b\[[\d;]+m(?=(?:\x1b\[[\d;]+m)* (?:\x1b|[A-Z]|etcd))/g)]
      .filter(([, key]) => key !== 'a')
      .map(({ 1: key, index }) => `${key}@${stripVTControlCharacters(line.slice(0, index)).length}`)
      .join(' '),
  );

/** Notices cover the last rows, and begin with a mark in the place of a border or a key. */
function countCovered(lines: readonly string[]): number {
  const body = lines.slice(2, -1);
  const first = body.findIndex((line) => /^ [▲›] /.test(stripVTControlCharacters(line)));
  return first < 0 ? 0 : body.length - first;
}

function expectSamePanes(lines: readonly string[], first: readonly string[]): void {
  const visible = lines.length - 2 - countCovered(lines);
  const shown = stripVTControlCharacters(lines.join('\n'));
  expect(visible, shown).toBeGreaterThanOrEqual(lines.length - 6);
  expect(locatePanes(lines).slice(0, visible), shown).toEqual(locatePanes(first).slice(0, visible));
}

function listFaults(healthy: Snapshot): readonly faults.Modifier[] {
  const services = listStarted(healthy);
  const ofEach = (service: string, index: number): readonly faults.Modifier[] => [
    exited(service, [137, 1, 0][index % 3] ?? 0),
    [
      faults.paused(service),
      faults.withContainerFields(service, { health: 'unhealthy', differsFromFile: true }),
      faults.missing(service),
      faults.starting(service),
    ][index % 4] ?? projectStopped,
  ];
  return [faults.noLeader, faults.twoMasters(), faults.engineLost(), projectStopped, ...services.flatMap(ofEach)];
}

/** One view a minute, with the events that the monitor would log. Every fault happens, and then a second joins it. */
function playHour(healthy: Snapshot): readonly StackView[] {
  const all = listFaults(healthy);
  const { history } = viewOf(healthy);
  let known: DiffBaseline | null = null;
  let events: readonly StackEvent[] = [];
  return Array.from({ length: 61 }, (_, minute) => {
    const active =
      minute % 20 === 0 ? [] : [all[minute % all.length], minute > 30 ? all[(minute * 7) % all.length] : undefined];
    const at = healthy.at + minute * 60_000;
    const snapshot = faults.withChanges({ ...healthy, at }, ...active.filter((fault) => fault !== undefined));
    const report = assessSnapshot(snapshot);
    const changes = eventsBetween(known, report, at);
    known = changes.known;
    events = [...events, ...changes.events.map((event, index) => eventOf({ ...event, id: events.length + index + 1 }))];
    return { snapshot, report, events, incidents: deriveIncidents(events), history };
  });
}

test.each(Object.entries(projects))('in an hour with faults, no pane of %s changes its size', (_, healthy) => {
  const views = playHour(healthy);
  expect(new Set(views.map(({ report }) => report.verdict.level)).size).toBeGreaterThan(2);

  const { feed: logFeed, write } = openFakeFeed(viewOf(healthy));
  const firstFrames = sizes.map((size) => draw(viewOf(healthy), size, { logFeed }));
  const statusMessage = { text: 'a message that needs several lines '.repeat(4), isError: true };
  for (const [minute, view] of views.entries()) {
    if (minute % 5 === 1) write(listStarted(healthy).at(-1) ?? '', `TypeError: no cart${'s'.repeat(minute)}`);
    const notices = { ...(minute % 7 === 3 && { state: { ...initialUiState, statusMessage } }), logFeed };
    const turn = minute % sizes.length;
    expectSamePanes(draw(view, sizes[turn] ?? sizes[0], notices), firstFrames[turn] ?? []);
  }
});

test('the panes of a recorded leader kill keep their sizes', () => {
  const { past } = openTestRecording(join(import.meta.dirname, '../../demo/demo.paws'));
  const { from, to } = past.range ?? expect.unreachable();
  const { history } = viewOf();
  const frames: string[][] = [];
  for (let at = from; at <= to; at += 3_000) {
    const snapshot = past.snapshotAt(at) ?? expect.unreachable();
    frames.push(draw({ snapshot, report: assessSnapshot(snapshot), events: [], incidents: [], history }, [80, 24]));
  }
  expect(frames.map(([header]) => header).join()).toContain('DOWN');
  for (const frame of frames) expectSamePanes(frame, frames[0] ?? []);
});

test.each([
  ['the included stack', '1 2 3 4 4 l v w'],
  ['four of thirteen services', '1 4 8 b c l v w'],
] as const)('the keys of %s stand out, and read in order', (name, keys) => {
  const places = locatePanes(draw(viewOf(projects[name]), [120, 40])).join(' ');
  expect(places.match(/\w(?=@)/g)?.join(' ')).toBe(keys);
});

test.each(Object.entries(projects))('nothing is red after %s was stopped, but a crash is', (_, healthy) => {
  const snapshot = projectStopped(healthy);
  const { at } = snapshot;
  const events = [
    eventOf({ id: 1, at: at - 2, level: 'bad', code: 'container.stopped', text: 'web stopped (exit 143)' }),
    eventOf({ id: 2, at: at - 1, level: 'bad', code: 'container.killed', text: 'db killed (exit 137)' }),
    eventOf({ id: 3, at, code: 'monitor.project-stopped', stoppingSince: at - 2 }),
  ];
  for (const size of sizes) {
    const frame = draw(viewOf(snapshot, events), size).join('\n');
    expect(frame).not.toContain(red);
    expect(frame).not.toMatch(/[✖▲]/);
  }
  expect(
    draw(viewOf(exited('redis1', 0)(healthy)), [120, 40])
      .slice(2)
      .join(),
  ).not.toContain(`${red}redis1`);
  expect(draw(viewOf(exited('redis1', 137)(healthy)), [120, 40]).join()).toContain(`${red}redis1`);
});

test("the timeline says what happened to the stack, without paws-top's bookkeeping", () => {
  const title = 'restart backend';
  const parts: readonly Partial<StackEvent>[] = [
    { code: 'monitor.started', text: 'watching paws: 13 containers' },
    { code: 'action.started', text: title, by: `action ${title}` },
    { code: 'action.command', text: 'docker restart paws-backend-1' },
    { code: 'container.stopped', text: 'backend stopped', by: `action ${title}` },
    { code: 'verdict.changed', text: 'containers ok → degraded', isExpected: true },
    { code: 'action.finished', text: `${title}: backend restarted`, ends: title },
    { code: 'redis.leader-lost', text: 'no master' },
    { code: 'verdict.stack-changed', level: 'bad', text: 'stack degraded → down' },
    { code: 'verdict.changed', text: 'redis down → ok' },
    { code: 'action.ended', text: 'snapshot ended', ends: 'snapshot' },
  ];
  const view = viewOf(
    faults.healthySnapshot(),
    parts.map((part, id) => eventOf({ ...part, id })),
  );
  const frame = stripVTControlCharacters(draw(view, [120, 40]).join('\n'));
  expect(frame.match(/(?<=· docker +)\S.*?(?= +│)/g)).toEqual([
    'requested: restart backend',
    'backend stopped · during restart backend',
    'backend restarted',
    'redis is ok',
  ]);
});
