import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { shellExitCodes } from '../../source/base/errors.ts';
import { addIdleContainers } from './idle-containers.ts';
import { type BenchmarkMetrics, type BenchmarkSubject, idleCpu, measure } from './measure.ts';
import { quantile } from './quantile.ts';

/**
 * Measures paws-top and `docker stats` in alternating windows, and prints the medians as a Markdown table. The stack
 * must be up. `npm run bench -- --seconds 60 --rounds 5 --idle 200`
 */
const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '60' },
    rounds: { type: 'string', default: '5' },
    idle: { type: 'string', default: '0' },
  },
});

const [focusIn, focusOut] = ['\x1b[I', '\x1b[O'];
const screen = {
  live: (text: string) => ['etcd1', 'patroni1', 'redis1', 'sentinel1'].every((member) => text.includes(member)),
  keys: null,
  quit: 'q',
};
/** The screen polls everything at full speed for up to 15 s, which is not a recurring cost. */
const inUse = { ...screen, repeatedInput: focusIn, prepare: () => pause(15_000) };
const subjects: readonly BenchmarkSubject[] = [
  {
    ...inUse,
    name: 'tables, in use',
    keys: { forward: '↓', back: '↑' },
    prepare(terminal) {
      terminal.press('2');
      return inUse.prepare();
    },
  },
  {
    ...inUse,
    name: 'topology, in use',
    prepare(terminal) {
      terminal.press('T');
      return inUse.prepare();
    },
  },
  {
    ...screen,
    name: 'tables, unattended',
    prepare(terminal) {
      terminal.press(focusOut);
      return terminal.waitFor(/ idle /, 120_000);
    },
  },
  {
    name: 'docker stats',
    command: 'docker',
    args: ['stats'],
    live: (text) => /\d\.\d\d%/.test(text),
    keys: null,
    quit: '^C',
  },
];

const [seconds, rounds, idle] = [Number(values.seconds), Number(values.rounds), Number(values.idle)];
if (!(seconds > 0 && rounds > 0 && idle >= 0)) {
  process.stderr.write('bench: --seconds and --rounds must be greater than 0, and --idle must be 0 or more\n');
  process.exit(64);
}
const log = (text: string) => process.stderr.write(`${text}\n`);
const median = (numbers: readonly (number | null)[]) =>
  quantile(
    numbers.filter((number) => number !== null),
    0.5,
  ) ?? Number.NaN;
const percent = (value: number) => `${value.toFixed(2)} %`;

let removeIdle = async () => {};
const interrupted = () => void removeIdle().finally(() => process.exit(shellExitCodes.interrupted));
process.once('SIGINT', interrupted).once('SIGTERM', interrupted);
try {
  if (idle > 0) {
    log(`starting ${idle} idle containers`);
    removeIdle = await addIdleContainers(idle);
  }
  const measured = new Map(subjects.map((subject): [BenchmarkSubject, BenchmarkMetrics[]] => [subject, []]));
  for (let round = 1; round <= rounds; round++) {
    // Health checks make the baseline drift, so each round has its own. The order alternates for the same reason.
    const base = await idleCpu(seconds);
    log(`round ${round}, unwatched: engine ${percent(base.engine)}, containers ${percent(base.containers)}`);
    for (const subject of round % 2 === 1 ? subjects : subjects.toReversed()) {
      const raw = await measure(round === 1 ? subject : { ...subject, keys: null }, seconds);
      const above = { engineCpu: raw.engineCpu - base.engine, containersCpu: raw.containersCpu - base.containers };
      measured.get(subject)?.push({ ...raw, ...above });
      log(row(subject.name, [{ ...raw, ...above }]));
    }
  }
  const rows = [...measured].map(([{ name }, windows]) => row(name, windows));
  process.stdout.write(`${[...head(), ...rows].join('\n')}\n`);
} finally {
  await removeIdle();
}

function head(): string[] {
  const columns = [
    `${13 + idle} containers, ${rounds} × ${seconds} s`,
    ...['first frame', 'all data shown', 'own CPU', 'engine above idle', 'containers above idle', 'total (range)'],
    ...['bytes to the tty', 'memory (RSS)', 'peak RSS', 'PSS', 'key p50 / p99'],
  ];
  return [`| ${columns.join(' | ')} |`, `|${' --- |'.repeat(columns.length)}`];
}

function row(name: string, windows: readonly BenchmarkMetrics[]): string {
  const of = (field: keyof BenchmarkMetrics) => median(windows.map((metrics) => metrics[field]));
  const totals = windows.map(({ ownCpu, engineCpu, containersCpu }) => ownCpu + engineCpu + containersCpu);
  const cells = [
    name,
    ...[of('firstFrameMs'), of('liveMs')].map((ms) => `${ms.toFixed(0)} ms`),
    ...[of('ownCpu'), of('engineCpu'), of('containersCpu')].map(percent),
    `${percent(median(totals))} (${Math.min(...totals).toFixed(1)} to ${Math.max(...totals).toFixed(1)})`,
    `${(of('bytesPerSecond') / 1e3).toFixed(2)} kB/s`,
    ...[of('residentBytes'), of('peakBytes'), of('shareBytes')].map((bytes) => `${(bytes / 1e6).toFixed(0)} MB`),
    Number.isNaN(of('keyP50Ms')) ? '–' : `${of('keyP50Ms').toFixed(1)} / ${of('keyP99Ms').toFixed(1)} ms`,
  ];
  return `| ${cells.join(' | ')} |`;
}
