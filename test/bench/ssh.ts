/** Compares the UI locally, over ssh, and over ssh with 200 ms latency. `npm run bench -- ssh --minutes 10`, after a test run has built the images. */
import { Console } from 'node:console';
import { globSync, mkdtempSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import Docker from 'dockerode';
import { generatedLinePattern, startGenerator } from '../helpers/log-generator.ts';
import type { Machine } from '../helpers/machine.ts';
import { processTree } from '../helpers/process-tree.ts';
import { now } from '../helpers/pty.ts';
import { createSite, terminalOn } from '../platform/remote/site.ts';
import { cpuMeter } from './processes.ts';
import { quantile } from './quantile.ts';

const { values } = parseArgs({ options: { minutes: { type: 'string', default: '1' } } });
const falseAlarmPattern = /^.*(DEGRADED|DOWN|UNKNOWN|[▲✖]|no answer|stale|as of).*$/gm;
const out = new Console(process.stdout);
const site = await createSite(['far']);
const {
  workstation,
  servers: { far: remote },
} = site;
const near = ['--host', 'ssh://far-direct'];
const up = await workstation.cli(['up', 'full', ...near], { timeoutMs: 300_000 });
if (up.code !== 0) throw new Error(up.stderr);
remote.link.roundTripMs = 200;

const folder = mkdtempSync('/tmp/paws-bench-');
const logins = (): readonly string[] => globSync(`${folder}/*/control`);

async function watch(machine: Machine, args: readonly string[]) {
  const [begun, before] = [now(), logins()];
  const terminal = terminalOn(machine, args, { env: { TMPDIR: folder } });
  // ssh creates its control socket as soon as the login succeeds.
  while (machine === workstation && logins().every((login) => before.includes(login))) await sleep(10);
  const connected = now();
  const firstData = await terminal.waitFor(/─ 13 running/, 60_000);
  const okAt = await terminal.waitFor(/● OK/, 60_000);
  return { terminal, login: connected - begun, data: firstData - connected, ok: okAt - connected };
}

const setups = [
  ['local', remote, []],
  ['ssh', workstation, near],
  ['ssh, 200 ms', workstation, ['--host', 'ssh://far']],
] as const;
await sleep(20_000); // let the stack settle
for (const [setup, machine, args] of setups) {
  const starts: Awaited<ReturnType<typeof watch>>[] = [];
  while (starts.length < 5) {
    const start = await watch(machine, args);
    starts.push(start);
    start.terminal.press('q');
    await machine.until(`! pgrep -f '^paws-top|dist/cli[.]js'`);
  }
  const [login, data, ok] = (['login', 'data', 'ok'] as const).map((phase) => {
    const all = starts.map((start) => Math.round(start[phase]));
    return `${quantile(all, 0.5)} ms (at most ${Math.max(...all)})`;
  });
  out.log(`${setup}: logged in after ${login}; then first data after ${data}, OK after ${ok}`);
}

const screens = [];
for (const [setup, machine, args] of setups) {
  const { terminal } = await watch(machine, args);
  const falseAlarms = new Set<string>();
  terminal.onDrawn(() => {
    for (const line of terminal.screen().match(falseAlarmPattern) ?? []) falseAlarms.add(line);
  });
  screens.push({ setup, terminal, falseAlarms });
}
await sleep(10_000); // wait until the past hour's events are on the timeline
const events = (screen: string): number => Number(/(\d+) events?/.exec(screen)?.[1]);
const meters = screens.map((screen) => ({
  ...screen,
  cpu: cpuMeter(processTree(screen.terminal.pid)),
  before: events(screen.terminal.screen()),
}));
const watchedMs = Number(values.minutes) * 60_000;
await sleep(watchedMs);
out.table(
  meters.map(({ setup, cpu, falseAlarms, before, terminal }) => ({
    setup,
    'CPU with ssh, %': Number(((100 * cpu()) / watchedMs).toFixed(2)),
    'false alarms': falseAlarms.size,
    'new events': events(terminal.screen()) - before,
  })),
);
for (const { setup, falseAlarms, before, terminal } of meters) {
  if (falseAlarms.size > 0 || events(terminal.screen()) !== before) out.log(setup, falseAlarms, terminal.screen());
  terminal.press('q');
}

const docker = new Docker({ socketPath: `/proc/${remote.pid}/root/run/docker.sock` });
const flood = await startGenerator({ docker, rate: 10_000, seconds: 40 });
const { terminal } = await watch(workstation, near);
for (const key of ['/', 'flood', 'Enter', 'l']) terminal.press(key);
await terminal.waitFor(generatedLinePattern, 60_000);
const ages: number[] = [];
terminal.onDrawn((at) => {
  const newest = [...terminal.screen().matchAll(new RegExp(generatedLinePattern, 'g'))].at(-1);
  if (newest !== undefined) ages.push(Math.round(at - Number(newest[2])));
});
await terminal.waitFor(new RegExp(`0${flood.lines - 1} at=`), 120_000);
ages.sort((a, b) => a - b);
out.log(
  `10,000 lines/s over ssh: newest line ${ages[ages.length >> 1]} ms old (p99 ${ages[Math.floor(ages.length * 0.99)]})`,
);
await site.end();
rmSync(folder, { recursive: true });
process.exit();
