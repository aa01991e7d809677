/** Measures the cost of `metrics`, scraped every 5 s, alongside the UI and `events --follow` on the running stack. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { loadavg } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { cli, openTerminal } from '../helpers/pty.ts';
import { cpuMeter, memory } from './processes.ts';

const warmMs = 60_000;
const scrapes = 24;
const projectArgs = ['--project', process.env.PAWS_PROJECT ?? 'paws'];
const start = (...args: readonly string[]) =>
  spawn(process.execPath, [cli, ...args, ...projectArgs], { stdio: ['ignore', 'ignore', 'pipe'] });

const [code] = await once(start('status', '--wait', '--timeout', '20'), 'exit');
if (code !== 0) throw new Error('the stack is not healthy; run paws-top up');
const metrics = start('metrics', '--listen', '0');
const url = /http\S+/.exec(String(await once(metrics.stderr, 'data')))?.[0] ?? '';
const events = start('events', '--follow');
const screen = openTerminal({ args: projectArgs, emulate: false });
try {
  await pause(warmMs);
  const series = (await (await fetch(url)).text()).match(/^paws_top/gm)?.length;
  const meters = Object.entries({ metrics, events, screen }).map(([name, { pid = 0 }]) => ({
    name,
    pid,
    used: cpuMeter([pid]),
  }));
  const begun = performance.now();
  const times: number[] = [];
  while (times.length < scrapes) {
    const requestedAt = performance.now();
    await (await fetch(url)).text();
    times.push(performance.now() - requestedAt);
    await pause(5_000);
  }
  for (const { name, pid, used } of meters) {
    const share = (100 * used()) / (performance.now() - begun);
    process.stdout.write(
      `${name}: ${share.toFixed(2)} % of a core, ${Math.round(memory(pid).residentBytes / 2 ** 20)} MB\n`,
    );
  }
  const sorted = times.sort((a, b) => a - b).map((ms) => ms.toFixed(1));
  process.stdout.write(
    `${series} series; median scrape ${sorted[scrapes / 2]} ms, max ${sorted.at(-1)}; load ${loadavg()[0]}\n`,
  );
} finally {
  metrics.kill();
  events.kill();
  await screen.close();
}
