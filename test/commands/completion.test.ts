import { expect, test } from 'vitest';
import { type CompletionLookup, completeArguments, createCompletionLookup } from '../../source/commands/completion.ts';

const lookup: CompletionLookup = async (what, typedFlags) => [`${what}-of-${typedFlags.project ?? 'any'}`, 'another'];
const complete = async (...args: string[]) =>
  (await completeArguments(args, lookup))
    .split('\n')
    .filter(Boolean)
    .map((line) => line.split('\t')[0]);

test.each([
  [
    'commands if none has been typed',
    ['re'],
    ['record', 'replay', 'rehearse', 'relay', 'restore', 'redis-cli', 'restart'],
  ],
  ['the arguments of a command', ['up', ''], ['profile-of-any', 'another']],
  ['the services of the selected project', ['--project', 'shop', 'logs', 's'], ['service-of-shop']],
  ['only services that have not been typed', ['logs', 'another', ''], ['service-of-any']],
  ['nothing after the last argument', ['up', 'full', ''], []],
  ['nothing for an unknown command', ['statsu', ''], []],
  ['only flags that have not been typed', ['status', '--json', '--t'], ['--timeout']],
  ['a repeatable flag again', ['up', '--service', 'web', '--se'], ['--service']],
  ['the values of a flag whose value is optional', ['up', '--pull', 'n'], ['never']],
  ['the services of the project that -p selects', ['-p', 'shop', 'logs', '-f', 's'], ['service-of-shop']],
  ["nothing in the user's command", ['measure', '--', 'ls', '--'], []],
  ['the --no- form of flags that are on by default', ['logs', '--no-f'], ['--no-follow']],
  ['the values of a flag', ['logs', '--level', 'wa'], ['warning']],
  ['the values of a flag in the form --flag=value', ['logs', '--level=wa'], ['warning']],
  ['the values of a flag when Bash splits --flag=value', ['logs', '--level', '=', 'wa'], ['warning']],
  ['nothing for a number', ['drill', '--repeat', ''], []],
  ['files for a flag', ['drill', '--file', ''], [':file']],
  ['files for a command', ['backup', 'st'], [':file']],
  ['directories for logs --from, which takes a file in other commands', ['logs', '--from', ''], [':directory']],
])('completion offers %s', async (_, args, expected) => {
  expect(await complete(...args)).toEqual(expected);
});

test('without an engine or compose file, lookups return nothing and do not fail', async () => {
  // A lookup that timed out would return nothing too, and its time includes compiling the modules that it loads.
  const lookUp = createCompletionLookup({ ...process.env, DOCKER_HOST: 'unix:///nowhere/engine.sock' }, Infinity);
  expect(await lookUp('service', {})).toEqual([]);
  expect(await lookUp('profile', { composeFile: '/nowhere/compose.yaml' })).toEqual([]);
  expect(await lookUp('profile', {})).toEqual(['backend', 'full', 'minimal', 'proxy']);
  expect(await lookUp('drill', {})).toContain('patroni-leader-kill');
});
