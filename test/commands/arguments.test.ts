import { expect, test } from 'vitest';
import { parseArguments } from '../../source/commands/arguments.ts';
import { commands } from '../../source/commands/command-table.ts';
import { flagText } from '../../source/commands/flag-line.ts';
import { defaultFlags } from '../../source/commands/flags.ts';
import { commandHelp, helpText } from '../../source/commands/help.ts';

const parse = (...argv: string[]) => parseArguments(argv, () => '1.2.3');

test('nothing said means the screen with the flags that a bare start assumes', () => {
  expect(parse()).toEqual({ command: null, words: [], flags: defaultFlags });
});

test('flags may stand before and after the command, and take a value either way', () => {
  const flags = { ...defaultFlags, project: 'shop', json: true, interval: 2_000 };
  expect(parse('--project', 'shop', 'status', '--json', '--interval=2000')).toEqual({
    command: 'status',
    words: [],
    flags,
  });
});

test('seconds of the command line are milliseconds inside', () => {
  expect(parse('status', '--wait', '--timeout', '5')).toMatchObject({ flags: { wait: true, timeout: 5_000 } });
});

test('a time longer than a timer can wait is the longest that it can', () => {
  expect(parse('status', '--timeout', '99999999')).toMatchObject({ flags: { timeout: 2 ** 31 - 1 } });
});

test('what is on by default is denied by its own word', () => {
  expect(parse('--no-color', '--no-heal')).toMatchObject({ flags: { color: false, heal: false } });
  expect(parse('--no-mouse')).toMatchObject({ flags: { mouse: false } });
  expect(parse('replay', 'demo', '--no-mouse')).toMatchObject({ flags: { mouse: false } });
});

test('logs follow unless denied, events when asked: each is told of its own word', () => {
  expect(parse('logs', '--no-follow')).toMatchObject({ flags: { follow: false } });
  expect(parse('logs', '--follow')).toMatchObject({ flags: { follow: true } });
  expect(parse('events', '--follow')).toMatchObject({ flags: { follow: true } });
  expect(parse('events')).not.toMatchObject({ flags: { follow: expect.any(Boolean) } });
  expect(() => parse('logs', '--x')).toThrow(/ --no-follow /);
  expect(() => parse('events', '--x')).toThrow(/ --follow /);
  expect(() => parse('status', '--follow')).toThrow(/unknown flag --follow/);
  expect(helpText()).toMatch(/\[--no-follow\][\s\S]*\[--follow\]/);
});

test('what is read from is a directory of logs, and elsewhere a file', () => {
  expect(helpText().match(/--from [A-Z]+/g)).toEqual(['--from FILE', '--from FILE', '--from DIR', '--from FILE']);
  expect(() => parse('logs', '--from=')).toThrow('--from takes a directory');
  expect(() => parse('events', '--from=')).toThrow('--from takes the file of a recording');
});

test('a profile is a word of up', () => {
  expect(parse('up', 'minimal')).toMatchObject({ command: 'up', words: ['minimal'] });
});

test('help and version are texts, wherever they stand', () => {
  expect(parse('status', '--version')).toEqual({ text: '1.2.3' });
  expect(parse('--help')).toEqual({ text: helpText() });
  expect(parse('help')).toEqual({ text: helpText() });
  for (const name of Object.keys(commands)) expect(helpText()).toContain(`paws-top ${name}`);
});

test.each(Object.keys(commands))('help %s says the same as --help behind it, and fits on a screen', (name) => {
  const text = commandHelp(name) ?? '';
  expect(parse('help', name)).toEqual({ text });
  expect(parse(name, '--help')).toEqual({ text });
  for (const flag of commands[name]?.flags ?? []) expect(text).toContain(flagText(flag, name));
  expect(text.split('\n').length).toBeLessThan(name === 'drill' ? 40 : 30);
  expect(Math.max(...text.split('\n').map(({ length }) => length))).toBeLessThanOrEqual(100);
});

test.each(Object.entries(commands).flatMap(([name, { examples }]) => examples.map((example) => [example, name])))(
  'the example "%s" is one that is understood',
  (example, name) => {
    expect(parse(...(/paws-top ([^)|#]*)/.exec(example)?.[1] ?? '').trim().split(' '))).toMatchObject(
      ['help', 'completion'].includes(name) ? { text: expect.any(String) } : { command: name },
    );
  },
);

test.each([
  [['completion', 'tcsh'], /completion takes bash, zsh, fish/],
  [['help', 'statsu'], /unknown command "statsu"; there are up/],
  [['help', 'up', 'now'], /"now" is too much; paws-top help takes \[COMMAND\] only/],
  [['statsu'], /unknown command "statsu"; there are up, down, profile, status/],
  [['constructor'], /unknown command "constructor"/],
  [['--jsno'], /unknown flag --jsno; allowed here: .*--project/],
  [['up', '--json'], /unknown flag --json; allowed here: .*--install/],
  [['-x'], /unknown flag -x/],
  [['up', 'full', 'now'], /"now" is too much; paws-top up takes \[PROFILE\] only/],
  [['status', 'redis'], /"redis" is too much; paws-top status takes no words/],
  [['--interval', '0'], /--interval takes milliseconds, 100 or more/],
  [['--interval', 'soon'], /--interval takes milliseconds, 100 or more/],
  [['status', '--timeout', '-1'], /--timeout takes seconds, more than 0/],
  [['--project'], /--project needs a value/],
  [['--project', '--json'], /--(json|project)/],
])('%j is refused in one line that says what is allowed', (argv, message) => {
  let said = '';
  try {
    parse(...argv);
  } catch (error) {
    expect(error).toMatchObject({ kind: 'usage' });
    said = (error as Error).message;
  }
  expect(said).toMatch(message);
  expect(said).not.toContain('\n');
});

test('metrics asks less often than the screen, unless it is told to', () => {
  expect(parse('metrics')).toMatchObject({ flags: { interval: 3_000 } });
  expect(parse('metrics', '--interval=1000')).toMatchObject({ flags: { interval: 1_000 } });
});

test('--notify takes one way of the terminal, and receivers; without a screen only those', () => {
  expect(parse('--notify', 'bell', '--notify', 'slack')).toMatchObject({ flags: { notify: ['bell', 'slack'] } });
  expect(() => parse('--notify', 'bell', '--notify', 'osc9')).toThrow('only one of');
  expect(() => parse('metrics', '--notify', 'bell')).toThrow('--notify takes webhook');
});
