/**
 * `npm run test:shuffled -- [SEED] [FILTER…]`: runs the unit tests in a shuffled order, beside load that comes in bursts.
 * Steady load slows everything alike, and finds few races. The seed decides the order and the bursts.
 */
import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { execa } from 'execa';
import * as fc from 'fast-check';

const [seedText = String(randomInt(1, 1_000_000)), ...filters] = process.argv.slice(2);
if (!/^\d+$/.test(seedText)) {
  process.stderr.write('usage: npm run test:shuffled -- [SEED] [FILTER...]\n');
  process.exit(64);
}
const seed = Number(seedText);

const burst = fc.record({
  pauseMs: fc.integer({ min: 500, max: 4_000 }),
  lengthMs: fc.integer({ min: 100, max: 1_500 }),
  processesPerCore: fc.integer({ min: 2, max: 8 }),
});
const bursts = await fc.sample(fc.noBias(burst), { seed, numRuns: 200 });

let isRunning = true;

/** The busy processes also end by themselves if this one dies. */
async function applyLoad(): Promise<void> {
  for (let index = 0; isRunning; index = (index + 1) % bursts.length) {
    const { pauseMs = 0, lengthMs = 0, processesPerCore = 0 } = bursts[index] ?? {};
    await sleep(pauseMs);
    const length = processesPerCore * availableParallelism();
    const busy = Array.from({ length }, () => spawn('sh', ['-c', 'while kill -0 "$PPID"; do :; done']));
    await sleep(lengthMs);
    for (const child of busy) child.kill();
  }
}

process.stdout.write(`Shuffling the unit tests with the seed ${seed}\n`);
const loading = applyLoad();
const options = ['--root', 'test', '--config', 'setup/shuffled.config.ts', '--project', 'unit'];
const { failed } = await execa('vitest', ['run', ...options, ...filters], {
  cwd: join(import.meta.dirname, '..', '..'),
  env: { PAWS_TEST_ORDER: String(seed) },
  preferLocal: true,
  stdio: 'inherit',
  reject: false,
});
isRunning = false;
await loading;
if (failed) process.stdout.write(`To repeat this order: npm run test:shuffled -- ${[seed, ...filters].join(' ')}\n`);
process.exitCode = failed ? 1 : 0;
