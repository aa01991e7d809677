import { expect, test } from 'vitest';
import { excerptOutput, keepLine } from '../../../source/changes/compose/failed-output.ts';

const noise = (prefix: string, count = 40): string[] => Array.from({ length: count }, (_, n) => `${prefix}line ${n}`);

test.each([
  "src/app.ts(3,1): error TS2304: Cannot find name 'x'.",
  'error[E0425]: cannot find value `x` in this scope',
  "main.c:3:1: error: unknown type name 'x'",
  './main.go:3:1: undefined: x',
  'SyntaxError: invalid syntax',
  'npm error code E404',
  'E: Unable to locate package x',
  '[ERROR] App.java:[3,1] cannot find symbol',
])('the excerpt of a build has its first error: %s', (error) => {
  const harmless = ['error: an optional part was left out', 'Setting up libgpg-error0:amd64'];
  const classic = [...harmless, 'Step 2/2 : RUN make', ...noise(''), error, ...noise(''), 'returned a non-zero code'];
  const buildKit = [...harmless.map((line) => `#4 ${line}`), `#5 0.1 ${error}`, ...noise('#5 '), '#5 ERROR: process'];
  for (const lines of [classic, buildKit]) {
    const excerpt = excerptOutput(lines);
    expect(excerpt.join('\n')).toContain(error);
    expect([excerpt.length, excerpt.at(-1)]).toEqual([20, lines.at(-1)]);
  }
  expect(excerptOutput(classic)).not.toContain(harmless[0]);
});

test('an endless output keeps its beginning and its end', () => {
  const lines: string[] = [];
  for (const line of noise('', 200_000)) keepLine(lines, line);
  expect([lines[0], lines.at(-1)]).toEqual(['line 0', 'line 199999']);
  expect(lines.length).toBeLessThanOrEqual(50_000);
});
