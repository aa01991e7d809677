/**
 * Kills the Patroni leader from the screen, beside a trace, and compares each reported downtime with that of an
 * independent client: `npm run bench -- leader-kill [--kills 10]`. Fails if the goal is missed.
 */
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { execa } from 'execa';

const goalMs = 100;
const { values } = parseArgs({ options: { kills: { type: 'string', default: '10' } } });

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

const lines = [...stdout.matchAll(/^downtime: report (\d+) ms, observer (\d+) ms/gm)];
const differencesMs = lines.map(([, reportMs, observerMs]) => Number(reportMs) - Number(observerMs));
const withinGoal = differencesMs.filter((ms) => Math.abs(ms) <= goalMs).length;
process.stdout.write(`report minus independent client: ${differencesMs.join(', ')} ms\n`);
process.stdout.write(`within ${goalMs} ms: ${withinGoal} of ${values.kills}\n`);
if (failed || withinGoal !== Number(values.kills)) process.exitCode = 1;
