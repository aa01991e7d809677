import { stripVTControlCharacters } from 'node:util';
import { describe, expect, test } from 'vitest';
import { displayWidth } from '../../../source/base/format.ts';
import { formatDrillHistory, formatRepeatedRuns } from '../../../source/commands/drill/drill-runs-text.ts';
import { formatDrillReport } from '../../../source/commands/drill/drill-text.ts';
import { formatWriteTimeline } from '../../../source/commands/drill/write-timeline.ts';
import { combineRuns } from '../../../source/drills/report/repeat.ts';
import { renderHtmlReport } from '../../../source/drills/report/report-html.ts';
import { formatJunit } from '../../../source/drills/report/report-junit.ts';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import type { TextOptions } from '../../../source/text/plain-table.ts';
import * as reports from '../../helpers/drill-reports.ts';

const { patroniLeaderKill, redisFailover, inconclusiveReport, notRunReport, cascade, failed, repeatedRunReports } =
  reports;
const reportsByName = {
  patroniLeaderKill,
  redisFailover,
  inconclusive: inconclusiveReport,
  notRun: notRunReport,
  cascade,
  failed,
};
const text = (report: DrillReport, options: Partial<TextOptions> = {}) =>
  formatDrillReport(report, { color: false, width: 80, ...options });

test('a passed drill is formatted for 80 columns', () => {
  expect(text(patroniLeaderKill)).toMatchSnapshot();
});

test('data loss is shown with its count, the lost ids, the durability and the split-brain time', () => {
  const shown = text(redisFailover);
  expect(shown).toMatch(/^ {2}read back {3}187 lost · 0 unexpected/m);
  expect(shown).toMatch(/^ {2}lost {8}redisfailovermn7k2q-001076, acked by redis1 at \+0\.062 s$/m);
  expect(shown).toMatch(/^ +and 182 more$/m);
  expect(shown).toMatch(/^ {2}split brain .* 9\.6 s$/m);
  expect(shown).toMatch(/^ {2}old primary 204 writes sent, 192 acked, 12 failed, 0 unknown$/m);
  expect(shown).toMatch(/^ {2}durability {2}asynchronous; appendfsync everysec/m);
});

test('data loss that could not be verified is shown as unknown, not as 0', () => {
  const shown = text(inconclusiveReport);
  expect(shown).toMatch(/^ {2}Patroni +unknown +unknown /m);
  expect(shown).toMatch(/^ {2}leader +patroni1 → unknown$/m);
  expect(shown).toMatch(/^ {2}read back .*unknown$/m);
});

test('a drill that was not run shows the reason and no metrics', () => {
  expect(text(notRunReport)).toMatchSnapshot();
});

test('a failed drill shows each failure, any missed prediction, and how to heal', () => {
  const shown = text(failed);
  expect(shown).toMatch(/^FAILED /);
  expect(shown).toMatch(/^ {2}Patroni: .*71\.3 s.*Patroni: .*patroni2/ms);
  expect(shown).toMatch(/^ {2}prediction .*later than predicted$/m);
  expect(shown).toMatch(/^ {2}healed +NO.*paws-top heal/m);
});

test('the write timeline shows each kind of outcome, even if a slice is wider than a column', () => {
  const lane = {
    sliceMs: 1_000,
    fromMs: -1_000,
    acked: [2, 0, 0, 1, 2],
    failed: [0, 2, 0, 1, 0],
    indeterminate: [0, 0, 2, 0, 0],
  };
  const phases = { detectedMs: 100, electedMs: 100, writableMs: 3_000, redundantMs: null };
  expect(formatWriteTimeline([{ name: 'db', lane, phases }], { color: false, width: 25 }).slice(0, 3)).toEqual([
    '         ▲DE         W',
    '  db ████✖✖✖✖????▄▄▄▄████',
    '         0',
  ]);
});

