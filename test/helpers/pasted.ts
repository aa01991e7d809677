/** Pastes text into a real shell, in which the suggested programs only report their arguments. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect } from 'vitest';

const stub = `#!/bin/sh\nprintf "%s\\0" "$(($# + 1))" "\${0##*/}" "$@"\n`;

/** Returns each program that the text runs, with its arguments. Fails if the shell complains, or creates a file. */
export function paste(text: string, shell = '/bin/sh'): string[][] {
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-paste-'));
  const programs = ['docker', 'paws-top', 'patronictl'];
  try {
    for (const program of programs) writeFileSync(join(folder, program), stub, { mode: 0o755 });
    const { stdout, stderr } = spawnSync(shell, [], { input: text, cwd: folder, env: { PATH: folder } });
    expect(String(stderr), text).toBe('');
    expect(readdirSync(folder), text).toHaveLength(programs.length);

    const words = String(stdout).split('\0').slice(0, -1);
    const calls: string[][] = [];
    while (words.length > 0) calls.push(words.splice(0, Number(words.shift())));
    return calls;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

const fragments = [
  ...'ab-=.,:;&|<>()[]{}*?!#~$`\'"\\ \té漢',
  ...['$(touch X)', '`touch X`', '$HOME', '{a,b}', '{a}', '. ', ': ', '--all', '\x1b[2J', '\x9b', '\u202e', '\r'],
];

/** Names made of what a shell, a terminal or our own sentences give a meaning. dash cannot be given a line break. */
export const hostileNames: fc.Arbitrary<string> = fc.string({
  unit: fc.constantFrom(...fragments),
  minLength: 1,
  maxLength: 12,
});
