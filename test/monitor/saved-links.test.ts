import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import type { Member } from '../../source/base/topology.ts';
import { SavedLinks } from '../../source/monitor/members/saved-links.ts';
import * as h from '../helpers/snapshots.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';

beforeEach(() => {
  const folder = createTestFolder();
  vi.stubEnv('XDG_STATE_HOME', folder);
  onTestFinished(() => {
    vi.unstubAllEnvs();
  });
});

/** Opens the links as a new command does. `ids` has the id of each member's container. */
function open(ids: Record<string, string>) {
  const members = Object.keys(ids).map((name): Member => ({ name, system: 'redis', container: name, aliases: [] }));
  const containers = Object.entries(ids).map(
    ([name, id]) => [name, { ...h.container(name, 'redis'), name, id }] as const,
  );
  const archive = new SavedLinks();
  return { archive, links: archive.follow(members, new Map(containers)) };
}

const link = { system: 'redis', member: 'b', source: 'a' };

test.each([
  ['the same containers', { a: '1', b: '2' }, [link]],
  ['a new replica', { a: '1', b: '3' }, []],
  ['a new master', { a: '3', b: '2' }, []],
  ['a master that has left', { b: '2' }, []],
])('a later command finds the link for %s: %j', async (_, ids, expected) => {
  const { archive } = open({ a: '1', b: '2' });
  archive.add(link);
  await archive.flush();
  expect(open(ids).links).toMatchObject(expected);
});

test('a replica keeps each of its sources once', async () => {
  const ids = { a: '1', b: '2', c: '3' };
  const { archive } = open(ids);
  for (const source of ['a', 'c', 'a']) archive.add({ ...link, source });
  await archive.flush();
  expect(open(ids).links.map(({ source }) => source)).toEqual(['a', 'c']);
});
