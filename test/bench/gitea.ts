/**
 * Compares the time of a whole rehearsal of Gitea, and the repositories that it leaves, with another build's:
 * `npm run bench -- gitea --against OTHER/dist/cli.js`. Needs root and micromamba.
 */
import { loadavg } from 'node:os';
import { parseArgs } from 'node:util';
import { startPostgres } from '../helpers/postgres-server.ts';
import { cli } from '../helpers/pty.ts';
import { rehearseApplication } from '../rehearsal/applications/application.ts';
import { installGitea } from '../rehearsal/applications/gitea.ts';

const { values } = parseArgs({ options: { against: { type: 'string' } } });
if (values.against === undefined) {
  process.stderr.write('bench: --against must name another cli.js\n');
  process.exit(64);
}

async function measureBuild(path: string): Promise<{ readonly ms: number; readonly repositories: number }> {
  const postgres = await startPostgres();
  try {
    const gitea = await installGitea(postgres);
    // Both builds get the read, because version 1.1.0 requires one.
    const flags = [...gitea.createRepository, ...gitea.readRepository];
    const { ms, trials, why } = await rehearseApplication(gitea, flags, [process.execPath, path]);
    const { length: repositories } = await postgres.query("select from repository where name <> 'shop'", 'gitea');
    const figures = `${(ms / 1_000).toFixed()} s, ${trials.length} trials, ${repositories} repositories`;
    process.stdout.write(`${path}: ${figures}, load ${loadavg()[0]?.toFixed(1)}\n`);
    if (!trials.some(({ kind }) => kind === 'blackhole')) throw new Error(`${path} did not run every trial: ${why}`);
    return { ms, repositories };
  } finally {
    await postgres.stop();
  }
}

function report(name: string, ratio: number, goal: number): void {
  const isMet = ratio <= goal;
  process.stdout.write(`${isMet ? 'ok    ' : 'MISSED'}  ${name}: ${ratio.toFixed(2)}\n`);
  if (!isMet) process.exitCode = 1;
}

const current = await measureBuild(cli);
const other = await measureBuild(values.against);
report('at most half the time', current.ms / other.ms, 1 / 2);
report('at most a third of the repositories', current.repositories / other.repositories, 1 / 3);
