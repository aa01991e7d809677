import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type ParsedArguments, parseArguments } from '../../source/commands/arguments.ts';
import { withSettings } from '../../source/commands/screen-flags.ts';
import { keyBindings } from '../../source/keys/bindings.ts';
import { resolveChord } from '../../source/keys/resolve.ts';
import { createTheme } from '../../source/text/theme.ts';
import { defaultScreenFlags } from '../helpers/flags.ts';

function apply(text: string, argv: readonly string[] = []) {
  const home = mkdtempSync(join(tmpdir(), 'paws-top-settings-'));
  const original = [...keyBindings];
  onTestFinished(() => {
    rmSync(home, { recursive: true });
    Object.assign(keyBindings, original);
  });
  mkdirSync(join(home, 'paws-top'));
  writeFileSync(join(home, 'paws-top', 'config.yaml'), text);
  const { givenFlags } = parseArguments(argv, () => '') as ParsedArguments;
  return withSettings(defaultScreenFlags, givenFlags, { XDG_CONFIG_HOME: home });
}
const bindingOf = (chord: string) => resolveChord(chord, ['list', 'global']);

test('defaults apply unless the command line has the flag', async () => {
  const flags = await apply('defaults: { interval: 2000, read-only: true, mouse: false, view: topology }', ['--mouse']);
  expect(flags).toMatchObject({ interval: 2_000, readOnly: true, mouse: true, preferences: { opensOnTopology: true } });
});

test('a key is added, and the built-in key stays', async () => {
  await apply('keys:\n  screen.events: [ctrl+e, 9]');
  for (const chord of ['ctrl+e', '9', 'v'])
    expect(bindingOf(chord)).toMatchObject({ binding: { id: 'screen.events' } });
});

test('the theme changes the colour of a level, unless colours are off', async () => {
  const { preferences } = await apply('theme: { good: blue }');
  expect(createTheme({}, preferences?.theme).paint.good('x')).toBe('\x1b[34mx\x1b[39m');
  expect(createTheme({ NO_COLOR: '1' }, preferences?.theme).paint.good('x')).toBe('x');
});

test.each(['', '# nothing yet', 'keys:\ntheme:\ndefaults:'])(
  'a file without settings changes nothing: %j',
  async (text) => {
    expect(await apply(text)).toMatchObject(defaultScreenFlags);
  },
);

test.each([
  ['a key of another binding', 'keys:\n  screen.events: r', /line 2.*list\.restart/],
  ["a pane's key", 'keys:\n  list.page-up: b', /line 2.*pane\.statements/],
  ['one key for two bindings', 'keys:\n  screen.events: h\n  list.logs: h', /line 3.*screen\.events/],
  ['a harmless key for a change', 'keys:\n  list.restart: d', /line 2.*list\.restart/],
  ['a letter in a text input', 'keys:\n  text.erase: b', /line 2.*text\.erase/],
  ['a key that terminals do not send', 'keys:\n  list.logs: cmd+l', /line 2.*list\.logs/],
  ['an unknown binding', 'keys:\n  list.log: b', /line 2.*list\.logs/],
  ['an unknown setting', 'defaults:\n  intervall: 500', /line 2.*"interval"/],
  ['a value out of range', 'defaults:\n  interval: 5', /line 2.*100/],
  ['a duplicate', 'theme: {}\ntheme: {}', /line 2.*theme/],
])('%s is reported with its line, and no key is added', async (_, text, message) => {
  await expect(apply(text)).rejects.toMatchObject({ kind: 'usage', message: expect.stringMatching(message) });
  expect(bindingOf('h')).toBeNull();
});
