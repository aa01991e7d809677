/**
 * Measures what an open screen costs beside `docker stats`: its own CPU, that of the engine and the containers above their
 * idle use, and the wake-ups of its main thread. The stack must be up, and nothing else should run on the engine.
 * `npm run bench -- total [--against OTHER/dist/cli.js] [--idle 117] [--project NAME]`
 */
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import Docker from 'dockerode';
import { shellExitCodes } from '../../source/base/errors.ts';
import { cli, openTerminal } from '../helpers/pty.ts';
import { addIdleContainers } from './idle-containers.ts';
import { idleCpu, type MeasuredWindow, measureWindow } from './measure.ts';
import { memory } from './processes.ts';
import { quantile } from './quantile.ts';

const { values } = parseArgs({
  options: {
    against: { type: 'string' },
    project: { type: 'string' },
    idle: { type: 'string', default: '0' },
    seconds: { type: 'string', default: '60' },
    rounds: { type: 'string', default: '1' },
  },
});
const [seconds, rounds, idle] = [Number(values.seconds), Number(values.rounds), Number(values.idle)];
if (!(seconds > 0 && rounds > 0 && idle >= 0)) {
  process.stderr.write('bench: --seconds and --rounds must be greater than 0, and --idle must be 0 or more\n');
  process.exit(64);
}

const peer = 'docker stats';
const focusOut = '\x1b[O';
const firstWindowSeconds = 30;
const settleMs = 5_000;
/** Discovery is repeated while containers are new. */
const newContainersMs = 55_000;

type Run = MeasuredWindow & { readonly name: string; readonly residentBytes: number };
type Figures = Readonly<Record<'own' | 'engine' | 'containers' | 'total' | 'wakeUps' | 'megabytes', number>>;

const log = (text: string): void => void process.stderr.write(`${text}\n`);

async function measureRun(name: string, pid: number, windowSeconds: number): Promise<Run> {
  return { name, ...(await measureWindow(windowSeconds, pid)), residentBytes: memory(pid).residentBytes };
}

async function measureScreen(name: string, path: string): Promise<readonly Run[]> {
  const args = [path, ...(values.project === undefined ? [] : ['--project', values.project])];
  const terminal = openTerminal({ command: process.execPath, args });
  try {
    await terminal.waitFor(/● OK/, 60_000);
    const first = await measureRun(`${name}, first half minute`, terminal.pid, firstWindowSeconds);
    terminal.press(focusOut);
    await terminal.waitFor(/^.* idle /, 120_000);
    await pause(settleMs);

    let hasLeftIdle = false;
    terminal.onDrawn(() => {
      hasLeftIdle ||= !/^.* idle /.test(terminal.screen());
    });
    const unattended = await measureRun(`${name}, unattended`, terminal.pid, seconds);
    if (hasLeftIdle) log(`${name} polled at full speed for a while, because the stack was not quiet; measure again`);
    return [first, unattended];
  } finally {
    await terminal.quit();
  }
}

async function measurePeer(): Promise<readonly Run[]> {
  const terminal = openTerminal({ command: 'docker', args: ['stats'], emulate: false });
  try {
    await pause(settleMs);
    return [await measureRun(peer, terminal.pid, seconds)];
  } finally {
    await terminal.close();
  }
}

async function measureIdle(): ReturnType<typeof idleCpu> {
  await pause(settleMs);
  const use = await idleCpu(seconds);
  log(`unwatched: engine ${use.engine.toFixed(2)} %, containers ${use.containers.toFixed(2)} %`);
  return use;
}

/** Each round lies between two windows without a watcher. Their difference shows how far the totals can be trusted. */
async function measureRounds(): Promise<ReadonlyMap<string, readonly Figures[]>> {
  const { against } = values;
  const other = against === undefined ? [] : [() => measureScreen('the other build', against)];
  const subjects = [...other, () => measureScreen('this build', cli), measurePeer];
  const figures = new Map<string, readonly Figures[]>();
  let before = await measureIdle();
  for (let round = 0; round < rounds; round++) {
    const runs: Run[] = [];
    // The order alternates, so that a drift in the machine's speed cancels out.
    for (const measureSubject of round % 2 === 0 ? subjects : subjects.toReversed())
      runs.push(...(await measureSubject()));
    const after = await measureIdle();

    for (const { name, percent, wakeUps, residentBytes } of runs) {
      const engine = percent.engine - (before.engine + after.engine) / 2;
      const containers = percent.containers - (before.containers + after.containers) / 2;
      const total = percent.own + engine + containers;
      const row = { own: percent.own, engine, containers, total, wakeUps, megabytes: residentBytes / 1e6 };
      figures.set(name, [...(figures.get(name) ?? []), row]);
    }
    before = after;
  }
  return figures;
}

function printTable(containerCount: number, figures: ReadonlyMap<string, readonly Figures[]>): void {
  const median = (name: string, field: keyof Figures): number =>
    quantile(figures.get(name)?.map((row) => row[field]) ?? [], 0.5) ?? Number.NaN;
  const title = `${containerCount} containers, ${rounds} × ${seconds} s`;
  const head = [title, 'own', 'engine', 'containers', 'total', `÷ ${peer}`, 'wake-ups', 'memory (RSS)'];
  const rows = [...figures.keys()].map((name) => [
    name,
    ...(['own', 'engine', 'containers', 'total'] as const).map((field) => `${median(name, field).toFixed(2)} %`),
    (median(name, 'total') / median(peer, 'total')).toFixed(2),
    `${median(name, 'wakeUps').toFixed(1)}/s`,
    `${median(name, 'megabytes').toFixed()} MB`,
  ]);
  for (const cells of [head, head.map(() => '---'), ...rows]) process.stdout.write(`| ${cells.join(' | ')} |\n`);
}

let removeIdle = async (): Promise<void> => {};
const interrupted = (): void => void removeIdle().finally(() => process.exit(shellExitCodes.interrupted));
process.once('SIGINT', interrupted).once('SIGTERM', interrupted);
try {
  if (idle > 0) {
    log(`starting ${idle} idle containers`);
    removeIdle = await addIdleContainers(idle);
    await pause(newContainersMs);
  }
  printTable((await new Docker().listContainers()).length, await measureRounds());
} finally {
  await removeIdle();
}
