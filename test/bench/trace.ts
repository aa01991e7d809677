/** An attached relay under pgbench at 2,000 statements a second: `npm run bench -- trace`. Fails if a goal is missed. */
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { execa } from 'execa';
import { waitUntil } from '../../source/base/wait.ts';
import { defineForeignStack } from '../helpers/foreign-stack.ts';
import { freePort } from '../helpers/programs.ts';
import { cli, openTerminal } from '../helpers/pty.ts';
import { resolveImage } from '../platform/images/stand-ins.ts';
import { createShopFiles } from '../rehearsal/attach/shop-files.ts';
import { quantile } from './quantile.ts';

const project = 'paws-bench-trace';
const roundSeconds = 10;
const stack = defineForeignStack(
  project,
  await createShopFiles(await resolveImage('postgres:17'), [await freePort(), await freePort()]),
);
const runInClient = (script: string) => stack.compose('exec', '-T', 'tools', 'sh', '-ec', script);

function printResult(name: string, value: number, unit: string, goal = Number.POSITIVE_INFINITY): void {
  const goalText = Number.isFinite(goal) ? ` (goal: at most ${goal})` : '';
  process.stdout.write(`${name}: ${Number(value.toFixed(2))} ${unit}${goalText}\n`);
  if (!(value <= goal)) process.exitCode = 1;
}

/** Returns each statement's latency in ms. The third column of pgbench's log includes the seventh, the delay of its start. */
async function runPgbench(seconds: number): Promise<number[]> {
  const log = await runInClient(`cd $(mktemp -d); pgbench -n -S -c4 -R2000 -T${seconds} -l >&2; cat pgbench_log.*`);
  const rows = log
    .trim()
    .split('\n')
    .map((line) => line.split(' '));
  return rows.map((columns) => (Number(columns[2]) - Number(columns[6])) / 1_000);
}

const readMegabytes = (pid: number | undefined): number =>
  Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1_024;

async function findAgentPid(): Promise<number> {
  const { stdout: helper } = await execa('docker', ['ps', '-q', '--filter', `label=paws-top.helper=${project}`]);
  const { stdout } = await execa('docker', ['top', helper, '-o', 'pid,comm']);
  return Number(/(\d+) +node/.exec(stdout)?.[1]);
}

async function measureCommand(): Promise<void> {
  const direct = await runPgbench(roundSeconds);
  const trace = execa(process.execPath, [cli, 'trace', 'tools', '--project', project, '--yes', '--json'], {
    buffer: false,
    reject: false,
  });
  let tracedCount = 0;
  let steps = '';
  createInterface(trace.stdout).on('line', (line) => {
    if (line.includes('SELECT abalance')) tracedCount++;
  });
  trace.stderr.on('data', (chunk) => {
    steps += chunk;
  });
  if (!(await waitUntil(() => steps.includes('tracing'), { intervalMs: 100, timeoutMs: 120_000 })))
    throw new Error(steps);
  const relayed = await runPgbench(roundSeconds).finally(() => trace.kill('SIGINT'));
  await trace;

  const directMs = Number(quantile(direct, 0.5));
  printResult('pgbench sent', relayed.length, 'statements');
  printResult('the trace differs by', Math.abs(tracedCount - relayed.length), 'statements', 0);
  printResult('median latency without the relay', directMs, 'ms');
  printResult('median latency added', Number(quantile(relayed, 0.5)) - directMs, 'ms', 0.5);
}

async function measureScreen(): Promise<void> {
  const terminal = openTerminal({ args: ['--project', project], columns: 120, rows: 40 });
  try {
    await terminal.waitFor(/tools +running/, 60_000);
    terminal.press(':trace tools\r');
    await terminal.waitFor(/attach to tools/, 60_000);
    terminal.press('Enter');
    await terminal.waitFor(/ATTACHED/, 60_000);
    const processes = Object.entries({ screen: terminal.pid, relay: await findAgentPid() });
    await runPgbench(roundSeconds);
    const before = processes.map(([, pid]) => readMegabytes(pid));

    const load = runPgbench(9 * roundSeconds);
    const latencies: number[] = [];
    // The list moves by itself, so only text that is typed shows that a key was handled.
    terminal.press('/abalanc');
    while (latencies.length < 300) {
      await sleep(170);
      const isAdding = latencies.length % 2 === 0;
      const pressedAt = terminal.press(isAdding ? 'e' : '\x7f');
      latencies.push((await terminal.waitFor((screen) => screen.includes('filter abalance') === isAdding)) - pressedAt);
    }
    printResult('rate with the screen', (await load).length / (9 * roundSeconds), 'statements a second');
    printResult('key latency, median', Number(quantile(latencies, 0.5)), 'ms');
    printResult('key latency, p99', Number(quantile(latencies, 0.99)), 'ms', 50);
    for (const [index, [name, pid]] of processes.entries()) {
      printResult(`memory of the ${name}`, Number(before[index]), 'MB');
      printResult(
        '  after ten times as many statements',
        readMegabytes(pid),
        'MB',
        Math.round(1.15 * Number(before[index])),
      );
    }
  } finally {
    await terminal.quit();
  }
}

try {
  await stack.start();
  await stack.compose('rm', '--stop', '--force', 'web', 'fragile');
  await runInClient('timeout 120 sh -c "until pg_isready; do sleep 1; done"; pgbench -i -q');
  await measureCommand();
  await measureScreen();
} finally {
  await stack.end();
}
