import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { createRegexMatcher } from '../../../source/logs/finder/finder-matcher.ts';

const bomb = `${'a'.repeat(40)}b`;

test('the matcher returns a result for every text across consecutive batches', async () => {
  const matcher = createRegexMatcher('warn|\\d$');
  try {
    const [first, none, second] = await Promise.all([
      matcher.test(['a WARNING', 'fine', '\x1b[33mwa\x1b[1mrn\x1b[0m', 'x 7']),
      matcher.test([]),
      matcher.test(Array.from({ length: 20_000 }, (_, index) => `${index}${index % 2 ? '' : '.'}`)),
    ]);
    expect(first).toEqual([true, false, true, true]);
    expect(none).toEqual([]);
    expect(second.filter(Boolean)).toHaveLength(10_000);
  } finally {
    matcher.close();
  }
});

test('an invalid regular expression is rejected with a one-line message', () => {
  expect(() => createRegexMatcher('(')).toThrowError(
    expect.objectContaining({
      code: 'usage.invalid-regex',
      message: expect.stringMatching(/^.*\(unterminated group\)$/),
    }),
  );
});

test('a line that times out fails only its own batch', async () => {
  const matcher = createRegexMatcher('(a+)+$');
  try {
    await expect(matcher.test(['x', bomb])).rejects.toMatchObject({
      code: 'timeout.slow-regex',
      message: expect.stringContaining('(a+)+$'),
    });
    expect(await matcher.test(['aa', 'b'])).toEqual([true, false]);
  } finally {
    matcher.close();
  }
});

test('long texts are sent in small batches', async () => {
  const matcher = createRegexMatcher('x');
  try {
    const long = 'a'.repeat(600_000);
    const texts = [long, 'x', long, long, '', long, `${long}x`, ...Array<string>(60).fill(long)];
    const matches = await matcher.test(texts);
    expect(matches).toHaveLength(texts.length);
    expect(matches.flatMap((matched, index) => (matched ? [index] : []))).toEqual([1, 6]);
  } finally {
    matcher.close();
  }
});

test('a closed matcher rejects pending and new requests', async () => {
  const matcher = createRegexMatcher('(a+)+$');
  const begun = expect(matcher.test([bomb])).rejects.toMatchObject({ kind: 'closed' });
  await new Promise(setImmediate);
  matcher.close();
  await begun;
  await expect(matcher.test(['a'])).rejects.toMatchObject({ kind: 'closed' });
});

test('a pending request keeps the process alive, but an idle worker does not', async () => {
  const module = JSON.stringify(join(import.meta.dirname, '../../../source/logs/finder/finder-matcher.ts'));
  const script = `const { createRegexMatcher } = await import(${module});
    console.log(JSON.stringify(await createRegexMatcher('b').test(['abc', 'xyz'])));`;
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', script], {
    timeout: 20_000,
  });
  expect(stdout).toBe('[true,false]\n');
});
