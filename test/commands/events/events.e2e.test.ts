import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { runCli } from '../../helpers/cli.ts';
import { cli, plainEnvironment } from '../../helpers/pty.ts';
import { containerOf, docker, ensureStack, eventually, projectArgs } from '../../helpers/stack.ts';
import { expectWithinMs } from '../../helpers/time-limits.ts';

beforeAll(ensureStack, 600_000);

type Line = Readonly<Record<'at' | 'code' | 'source' | 'subject' | 'past' | 'incident', unknown>>;
const parse = (text: string): Line[] =>
  text
    .split('\n')
    .slice(0, -1) // drop the last line, which is incomplete until its newline arrives
    .map((line) => JSON.parse(line) as Line);
const sentinelEvents = (lines: readonly Line[], code: string) =>
  lines.filter((line) => line.code === code && line.subject === 'sentinel3');

/** Returns the engine's timestamps of the container's pause and unpause events, epoch ms. */
async function engineTimes(id: string, since: number): Promise<Record<string, number>> {
  const filters = { container: [id], event: ['pause', 'unpause'] };
  const stream = await docker.getEvents({ since: since / 1_000, until: Date.now() / 1_000 + 0.01, filters });
  let text = '';
  for await (const chunk of stream) text += chunk;
  const events = text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as { Action: string; timeNano: number });
  return Object.fromEntries(events.map(({ Action, timeNano }) => [Action, timeNano / 1e6]));
}

test('pausing a Sentinel is reported live with the engine’s timestamp, and once in the past events afterwards', async () => {
  const began = Date.now();
  const child = spawn(
    process.execPath,
    [cli, 'events', '--follow', '--json', '--read-only', '--since', '5m', ...projectArgs],
    {
      env: plainEnvironment({}),
      stdio: ['ignore', 'pipe', 'inherit'],
    },
  );
  onTestFinished(() => void child.kill('SIGKILL'));
  let text = '';
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    text += chunk;
  });
  const waitForEvent = (code: string) =>
    eventually(() => expect(sentinelEvents(parse(text), code)).not.toEqual([]), 5_000);
  await eventually(() => expect(text).toContain('"code":"monitor.started"'), 15_000);
  const sentinel = await containerOf('sentinel3');
  await sentinel.pause();
  try {
    await waitForEvent('container.paused');
  } finally {
    await sentinel.unpause();
  }
  await waitForEvent('container.resumed');

  const interruptedAt = performance.now();
  child.kill('SIGINT');
  expect(await once(child, 'close')).toEqual([0, null]);
  expectWithinMs(performance.now() - interruptedAt, 1_000);

  const engine = await engineTimes(sentinel.id, began);
  const after = await runCli(['events', '--json', '--since', '5m', ...projectArgs]);
  expect(after.code).toBe(0);
  const live = parse(text).filter((line) => line.past !== true);
  for (const lines of [live, parse(after.stdout)]) {
    for (const [action, code] of [
      ['pause', 'container.paused'],
      ['unpause', 'container.resumed'],
    ] as const) {
      const matching = sentinelEvents(lines, code).filter(({ at }) => Date.parse(String(at)) >= began);
      expect(matching).toHaveLength(1);
      expect(Math.abs(Date.parse(String(matching[0]?.at)) - (engine[action] ?? 0))).toBeLessThan(150);
    }
  }
  const past = parse(after.stdout).filter(({ incident }) => incident === undefined);
  expect(past.every((line) => line.past === true)).toBe(true);
  expect(past.map(({ at }) => at)).toEqual(past.map(({ at }) => at).toSorted());
}, 60_000);

test('piping into head exits 0, and a missing engine exits 69', async () => {
  const env = { NODE: process.execPath, CLI: cli };
  const script = `set -o pipefail; "$NODE" "$CLI" events --since 1d ${projectArgs.join(' ')} | head -1`;
  const cut = await runCli(['-c', script], { command: 'bash', env });
  expect(cut.code).toBe(0);
  expect(cut.stdout.split('\n')).toHaveLength(2);
  const lost = await runCli(['events', '--host', 'unix:///nowhere.sock']);
  expect(lost).toMatchObject({ code: 69, stdout: '' });
  expect(lost.stderr).toMatch(/paws-top: [^\n]*unix:\/\/\/nowhere\.sock[^\n]*\n$/);
}, 20_000);
