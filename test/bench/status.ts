/**
 * Measures a glance at the healthy included stack, with 5, 13 and 130 containers: `status` beside the members' own tools,
 * `status` with an open screen beside `docker compose ps`, and the screen's CPU beside another build's.
 * `npm run bench -- status --against OTHER/dist/cli.js [--sizes 5,13,130] [--rounds 7] [--seconds 30]`
 */
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { execa } from 'execa';
import { cli, openTerminal, type PtyTerminal, plainEnvironment } from '../helpers/pty.ts';
import { ensureProfile, project, projectArgs } from '../helpers/stack.ts';
import { addIdleContainers } from './idle-containers.ts';
import { createOwnCache } from './own-cache.ts';
import { cpuMeter, memory } from './processes.ts';
import { quantile } from './quantile.ts';
import { printRequestCounts } from './requests.ts';

type Command = readonly [string, ...string[]];

const { values } = parseArgs({
  options: {
    against: { type: 'string' },
    sizes: { type: 'string', default: '5,13,130' },
    rounds: { type: 'string', default: '7' },
    seconds: { type: 'string', default: '30' },
  },
});
const { against } = values;
const sizes = values.sizes.split(',').map(Number);
const rounds = Number(values.rounds);
const seconds = Number(values.seconds);
/** The containers of the profiles `minimal` and `full`. */
const minimalSize = 5;
const fullSize = 13;
const isPossibleSize = (size: number): boolean => size === minimalSize || size >= fullSize;
if (against === undefined || !(rounds > 0 && seconds > 0) || !sizes.every(isPossibleSize)) {
  process.stderr.write('bench: --against must name another cli.js, --rounds and --seconds must be greater than 0, ');
  process.stderr.write('and each of --sizes must be 5, or at least 13\n');
  process.exit(64);
}

/** The screen polls everything at full speed for up to 15 s, which is not a recurring cost. */
const startupMs = 15_000;
const focusIn = '\x1b[I';
const status: Command = [process.execPath, cli, 'status', ...projectArgs];
const composePs: Command = ['docker', 'compose', '--project-name', project, 'ps'];
const execIn = (service: string, ...argv: string[]): Command => ['docker', 'exec', `${project}-${service}-1`, ...argv];
const byHand = [
  composePs,
  execIn('patroni1', 'patronictl', 'list'),
  execIn('etcd1', 'etcdctl', 'endpoint', 'status', '--cluster'),
  execIn('redis1', 'sh', '-c', 'REDISCLI_AUTH=$REDIS_PASSWORD exec redis-cli -e info replication'),
];

/** The goals apply to the profile `full` without further containers. */
function printRow(size: number, name: string, [baseline = 0, measured = 0]: readonly number[], goal?: number): void {
  const ratio = measured / baseline;
  const applied = size === fullSize ? goal : undefined;
  const figures = [baseline, measured].map((figure) => figure.toPrecision(figure < 1_000 ? 3 : 4));
  process.stdout.write(`| ${[size, name, ...figures, ratio.toFixed(2), applied ?? '–'].join(' | ')} |\n`);
  if (applied !== undefined && ratio > applied) process.exitCode = 1;
}

/** Returns the median time of each group, whose commands run side by side. Any verdict but ok ends the benchmark. */
async function timeInTurns(groups: readonly (readonly Command[])[], env: NodeJS.ProcessEnv): Promise<number[]> {
  const subjects = groups.map((commands) => ({ commands, times: [] as number[] }));
  const options = { env: plainEnvironment(env), extendEnv: false, stdin: 'ignore' } as const;
  // The first round fills the caches. The order alternates, so that a drift in the machine's speed cancels out.
  for (let round = 0; round <= rounds; round++) {
    for (const { commands, times } of round % 2 === 0 ? subjects : subjects.toReversed()) {
      const startedAt = performance.now();
      await Promise.all(commands.map(([program, ...args]) => execa(program, args, options)));
      if (round > 0) times.push(performance.now() - startedAt);
    }
  }
  return subjects.map(({ times }) => quantile(times, 0.5) ?? 0);
}

/** Returns each screen's CPU usage in % of one core. They run at the same time, and so under the same load. */
async function measureScreens(screens: readonly PtyTerminal[]): Promise<readonly number[]> {
  const keepInUse = setInterval(() => {
    for (const screen of screens) screen.press(focusIn);
  }, 10_000);
  try {
    await Promise.all([pause(startupMs), ...screens.map((screen) => screen.waitFor(/\bOK\b/, 60_000))]);
    const meters = screens.map(({ pid }) => cpuMeter([pid]));
    await pause(seconds * 1_000);
    return meters.map((readCpuMs) => readCpuMs() / seconds / 10);
  } finally {
    clearInterval(keepInUse);
  }
}

async function measureSize(size: number, otherCli: string): Promise<void> {
  printRow(size, 'status, ms (baseline: by hand)', await timeInTurns([byHand, [status]], createOwnCache()), 0.5);

  const env = createOwnCache();
  const other = openTerminal({ command: process.execPath, args: [otherCli, ...projectArgs], env: createOwnCache() });
  const own = openTerminal({ args: projectArgs, env });
  try {
    printRow(size, "the screen's CPU, % (baseline: the other build)", await measureScreens([other, own]), 0.7);
    const megabytes = [other, own].map(({ pid }) => memory(pid).residentBytes / 1e6);
    printRow(size, "the screen's memory, MB (baseline: the other build)", megabytes);
    await other.quit();
    const times = await timeInTurns([[composePs], [status]], env);
    printRow(size, 'status beside the screen, ms (baseline: docker compose ps)', times, 2);
  } finally {
    await Promise.all([other.quit(), own.quit()]);
  }
}

process.stdout.write('| containers | | baseline | measured | ratio | goal |\n| --- | --- | --- | --- | --- | --- |\n');
for (const size of sizes) {
  await ensureProfile(size === minimalSize ? 'minimal' : 'full');
  const removeIdle = size > fullSize ? await addIdleContainers(size - fullSize) : null;
  try {
    await measureSize(size, against);
  } finally {
    await removeIdle?.();
  }
}

if (sizes.at(-1) !== minimalSize)
  for (const command of ['status', 'doctor']) await printRequestCounts(against, cli, [command, ...projectArgs]);
