import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { beforeAll, expect, test } from 'vitest';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import { type Browser, startChromium } from '../../helpers/chromium.ts';
import {
  cascade,
  failed,
  inconclusiveReport,
  notRunReport,
  patroniLeaderKill,
  redisFailover,
  repeatedRunReports,
} from '../../helpers/drill-reports.ts';
import { printRuns } from '../../helpers/print-reports.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';

let browser: Browser;
beforeAll(async () => {
  browser = await startChromium();
  return browser.close;
});

async function open(reports: readonly DrillReport[]) {
  const folder = createTestFolder();
  const url = pathToFileURL(join(folder, 'report.html')).href;
  await writeFile(join(folder, 'report.html'), printRuns('html', reports));
  return { url, page: await browser.openPage(url) };
}
const text = 'document.body.innerText';
const pages = {
  'a drill that passed': [patroniLeaderKill],
  'a drill with data loss': [redisFailover],
  'three systems': [cascade],
  'a failed drill': [failed],
  'an inconclusive drill': [inconclusiveReport],
  'a drill not run': [notRunReport],
  'repeated runs': repeatedRunReports,
  'different drills': [cascade, notRunReport, failed],
};

test.each(Object.entries(pages))(
  'the page for %s makes no external requests and logs no errors',
  async (_, reports) => {
    const { url, page } = await open(reports);
    for (const { why } of reports) expect(await page.evaluate<string>(text)).toContain(why);
    expect(page.requests.filter((request) => !request.startsWith('data:'))).toEqual([url]);
    expect(page.consoleMessages).toEqual([]);
  },
);

test('the page shows and charts the measurements next to the prediction', async () => {
  const { page } = await open([redisFailover]);
  const pageText = await page.evaluate<string>(text);
  for (const part of [
    '✓ Passed',
    '187',
    '9.6 s',
    '0.2–2.5 s',
    'appendfsync everysec',
    'redisfailovermn7k2q-001076',
    '+promoted-slave',
  ])
    expect(pageText).toContain(part);
  const boxes = await page.evaluate<Record<string, { left: number; right: number; height: number }>>(`(() => {
    const box = (name) => { const { left, right, height } = document.querySelector(name).getBoundingClientRect(); return { left, right, height }; };
    return { acked: box('path.acked'), failed: box('path.failed'), writable: box('.row.writable .dot'), band: box('.over .band'), zero: box('.zero'), redundant: box('.row.redundant .dot') };
  })()`);
  const { acked, failed: bad, writable, band, zero, redundant } = boxes;
  if (!acked || !bad || !writable || !band || !zero || !redundant) throw new Error('a part of the drawing is missing');
  expect(acked.height).toBeGreaterThan(20);
  expect(zero.left).toBeLessThan(band.left);
  expect(writable.left).toBeGreaterThan(band.left - 8);
  expect(writable.right).toBeLessThan(band.right + 8);
  expect(bad.left).toBeGreaterThan(band.right);
  expect(redundant.left).toBeGreaterThan(bad.right);
});

test.each([1280, 600, 360])('nothing is cut off at %i pixels', async (width) => {
  const { page } = await open([cascade, redisFailover, ...repeatedRunReports]);
  await page.resize(width, 900);
  await expect.poll(() => page.evaluate('innerWidth')).toBe(width);
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(width);
  const outside = await page.evaluate<string[]>(
    `[...document.querySelectorAll('.chart span, td, th, h1, h2')].filter((one) => one.getBoundingClientRect().right > ${width}).map((one) => one.textContent)`,
  );
  expect(outside).toEqual([]);
});

test('the page follows the reader’s dark mode preference', async () => {
  const { page } = await open([patroniLeaderKill]);
  const background = 'getComputedStyle(document.body).backgroundColor';
  const light = await page.evaluate<string>(background);
  await page.dark();
  expect(light).toBe('rgb(251, 250, 248)');
  expect(await page.evaluate(background)).toBe('rgb(20, 23, 26)');
});

test('untrusted text is escaped, not rendered as markup', async () => {
  const hostile = '<img src="http://example.org/x.png"><script>document.title = "taken"</script>';
  const { url, page } = await open([
    {
      ...redisFailover,
      target: hostile,
      why: hostile,
      timeline: [{ atMs: 0, source: hostile, text: hostile }],
      systems: redisFailover.systems.map((result) => ({ ...result, failures: [hostile], leaderAfter: hostile })),
    },
  ]);
  expect(await page.evaluate(`document.querySelectorAll('img, script').length`)).toBe(0);
  expect(await page.evaluate<string>(text)).toContain(hostile);
  expect(await page.evaluate('document.title')).toBe('redis-failover: passed');
  expect(page.requests.filter((request) => !request.startsWith('data:'))).toEqual([url]);
});
