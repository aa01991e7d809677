import { expect, test } from 'vitest';
import { parseArguments } from '../../source/commands/arguments.ts';
import { commands, listFlags } from '../../source/commands/command-table.ts';
import { isSwitch, spellFlag } from '../../source/commands/declare.ts';
import { globalFlags, screenFlags } from '../../source/commands/flags.ts';
import { commandHelp, formatHelpTopic, helpText } from '../../source/commands/help.ts';
import { defaultFlagsOf, defaultScreenFlags } from '../helpers/flags.ts';

const parse = (...argv: string[]) => parseArguments(argv, () => '1.2.3');
/** Matches a usage error by its code and by the values that its message must contain. */
const usageError = (code: string, values: RegExp) =>
  expect.objectContaining({ code: `usage.${code}`, message: expect.stringMatching(values) });

test('no arguments select the UI with the default flags', () => {
  expect(parse()).toEqual({ command: null, args: [], userCommand: [], flags: defaultScreenFlags, givenFlags: [] });
  // cli.ts relies on both, and does not load the parser for them.
  expect(parse('status')).toEqual({
    command: 'status',
    args: [],
    userCommand: [],
    flags: defaultFlagsOf('status'),
    givenFlags: [],
  });
});

test('flags may come before or after the command, with or without = before the value', () => {
  const flags = { ...defaultFlagsOf('status'), project: 'shop', json: true, interval: 2_000 };
  expect(parse('--project', 'shop', 'status', '--json', '--interval=2000')).toEqual({
    command: 'status',
    args: [],
    userCommand: [],
    flags,
    givenFlags: ['project', 'json', 'interval'],
  });
});

test('seconds on the command line are converted to milliseconds', () => {
  expect(parse('status', '--wait', '--timeout', '5')).toMatchObject({ flags: { wait: true, timeout: 5_000 } });
});

test('a duration beyond the timer limit is capped', () => {
  expect(parse('status', '--timeout', '99999999')).toMatchObject({ flags: { timeout: 2 ** 31 - 1 } });
});

test('flags that are on by default are turned off with --no-', () => {
  expect(parse('--no-color', '--no-heal')).toMatchObject({ flags: { color: false, heal: false } });
  expect(parse('--no-mouse')).toMatchObject({ flags: { mouse: false } });
  expect(parse('replay', 'demo', '--no-mouse')).toMatchObject({ flags: { mouse: false } });
});

test('logs follows by default and events only with --follow, and help shows the matching form', () => {
  expect(parse('logs', '--no-follow')).toMatchObject({ flags: { follow: false } });
  expect(parse('logs', '--follow')).toMatchObject({ flags: { follow: true } });
  expect(parse('events', '--follow')).toMatchObject({ flags: { follow: true } });
  expect(parse('events')).toMatchObject({ flags: { follow: false } });
  expect(parse('logs')).toMatchObject({ flags: { follow: true } });
  expect(() => parse('logs', '--x')).toThrow(/ --no-follow /);
  expect(() => parse('events', '--x')).toThrow(/ --follow /);
  expect(() => parse('status', '--follow')).toThrow(usageError('unknown-flag', /--follow;/));
  expect(commandHelp('logs')).toMatch(/^ {2}--no-follow /m);
  expect(commandHelp('events')).toMatch(/^ {2}--follow /m);
});

test('--from takes a directory for logs and a file for other commands', () => {
  expect(commandHelp('logs')).toContain('--from DIR');
  for (const name of ['status', 'drill', 'events']) expect(commandHelp(name)).toContain('--from FILE');
  expect(() => parse('logs', '--from=')).toThrow(usageError('missing-value', /--from .*directory/));
  expect(() => parse('events', '--from=')).toThrow(usageError('missing-value', /--from .*file/));
});

test('up takes a profile as its argument', () => {
  expect(parse('up', 'minimal')).toMatchObject({ command: 'up', args: ['minimal'] });
});

