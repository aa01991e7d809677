import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { expect, test } from 'vitest';
import { drillCatalogue } from '../source/drills/catalogue.ts';
import { keysMarkdown } from '../source/keys/markdown.ts';
import { commandsMarkdown } from './commands/markdown.ts';

const root = join(import.meta.dirname, '..');
const read = (page: string): string => readFileSync(join(root, page), 'utf8');

const drillsMarkdown = (): string =>
  ['| drill | does |', '| --- | --- |', ...drillCatalogue.map(({ id, does }) => `| \`${id}\` | ${does} |`)].join('\n');

/** Checks the generated blocks between `<!-- NAME:start -->` and `<!-- NAME:end -->`. `npm run readme` updates them. */
test.each([
  ['source/keys/README.md', 'keys', keysMarkdown],
  ['source/drills/README.md', 'drills', drillsMarkdown],
  ['source/commands/README.md', 'commands', commandsMarkdown],
])('%s has an up-to-date list of the %s', async (page, name, made) => {
  const block = new RegExp(`(<!-- ${name}:start -->\n)[\\s\\S]*(<!-- ${name}:end -->)`);
  const text = read(page);
  expect(text).toMatch(block);
  await expect(text.replace(block, (_, start, end) => `${start}\n${made().trim()}\n\n${end}`)).toMatchFileSnapshot(
    join(root, page),
  );
});

const pages = [
  'README.md',
  ...['compose', 'source', 'test'].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
      .filter((name) => /(^|\/)README\.md$/.test(name) && !name.startsWith('fixtures'))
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

test('every page is linked from the root README', () => {
  const linked = linksOf('README.md').map(({ to }) => to);
  expect(pages.filter((page) => page !== 'README.md' && !linked.includes(page))).toEqual([]);
});
