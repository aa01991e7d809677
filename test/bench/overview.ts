import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { defineForeignStack, waitForHealthyReport } from '../helpers/foreign-stack.ts';
import { cli } from '../helpers/pty.ts';
import { resolveImage } from '../platform/images/stand-ins.ts';
import { type BenchmarkMetrics, type BenchmarkSubject, idleCpu, measure } from './measure.ts';

/**
 * Measures the overview of an ordinary project that logs 5 lines a second, and then 10,000.
 * `npm run bench -- overview --against OTHER/dist/cli.js`
 */
const { values } = parseArgs({ options: { against: { type: 'string' }, seconds: { type: 'string', default: '20' } } });
const seconds = Number(values.seconds);
if (values.against === undefined || !(seconds > 0)) {
  process.stderr.write('bench: --against must name another cli.js, and --seconds must be greater than 0\n');
  process.exit(64);
}

const project = 'overview-bench';
const server = `
require('http').createServer((request, response) => response.end()).listen(3000);
let count = 0;
const line = () => 'GET /orders/' + count++ + ' 200 ' + (count % 37) + ' ms user=' + (count * 7919) % 1000;
setInterval(() => console.log(line()), 200);
process.on('SIGUSR2', () => setInterval(() => console.log(Array.from({ length: 1000 }, line).join('\\n')), 100));`;
const environment = { DATABASE_URL: 'postgres://postgres:example@db/postgres', REDIS_URL: 'redis://cache' };
const application = { image: 'paws-top/backend', healthcheck: { disable: true }, environment };
const services = {
  db: { image: await resolveImage('postgres:17'), environment: { POSTGRES_PASSWORD: 'example' } },
  cache: { image: await resolveImage('redis:7.4'), command: '--protected-mode no' },
  web: { ...application, entrypoint: ['node', '-e', server], ports: ['127.0.0.1::3000'] },
  worker: { ...application, entrypoint: ['sleep', 'infinity'] },
  mail: { ...application, entrypoint: ['sleep', 'infinity'] },
};

const toScreen = (name: string, path: string): BenchmarkSubject => ({
  name,
  command: process.execPath,
  args: [path, '--project', project],
  live: (screen) => screen.includes('primary db'),
  keys: null,
  quit: 'q',
  repeatedInput: '1',
});
const toPeer = (name: string, args: readonly string[]): BenchmarkSubject => ({
  name,
  command: 'docker',
  args,
  live: (screen) => screen.includes('web'),
  keys: null,
  quit: '\x03',
});

function printRow(name: string, run: BenchmarkMetrics, idle?: Awaited<ReturnType<typeof idleCpu>>): void {
  const total = idle && run.ownCpu + run.engineCpu - idle.engine + run.containersCpu - idle.containers;
  const figures = [run.ownCpu, total, run.bytesPerSecond / 1e3, run.residentBytes / 1e6, run.keyP99Ms];
  process.stdout.write(`| ${name} | ${figures.map((figure) => figure?.toFixed(2) ?? '–').join(' | ')} |\n`);
}

const stack = defineForeignStack(project, { 'compose.yaml': JSON.stringify({ services }) });
try {
  await stack.start();
  await waitForHealthyReport(project);
  // Discovery is repeated while the containers are new, which is not the cost of a screen that stays open.
  await pause(55_000);
  process.stdout.write(`| | own CPU, % | total CPU, % | kB/s | RSS, MB | key p99, ms |\n${'| --- '.repeat(6)}|\n`);

  // Running at the same time, both builds meet the same load on the machine.
  const own = toScreen('this build', cli);
  const [other, beside] = await Promise.all([
    measure(toScreen('other', values.against), 2 * seconds),
    measure(own, 2 * seconds),
  ]);
  printRow('the other build', other);
  printRow('this build, beside it', beside);

  const idle = await idleCpu(seconds);
  const stats = toPeer('docker stats', ['stats', ...Object.keys(services).map((name) => `${project}-${name}-1`)]);
  const logs = toPeer('docker compose logs -f', ['compose', '--project-name', project, 'logs', '--follow']);
  for (const subject of [own, stats, logs]) printRow(subject.name, await measure(subject, seconds), idle);

  await stack.compose('kill', '--signal', 'SIGUSR2', 'web');
  const prepare: BenchmarkSubject['prepare'] = async (terminal) => {
    await terminal.waitFor(/sampled: too many lines/, 30_000);
    terminal.press('Gk');
  };
  printRow(
    'this build, in a flood',
    await measure({ ...own, prepare, keys: { forward: 'k', back: 'j' } }, seconds / 2),
  );
} finally {
  await stack.end();
}
