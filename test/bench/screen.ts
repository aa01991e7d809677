import { parseArgs } from 'node:util';
import { addIdleContainers } from './idle-containers.ts';
import { type BenchmarkMetrics, type BenchmarkSubject, idleEngineCpu, measure } from './measure.ts';

/**
 * Measures the resource usage of paws-top and `docker stats` in one run and prints a Markdown table. The stack must be
 * up. `npm run bench -- --seconds 30 --idle 200`
 */
const { values } = parseArgs({
  options: { seconds: { type: 'string', default: '30' }, idle: { type: 'string', default: '0' } },
});

const subjects: readonly BenchmarkSubject[] = [
  {
    name: 'paws-top',
    live: (screen) => ['etcd1', 'patroni1', 'redis1', 'sentinel1'].every((member) => screen.includes(member)),
    keys: { forward: '↓', back: '↑' },
    quit: 'q',
  },
  {
    name: 'docker stats',
    command: 'docker',
    args: ['stats'],
    live: (screen) => /\d\.\d\d%/.test(screen),
    keys: null,
    quit: '^C',
  },
];

const seconds = Number(values.seconds);
const idle = Number(values.idle);
if (!(seconds > 0 && idle >= 0)) {
  process.stderr.write('bench: --seconds must be greater than 0, and --idle must be 0 or more\n');
  process.exit(64);
}
const log = (text: string) => process.stderr.write(`${text}\n`);

let removeIdle = async () => {};
const interrupted = () => void removeIdle().finally(() => process.exit(130));
process.once('SIGINT', interrupted).once('SIGTERM', interrupted);
try {
  if (idle > 0) {
    log(`starting ${idle} idle containers`);
    removeIdle = await addIdleContainers(idle);
  }
  // Measure the idle engine before, between and after, because health checks make its load uneven.
  const idles = [await measureIdleEngine()];
  const measured: { name: string; metrics: BenchmarkMetrics }[] = [];
  for (const subject of subjects) {
    log(`${subject.name}, ${seconds} s`);
    measured.push({ name: subject.name, metrics: await measure(subject, seconds) });
    idles.push(await measureIdleEngine());
  }
  const idleEngine = idles.reduce((sum, percent) => sum + percent, 0) / idles.length;
  const rows = measured.map(({ name, metrics }) => row(name, metrics, idleEngine));
  process.stdout.write(`${[...head(idleEngine), ...rows].join('\n')}\n`);
} finally {
  await removeIdle();
}

function measureIdleEngine(): Promise<number> {
  log(`idle engine, ${seconds} s`);
  return idleEngineCpu(seconds);
}

function head(idleEngine: number): string[] {
  const columns = [
    `${13 + idle} containers, ${seconds} s`,
    'first frame',
    'all data shown',
    'own CPU',
    `engine CPU above idle (${idleEngine.toFixed(1)} %)`,
    'bytes to the tty',
    'memory (RSS)',
    'peak RSS',
    'PSS',
    'key p50 / p99',
  ];
  return [`| ${columns.join(' | ')} |`, `|${' --- |'.repeat(columns.length)}`];
}

function row(name: string, metrics: BenchmarkMetrics, idleEngine: number): string {
  const megabytes = (bytes: number) => `${(bytes / 1e6).toFixed(0)} MB`;
  const { keyP50Ms, keyP99Ms } = metrics;
  const cells = [
    name,
    `${metrics.firstFrameMs.toFixed(0)} ms`,
    `${metrics.liveMs.toFixed(0)} ms`,
    `${metrics.ownCpu.toFixed(2)} %`,
    `${(metrics.engineCpu - idleEngine).toFixed(2)} %`,
    `${(metrics.bytesPerSecond / 1e3).toFixed(2)} kB/s`,
    megabytes(metrics.residentBytes),
    megabytes(metrics.peakBytes),
    megabytes(metrics.shareBytes),
    keyP50Ms === null || keyP99Ms === null ? '–' : `${keyP50Ms.toFixed(1)} / ${keyP99Ms.toFixed(1)} ms`,
  ];
  return `| ${cells.join(' | ')} |`;
}
