import { expect, onTestFinished, test } from 'vitest';
import { runCli } from '../../helpers/cli.ts';
import { cli, openTerminal } from '../../helpers/pty.ts';
import { checkSpeedGoal } from '../../helpers/time-limits.ts';

const noEngine = { DOCKER_HOST: 'unix:///nowhere/docker.sock' };
const oneLine = /^[^\n]+\n$/;

test.each([
  { args: ['--wrong'], mentions: /--wrong.*--project/ },
  { args: ['status', '--volumes'], mentions: /--volumes/ },
  { args: ['sideways'], mentions: /sideways.*status/ },
  { args: ['up', 'gigantic'], mentions: /gigantic.*minimal.*backend.*full/ },
  { args: ['--interval', 'often'], mentions: /--interval/ },
])('$args prints one line with the allowed values and exits 64', async ({ args, mentions }) => {
  const { code, stdout, stderr } = await runCli(args);
  expect(code).toBe(64);
  expect(stdout).toBe('');
  expect(stderr).toMatch(oneLine);
  expect(stderr).toMatch(mentions);
});

test('without an engine, status exits 3 and reports the problem as text and as JSON', async () => {
  const text = await runCli(['status'], { env: noEngine });
  expect(text.code).toBe(3);
  expect(`${text.stdout}${text.stderr}`).toMatch(/nowhere\/docker\.sock/);
  const json = await runCli(['status', '--json'], { env: noEngine });
  expect(json.code).toBe(3);
  expect(JSON.parse(json.stdout)).toMatchObject({ schema: 1, verdict: { level: 'unknown' } });
});

test('without an engine, up exits 69', async () => {
  const { code, stderr } = await runCli(['up', 'full'], { env: noEngine });
  expect(code).toBe(69);
  expect(stderr).toMatch(/nowhere\/docker\.sock/);
});

test('without an engine, the UI shows the error, keeps running and can be quit', async () => {
  const terminal = openTerminal({ env: noEngine });
  onTestFinished(() => terminal.close());
  await terminal.waitFor(/retrying: .*container engine at/, 30_000);
  terminal.press('q');
  expect((await terminal.exit).code).toBe(0);
  expect(terminal.leftovers()).toEqual([]);
});

test('a closed pipe (| head -1) is not an error', async () => {
  for (const command of ['status --json', 'keys', '--help']) {
    const line = `set -o pipefail; "$0" "$1" ${command} | head -c 1 >/dev/null; echo "exits \${PIPESTATUS[0]}"`;
    const { stdout, stderr } = await runCli(['-c', line, process.execPath, cli], { command: 'bash' });
    expect(stderr).toBe('');
    expect(stdout).toMatch(/exits (0|1|2|3|141)\n/);
  }
});

test('does not crash if stdout is closed at startup', async () => {
  const { stdout, stderr } = await runCli(['-c', `"$0" "$1" keys >&-; echo "exits $?"`, process.execPath, cli], {
    command: 'bash',
  });
  expect(stderr).not.toMatch(/\bat .*:\d+:\d+/);
  expect(stdout).toMatch(/exits [01]\n/);
});

test('--version and --help work without a stack', async () => {
  const [version, help] = [await runCli(['--version']), await runCli(['--help'])];
  expect(version).toMatchObject({ code: 0, stdout: expect.stringMatching(/^\d+\.\d+\.\d+\n$/) });
  expect(help.code).toBe(0);
  expect(help.stdout).toMatch(/^ {2}up /m);
  const [shown, bare] = [[version.ms], [(await runCli(['-e', '0'], { command: process.execPath })).ms]];
  while (process.env.PAWS_TEST_SPEED_GOALS === '1' && shown.length < 5) {
    bare.push((await runCli(['-e', '0'], { command: process.execPath })).ms);
    shown.push((await runCli(['--version'])).ms);
  }
  // Compare with the startup time of Node itself, which varies from 40 to 250 ms on a shared machine.
  checkSpeedGoal('--version', Math.min(...shown), 4 * Math.min(...bare));
});

test('on a dumb terminal it suggests the status command and changes no terminal modes', async () => {
  const terminal = openTerminal({ env: { TERM: 'dumb' } });
  onTestFinished(() => terminal.close());
  const { code } = await terminal.exit;
  expect(code).toBe(1);
  expect(terminal.screen()).toMatch(/TERM=dumb.*paws-top status/);
  expect(terminal.leftovers()).toEqual([]);
});
