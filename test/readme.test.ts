import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { expect, test } from 'vitest';
import { projectSchema } from '../source/config/files/project-schema.ts';
import { drillFileSchema } from '../source/drills/file/schema.ts';
import { commandsMarkdown } from './commands/markdown.ts';
import {
  checksMarkdown,
  doctorCodesMarkdown,
  drillsMarkdown,
  keyBindingsMarkdown,
  keysOfSchemaMarkdown,
  reasonsMarkdown,
  versionsMarkdown,
} from './manual/tables.ts';

const root = join(import.meta.dirname, '..');
const read = (page: string): string => readFileSync(join(root, page), 'utf8');

/** Checks the generated blocks between `<!-- NAME:start -->` and `<!-- NAME:end -->`. `npm run test:unit -- readme -u` updates them. */
test.each<[string, Record<string, () => string>]>([
  ['key-bindings', { keys: keyBindingsMarkdown }],
  ['drills', { drills: drillsMarkdown }],
  ['commands', { commands: commandsMarkdown }],
  ['checks', { checks: checksMarkdown }],
  ['codes', { reasons: reasonsMarkdown, 'doctor-codes': doctorCodesMarkdown }],
  ['methods', { versions: versionsMarkdown }],
  [
    'configuration',
    {
      'project-keys': () => keysOfSchemaMarkdown(projectSchema),
      'drill-keys': () => keysOfSchemaMarkdown(drillFileSchema, 'app'),
    },
  ],
])('the generated tables of the page %s are current', async (topic, generators) => {
  const page = `source/manual/${topic}.md`;
  let text = read(page);
  for (const [name, generate] of Object.entries(generators)) {
    const block = new RegExp(`(<!-- ${name}:start -->\n)[\\s\\S]*(<!-- ${name}:end -->)`);
    expect(text).toMatch(block);
    text = text.replace(block, (_, start, end) => `${start}\n${generate().trim()}\n\n${end}`);
  }
  await expect(text).toMatchFileSnapshot(join(root, page));
});

const pages = [
  'README.md',
  ...['compose', 'source', 'test'].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.md') && !name.startsWith('fixtures'))
      .map((name) => `${folder}/${name}`),
  ),
];

/** Returns the anchors that GitHub generates from a page's headings. */
const anchorsOf = (page: string): string[] =>
  [
    ...read(page)
      .replace(/^```[\s\S]*?^```/gm, '')
      .matchAll(/^#+ (.+)$/gm),
  ].map(([, title = '']) =>
    title
      .toLowerCase()
      .replace(/[^\p{L}\p{N}\s_-]/gu, '')
      .replaceAll(' ', '-'),
  );

const linksOf = (page: string): { to: string; anchor: string | undefined }[] =>
  [...read(page).matchAll(/\]\((?!https?:)([^)#\s]*)(?:#([^)\s]+))?\)/g)].map(([, path = '', anchor]) => ({
    to: path === '' ? page : relative(root, join(root, dirname(page), path)),
    anchor,
  }));

test.each(pages)('%s has no broken links', (page) => {
  const broken = linksOf(page).filter(
    ({ to, anchor }) => !existsSync(join(root, to)) || (anchor !== undefined && !anchorsOf(to).includes(anchor)),
  );
  expect(broken).toEqual([]);
});

test("the README links the manual's index and the pages for contributors", () => {
  const linked = linksOf('README.md').map(({ to }) => to);
  const expected = ['source/manual/README.md', 'source/README.md', 'test/README.md', 'compose/README.md'];
  expect(linked).toEqual(expect.arrayContaining(expected));
});

test("every page of the manual is linked from the manual's index", () => {
  const index = 'source/manual/README.md';
  const linked = [index, ...linksOf(index).map(({ to }) => to)];
  expect(pages.filter((page) => page.startsWith('source/manual/') && !linked.includes(page))).toEqual([]);
});
