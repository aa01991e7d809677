import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { joinShellWords, quoteForScript, quoteForShell, shell } from '../../source/base/quoting.ts';
import { hostileNames, paste } from '../helpers/pasted.ts';

test.each(['/bin/sh', '/bin/bash'])(
  '%s reads any text back as one word, which has no control character',
  async (program) => {
    const names = ['', ...(await fc.sample(hostileNames, { numRuns: 300 }))];
    const line = joinShellWords(['docker', ...names]);
    expect(line).not.toMatch(/\p{C}/u);
    expect(paste(line, program)).toEqual([['docker', ...names]]);
  },
);

test('a line break stays on one line in a suggestion, and is exact for every shell in a script', () => {
  const name = 'a\ntouch X\n';
  expect(quoteForShell(name)).not.toContain('\n');
  expect(paste(shell`docker ${name}`, '/bin/bash')).toEqual([['docker', name]]);
  expect(paste(shell`docker ${name}`)).toEqual([['docker', expect.stringContaining('touch X')]]);
  expect(paste(`docker ${quoteForScript(name)}`)).toEqual([['docker', name]]);
});

test.each(['shop-web-1', 'db.example.com:5432', '/var/lib/etcd', '.', '../..', 'ttl=30'])(
  '%s needs no quotes',
  (name) => {
    expect(quoteForShell(name)).toBe(name);
  },
);

test.each([
  [shell`paws-top logs ${'--raw'}`, 'paws-top logs -- --raw'],
  [shell`paws-top up --project ${'--yes'}`, 'paws-top up --project=--yes'],
  [shell`psql -U ${'-x'} postgres`, 'psql -U -x postgres'],
  [shell`docker stop ${['a', '-b']} ${'-c'}`, 'docker stop -- a -b -c'],
  [shell`chown ${'me'} ${'-R'} && chmod u+w ${'-R'}`, 'chown me -- -R && chmod u+w -- -R'],
  [shell`patronictl edit-config --set slots.${'-a'}=null`, 'patronictl edit-config --set slots.-a=null'],
])('a name that begins with a dash is no option in %s', (line, expected) => {
  expect(line).toBe(expected);
});
