import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { runCli } from '../helpers/cli.ts';
import { openTerminal } from '../helpers/pty.ts';
import { ensureStack, projectArgs } from '../helpers/stack.ts';
import { expectWithinMs } from '../helpers/time-limits.ts';

beforeAll(ensureStack);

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
  await terminal.waitFor(/retrying: .*container engine at/, 5_000);
  terminal.press('q');
  expect((await terminal.exit).code).toBe(0);
  expect(terminal.leftovers()).toEqual([]);
});

test('a closed pipe (| head -1) is not an error', async () => {
  for (const command of ['status --json', 'keys', '--help']) {
    const line = `set -o pipefail; "$0" "$1" ${command} | head -c 1 >/dev/null; echo "exits \${PIPESTATUS[0]}"`;
    const { stdout, stderr } = await runCli(['-c', line, process.execPath, 'dist/cli.js'], { command: 'bash' });
    expect(stderr).toBe('');
    expect(stdout).toMatch(/exits (0|1|2|3|141)\n/);
  }
});

test('does not crash if stdout is closed at startup', async () => {
  const { stdout, stderr } = await runCli(['-c', `"$0" dist/cli.js keys >&-; echo "exits $?"`, process.execPath], {
    command: 'bash',
  });
  expect(stderr).not.toMatch(/\bat .*:\d+:\d+/);
  expect(stdout).toMatch(/exits [01]\n/);
});

test('--version and --help work without a stack and start quickly', async () => {
  const [version, help] = [await runCli(['--version']), await runCli(['--help'])];
  expect(version).toMatchObject({ code: 0, stdout: expect.stringMatching(/^\d+\.\d+\.\d+\n$/) });
  expect(help.code).toBe(0);
  expect(help.stdout).toMatch(/paws-top up/);
  const [shown, bare] = [[version.ms], [] as number[]];
  for (let run = 0; run < 4; run += 1) {
    bare.push((await runCli(['-e', '0'], { command: process.execPath })).ms);
    shown.push((await runCli(['--version'])).ms);
  }
  // Compare with the startup time of Node itself, which varies from 40 to 250 ms on a shared machine.
  expectWithinMs(Math.min(...shown), 4 * Math.min(...bare));
});

test('prints a single report instead of the UI when there is no terminal', async () => {
  const bare = await runCli([]);
  expect(bare.stdout).not.toContain('\x1b');
  expect(bare.code).toBeOneOf([0, 1, 2, 3]);
});

test('on a dumb terminal it suggests the status command and changes no terminal modes', async () => {
  const terminal = openTerminal({ env: { TERM: 'dumb' } });
  onTestFinished(() => terminal.close());
  const { code } = await terminal.exit;
  expect(code).toBe(1);
  expect(terminal.screen()).toMatch(/TERM=dumb.*paws-top status/);
  expect(terminal.leftovers()).toEqual([]);
});

test('a terminal without UTF-8 shows the same information in ASCII', async () => {
  const terminal = openTerminal({ args: projectArgs, env: { LANG: 'C', LC_ALL: 'C' } });
  onTestFinished(() => terminal.close());
  await terminal.waitFor(/etcd1 .*leader|follower/, 15_000);
  expect(terminal.screen()).toMatch(/^[\x20-\x7e\n]*$/);
});

test('with NO_COLOR the output has no colour codes and still shows the verdict', async () => {
  const terminal = openTerminal({ args: projectArgs, env: { NO_COLOR: '1' } });
  onTestFinished(() => terminal.close());
  await terminal.waitFor(/OK|DEGRADED|DOWN/, 15_000);
  expect(terminal.sent()).not.toMatch(/\x1b\[[0-9;]*(3[0-7]|4[0-7]|9[0-7]|10[0-7]|[34]8;)[0-9;]*m/);
});
