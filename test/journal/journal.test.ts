import { mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openAllJournals, openJournal } from '../../source/journal/journal.ts';
import { hasJournalLeftovers } from '../../source/journal/leftovers.ts';
import { projectStateDir } from '../../source/platform/state-dir.ts';
import type { UndoStep } from '../../source/systems/contract/drills/types.ts';
import { entryWith, tempStateEnv } from './journal-entries.ts';

const network = { network: 'shop_default', ipv4: '172.28.1.2', ipv6: null, aliases: ['patroni2'], links: [] };
const everyUndo: readonly UndoStep[] = [
  { op: 'start', container: 'c1', name: 'patroni1' },
  { op: 'unpause', container: 'c2', name: 'patroni2' },
  { op: 'connect', container: 'c3', name: 'patroni3', networks: [network] },
  { op: 'clear-network', container: 'c3', name: 'patroni3' },
  { op: 'redis-settle', name: 'redis1', priorities: [{ member: 'redis1', priority: 100 }] },
  { op: 'end', container: 'c4', name: 'etcd3-joins' },
  { op: 'clear-host', engine: 'ssh://b', name: 'b' },
  { op: 'orchestrator', name: 'db-0', data: { action: 'drain', helper: 'paws-top-drain-1', node: 'node1' } },
  { op: 'system', system: 'pgbouncer', action: 'resume', name: 'pause', data: { member: 'pooler', database: null } },
  { op: 'patroni-settle', name: 'synchronous_node_count', patch: { synchronous_node_count: null } },
  { op: 'clean-ledger', name: 'the redis ledger', system: 'redis', run: 'r1' },
];

const entryWithStep = (op: string) =>
  JSON.stringify({ ...entryWith({ id: 'x' }), undo: [{ op, container: 'c', name: 'n' }] });
const folderOf = (env: NodeJS.ProcessEnv) => join(projectStateDir(env, 'shop'), 'faults');

test('entries are listed as written, oldest first, until they are removed', async () => {
  const env = tempStateEnv();
  const journal = openJournal({ env, project: 'shop' });
  expect(await journal.list()).toEqual({ entries: [], unreadable: [] });
  const later = entryWith({ id: 'a', createdAt: 2_000, undo: everyUndo, host: 'tcp://h:1', engine: 'tcp://h:1' });
  const earlier = entryWith({ id: 'b', createdAt: 1_000 });
  await journal.write(later);
  await journal.write(earlier);
  expect(await journal.list()).toEqual({ entries: [earlier, later], unreadable: [] });
  await journal.remove('b');
  await journal.remove('b');
  expect((await journal.list()).entries).toEqual([later]);
});

test('entry files have mode 0600, and partly written files are ignored', async () => {
  const env = tempStateEnv();
  const journal = openJournal({ env, project: 'shop' });
  await journal.write(entryWith({ id: 'a' }));
  expect(readdirSync(folderOf(env))).toEqual(['a.json']);
  expect(statSync(join(folderOf(env), 'a.json')).mode & 0o777).toBe(0o600);
  writeFileSync(join(folderOf(env), 'b.json.17.new'), '{"schema":1,');
  const { entries, unreadable } = await journal.list();
  expect(entries.map(({ id }) => id)).toEqual(['a']);
  expect(unreadable).toEqual([]);
});

test.each([
  ['invalid JSON', '{"schema":1,', /invalid/],
  ['another shape', JSON.stringify({ schema: 1, id: 'x' }), /invalid/],
  ['a newer schema', JSON.stringify({ schema: 2, id: 'x' }), /schema 2/],
  ['an unknown undo step', entryWithStep('rm'), /invalid/],
  ['an undo step named after an Object property', entryWithStep('constructor'), /invalid/],
  ['too many bytes', JSON.stringify(entryWith({ id: 'x' })).padEnd(16 * 2 ** 20 + 1), /16 MiB.*move/],
  ['another project', JSON.stringify(entryWith({ id: 'x', project: 'other' })), /"x".*"other"/],
])('a file with %s is reported and kept, and does not hide other entries', async (_, text, detail) => {
  const env = tempStateEnv();
  const journal = openJournal({ env, project: 'shop' });
  await journal.write(entryWith({ id: 'good' }));
  const path = join(folderOf(env), 'x.json');
  writeFileSync(path, text);
  const { entries, unreadable } = await journal.list();
  expect(entries.map(({ id }) => id)).toEqual(['good']);
  expect(unreadable).toEqual([expect.stringContaining(`${path}: `)]);
  expect(unreadable[0]).toMatch(detail);
  expect(readdirSync(folderOf(env))).toEqual(['good.json', 'x.json']);
});

test('an id that would escape the directory is rejected', async () => {
  const journal = openJournal({ env: tempStateEnv(), project: 'shop' });
  await expect(journal.write(entryWith({ id: '../secrets' }))).rejects.toMatchObject({
    code: 'internal',
    message: expect.stringContaining('../secrets'),
  });
});

test('the startup check finds any project with an entry, and nothing once the entries are gone', async () => {
  const env = tempStateEnv();
  expect(hasJournalLeftovers(env)).toBe(false);
  expect(openAllJournals(env)).toEqual([]);
  mkdirSync(projectStateDir(env, 'never-broken'), { recursive: true });
  const journal = openJournal({ env, project: 'shop' });
  await journal.write(entryWith({}));
  expect(hasJournalLeftovers(env)).toBe(true);
  expect(openAllJournals(env).map(({ project }) => project)).toEqual(['shop']);
  await journal.remove('one');
  expect(hasJournalLeftovers(env)).toBe(false);
});
