import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { formatTopic } from '../../source/manual/manual.ts';
import { listPages, manualFolder } from './pages.ts';
import { sets } from './sets.ts';
import { excerpt, paragraph } from './transcripts.ts';

const read = (topic: string): string => readFileSync(join(manualFolder, `${topic}.md`), 'utf8');
const findAll = (text: string, pattern: RegExp): string[] => [...text.matchAll(pattern)].map(([, name = '']) => name);
const allPages = listPages()
  .map((page) => readFileSync(page, 'utf8'))
  .join('\n');

/** These come before there is anything to show. */
const setUpPages = ['upgrading', 'tutorial'];
const [taskIndex = ''] = read('README').split('\n## Reference');
const taskPages = findAll(taskIndex, /\]\(([a-z-]+)\.md/g).filter((topic) => !setUpPages.includes(topic));

test.each(taskPages)('the page %s begins with a command and its output, or with a picture', (topic) => {
  const [, scene] = /^# .*\n\n(?:## .*\n\n)?<!-- scene \S+ -->\n([\s\S]*?)<!-- \/scene -->/.exec(read(topic)) ?? [];
  expect(scene).toMatch(/^```console\n\$ [\s\S]*\n[^$` ]|^!\[.{40,}\]\(pictures\//);
});

test('the pages show exactly the scenes that are recorded, and none is empty', () => {
  const recorded = Object.values(sets).flatMap(({ scenes }) => scenes);
  const shown = findAll(allPages, /<!-- scene (\S+) -->/g);
  expect(new Set([...shown, 'images'])).toEqual(new Set(recorded));
  expect(findAll(allPages, /<!-- scene (\S+) -->\s*<!--/g)).toEqual([]);
});

test('every picture is shown, and is under 100 kB', () => {
  const folder = join(manualFolder, 'pictures');
  const files = readdirSync(folder);
  expect(new Set(findAll(allPages, /pictures\/([\w.-]+)\)/g))).toEqual(new Set(files));
  expect(files.filter((file) => statSync(join(folder, file)).size > 100_000)).toEqual([]);
});

test('help prints the description of a picture in its place', () => {
  expect(formatTopic('quick-start', 80)).toMatch(/=\n\n\[Picture: [^\]]+\]\n\n/);
});

test('an excerpt marks what it leaves out, and refuses to show what was not printed', () => {
  const transcript = { command: 'report', output: 'plan\n\nPASSED\n  row\n\ndetail\n\nmore' };
  expect(excerpt(transcript, paragraph('PASSED')).output).toBe('…\nPASSED\n  row\n…');
  expect(() => excerpt(transcript, paragraph('FAILED'))).toThrow();
});
