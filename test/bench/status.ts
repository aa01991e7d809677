/**
 * Times `status` on the healthy included stack beside another build's, and `status --line` beside an open screen and
 * `docker compose ps`. Then counts the requests of `status` and `doctor`.
 * `npm run bench -- status --against OTHER/dist/cli.js`
 */
import { parseArgs } from 'node:util';
import { execa } from 'execa';
import { cli, openTerminal } from '../helpers/pty.ts';
import { ensureStack, project, projectArgs } from '../helpers/stack.ts';
import { createOwnCache } from './own-cache.ts';
import { quantile } from './quantile.ts';
import { printRequestCounts } from './requests.ts';

type Command = readonly [string, ...string[]];

const { values } = parseArgs({ options: { against: { type: 'string' }, rounds: { type: 'string', default: '11' } } });
const { against } = values;
const rounds = Number(values.rounds);
if (against === undefined || !(rounds > 0)) {
  process.stderr.write('bench: --against must name another cli.js, and --rounds must be greater than 0\n');
  process.exit(64);
}

/** Prints the median times. Any verdict but ok ends the benchmark. */
async function compare(
  name: string,
  baseline: Command,
  measured: Command,
  goal: number,
  createEnv: () => NodeJS.ProcessEnv,
): Promise<void> {
  const subjects = [baseline, measured].map((command) => ({ command, env: createEnv(), times: [] as number[] }));
  // The first round fills the caches. The order alternates, so that a drift in the machine's speed cancels out.
  for (let round = 0; round <= rounds; round++) {
    for (const { command, env, times } of round % 2 === 0 ? subjects : subjects.toReversed()) {
      const { durationMs } = await execa(command[0], command.slice(1), { env });
      if (round > 0) times.push(durationMs);
    }
  }

  const [before = 0, after = 0] = subjects.map(({ times }) => quantile(times, 0.5) ?? 0);
  const ratio = after / before;
  process.stdout.write(
    `| ${name} | ${before.toFixed(0)} ms | ${after.toFixed(0)} ms | ${ratio.toFixed(2)} | ${goal} |\n`,
  );
  if (ratio > goal) process.exitCode = 1;
}

const statusOf = (path: string): Command => [process.execPath, path, 'status', ...projectArgs];

await ensureStack();
process.stdout.write('| command | baseline | measured | ratio | goal |\n| --- | --- | --- | --- | --- |\n');
await compare('status', statusOf(against), statusOf(cli), 0.6, createOwnCache);

const screen = openTerminal({ args: projectArgs });
try {
  await screen.waitFor(/\bOK\b/, 30_000);
  await compare(
    'status --line',
    ['docker', 'compose', '--project-name', project, 'ps'],
    [...statusOf(cli), '--line'],
    2,
    // It finds the screen in the usual cache folder.
    () => ({}),
  );
} finally {
  await screen.quit();
}

for (const command of ['status', 'doctor']) await printRequestCounts(against, cli, [command, ...projectArgs]);
