import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { now, openTerminal } from '../helpers/pty.ts';
import { containerOf, engineEvents, ensureStack, projectArgs, status, waitUntilHealthy } from '../helpers/stack.ts';
import { expectWithinMs } from '../helpers/time-limits.ts';

beforeAll(ensureStack);

const rounds = 10;

test("the median delay from the engine's kill event to the screen update is within 150 ms", async () => {
  // Event times come from the engine's clock and arrival times from this process's, so the two must not have drifted.
  expect(Math.abs(now() - Date.now())).toBeLessThan(10);
  const { report } = await status();
  const victim = report.redis?.members.find(({ role }) => role === 'slave')?.name ?? '';
  const container = await containerOf(victim);
  const events = await engineEvents(victim);
  const terminal = openTerminal({ args: projectArgs });
  onTestFinished(async () => {
    events.close();
    await terminal.close();
    if (!(await container.inspect()).State.Running) await container.start();
    await waitUntilHealthy();
  }, 120_000);

  /** The container is back and the stack is healthy, so that each kill hits an idle stack. */
  const isRecovered = (screen: string) => /● OK/.test(screen) && new RegExp(`${victim}\\s+running`).test(screen);
  const exited = new RegExp(`${victim}\\s+exited`);
  const delays: number[] = [];
  for (let round = 0; round < rounds; round++) {
    await terminal.waitFor(isRecovered, 15_000);
    const shown = terminal.waitFor(exited, 5_000);
    await container.kill();
    delays.push((await shown) - (await events.next('kill')));
    await container.start();
  }
  delays.sort((a, b) => a - b);
  process.stdout.write(`kill event to screen, ms: ${delays.map(Math.round).join(' ')}\n`);
  expect(delays[0]).toBeGreaterThan(0);
  expectWithinMs(delays[Math.floor(rounds / 2)], 150);
});
