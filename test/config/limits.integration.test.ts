import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, constants, openSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runCli } from '../helpers/cli.ts';
import { freePort } from '../helpers/programs.ts';
import { cli, plainEnvironment } from '../helpers/pty.ts';
import { eventually } from '../helpers/stack.ts';
import { createSuiteFolder } from '../helpers/temporary-folder.ts';
import { checkSpeedGoal, expectWithinMs } from '../helpers/time-limits.ts';

const folder = createSuiteFolder();
const env = { XDG_STATE_HOME: folder, DOCKER_HOST: `unix://${folder}/no-engine.sock` };

function fileWith(name: string, text: string, size = text.length): string {
  const path = join(folder, name);
  writeFileSync(path, text);
  truncateSync(path, size);
  return path;
}
const reportUsage = fileWith(
  'usage.mjs',
  "process.on('exit', () => console.error('usage', JSON.stringify(process.resourceUsage())))",
);
const inputs = {
  '100 MB': fileWith('big.yaml', 'steps:\n', 100e6),
  'an endless device': '/dev/zero',
  'many tokens within the size limit': fileWith('dense.yaml', `steps:\n${'  - wait: 1s\n'.repeat(70_000)}`),
};
const commands = [
  [['drill', '--dry-run', '--file'], 64],
  [['status', '--config'], 3],
  [['doctor', '--config'], 64],
] as const;

test.each(Object.entries(inputs))('%s is rejected within 2 s of CPU time and 200 MB of memory', async (input, path) => {
  for (const [args, expected] of commands) {
    const { code, stdout, stderr, ms } = await runCli([...args, path], {
      env: { ...env, NODE_OPTIONS: `--import=${reportUsage}` },
    });
    expect([args[0], code, stdout + stderr]).toEqual([args[0], expected, expect.stringMatching(/too\s+large/)]);
    const usage: NodeJS.ResourceUsage = JSON.parse(/usage (\{.*)/.exec(stderr)?.[1] ?? '');
    expect(usage.maxRSS * 1024).toBeLessThan(200e6);
    expectWithinMs((usage.userCPUTime + usage.systemCPUTime) / 1_000, 2_000);
    checkSpeedGoal(`${args[0]} rejects ${input}`, ms, 2_000);
  }
});

test('an endless pipe is refused, and a valid one can be used more than once', async () => {
  const piped = (script: string) => runCli(['-c', script, process.execPath, cli], { command: 'bash', env });
  expect(await piped('"$0" "$1" drill --file <(yes)')).toMatchObject({
    code: 64,
    stderr: expect.stringContaining('too large'),
  });
  const config = `{ stack: piped, redis: ["127.0.0.1:${await freePort()}"] }`;
  const { stdout } = await piped(`"$0" "$1" doctor --json --config <(echo '${config}')`);
  expect(JSON.parse(stdout)).toMatchObject({ stack: 'piped' });
});

test.each(commands)('Ctrl+C ends %j while it waits for its file', async (args) => {
  const pipe = join(folder, `${args[0]}.pipe`);
  execFileSync('mkfifo', [pipe]);
  const child = spawn(process.execPath, [cli, ...args, pipe], { env: plainEnvironment(env), stdio: 'ignore' });
  const exited = once(child, 'exit');
  // Opening a pipe for writing without blocking succeeds only once it has a reader.
  const writer = await eventually(() => {
    try {
      return openSync(pipe, constants.O_WRONLY | constants.O_NONBLOCK);
    } catch {
      return null;
    }
  }, 30_000);
  const sentAt = performance.now();
  child.kill('SIGINT');
  const [code, signal] = await exited;
  closeSync(writer);
  const tookMs = performance.now() - sentAt;
  expectWithinMs(tookMs, 4_000);
  checkSpeedGoal(`Ctrl+C while ${args[0]} waits for its file`, tookMs, 1_000);
  expect(code === 130 || signal === 'SIGINT').toBe(true);
});
