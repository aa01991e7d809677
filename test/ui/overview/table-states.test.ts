import { expect, test } from 'vitest';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import { latencyColumn, type PaneContent } from '../../../source/systems/contract/pane.ts';
import { createTextFilter } from '../../../source/text/filter.ts';
import { paintSelectedLine, type Spans, span } from '../../../source/text/spans.ts';
import { createTheme, serviceColours } from '../../../source/text/theme.ts';
import { paneById } from '../../../source/ui/overview/panes.ts';
import * as h from '../../helpers/snapshots.ts';
import { viewOf } from '../screens/screen.ts';

const paneIds = ['containers', 'etcd', 'patroni', 'redis'];
const change = (...modifiers: readonly h.Modifier[]): Snapshot => h.withChanges(h.healthySnapshot(), ...modifiers);

function buildPane(id: string, snapshot: Snapshot): PaneContent {
  const options = { filter: createTextFilter(''), sort: undefined, showStopped: false, selected: undefined };
  return paneById(id).content(viewOf(snapshot), { ...options, now: snapshot.at });
}

const listRows = (snapshot: Snapshot): readonly Spans[] =>
  paneIds
    .flatMap((id) => buildPane(id, snapshot).sections)
    .flatMap((section) => section.keys.map((_, index) => section.row(index, 116)));
const nameOf = (row: Spans): string => row[0]?.text.trim() ?? '';
const listRedNames = (snapshot: Snapshot): readonly string[] =>
  listRows(snapshot)
    .filter((row) => row[0]?.style === 'bad')
    .map(nameOf);

test('the only colour in the tables of a healthy stack is green', () => {
  const styles = new Set(listRows(change()).flatMap((row) => row.map(({ style }) => style)));
  expect([...styles].sort()).toEqual(['faint', 'good', 'plain', 'strong']);
});

test.each([
  ['is killed', h.stopped('redis2'), ['redis2']],
  ['is paused', h.paused('etcd1'), ['etcd1']],
  ['does not answer', h.silent('sentinel2'), ['sentinel2']],
  ['has lost its link', h.withMemberStatus('redis', 'redis3', () => ({ link: 'down' as const })), ['redis3']],
  ['is starting', h.starting('patroni3'), []],
])('if a member %s, the red names are %j', (_, modifier, names) => {
  expect(listRedNames(change(modifier))).toEqual(names);
});

test('nothing is red in the tables of a project that was stopped', () => {
  const snapshot = h.healthySnapshot({ project: { profiles: [], inactiveServices: [] } });
  const stops = snapshot.containers.map(({ service }) => h.stopped(service ?? '', 0));
  expect(listRedNames(h.withChanges(snapshot, ...stops))).toEqual([]);
});

test('the row of an unhealthy container has nothing green', () => {
  const rows = listRows(change(h.withContainerFields('backend', { health: 'unhealthy' })));
  const styles = rows.find((row) => nameOf(row) === 'backend')?.map(({ style }) => style);
  expect(styles).toContain('bad');
  expect(styles).not.toContain('good');
});

test('a selected row keeps only the colour of its failure', () => {
  const theme = createTheme({ LANG: 'C.UTF-8' });
  const painted = paintSelectedLine([span('web', 'bad'), span(' up', 'good')], 6, theme);
  expect(painted).toBe(theme.paint.inverse(`${theme.paint.bad('web')} up`));
});

/** The terminal chooses the shade of its own cyan. The other colours lie in a cube of 6 × 6 × 6, which begins at 16. */
const fixedColours = Object.values(serviceColours).filter((code) => code !== '36');

function toRgb(code: string): readonly number[] {
  expect(code).toMatch(/^38;5;/);
  const steps = [...(Number(code.split(';')[2]) - 16).toString(6).padStart(3, '0')].map(Number);
  return steps.map((step) => (step === 0 ? 0 : 55 + 40 * step));
}

test.for(fixedColours)("the services' colour %s has no more red or green than blue", (code) => {
  const [red = 0, green = 0, blue = 0] = toRgb(code);
  expect(red).toBeLessThan(blue);
  expect(green).toBeLessThanOrEqual(blue);
});

// The formulas are WCAG 2's "relative luminance" and "contrast ratio".
test.for(fixedColours)("the services' colour %s is readable on black and on white", (code) => {
  const toLinear = (value: number): number => (value === 0 ? 0 : ((value / 255 + 0.055) / 1.055) ** 2.4);
  const [red = 0, green = 0, blue = 0] = toRgb(code).map(toLinear);
  const luminance = 0.2126 * red + 0.7152 * green + 0.0722 * blue;
  expect((luminance + 0.05) / 0.05).toBeGreaterThan(4.5);
  expect(1.05 / (luminance + 0.05)).toBeGreaterThan(3);
});

const listFacts = (id: string, snapshot: Snapshot): readonly string[] =>
  buildPane(id, snapshot).facts.map(({ text }) => text);

function withoutPolls(snapshot: Snapshot): Snapshot {
  const reading = { status: 'stale', value: null, at: null, problem: null } as const;
  const reset = <Member extends { readonly reading: object }>(members: readonly Member[] | null) =>
    members?.map((member) => ({ ...member, reading: { ...member.reading, ...reading } })) ?? null;
  const { etcd, patroni, redis, sentinel } = snapshot;
  return { ...snapshot, etcd: reset(etcd), patroni: reset(patroni), redis: reset(redis), sentinel: reset(sentinel) };
}

test('before the first poll, no title claims that a quorum or a leader is missing', () => {
  const snapshot = withoutPolls(change(h.withContainerFields('etcd1', { state: 'paused' })));
  expect(listFacts('etcd', snapshot)).toEqual(['quorum unknown', 'leader unknown']);
  expect(listFacts('patroni', snapshot)[0]).toBe('leader unknown');
  const summary = buildPane('redis', snapshot).summaryFacts?.map(({ text }) => text);
  expect(summary).toEqual(['master unknown', 'Sentinel agreement unknown']);
});

test('a quorum that two stopped members rule out is lost, even before the first poll', () => {
  const snapshot = withoutPolls(change(h.stopped('etcd1'), h.stopped('etcd2')));
  expect(listFacts('etcd', snapshot)[0]).toBe('no quorum, 0/3');
});

test.each([
  [null, '–'],
  [0.4, '<1ms'],
  [38.2, '38ms'],
  [999.4, '999ms'],
  [999.6, '1.0s'],
  [1_207, '1.2s'],
  [9_990, '10.0s'],
  [15_300, '15s'],
])('an RTT of %s ms is shown as %s', (latencyMs, text) => {
  expect(latencyColumn().cell({ latencyMs }, 5)).toBe(text);
});
