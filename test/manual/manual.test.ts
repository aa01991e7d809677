import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { parseArguments } from '../../source/commands/arguments.ts';
import { commands } from '../../source/commands/command-table.ts';
import { userSettingsSchema } from '../../source/commands/user-settings.ts';
import { projectSchema } from '../../source/config/files/project-schema.ts';
import { drillFileSchema } from '../../source/drills/file/schema.ts';
import { formatTopic, listTopics, searchManual } from '../../source/manual/manual.ts';

const folder = join(import.meta.dirname, '..', '..', 'source', 'manual');
const pages = readdirSync(folder)
  .filter((name) => name.endsWith('.md'))
  .map((name) => ({ name, text: readFileSync(join(folder, name), 'utf8') }));
const blocksOf = (language: string) =>
  pages.flatMap(({ name, text }) =>
    [...text.matchAll(new RegExp(`^\`\`\`${language}\\n(.*?)^\`\`\``, 'gms'))].map(([, code = '']) => ({
      name,
      code,
    })),
  );
const run = (...argv: string[]) => parseArguments(argv, () => '0');

test('help prints every page, and no command hides a topic', () => {
  expect(listTopics()).toHaveLength(pages.length);
  expect(listTopics().filter((topic) => topic in commands)).toEqual([]);
  for (const topic of listTopics()) expect(run('help', topic)).toEqual({ text: formatTopic(topic, 100) });
});

test.each(['nope', 'ci.md', 'constructor'])('help refuses the topic %s', (topic) => {
  expect(() => run('help', topic)).toThrow(expect.objectContaining({ code: 'usage.unknown-topic' }));
});

test.each(['README', '../../README'])('the file %s is not a page', (topic) => {
  expect(formatTopic(topic, 100)).toBeNull();
});

test.each([40, 80, 120])('formatting a page at %i columns loses no word and leaves no markup', (width) => {
  for (const { name, text } of pages) {
    const formatted = formatTopic(name === 'README.md' ? 'manual' : name.slice(0, -3), width) ?? '';
    const printed = new Set(formatted.match(/\w+/g));
    const words = text.replace(/\]\([^)]+\)|<!--.*-->|^```.*/gm, ' ').match(/\w+/g) ?? [];
    expect(
      words.filter((word) => !printed.has(word)),
      name,
    ).toEqual([]);
    expect(formatted, name).not.toMatch(/\]\(|```|<!--|\*\*|\| --- /);
  }
});

test('a page as it is printed in 80 columns', async () => {
  await expect(`${formatTopic('troubleshooting', 80)}\n`).toMatchFileSnapshot('../golden/manual-page.txt');
});

test('every example of a project file or a drill file is valid', () => {
  const examples = blocksOf('yaml').filter(({ code }) => !code.includes('runs-on:'));
  expect(examples.length).toBeGreaterThan(5);
  for (const { name, code } of examples) {
    const value = parse(code);
    const schema = 'steps' in value ? drillFileSchema : 'defaults' in value ? userSettingsSchema : projectSchema;
    expect(schema.safeParse(value).error, name).toBeUndefined();
  }
});

test.each([
  ['ci', 'Failovers in CI and in your tests'],
  ['Security', 'Security'],
])('help %s prints the page %s', (word, title) => {
  expect(run('help', word)).toEqual({ text: expect.stringMatching(`^${title}\n=+\n`) });
});

test.each([
  ['redis', 'verdicts'],
  ['tls', 'own-stack'],
  ['aurora', 'own-stack'],
  ['kubernetes', 'platforms'],
  ['swarm', 'platforms'],
  ['pg_dumpall', 'data-safety'],
])('help %s lists the page %s first', (word, topic) => {
  expect(run('help', word)).toEqual({ text: expect.stringContaining(`":\n\n  ${topic} `) });
});

test('a search for a phrase ignores case and the separators between its words', () => {
  const topicsWith = (phrase: string) => searchManual(phrase).map(({ topic }) => topic);
  expect(topicsWith('split brain')).toContain('codes');
  expect(topicsWith('Split-Brain')).toEqual(topicsWith('split brain'));
});

test('a search for a code quotes its meaning and its fix', () => {
  const [first] = searchManual('sentinel.no-quorum');
  expect(first?.excerpt).toMatch(/^`sentinel\.no-quorum`.*Too few Sentinels.*Start the stopped Sentinels\.$/);
});

test('a code that all systems share is found under the name of one', () => {
  expect(searchManual('etcd.member-down')[0]?.excerpt).toMatch(/^`SYSTEM\.member-down`/);
});

test('an excerpt of prose is a whole sentence', () => {
  expect(searchManual('tmux')[0]?.excerpt).toMatch(/^tmux .*\.$/);
});

test.each(['nonsense', 'edi', '.*', '('])('help %s finds nothing, which is a usage error', (word) => {
  expect(() => parseArguments(['help', word], () => '')).toThrow(
    expect.objectContaining({ code: 'usage.unknown-topic' }),
  );
});

test('the manual says that the JSON of drill --list has no schema', () => {
  expect(formatTopic('commands', 1_000)).toMatch(/"schema": 1`, except .*drill --list/);
});
