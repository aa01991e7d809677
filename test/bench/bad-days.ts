/**
 * Runs the fault sequences of bad-days/ on a stack of its own, and checks the memory of the screen that stays open:
 * `npm run bench -- bad-days --minutes 60`. With PAWS_TEST_DAYS, it runs those sequences, however long they take.
 */
import { rm } from 'node:fs/promises';
import { parseArgs } from 'node:util';
import { openSeries, readStack, selectSequences } from '../bad-days/series.ts';
import { eraseStack, startStack } from '../bad-days/stack.ts';
import { reserveAddresses, stackEnvironment, stateHome } from '../helpers/addresses.ts';

const limitMegabytes = 170;
const defaultMinutes = process.env.PAWS_TEST_DAYS === undefined ? '60' : 'Infinity';
const { values } = parseArgs({ options: { minutes: { type: 'string', default: defaultMinutes } } });
const minutes = Number(values.minutes);
if (!(minutes > 0)) {
  process.stderr.write('bench: --minutes must be greater than 0\n');
  process.exit(64);
}

const sequences = selectSequences('1-1000', ['faults']);
const addresses = await reserveAddresses();
Object.assign(process.env, stackEnvironment(addresses), { XDG_STATE_HOME: stateHome(addresses) });
const stack = readStack();

let isInterrupted = false;
process.once('SIGINT', () => {
  isInterrupted = true;
  process.stderr.write('bench: ending after this sequence\n');
});

async function runSeries(): Promise<boolean> {
  const series = await openSeries();
  const deadline = performance.now() + minutes * 60_000;
  let hasFailed = false;
  try {
    for (const sequence of sequences) {
      if (isInterrupted || performance.now() > deadline) break;
      const { problems } = await series.run(sequence);
      hasFailed ||= problems.length > 0;
    }
  } finally {
    await series.close({ keepsStack: false });
  }

  const highest = Math.max(0, ...series.residentMegabytes);
  if (highest > 0) process.stdout.write(`highest RSS: ${highest} MB (limit: ${limitMegabytes} MB)\n`);
  return !hasFailed && !isInterrupted && highest <= limitMegabytes;
}

try {
  process.stdout.write(`starting the stack ${stack.project}\n`);
  await startStack(stack);
  process.exitCode = (await runSeries()) ? 0 : 1;
} finally {
  await eraseStack(stack);
  await rm(stateHome(addresses), { recursive: true, force: true });
}