test('--help and --version return text in any position', () => {
  expect(parse('status', '--version')).toEqual({ text: '1.2.3' });
  expect(parse('--help')).toEqual({ text: helpText() });
  expect(parse('help')).toEqual({ text: helpText() });
});

test('the first page gives each command one line, has no flags, and fits in 80 columns', () => {
  const listed = helpText().match(/(?<=^ {2})[a-z-]+(?= {2})/gm) ?? [];
  expect(listed.toSorted()).toEqual(Object.keys(commands).toSorted());
  expect(helpText()).not.toContain('--');
  expect(helpText()).not.toMatch(/.{81}/);
});

test('the three examples of the first page parse', () => {
  const examples = helpText().match(/(?<=^ {2}paws-top ).*?(?= +#)/gm) ?? [];
  const parsed = examples.map((example) => parse(...example.split(' ')));
  expect(parsed).toMatchObject([{ command: 'replay' }, { command: 'status' }, { command: 'drill' }]);
});

test("help flags describes the screen's flags and the global ones", () => {
  const text = formatHelpTopic('flags');
  for (const flag of listFlags({ ...screenFlags, ...globalFlags }))
    expect(text).toContain(`\n  ${spellFlag(...flag)} `);
});

test('help dump leads to backup', () => {
  expect(formatHelpTopic('dump')).toContain(commandHelp('backup'));
});

test('help wraps to a terminal of 80 columns, except for examples, which must stay whole', ({ onTestFinished }) => {
  const { columns } = process.stdout;
  onTestFinished(() => {
    process.stdout.columns = columns;
  });
  process.stdout.columns = 80;
  for (const topic of ['flags', ...Object.keys(commands)])
    expect(formatHelpTopic(topic)).not.toMatch(/^(?! {2}paws-top ).{81}/m);
});

test.each(Object.keys(commands))('help %s matches --help for that command and fits on a screen', (name) => {
  const text = commandHelp(name) ?? '';
  expect(parse('help', name)).toEqual({ text });
  expect(parse(name, '--help')).toEqual({ text });
  for (const flag of listFlags(commands[name]?.flags ?? {})) expect(text).toContain(spellFlag(...flag));
  expect(text.split('\n').length).toBeLessThan(name === 'drill' ? 40 : 30);
  expect(Math.max(...text.split('\n').map(({ length }) => length))).toBeLessThanOrEqual(100);
});

test.each(Object.entries(commands).flatMap(([name, { examples }]) => examples.map((example) => [example, name])))(
  'the example "%s" parses',
  (example, name) => {
    expect(parse(...(/paws-top ([^)|#]*)/.exec(example)?.[1] ?? '').trim().split(' '))).toMatchObject(
      ['help', 'completion'].includes(name) ? { text: expect.any(String) } : { command: name },
    );
  },
);

test.each([
  [['completion', 'tcsh'], 'invalid-value', /bash, zsh, fish/],
  [['help', 'statsu'], 'unknown-topic', /"statsu".* up,/],
  [['help', 'up', 'now'], 'unexpected-argument', /"now".*help .*\[TOPIC/],
  [['statsu'], 'unknown-command', /"statsu".* status, doctor, logs/],
  [['dump', 'before.sql'], 'unknown-command', /paws-top backup/],
  [['constructor'], 'unknown-command', /"constructor"/],
  [['--jsno'], 'unknown-flag', /--jsno.*--project/],
  [['up', '--json'], 'unknown-flag', /--json.*--install/],
  [['-x'], 'unknown-flag', / -x/],
  [['up', 'full', 'now'], 'unexpected-argument', /"now".*up .*PROFILE\]/],
  [['status', 'redis'], 'unexpected-argument', /"redis".*status/],
  [['--interval', '0'], 'invalid-value', /--interval .*100/],
  [['--interval', 'soon'], 'invalid-value', /--interval .*100/],
  [['status', '--timeout', '-1'], 'invalid-value', /--timeout .* 0/],
  [['--project'], 'missing-value', /--project/],
  [['--project', '--json'], 'unknown-flag', /--json/],
])('%j is rejected with a one-line message that states what is allowed', (argv, code, values) => {
  expect(() => parse(...argv)).toThrow(usageError(code, values));
  expect(() => parse(...argv)).toThrow(/^[^\n]+$/);
});

test('metrics polls less often than the UI unless --interval is given', () => {
  expect(parse('metrics')).toMatchObject({ flags: { interval: 3_000 } });
  expect(parse('metrics', '--interval=1000')).toMatchObject({ flags: { interval: 1_000 } });
});

test('--notify takes one terminal notification plus receivers, and only receivers for metrics', () => {
  expect(parse('--notify', 'bell', '--notify', 'slack')).toMatchObject({ flags: { notify: ['bell', 'slack'] } });
  expect(() => parse('--notify', 'bell', '--notify', 'osc9')).toThrow(usageError('conflicting-flags', /bell, osc9/));
  expect(() => parse('metrics', '--notify', 'bell')).toThrow(usageError('invalid-value', /--notify .*: webhook/));
});

const switches = [[null, { flags: { ...globalFlags, ...screenFlags } }] as const, ...Object.entries(commands)].flatMap(
  ([command, { flags }]) =>
    listFlags(flags)
      .filter(([name, flag]) => isSwitch(flag) && name !== 'help' && name !== 'version')
      .map(([name, flag]) => ({ command, name, flag: spellFlag(name, flag), given: flag.default !== true })),
);

test.each(switches)('the switch $name of $command is on, off or a usage error', ({ command, name, flag, given }) => {
  const args = ['break', 'exec', 'run'].includes(command ?? '') ? ['kill', 'db'] : [];
  const parseWith = (value: string) => parse(...(command === null ? [] : [command]), `${flag}=${value}`, ...args);

  for (const value of ['True', '1', 'yes']) expect(parseWith(value)).toMatchObject({ flags: { [name]: given } });
  for (const value of ['false', '0']) expect(parseWith(value)).toMatchObject({ flags: { [name]: !given } });
  for (const value of ['client', '']) expect(() => parseWith(value)).toThrow(usageError('invalid-value', RegExp(flag)));
});

test.each([
  '--dry-run client',
  '--dryRun',
  '--dry_run',
  '-dry-run',
  '—dry-run',
  '--dry-run.x',
  '-- --dry-run',
  '--dry-run --dry-run=false',
  '--project --dry-run',
])('%s does not start a drill', (text) => {
  const argv = ['drill', 'patroni-leader-kill', '--yes', ...text.split(' ')];
  expect(() => parse(...argv)).toThrow(expect.objectContaining({ kind: 'usage' }));
});

test('a switch takes a separate true or false, also before the command', () => {
  const parsed = parse('--json', 'true', 'measure', '--', 'ls', '--json=x');
  expect(parsed).toMatchObject({ command: 'measure', userCommand: ['ls', '--json=x'], flags: { json: true } });
});

test.each([
  ['-p shop -f a.yaml up', { project: 'shop', composeFile: 'a.yaml' }],
  ['up -pshop -f=a.yaml', { project: 'shop', composeFile: 'a.yaml' }],
  ['-f a.yaml logs -f web', { composeFile: 'a.yaml', follow: true }],
  ['events -f', { composeFile: undefined, follow: true }],
  ['-f a.yaml drill -f b.yaml', { composeFile: 'a.yaml', file: 'b.yaml' }],
  ['-p logs status', { project: 'logs' }],
])("-f and -p are Compose's, unless the command has its own: %s", (line, flags) => {
  expect(parse(...line.split(' '))).toMatchObject({ flags });
});

test.each(['"a"', "'a'", '007', '1e3', 'true', '', 'a=b', '-5m', 'a b'])(
  'the value %j stays as it is typed',
  (grep) => {
    expect(parse('logs', '--grep', grep, 'true')).toMatchObject({ flags: { grep }, args: ['true'] });
    expect(parse('logs', `--grep=${grep}`, '007')).toMatchObject({ flags: { grep }, args: ['007'] });
  },
);