describe('lines', () => {
  const texts: Record<string, (options: TextOptions) => string> = {
    ...Object.fromEntries(
      Object.entries(reportsByName).map(([name, report]) => [
        name,
        (options: TextOptions) => formatDrillReport(report, options),
      ]),
    ),
    repeated: (options) =>
      formatRepeatedRuns(combineRuns('patroni-leader-kill', [...repeatedRunReports, failed]), options),
    history: (options) =>
      formatDrillHistory('cascade', { reports: [cascade, failed, notRunReport], notes: ['skipped a.json'] }, options),
  };
  test.each(Object.keys(texts))(
    'of %s fit 40, 60, 80 and 200 columns, and have the same text in colour and an ASCII form',
    (name) => {
      const shown = texts[name];
      if (shown === undefined) throw new Error(name);
      for (const columns of [40, 60, 80, 200]) {
        const plainText = shown({ color: false, width: columns });
        const coloured = shown({ color: true, width: columns });
        expect(coloured).toContain('\u001b[');
        expect(stripVTControlCharacters(coloured)).toBe(plainText);
        for (const line of plainText.split('\n')) {
          expect(displayWidth(line)).toBeLessThanOrEqual(columns);
          expect(line).toBe(line.trimEnd());
        }
        expect(shown({ color: false, width: columns, ascii: true })).toMatch(/^[\x20-\x7e\n]*$/);
      }
    },
  );

  test('contain no terminal control characters', () => {
    const hostile = '\u001b[2J\u001b]0;title\u0007\r\nredis1';
    const shown = text({
      ...redisFailover,
      target: hostile,
      why: hostile,
      timeline: [{ atMs: 0, source: hostile, text: hostile }],
    });
    expect(shown).not.toMatch(/[\x00-\x09\x0b-\x1f\x7f]/);
  });
});

test('repeated runs show their verdicts and the minimum, median and maximum', () => {
  const shown = formatRepeatedRuns(combineRuns('patroni-leader-kill', [...repeatedRunReports, failed]), {
    color: false,
    width: 80,
  });
  expect(shown).toMatch(/^FAILED {2}patroni-leader-kill · 6 runs · 1 failed, 5 passed\n {2}run 6 /);
  expect(shown).toMatch(/^ {2}writable +19\.4 s +20\.8 s +71\.3 s +6 of 6$/m);
  expect(shown).toMatch(/^ {2}redundant .* 5 of 6$/m);
});

test('the history starts with the comparison to earlier runs, followed by one row per run', () => {
  const shown = formatDrillHistory(
    'patroni-leader-kill',
    { reports: repeatedRunReports, notes: ['skipped x.json: invalid JSON'] },
    { color: false, width: 80 },
  );
  expect(shown).toMatchSnapshot();
  expect(shown.match(/^ {2}2026-02-11 .*$/gm)).toHaveLength(5);
});

test('a drill without history is reported as having no saved runs', () => {
  expect(formatDrillHistory('cascade', { reports: [], notes: [] }, { color: false, width: 80 })).toMatchSnapshot();
});

test.each([
  [
    'repeated',
    (report: DrillReport) => formatRepeatedRuns(combineRuns('x', [report, report]), { color: false, width: 80 }),
  ],
  ['HTML', (report: DrillReport) => renderHtmlReport([report]).replace(/<footer>.*/s, '')],
  ['JUnit', (report: DrillReport) => formatJunit([report])],
])('the %s report labels downtime (RTO), data loss (RPO) and split brain', (_, render) => {
  // Without `why`, which mentions the split brain too.
  const shown = render({ ...redisFailover, why: '' });
  expect(shown).toMatch(/downtime \(RTO\).*861 ms/i);
  expect(shown).toMatch(/data loss \(RPO\).*187/i);
  expect(shown).toMatch(/split brain.*9\.6 s/i);
});

test('the terminal report labels downtime (RTO), data loss (RPO) and split brain', () => {
  const shown = text({ ...redisFailover, why: '' });
  expect(shown).toMatch(/DOWNTIME \(RTO\) +DATA LOSS \(RPO\).*\n {2}Redis +861 ms +187 of /);
  expect(shown).toMatch(/split brain.*9\.6 s/);
});

test.each([
  ['', true],
  ['; fsync off', false],
  ['; synchronous_commit off', false],
])('commits without a synchronous standby%s are said to survive a crash: %s', (settings, survives) => {
  const durability = `asynchronous: the last commits may be lost${settings}`;
  const systems = patroniLeaderKill.systems.map((result) => ({ ...result, writes: { ...result.writes, durability } }));
  const shown = text({ ...patroniLeaderKill, systems });
  expect(shown.includes('survive a crash')).toBe(survives);
  expect(shown.includes('may be lost')).toBe(!survives);
});
