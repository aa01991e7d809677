import { stripVTControlCharacters } from 'node:util';
import { describe, expect, test } from 'vitest';
import { displayWidth } from '../../../source/base/format.ts';
import type { Block, ReportDocument } from '../../../source/drills/report/document.ts';
import { printHtml } from '../../../source/drills/report/print/html.ts';
import { printMarkdown } from '../../../source/drills/report/print/markdown.ts';
import { printTerminal } from '../../../source/drills/report/print/terminal.ts';
import { formatWriteTimeline } from '../../../source/drills/report/print/terminal-chart.ts';
import { formatJunit } from '../../../source/drills/report/report-junit.ts';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import type { TextOptions } from '../../../source/text/plain-table.ts';
import { flushMargin, spansWidth } from '../../../source/text/spans.ts';
import { drawDocument } from '../../../source/ui/drills/draw-document.ts';
import * as reports from '../../helpers/drill-reports.ts';
import { printHistory, printRuns } from '../../helpers/print-reports.ts';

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
  printRuns('terminal', [report], { color: false, width: 80, ...options });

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
        (options: TextOptions) => printRuns('terminal', [report], options),
      ]),
    ),
    repeated: (options) => printRuns('terminal', [...repeatedRunReports, failed], options),
    history: (options) =>
      printHistory('cascade', { reports: [cascade, failed, notRunReport], notes: ['skipped a.json'] }, options),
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
});

test('repeated runs show their verdicts and the minimum, median and maximum', () => {
  const shown = printRuns('terminal', [...repeatedRunReports, failed], {
    color: false,
    width: 80,
  });
  expect(shown).toMatch(/^FAILED {2}patroni-leader-kill · 6 runs · 1 failed, 5 passed\n {2}run 6 /m);
  expect(shown).toMatch(/^ {2}writable +19\.4 s +20\.8 s +71\.3 s +6 of 6$/m);
  expect(shown).toMatch(/^ {2}redundant .* 5 of 6$/m);
});

test('the history starts with the comparison to earlier runs, followed by one row per run', () => {
  const shown = printHistory(
    'patroni-leader-kill',
    { reports: repeatedRunReports, notes: ['skipped x.json: invalid JSON'] },
    { color: false, width: 80 },
  );
  expect(shown).toMatchSnapshot();
  expect(shown.match(/^ {2}2026-02-11 .*$/gm)).toHaveLength(5);
});

test('a drill without history is reported as having no saved runs', () => {
  expect(printHistory('cascade', { reports: [], notes: [] }, { color: false, width: 80 })).toMatchSnapshot();
});

test.each([
  ['repeated', (report: DrillReport) => printRuns('terminal', [report, report], { color: false, width: 80 })],
  ['JUnit', (report: DrillReport) => formatJunit([report])],
])('the %s report labels downtime (RTO), data loss (RPO) and split brain', (_, render) => {
  // Without `why`, which mentions the split brain too.
  const shown = render({ ...redisFailover, why: '' });
  expect(shown).toMatch(/downtime \(RTO\).*861 ms/i);
  expect(shown).toMatch(/data loss \(RPO\).*187/i);
  expect(shown).toMatch(/split brain.*9\.6 s/i);
});

const formats = ['screen', 'terminal', 'markdown', 'html'] as const;

test.each(formats)(
  'the %s format has the downtime, the data loss and the split brain of each entry point',
  (format) => {
    const services = [{ service: 'cache-rw', system: 'redis', outageMs: 25_100, acked: 90, lost: 2 }];
    const shown = printRuns(format, [{ ...redisFailover, services, why: '' }]);
    expect(shown).toMatch(/downtime \(RTO\).*data loss \(RPO\).*\n(?:.*---.*\n)?.*Redis.*861 ms.*187 of 720/i);
    expect(shown).toMatch(/Service cache-rw.*25\.1 s.*2 of 90/);
    expect(shown).toMatch(/split brain.*9\.6 s/i);
  },
);

test.each(formats)('the %s format gives a failure outside any drill', (format) => {
  const shown = printRuns(format, [patroniLeaderKill], {
    name: 'night',
    problems: [{ verdict: 'failed', why: 'timed out' }],
  });
  expect(shown).toMatch(/FAILED.*night|night: failed/);
  expect(shown).toContain('timed out');
});

test('every link of a page leads to its run', () => {
  const page = printRuns('html', [cascade, notRunReport, failed]);
  for (const [index, { drill }] of [cascade, notRunReport, failed].entries()) {
    expect(page).toContain(`<a href="#run-${index + 1}">${index + 1}  ${drill}</a>`);
    expect(page).toContain(`<h2 id="run-${index + 1}">${drill}</h2>`);
  }
});

describe('a document whose every text comes from someone else', () => {
  const documentOf = (text: string): ReportDocument => [
    [
      { kind: 'headline', verdict: 'failed', name: text, details: [text] },
      { kind: 'heading', title: text, details: [text] },
      { kind: 'paragraph', text },
      { kind: 'facts', facts: [{ label: text, text }] },
      { kind: 'list', items: [text] },
      { kind: 'table', columns: [{ title: 'name', kind: 'text' }], rows: [{ cells: [{ text }], run: 1 }] },
      { kind: 'command', label: 'repeat', text },
      { kind: 'output', lines: [text] },
      {
        kind: 'chart',
        lanes: redisFailover.systems.map(({ lane }) => ({ name: text, lane })),
        isInjected: true,
        healedMs: 0,
      },
      { kind: 'timeline', events: [{ atMs: 0, source: text, text }] },
    ],
  ];

  test('has no control character in the terminal or on the screen', () => {
    const document = documentOf('\u001b[2J\u001b]0;title\u0007\r\nredis1');
    const spans = drawDocument(document, 80).flat(2);
    expect(spans.map(({ text }) => text).join('')).not.toMatch(/[\x00-\x1f\x7f]/);
    expect(printTerminal(document, { color: false, width: 80 })).not.toMatch(/[\x00-\x09\x0b-\x1f\x7f]/);
  });

  test('has no tag of theirs in HTML', () => {
    expect(printHtml(documentOf('<img src=x>'))).not.toContain('<img');
  });

  test('has no markup of theirs in Markdown, outside code that they cannot end', () => {
    const printed = printMarkdown(documentOf('# <img> ``` @team\n[a](b)'));
    const outsideCode = printed.replace(/^````\n.*?\n````$/gms, '');
    expect(outsideCode).toContain('\n\\# \\<img\\> \\`\\`\\` @&#8203;team \\[a\\](b)\n');
    expect(outsideCode).not.toMatch(/<img>|```|@team|\[a\]|^(?:- )?# /m);
  });
});

describe('a long command', () => {
  const command = `paws-top rehearse --only=insert-1:answer-lost --app-write http://127.0.0.1:8080/orders -- node shop.js`;
  const blocks: Block[] = [
    { kind: 'command', label: 'repeat', text: command },
    { kind: 'facts', facts: [{ label: 'fix', text: `To repeat it, run \`${command}\`.` }] },
  ];

  test.each(blocks)('in a block of the kind $kind can be copied from every format', (block) => {
    for (const printed of [
      printTerminal([[block]], { color: false, width: 40 }),
      printMarkdown([[block]]),
      printHtml([[block]]),
    ])
      expect(printed).toContain(command);

    const lines = drawDocument([[block]], 56).flat();
    expect(Math.max(...lines.map(spansWidth))).toBeLessThanOrEqual(56 + flushMargin);
    const screen = lines.map((spans) => spans.map(({ text }) => text).join('')).join('\n');
    expect(screen.replace(/\\\n +/g, '')).toContain(command);
  });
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
