import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { openTerminal } from '../helpers/pty.ts';
import { memory } from './processes.ts';

/**
 * Keeps the screen in use, or leaves it `--unattended`, and prints its RSS every minute. The stack must be up.
 * `npm run bench -- memory --minutes 60`
 */
const { values } = parseArgs({
  options: { minutes: { type: 'string', default: '60' }, unattended: { type: 'boolean', default: false } },
});
const minutes = Number(values.minutes);
if (!(minutes > 0)) {
  process.stderr.write('bench: --minutes must be greater than 0\n');
  process.exit(64);
}

const megabytes = (bytes: number) => `${(bytes / 1e6).toFixed(1)} MB`;
const terminal = openTerminal({ args: [] });
try {
  await terminal.waitFor(/sentinel1/, 60_000);
  for (let minute = 1; minute <= minutes; minute++) {
    // Half of each minute shows the topology. The keys also keep the screen from slowing down.
    for (let half = 0; half < 2; half++) {
      if (!values.unattended) terminal.press('T');
      await pause(30_000);
    }
    const { residentBytes, peakBytes } = memory(terminal.pid);
    process.stdout.write(`minute ${minute}: RSS ${megabytes(residentBytes)}, peak ${megabytes(peakBytes)}\n`);
  }
} finally {
  await terminal.close();
}
