import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runCli } from '../helpers/cli.ts';
import { tempStateEnv } from '../journal/journal-entries.ts';

const cli = join(import.meta.dirname, '../../source/cli.ts');
const run = (args: readonly string[]) => runCli([cli, ...args], { command: process.execPath, env: tempStateEnv() });
const noEngine = ['--host', 'unix:///nowhere/docker.sock'];

test.each([
  [['status', '--json', '--jsno'], 64, 'usage.unknown-flag'],
  [['statsu', '--json=true'], 64, 'usage.unknown-command'],
  [['status', '--json', '--at', '5m', ...noEngine], 64, 'usage.missing-flag'],
  [['logs', '--json', '--from', '/nowhere/logs', ...noEngine], 1, 'precondition.cannot-read'],
  [['events', '--json', ...noEngine], 69, 'no-engine'],
])(
  '%j exits %i and prints %s as JSON in the last line of stderr',
  { timeout: 30_000 },
  async (args, exitCode, code) => {
    const result = await run(args);
    expect(result).toMatchObject({ code: exitCode, stdout: '' });
    const [text = '', json = '', ...rest] = result.stderr.split('\n');
    expect(text).toMatch(/^paws-top: ./);
    expect(JSON.parse(json)).toEqual({ schema: 1, error: { code, message: text.replace('paws-top: ', '') } });
    expect(rest).toEqual(['']);
  },
);

test.each([
  [['status', '--jsno']],
  [['status', '--', '--json']],
  [['status', '--json=false', '--at', '5m', ...noEngine]],
])('%j does not request JSON, so its error is one line of text', { timeout: 30_000 }, async (args) => {
  expect(await run(args)).toMatchObject({ code: 64, stdout: '', stderr: expect.stringMatching(/^paws-top: .+\n$/) });
});
