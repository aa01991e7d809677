import { expect, test } from 'vitest';
import { createLogBookmark } from '../../source/logs/follow/follow-bookmark.ts';

const range = (count: number): number[] => Array.from({ length: count }, (_, index) => index);

test.each([5, 3_000])('lines that a stream skips after %i lines are delivered by the next read, once each', (count) => {
  const bookmark = createLogBookmark();
  const read = (lines: readonly number[]): number[] => {
    bookmark.rewind();
    return lines.filter((line) => bookmark.take({ ms: 1_000, ns: 0 }, line));
  };
  expect(read([...range(count), count + 2])).toHaveLength(count + 1);
  expect(read(range(count + 4))).toEqual([count, count + 1, count + 3]);
  expect(read(range(count + 5))).toEqual([count + 4]);
});
