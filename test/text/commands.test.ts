import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { displayWidth } from '../../source/base/format.ts';
import { shell } from '../../source/base/quoting.ts';
import { commands } from '../../source/commands/command-table.ts';
import { continueCommand, findCommands } from '../../source/text/commands.ts';
import { wrapAdvice } from '../../source/text/plain-table.ts';
import { hostileNames, paste } from '../helpers/pasted.ts';

const listCommands = (line: string): readonly string[] => findCommands(line).map(({ text }) => text);

test.each([
  ['docker stop a && docker cp a:/data a-backup', ['docker stop a && docker cp a:/data a-backup']],
  ['docker stop a; docker rm a   # on b', ['docker stop a; docker rm a']],
  ['Correct it, then run: paws-top up .', ['paws-top up .']],
  ['Run `paws-top down .`, set a subnet, and run `paws-top up`.', ['paws-top down .', 'paws-top up']],
  ['If it is gone, run patronictl failover --candidate b. Risk: all.', ['patronictl failover --candidate b']],
  ["Read its log: paws-top logs 'a. b`c'", ["paws-top logs 'a. b`c'"]],
  [
    'Run: BEGIN READ WRITE; ALTER ROLE "a. b" LOGIN; COMMIT. Then reconnect.',
    ['BEGIN READ WRITE; ALTER ROLE "a. b" LOGIN; COMMIT'],
  ],
  ['on a and b: REPLICAOF c 6379', ['REPLICAOF c 6379']],
  ['paws-top keeps reconnecting', []],
  ['patronictl does not start: no module', []],
])('the commands of "%s" are found', (line, expected) => {
  expect(listCommands(line)).toEqual(expected);
});

test.each(Object.keys(commands))('paws-top %s is a command', (name) => {
  expect(listCommands(`paws-top ${name}`)).toHaveLength(1);
});

test('a command moves to the next line as a whole, and one that is too long has a line of its own', () => {
  const advice = 'Run `docker start shop-db-1`, and wait.';
  expect(wrapAdvice(advice, 80)).toEqual([advice]);
  expect(wrapAdvice(advice, 26)).toEqual(['Run', '`docker start shop-db-1`,', 'and wait.']);
  expect(wrapAdvice(advice, 10)).toEqual(['Run', 'docker start shop-db-1', 'and wait.']);
});

test('continued lines fit, and the shell runs them as it would run the whole command', async () => {
  const cases = await fc.sample(fc.tuple(hostileNames, hostileNames, fc.integer({ min: 36, max: 80 })), {
    numRuns: 50,
  });
  const lines = cases.map(([first, second]) => shell`docker cp ${first} /${second.repeat(8)}`);
  const continued = cases.map(([, , columns], index) => {
    const rows = findCommands(lines[index] ?? '').flatMap((command) => continueCommand(command, '    ', columns));
    expect(Math.max(...rows.map(displayWidth))).toBeLessThanOrEqual(columns);
    return rows.join('\n');
  });
  expect(paste(continued.join('\n'))).toEqual(paste(lines.join('\n')));
});
