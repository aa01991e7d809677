/** Searches the manual's Markdown pages, and formats them as plain text for `paws-top help`. */
import { readdirSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { totalWidthOf } from '../text/table.ts';
import { wrapText } from '../text/text.ts';

/** This path is the same from here and from dist/bundle/. */
const manualFolder = new URL('../../source/manual/', import.meta.url);

const indexTopic = 'manual';
const columnGap = '  ';

/** Returns the topics of `paws-top help`: the index, then one for each page. */
export function listTopics(): readonly string[] {
  const pages = readdirSync(manualFolder).filter((name) => /^[a-z-]+\.md$/.test(name));
  return [indexTopic, ...pages.map((name) => basename(name, '.md'))];
}

const readPage = (topic: string): string =>
  readFileSync(new URL(topic === indexTopic ? 'README.md' : `${topic}.md`, manualFolder), 'utf8');

export type SearchResult = {
  readonly topic: string;
  readonly title: string;
  /** The headings of the sections that match, the best first. */
  readonly headings: readonly string[];
  /** The first matching sentence, table row or line of code in the best section; empty if only its heading matches. */
  readonly excerpt: string;
  readonly score: number;
};

type Section = { readonly heading: string; readonly body: string };

/** A match in a heading counts as much as this many in the text. */
const headingWeight = 20;
/** Without a limit, the long reference tables would outrank the page that explains a word. */
const maxMatchesPerSection = 5;

/** Returns the pages that have a word or phrase, in any case and also as a plural. The most relevant come first. */
export function searchManual(phrase: string): readonly SearchResult[] {
  const pattern = createSearchPattern(phrase);
  if (pattern === null) return [];

  return listTopics()
    .filter((topic) => topic !== indexTopic)
    .map((topic) => searchPage(topic, pattern))
    .filter(({ score }) => score > 0)
    .toSorted((a, b) => b.score - a.score);
}

function createSearchPattern(phrase: string): RegExp | null {
  const [first, ...others] = phrase.match(/[\p{L}\p{N}]+/gu) ?? [];
  if (first === undefined) return null;

  // A code that all systems share, such as etcd.member-down, is listed as SYSTEM.member-down.
  const isCode = /^[a-z]+\.[a-z]/.test(phrase);
  const words = [isCode ? `(?:${first}|SYSTEM)` : first, ...others];
  const letterOrDigit = '[\\p{L}\\p{N}]';
  const optionalPlural = '(?:e?s)?';
  const joinedWords = words.join('[\\s_.-]+');
  return new RegExp(`(?<!${letterOrDigit})${joinedWords}${optionalPlural}(?!${letterOrDigit})`, 'giu');
}

function searchPage(topic: string, pattern: RegExp): SearchResult {
  const sections = splitSections(stripMarkup(readPage(topic)));
  const [introduction] = sections;

  const countMatches = (text: string): number => text.match(pattern)?.length ?? 0;
  const scoreSection = (section: Section): number => {
    const bodyScore = Math.min(countMatches(section.body), maxMatchesPerSection);
    const score = headingWeight * countMatches(section.heading) + bodyScore;
    // The title and the introduction say what the page is about.
    return section === introduction ? 2 * score : score;
  };

  const matching = sections.filter((section) => scoreSection(section) > 0);
  const ranked = matching.toSorted((a, b) => scoreSection(b) - scoreSection(a));
  const passages = splitPassages(ranked[0]?.body ?? '');

  return {
    topic,
    title: introduction?.heading ?? topic,
    headings: ranked.filter((section) => section !== introduction).map(({ heading }) => heading),
    excerpt: passages.find((passage) => countMatches(passage) > 0) ?? '',
    score: matching.reduce((sum, section) => sum + scoreSection(section), 0),
  };
}

/** Splits a page at its headings. The first section has the page's title. */
function splitSections(page: string): readonly Section[] {
  const texts = page.replace(/^# /, '').split(/^#{2,} /m);
  return texts.map((text) => {
    const [heading = '', ...lines] = text.split('\n');
    return { heading, body: lines.join('\n') };
  });
}

const sentenceEndOrBullet = /(?<=\.)\s+|(?:^|\n)- /;

/** Splits text into what can be quoted on its own: sentences, table rows and lines of code. */
function splitPassages(text: string): readonly string[] {
  const passages: string[] = [];
  for (const { isCode, content } of splitBlocks(text)) {
    const lines = content.split('\n');
    if (isCode) passages.push(...lines);
    else if (content.startsWith('|')) passages.push(...lines.map(flattenRow));
    else passages.push(...content.split(sentenceEndOrBullet));
  }
  return passages.map((passage) => passage.replace(/\s+/g, ' ').trim());
}

const flattenRow = (row: string): string => splitRow(row).filter(Boolean).join(' · ');

type Block = { readonly isCode: boolean; readonly content: string };

/** Splits Markdown into code blocks, and the headings, paragraphs, lists and tables between them. */
function splitBlocks(markdown: string): readonly Block[] {
  const blocks: Block[] = [];
  for (const [index, part] of markdown.split(/^```.*\n/m).entries()) {
    const isCode = index % 2 === 1;
    const contents = isCode ? [part.trimEnd()] : part.split(/\n\n+/).map((content) => content.trim());
    blocks.push(...contents.map((content) => ({ isCode, content })));
  }
  return blocks;
}

/** Returns a page as plain text of the given width, or null for an unknown topic. Code blocks are never wrapped. */
export function formatTopic(topic: string, width: number): string | null {
  if (!listTopics().includes(topic)) return null;
  return splitBlocks(readPage(topic))
    .map((block) => formatBlock(block, width))
    .filter((text) => text !== '')
    .join('\n\n');
}

function formatBlock({ isCode, content }: Block, width: number): string {
  if (isCode) return content.replace(/^(?=.)/gm, '    '); // indents the lines that are not empty

  const text = stripMarkup(content).trim();
  if (text.startsWith('|')) return formatTable(text, width);

  const [, level, title] = /^(#+) (.*)$/.exec(text) ?? [];
  if (title !== undefined) {
    const underline = level === '#' ? '=' : '-';
    return `${title}\n${underline.repeat(Math.min(width, title.length))}`;
  }

  const items = text.split(/\n(?=- |\d+\. )/);
  return items.map((item) => formatParagraph(item, width)).join('\n');
}

/** Wraps a paragraph, or a list item with a hanging indent. */
function formatParagraph(text: string, width: number): string {
  const indent = /^(- |\d+\. )?/.exec(text)?.[0].length ?? 0;
  return wrapText(text.replace(/\s+/g, ' '), width - indent, 'keep').join(`\n${' '.repeat(indent)}`);
}

const htmlComment = /^<!--.*-->$/gm;
/** Inline code is matched too, so that the asterisks in it are kept. */
const codeOrEmphasis = /`[^`\n]*`|\*{1,2}(?=\S)([^*]+)\*{1,2}/g;
/** `![description](file)` */
const picture = /!\[([^\]]+)\]\([^)\s]+\)/g;
/** `[text](target)` */
const link = /\[((?:`[^`]*`|[^[\]`])+)\]\(([^)\s]+)\)/g;

const stripMarkup = (markdown: string): string =>
  markdown
    .replace(htmlComment, '')
    .replace(codeOrEmphasis, (code, emphasised?: string) => emphasised ?? code)
    .replace(picture, '[Picture: $1]')
    .replace(link, (_, text: string, target: string) => formatLink(text, target));

function formatLink(text: string, target: string): string {
  const topic = /^([a-z-]+)\.md/.exec(target)?.[1];
  if (topic !== undefined) return `${text} (help ${topic})`;
  return target.startsWith('#') ? text : `${text} (${target.replace('../../', '')})`;
}

type Row = readonly string[];

function formatTable(markdown: string, width: number): string {
  const rows = markdown.split('\n').map(splitRow);
  const [heading = [], , ...body] = rows;
  const widths = narrowColumns([heading, ...body], width);
  const rule = widths.map((columnWidth) => '-'.repeat(columnWidth));

  return [heading, rule, ...body]
    .flatMap((row) => formatRow(row, widths))
    .filter((line) => line !== '')
    .join('\n');
}

/**
 * Narrows the columns, widest first, but not below their longest word. A long URL may overflow instead.
 * Unlike `fitColumns`, it leaves no column out, because the cells of the manual wrap.
 */
function narrowColumns(rows: readonly Row[], width: number): readonly number[] {
  const [heading = []] = rows;
  const columns = heading.map((_, index) => {
    const cells = rows.map((row) => row[index] ?? '');
    const longestWord = Math.max(...cells.flatMap((cell) => cell.split(' ')).map(({ length }) => length));
    const longestCell = Math.max(...cells.map(({ length }) => length));
    return { width: longestCell, minimum: Math.min(width / 3, longestWord) };
  });

  const totalWidth = totalWidthOf(columns, columnGap.length);
  for (let excess = totalWidth - width; excess > 0; excess--) {
    const flexible = columns.filter((column) => column.width > column.minimum);
    const [widest] = flexible.toSorted((a, b) => b.width - a.width);
    if (widest === undefined) break;
    widest.width--;
  }
  return columns.map((column) => column.width);
}

function formatRow(row: Row, widths: readonly number[]): readonly string[] {
  const cells = widths.map((width, column) => wrapText(row[column] ?? '', width, 'keep'));
  const height = Math.max(...cells.map(({ length }) => length));
  return Array.from({ length: height }, (_, line) => {
    const parts = widths.map((width, column) => (cells[column]?.[line] ?? '').padEnd(width));
    return parts.join(columnGap).trimEnd();
  });
}

/** Splits a table row into its cells. */
const splitRow = (row: string): readonly string[] =>
  row
    .split(/(?<!\\)\|/)
    .slice(1, -1)
    .map((cell) => cell.trim().replaceAll('\\|', '|'));
