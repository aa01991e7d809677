import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parseArguments } from '../../source/commands/arguments.ts';
import { commands, flagsTopic } from '../../source/commands/command-table.ts';
import { faultOptions } from '../../source/drills/file/schema.ts';
import { drillCatalogue } from '../../source/drills/plan/catalogue.ts';
import { roleSelectors } from '../../source/drills/plan/targets.ts';
import { formatTopic } from '../../source/manual/manual.ts';
import { findCommandLines } from './command-lines.ts';

const root = join(import.meta.dirname, '..', '..');
const read = (path: string): string => readFileSync(join(root, path), 'utf8');
const listFiles = (folder: string, pattern: RegExp): string[] =>
  readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .filter((name) => pattern.test(name))
    .map((name) => `${folder}/${name}`);

const pages = ['README.md', 'compose/README.md', ...listFiles('source/manual', /\.md$/)];

/** A platform adds `host-cut` and `node-drain`. */
const drillIds = [...drillCatalogue.map(({ id }) => id), 'suite', 'random', 'host-cut', 'node-drain'];

/** Values for the variables and placeholders whose form the parser checks. */
const substitutes: Readonly<Record<string, string>> = {
  $DATABASE_URL: 'postgres://app@db/shop',
  ADDRESS: 'postgres://app@db/shop',
  COMMAND: 'status',
  SHELL: 'bash',
};

const isPlaceholder = (word: string): boolean => /^[A-Z]+$/.test(word);

/** Parses a command line, then checks the names that the parser leaves to the command. Returns what is wrong. */
function findProblem(words: readonly string[]): string | null {
  const [first = '', second = ''] = words;
  // Prose may name a command without its arguments.
  if (words.length === 1 && first in commands) return null;
  if (first === 'help' && isPlaceholder(second)) return null;

  const argv = words.map((word) => substitutes[word] ?? word);
  try {
    const parsed = parseArguments(argv, () => '0');
    return 'text' in parsed ? null : findUnknownName(parsed.command, parsed.args);
  } catch (error) {
    return String(error);
  }
}

function findUnknownName(command: string | null, args: readonly string[]): string | null {
  const [name, target = '', ...options] = args;
  if (name === undefined || isPlaceholder(name)) return null;

  if (command === 'drill' && !drillIds.includes(name.split(':')[0] ?? '')) return `unknown drill ${name}`;
  if (command !== 'break') return null;

  const roles: readonly string[] = roleSelectors();
  if (target.includes('.') && !roles.includes(target)) return `unknown role ${target}`;
  const unknown = options.find((option) => !((option.split('=')[0] ?? '') in faultOptions));
  return unknown === undefined ? null : `unknown option ${unknown}`;
}

test.each(pages)('every paws-top command in %s is accepted', (page) => {
  const results = findCommandLines(read(page)).map((words) => ({ line: words.join(' '), problem: findProblem(words) }));
  expect(results.filter(({ problem }) => problem !== null)).toEqual([]);
});

test('the pages have commands to check', () => {
  expect(findCommandLines(read('README.md')).length).toBeGreaterThan(5);
  expect(pages.flatMap((page) => findCommandLines(read(page))).length).toBeGreaterThan(150);
});

test('commands are found wherever a page can have them', () => {
  const markdown = [
    'Run `paws-top\nheal`, not `paws-top/test`.',
    '```sh',
    "NAME=value paws-top logs --grep 'a|b c' | head   # not this; paws-top up",
    'eval "$(paws-top env)"',
    'paws-top drill \\\n  --list > drills.txt',
    '```',
    '```yaml',
    '- run: npx paws-top status "host=db user=app"',
    '```',
    '```console',
    '$ paws-top doctor',
    'paws-top is only mentioned in the output',
    '```',
  ].join('\n');
  expect(findCommandLines(markdown)).toEqual([
    ['logs', '--grep', 'a|b c'],
    ['env'],
    ['drill', '--list'],
    ['status', 'host=db user=app'],
    ['doctor'],
    ['heal'],
  ]);
});

test.each([
  'statsu',
  'status --jsno',
  'status --yes',
  'drill patroni-leader-kil',
  'break pause postgres.leader',
  'break delay redis.master dely=1s',
  'help nonsense',
])('a page with "paws-top %s" would fail', (line) => {
  expect(findProblem(line.split(' '))).not.toBeNull();
});

test('every page that a message refers to exists', () => {
  const source = listFiles('source', /\.tsx?$/).map(read);
  const named = source.flatMap((text) => [...text.matchAll(/paws-top help ([a-z-]+)/g)].map(([, name = '']) => name));
  // The help command's own example is a search.
  const known = [...Object.keys(commands), flagsTopic, 'sentinel'];
  expect(named.length).toBeGreaterThan(10);
  expect(named.filter((name) => !known.includes(name) && formatTopic(name, 100) === null)).toEqual([]);
});
