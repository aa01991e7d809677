import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { cli, openTerminal } from '../helpers/pty.ts';
import { containersCpuMs, cpuMeter, engineProcesses } from './processes.ts';
import { quantile } from './quantile.ts';

/**
 * Compares the total CPU cost of this build's screen with another build's, in alternating windows: their own use, the
 * engine's, and that of all running containers. The stack must be up. `npm run bench -- total --against OTHER/dist/cli.js`
 */
const { values } = parseArgs({
  options: {
    against: { type: 'string' },
    seconds: { type: 'string', default: '180' },
    rounds: { type: 'string', default: '3' },
  },
});
// A window of 180 s includes each of the inspections' expensive checks once.
const [seconds, rounds] = [Number(values.seconds), Number(values.rounds)];
if (values.against === undefined || !(seconds > 0 && rounds > 0)) {
  process.stderr.write(
    'bench: --against must name another cli.js, and --seconds and --rounds must be greater than 0\n',
  );
  process.exit(64);
}

/** Startup includes the first inspection, which is not a recurring cost. */
const settleMs = 8_000;

/** Returns the CPU use in percent of one core: own, engine, containers and their sum. */
async function measureBuild(path: string): Promise<readonly number[]> {
  const terminal = openTerminal({ command: process.execPath, args: [path] });
  try {
    await terminal.waitFor(/sentinel1/, 60_000);
    await pause(settleMs);
    const containersBefore = await containersCpuMs();
    const [own, engine, begun] = [cpuMeter([terminal.pid]), cpuMeter(engineProcesses()), performance.now()];
    await pause(seconds * 1_000);
    const elapsedMs = performance.now() - begun;
    const parts = [own(), engine(), (await containersCpuMs()) - containersBefore].map((ms) => (100 * ms) / elapsedMs);
    terminal.press('q');
    await terminal.exit;
    return [...parts, parts.reduce((sum, part) => sum + part)];
  } finally {
    await terminal.close();
  }
}

const printRow = (name: string, cells: readonly number[]) =>
  process.stdout.write(`| ${name} | ${cells.map((cell) => `${cell.toFixed(2)} %`).join(' | ')} |\n`);

process.stdout.write('| build | own | engine | containers | total |\n| --- | --- | --- | --- | --- |\n');
const differences: (readonly number[])[] = [];
for (let round = 0; round < rounds; round++) {
  // The order alternates, so that a drift in the machine's speed cancels out.
  const first = round % 2 === 0 ? await measureBuild(values.against) : null;
  const own = await measureBuild(cli);
  const other = first ?? (await measureBuild(values.against));
  printRow('other', other);
  printRow('this', own);
  differences.push(own.map((value, column) => value - (other[column] ?? 0)));
}
const median = (column: number): number =>
  quantile(
    differences.map((row) => row[column] ?? 0),
    0.5,
  ) ?? 0;
printRow('median difference', [0, 1, 2, 3].map(median));
