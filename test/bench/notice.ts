/**
 * Compares how soon two builds' screens show a killed and a hung replica. Both watch the included stack at the same time.
 * `npm run bench -- notice --against OTHER/dist/cli.js`
 */
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { execInService } from '../helpers/drill.ts';
import { cli, now, openTerminal, type PtyTerminal } from '../helpers/pty.ts';
import { containerOf, ensureStack, okReport, projectArgs } from '../helpers/stack.ts';
import { quantile } from './quantile.ts';

type Fault = { readonly name: string; inject(): Promise<unknown>; undo(): Promise<unknown> };

const { values } = parseArgs({ options: { against: { type: 'string' }, rounds: { type: 'string', default: '10' } } });
const rounds = Number(values.rounds);
if (values.against === undefined || !(rounds > 0)) {
  process.stderr.write('bench: --against must name another cli.js, and --rounds must be greater than 0\n');
  process.exit(64);
}

const builds = [values.against, cli];
const focusIn = '\x1b[I';
/** The time over which the faults' starts are spread, so that they meet every phase of the polls. */
const spreadMs = 3_000;

const waitForAll = (screens: readonly PtyTerminal[], pattern: RegExp): Promise<number[]> =>
  Promise.all(screens.map((screen) => screen.waitFor(pattern, 60_000)));

/** Returns each screen's delay in ms. */
async function timeFault(screens: readonly PtyTerminal[], fault: Fault, round: number): Promise<number[]> {
  await waitForAll(screens, /^ ● OK/);
  for (const screen of screens) screen.press(focusIn);
  await pause(1_000 + (spreadMs * round) / rounds);

  const injectedAt = now();
  try {
    const [shownAt] = await Promise.all([waitForAll(screens, /^ ▲ DEGRADED/), fault.inject()]);
    return shownAt.map((at) => at - injectedAt);
  } finally {
    await fault.undo();
  }
}

await ensureStack();
const { patroni, redis } = await okReport();
const hung = patroni?.members.find(({ role }) => role === 'replica')?.name ?? '';
const killed = await containerOf(redis?.members.find(({ role }) => role === 'slave')?.name ?? '');
const signalPatroni = (signal: string) => execInService(hung, `pkill -${signal} -x patroni`);
const faults: readonly Fault[] = [
  { name: 'a hung Patroni', inject: () => signalPatroni('STOP'), undo: () => signalPatroni('CONT') },
  { name: 'a killed Redis', inject: () => killed.kill(), undo: () => killed.start() },
];

const screens = builds.map((path) => openTerminal({ command: process.execPath, args: [path, ...projectArgs] }));
try {
  process.stdout.write('| median (range), ms | the other build | this build |\n| --- | --- | --- |\n');
  for (const fault of faults) {
    const results: number[][] = [];
    for (let round = 0; round < rounds; round++) results.push(await timeFault(screens, fault, round));

    const cells = builds.map((_, index) => {
      const delays = results.map((result) => result[index] ?? 0);
      const [median, min, max] = [0.5, 0, 1].map((q) => quantile(delays, q)?.toFixed(0));
      return `${median} (${min}–${max})`;
    });
    process.stdout.write(`| ${fault.name} | ${cells.join(' | ')} |\n`);
  }
} finally {
  await Promise.all(screens.map((screen) => screen.quit()));
}
