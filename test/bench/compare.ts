import { parseArgs } from 'node:util';
import { cli } from '../helpers/pty.ts';
import { type BenchmarkMetrics, type BenchmarkSubject, measure } from './measure.ts';
import { quantile } from './quantile.ts';

/**
 * Compares the screen's start, CPU and memory with another build's, in alternating runs. The profile `full` must be up.
 * `npm run bench -- compare --against OTHER/dist/cli.js`. `--keys` adds this build's answer to keys, also in a menu.
 */
const { values } = parseArgs({
  options: {
    against: { type: 'string' },
    keys: { type: 'boolean', default: false },
    seconds: { type: 'string', default: '20' },
    rounds: { type: 'string', default: '6' },
  },
});
const [seconds, rounds] = [Number(values.seconds), Number(values.rounds)];
if (values.against === undefined || !(seconds > 0 && rounds > 0)) {
  process.stderr.write(
    'bench: --against must name another cli.js, and --seconds and --rounds must be greater than 0\n',
  );
  process.exit(64);
}

const builds = [values.against, cli].map((path) => ({ path, runs: [] as BenchmarkMetrics[] }));
const live = (screen: string) => ['etcd1', 'patroni1', 'redis1', 'sentinel1'].every((name) => screen.includes(name));
for (let round = 0; round < rounds; round++) {
  // The order alternates, so that a drift in the machine's speed cancels out.
  for (const { path, runs } of round % 2 === 0 ? builds : builds.toReversed())
    runs.push(
      await measure({ name: path, command: process.execPath, args: [path], live, keys: null, quit: 'q' }, seconds),
    );
}

const figures: Readonly<Record<string, (run: BenchmarkMetrics) => number>> = {
  'first frame, ms': (run) => run.firstFrameMs,
  'live data shown, ms': (run) => run.liveMs,
  'own CPU, %': (run) => run.ownCpu,
  'to the terminal, kB/s': (run) => run.bytesPerSecond / 1e3,
  'memory (RSS), MB': (run) => run.residentBytes / 1e6,
};
process.stdout.write('| median (range) | other | this | change |\n| --- | --- | --- | --- |\n');
for (const [name, figureOf] of Object.entries(figures)) {
  const samples = builds.map(({ runs }) => runs.map(figureOf));
  const [other = 0, own = 0] = samples.map((sample) => quantile(sample, 0.5) ?? 0);
  const cells = samples.map((sample) => [0.5, 0, 1].map((q) => Number(quantile(sample, q)?.toPrecision(3))));
  const texts = cells.map(([median, min, max]) => `${median} (${min}–${max})`);
  process.stdout.write(`| ${name} | ${texts.join(' | ')} | ${(100 * (own / other - 1)).toFixed(1)} % |\n`);
}

if (values.keys) {
  const subject: BenchmarkSubject = {
    name: cli,
    live,
    keys: { forward: '\x1b[B', back: '\x1b[A' },
    quit: '\x03',
    async prepare(terminal) {
      terminal.press('2');
    },
  };
  const inMenu: BenchmarkSubject = {
    ...subject,
    async prepare(terminal) {
      // The topmost selection is watched, so the pane's must be beneath the menu.
      terminal.press('3x');
      await terminal.waitFor(/Actions ──/, 10_000);
    },
  };
  for (const [name, each] of Object.entries({ overview: subject, 'action menu': inMenu })) {
    const { keyP50Ms, keyP99Ms, residentBytes } = await measure(each, 1);
    process.stdout.write(
      `keys in the ${name}: p50 ${keyP50Ms?.toFixed(1)} ms, p99 ${keyP99Ms?.toFixed(1)} ms, ${(residentBytes / 1e6).toFixed()} MB\n`,
    );
  }
}
