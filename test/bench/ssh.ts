/** The screen on the engine's own machine, over ssh, and 200 ms away, all at the same time. `npm run bench:ssh -- --minutes 10` */
import { Console } from 'node:console';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import Docker from 'dockerode';
import { createSite, terminalOn } from '../engine/elsewhere/site.ts';
import { lineOf, startGenerator } from '../helpers/log-generator.ts';
import type { Machine } from '../helpers/machine.ts';
import { now } from '../helpers/pty.ts';
import { cpuMeter, family } from './processes.ts';

const { values } = parseArgs({ options: { minutes: { type: 'string', default: '1' } } });
const out = new Console(process.stdout);
const site = await createSite('10.211.4', ['far']);
const {
  desk,
  servers: { far },
} = site;
const near = ['--host', 'ssh://far-direct'];
const up = await desk.cli(['up', 'full', ...near], { timeoutMs: 300_000 });
if (up.code !== 0) throw new Error(up.stderr);
far.wire.roundTripMs = 200;

async function watch(way: string, machine: Machine, args: readonly string[]) {
  const begun = now();
  const terminal = terminalOn(machine, args);
  const firstData = await terminal.waitFor(/etcd1 +running/, 60_000);
  const well = await terminal.waitFor(/● OK/, 60_000);
  const words = new Set<string>();
  terminal.onDrawn(() => {
    const [head = '', reason = ''] = terminal.screen().split('\n');
    if (/DEGRADED|DOWN|UNKNOWN/.test(head)) words.add(reason.trim());
  });
  return { way, terminal, words, firstDataMs: Math.round(firstData - begun), okMs: Math.round(well - begun) };
}

const screens = [
  await watch('local', far, []),
  await watch('ssh', desk, near),
  await watch('ssh, 200 ms', desk, ['--host', 'ssh://far']),
];
await sleep(20_000); // until configurations are no longer read again
const events = (screen: string): number => Number(/(\d+) events?/.exec(screen)?.[1]);
const meters = screens.map((screen) => ({
  ...screen,
  cpu: cpuMeter(family(screen.terminal.pid)),
  before: events(screen.terminal.screen()),
}));
const watchedMs = Number(values.minutes) * 60_000;
await sleep(watchedMs);
out.table(
  meters.map(({ way, firstDataMs, okMs, cpu, words, before, terminal }) => ({
    way,
    'start to first data, ms': firstDataMs,
    'to OK, ms': okMs,
    'CPU with ssh, %': Number(((100 * cpu()) / watchedMs).toFixed(2)),
    'verdicts but OK': words.size,
    'new events': events(terminal.screen()) - before,
  })),
);
for (const { way, words, terminal } of screens) {
  if (words.size > 0) out.log(way, words, terminal.screen());
  terminal.press('q');
}

const docker = new Docker({ socketPath: `/proc/${far.pid}/root/run/docker.sock` });
const flood = await startGenerator({ docker, rate: 10_000, seconds: 40 });
const { terminal } = await watch('logs', desk, near);
for (const key of ['/', 'flood', 'Enter', 'l']) terminal.press(key);
await terminal.waitFor(lineOf, 60_000);
const ages: number[] = [];
terminal.onDrawn((at) => {
  const newest = [...terminal.screen().matchAll(new RegExp(lineOf, 'g'))].at(-1);
  if (newest !== undefined) ages.push(Math.round(at - Number(newest[2])));
});
await terminal.waitFor(new RegExp(`0${flood.lines - 1} at=`), 120_000);
ages.sort((a, b) => a - b);
out.log(
  `10,000 lines/s over ssh: newest line ${ages[ages.length >> 1]} ms old (p99 ${ages[Math.floor(ages.length * 0.99)]})`,
);
await site.end();
process.exit();
