import { stripVTControlCharacters } from 'node:util';
import { describe, expect, test } from 'vitest';
import { displayWidth } from '../../../source/base/format.ts';
import { formatStatusReport } from '../../../source/commands/status/status-text.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import * as h from '../../helpers/snapshots.ts';

const text = (options: Partial<Parameters<typeof formatStatusReport>[1]>, ...modifiers: h.Modifier[]) =>
  formatStatusReport(assessSnapshot(h.withChanges(h.healthySnapshot(), ...modifiers)), {
    color: false,
    width: 80,
    ...options,
  });

test('renders a healthy stack in 80 columns', async () => {
  const lines = (await text({})).split('\n');
  const headings = lines.slice(7).filter((line) => /^\S/.test(line));
  expect([...lines.slice(0, 7), ...headings].join('\n')).toMatchSnapshot();
});

test('problems are described at the top and in the row of their member', async () => {
  const shown = await text({}, h.stopped('patroni3'), h.silent('etcd1'));
  expect(shown).toMatch(/^DEGRADED {2}paws/);
  expect(shown).toMatch(/\n {2}degraded {2}patroni3 \(replica\) is stopped \(exit 137\)/);
  expect(shown).toMatch(/\n {2}etcd1 .*failed 4s: no answer/);
  expect(shown).toMatch(/\n {2}patroni3 .*container exited/);
});

test('a Redis replica is labelled "replica", as in the UI, and never "slave"', async () => {
  expect(await text({})).toMatch(/\n {2}redis2 +replica /);
  expect(await text({})).not.toMatch(/slave/);
});

test('stale metrics are not shown as current', async () => {
  const line = (await text({}, h.silent('etcd1'))).split('\n').find((entry) => entry.startsWith('  etcd1'));
  expect(line).not.toContain('18 204');
});

describe('lines', () => {
  const shape = [
    h.stopped('patroni1'),
    h.paused('redis2'),
    h.silent('sentinel1'),
    h.withContainerFields('etcd3', { service: 'データベース一号🐘データベース一号' }),
  ];
  test.each([40, 60, 80, 120, 200])('are at most %i columns wide, with colour and without', async (columns) => {
    for (const color of [false, true]) {
      for (const line of (await text({ width: columns, color }, ...shape)).split('\n')) {
        expect(displayWidth(stripVTControlCharacters(line))).toBeLessThanOrEqual(columns);
        expect(stripVTControlCharacters(line)).toBe(stripVTControlCharacters(line).trimEnd());
      }
    }
  });

  test('have the same text with and without colour', async () => {
    const coloured = await text({ color: true }, ...shape);
    expect(coloured).toContain('\u001b[');
    expect(stripVTControlCharacters(coloured)).toBe(await text({}, ...shape));
    expect(await text({}, ...shape)).not.toContain('\u001b');
  });

  test('are plain ASCII with the ascii option', async () => {
    expect(await text({ ascii: true }, ...shape)).toMatch(/^[\x20-\x7e\n]*$/);
  });
});

test('smaller stacks show only the systems that they have', async () => {
  const minimal = await formatStatusReport(assessSnapshot(h.healthySnapshot({ profile: 'minimal' })), {
    color: false,
    width: 80,
  });
  expect(minimal).toContain('can lose  etcd 1 · patroni 0 · redis 0\n');
  expect(minimal).not.toContain('sentinel');
  const nothing = h.healthySnapshot({
    profile: null,
    containers: [],
    etcd: null,
    patroni: null,
    redis: null,
    sentinel: null,
  });
  expect(await formatStatusReport(assessSnapshot(nothing), { color: false, width: 80 })).toMatchSnapshot();
});

test('a cluster whose members are all paused is called paused', async () => {
  const shown = await text({}, ...['patroni1', 'patroni2', 'patroni3'].map((name) => h.paused(name)));
  expect(shown).toContain('every Patroni member is paused');
});
