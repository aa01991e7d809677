import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createLogBuffer } from '../../../source/logs/buffer.ts';
import { createLogMasker } from '../../../source/logs/mask.ts';
import type { LogBuffer, LogSource } from '../../../source/logs/types.ts';
import { createFilteredLogView } from '../../../source/ui/logs/filtered-log-view.ts';
import {
  defaultLogFilePath,
  describeSaveError,
  resolveTypedPath,
  saveLogLines,
  snapshotLogLines,
} from '../../../source/ui/logs/log-save.ts';
import type { LogLayout } from '../../../source/ui/logs/log-types.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';

process.env.TZ = 'UTC';
const now = Date.parse('2026-11-23T21:04:11.123Z');
const sources: readonly LogSource[] = [{ index: 0, container: 'paws-etcd1-1', service: 'etcd1' }];

function filled(lines: readonly string[], bound = 200_000): { buffer: LogBuffer; shown: LogLayout } {
  const buffer = createLogBuffer({ lines: bound, bytes: 64_000_000 });
  add(buffer, lines, 0);
  const everything = { sources: null, levels: null, matches: null, context: null };
  return { buffer, shown: { ids: [], ...createFilteredLogView(buffer, everything).layout } };
}

function add(buffer: LogBuffer, lines: readonly string[], first: number): void {
  for (const [index, line] of lines.entries()) {
    const at = { ms: now + first + index, ns: 456_789 };
    buffer.add({ source: 0, kind: 'out', at, entry: at, text: Buffer.from(line), cut: index === 1 ? 7 : 0 });
  }
  buffer.settle();
}

const { mask } = createLogMasker();

/** Saves the given slots, by default all shown lines, to a file. */
const save = (path: string, { buffer, shown }: ReturnType<typeof filled>, slots = shown.slots()): Promise<string> =>
  saveLogLines(path, snapshotLogLines(slots, buffer, path), sources, mask);

test('plain lines are prefixed with time and service and are otherwise unchanged', async () => {
  const path = join(createTestFolder(), 'a.log');
  expect(await save(path, filled(['one \x1b[31mred', 'two', 'three ✓']))).toBe(path);
  expect(readFileSync(path, 'utf8')).toBe(
    [
      '2026-11-23T21:04:11.123456789Z etcd1 | one \x1b[31mred',
      '2026-11-23T21:04:11.124456789Z etcd1 | two … 7 bytes truncated',
      '2026-11-23T21:04:11.125456789Z etcd1 | three ✓',
      '',
    ].join('\n'),
  );
  expect(statSync(path).mode & 0o777).toBe(0o600);
});

test('a .json file name produces one JSON object per line', async () => {
  const path = join(createTestFolder(), 'a.json');
  await save(path, filled(['{"a":1}', 'x']));
  const objects = readFileSync(path, 'utf8').trim().split('\n');
  expect(objects.map((text) => JSON.parse(text))).toEqual([
    {
      at: '2026-11-23T21:04:11.123456789Z',
      service: 'etcd1',
      container: 'paws-etcd1-1',
      stream: 'stdout',
      level: null,
      text: '{"a":1}',
    },
    expect.objectContaining({ text: 'x', cutBytes: 7 }),
  ]);
});

test('an existing file is never overwritten', async () => {
  const path = join(createTestFolder(), 'a.b.log');
  writeFileSync(path, 'mine');
  const saved = [await save(path, filled(['x'])), await save(path, filled(['x']))];
  expect(saved).toEqual([path.replace('.log', '-1.log'), path.replace('.log', '-2.log')]);
  expect(readFileSync(path, 'utf8')).toBe('mine');
});

test('saves all of 100 000 lines without blocking the event loop for long', async () => {
  const all = filled(Array.from({ length: 100_000 }, (_, index) => `line ${index} ${'x'.repeat(80)}`));
  const path = join(createTestFolder(), 'a.log');
  const copied = snapshotLogLines(all.shown.slots(), all.buffer, path);
  let turns = 0;
  const turn = () => {
    turns += 1;
    turning = setImmediate(turn);
  };
  let turning = setImmediate(turn);
  await saveLogLines(path, copied, sources, mask);
  clearImmediate(turning);
  const numbers = readFileSync(path, 'utf8')
    .trim()
    .split('\n')
    .map((line) => Number(line.split(' ')[4]));
  expect(numbers).toHaveLength(100_000);
  expect(numbers.filter((number, index) => number !== index)).toEqual([]);
  // Writing everything at once would take only a few event loop turns.
  expect(turns).toBeGreaterThan(30);
});

test('lines evicted during the save are included, and lines added during it are not', async () => {
  const old = Array.from({ length: 1_000 }, (_, index) => `old ${index}`);
  const all = filled(old, 1_000);
  const path = join(createTestFolder(), 'a.log');
  const saving = save(path, all);
  add(all.buffer, Array(600).fill('new'), 1_000);
  await saving;
  const lines = readFileSync(path, 'utf8').trim().split('\n');
  expect(lines.map((line) => line.split(' | ')[1]?.replace(/ … .*/, ''))).toEqual(old);
});

test('suggests a path in a writable directory and resolves typed paths', () => {
  expect(defaultLogFilePath(now, tmpdir(), '/elsewhere')).toBe(join(tmpdir(), 'paws-logs-20261123-210411.log'));
  expect(defaultLogFilePath(now, '/proc/nothing', '/elsewhere')).toBe('/elsewhere/paws-logs-20261123-210411.log');
  expect(resolveTypedPath(' ~/a.log ', '/here', '/home/me')).toBe('/home/me/a.log');
  expect(resolveTypedPath('b/a.log', '/here', '/home/me')).toBe('/here/b/a.log');
  expect(resolveTypedPath('/tmp/a.log', '/here', '/home/me')).toBe('/tmp/a.log');
});

test('saving to a directory fails without creating a numbered file next to it', async () => {
  const inside = join(createTestFolder(), 'logs');
  mkdirSync(inside);
  const error = await save(inside, filled(['x'])).catch((thrown: unknown) => thrown);
  expect(describeSaveError(error, inside)).toContain(`${inside}: is a directory`);
  expect(existsSync(`${inside}-1`)).toBe(false);
});

test('save errors are reported as readable messages', async () => {
  const here = createTestFolder();
  for (const [path, subject, reason] of [
    [join(here, 'none', 'a.log'), `${join(here, 'none')} `, 'not found'],
    [join(here, 'x'.repeat(300)), join(here, 'x'.repeat(300)), 'file name too long'],
  ] as const) {
    const error = await save(path, filled(['x'])).catch((thrown: unknown) => thrown);
    for (const part of [subject, reason]) expect(describeSaveError(error, path)).toContain(part);
    expect(existsSync(path)).toBe(false);
  }
});
