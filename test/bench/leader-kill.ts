/**
 * Kills the Patroni leader from the screen, beside a trace, and compares each reported downtime with that of an
 * independent client: `npm run bench -- leader-kill [--kills 20]`. Fails unless every kill passes the end-to-end test,
 * and is within the goal, which is stricter than that test's tolerance.
 */
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { execa } from 'execa';
import { quantile } from './quantile.ts';

const goalMs = 100;
const { values } = parseArgs({ options: { kills: { type: 'string', default: '20' } } });
const print = (line: string) => process.stdout.write(`${line}\n`);

// The end-to-end test drives the screen and the client, and prints both figures.
const { stdout, failed } = await execa(
  'vitest',
  ['run', '--root', join(import.meta.dirname, '..'), 'leader-kill.e2e'],
  {
    env: { PAWS_DRILLS: values.kills, PAWS_TEST_WORKERS: '1' },
    preferLocal: true,
    stdout: ['pipe', 'inherit'],
    stderr: 'inherit',
    reject: false,
  },
);

const lines = [...stdout.matchAll(/^downtime: report (\d+) ms, observer (\d+) ms (.*)/gm)];
const differencesMs = lines.map(([, reportMs, observerMs]) => Number(reportMs) - Number(observerMs));
print('report minus independent client:');
for (const [index, [, , , conditions]] of lines.entries())
  print(`${String(differencesMs[index]).padStart(6)} ms ${conditions}`);

const sizesMs = differencesMs.map(Math.abs);
const within = sizesMs.filter((ms) => ms <= goalMs).length;
print(`median ${quantile(differencesMs, 0.5)} ms, largest ${Math.max(0, ...sizesMs)} ms`);
print(`within ${goalMs} ms: ${within} of ${values.kills}`);
if (failed || within !== Number(values.kills)) process.exitCode = 1;
