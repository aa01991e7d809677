import { expect, test } from 'vitest';
import { type CompletionLookup, completeArguments, createCompletionLookup } from '../../source/commands/completion.ts';

const lookup: CompletionLookup = async (what, typedFlags) => [`${what}-of-${typedFlags.project ?? 'any'}`, 'another'];
const offered = async (...words: string[]) =>
  (await completeArguments(words, lookup))
    .split('\n')
    .filter(Boolean)
    .map((line) => line.split('\t')[0]);

test.each([
  ['commands, where there is none yet', ['re'], ['record', 'replay', 'restore']],
  ['what a command takes', ['up', ''], ['profile-of-any', 'another']],
  ['services of the project that is named', ['--project', 'shop', 'logs', 's'], ['service-of-shop']],
  ['a service that is not there yet', ['logs', 'another', ''], ['service-of-any']],
  ['nothing behind the last word', ['up', 'full', ''], []],
  ['nothing for a command that is none', ['statsu', ''], []],
  ['flags of the command, but for those that are said', ['status', '--json', '--t'], ['--timeout']],
  ['flags that are on as their denial', ['logs', '--no-f'], ['--no-follow']],
  ['what a flag takes', ['logs', '--level', 'wa'], ['warning']],
  ['the same, as one word', ['logs', '--level=wa'], ['warning']],
  ['the same, as Bash splits it', ['logs', '--level', '=', 'wa'], ['warning']],
  ['nothing for a number', ['drill', '--repeat', ''], []],
  ['files', ['drill', '--file', ''], [':file']],
  ['files of a command', ['backup', 'st'], [':file']],
  ['a directory, where the same flag takes a file elsewhere', ['logs', '--from', ''], [':directory']],
])('completion offers %s', async (_, words, expected) => {
  expect(await offered(...words)).toEqual(expected);
});

test('without an engine or compose file, lookups return nothing and do not fail', async () => {
  const lookUp = createCompletionLookup({ ...process.env, DOCKER_HOST: 'unix:///nowhere/engine.sock' });
  expect(await lookUp('service', {})).toEqual([]);
  expect(await lookUp('profile', { composeFile: '/nowhere/compose.yaml' })).toEqual([]);
  expect(await lookUp('profile', {})).toEqual(['backend', 'full', 'minimal', 'proxy']);
  expect(await lookUp('drill', {})).toContain('patroni-leader-kill');
});
