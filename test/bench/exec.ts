/** Compares `exec` and `psql -c` with `docker compose exec`, on pipes. `npm run bench -- exec [--sizes 5,60] [--rounds 15]` */
import { parseArgs } from 'node:util';
import { execa } from 'execa';
import { createProject, server } from '../changes/compose/own-project.ts';
import { cli } from '../helpers/pty.ts';
import { resolveImage } from '../platform/images/stand-ins.ts';
import { quantile } from './quantile.ts';

const { values } = parseArgs({
  options: { sizes: { type: 'string', default: '5,60' }, rounds: { type: 'string', default: '15' } },
});
const goalMs = 300;
const pairs = {
  exec: [
    ['docker', 'compose', 'exec', 'web0', 'true'],
    [cli, 'exec', 'web0', 'true'],
  ],
  'exec without an entry script': [
    ['docker', 'compose', 'exec', 'web1', 'true'],
    [cli, 'exec', 'web1', 'true'],
  ],
  'psql -c': [
    ['docker', 'compose', 'exec', 'db', 'psql', '-U', 'shop', '-c', 'select 1'],
    [cli, 'psql', '-c', 'select 1'],
  ],
};

/** Returns the medians. The first round fills the caches. The order alternates, so that a drift in speed cancels out. */
async function time(commands: readonly (readonly string[])[], cwd: string): Promise<readonly number[]> {
  const subjects = commands.map(([program = '', ...args]) => ({ program, args, times: [] as number[] }));
  for (let round = 0; round <= Number(values.rounds); round++) {
    for (const { program, args, times } of round % 2 === 0 ? subjects : subjects.toReversed()) {
      const { durationMs } = await execa(program, args, { cwd, stdin: 'ignore' });
      if (round > 0) times.push(durationMs);
    }
  }
  return subjects.map(({ times }) => Math.round(quantile(times, 0.5) ?? 0));
}

process.stdout.write('| | docker compose exec, ms | paws-top, ms | difference |\n| --- | --- | --- | --- |\n');
for (const size of values.sizes.split(',').map(Number)) {
  const services: Record<string, object> = {
    db: {
      image: await resolveImage('postgres:17'),
      environment: { POSTGRES_USER: 'shop', POSTGRES_PASSWORD: 'example' },
      healthcheck: { test: ['CMD', 'pg_isready', '-h', '127.0.0.1'], interval: '5s' },
    },
    cache: { image: await resolveImage('redis:7.4') },
  };
  const environment = { DATABASE_URL: 'postgres://shop:example@db/shop' };
  for (let index = 0; index < size - 2; index++) services[`web${index}`] = { ...server, environment };
  // paws-top has to look for a shell in this one.
  services.web1 = { ...server, environment, command: ['sleep', '10000'] };

  const project = createProject({ 'compose.yaml': { services } });
  try {
    await project.compose('up --wait');
    for (const [name, commands] of Object.entries(pairs)) {
      const [theirs = 0, ours = 0] = await time(commands, project.folder);
      process.stdout.write(`| ${name}, ${size} services | ${theirs} | ${ours} | ${ours - theirs} |\n`);
      if (ours - theirs > goalMs) process.exitCode = 1;
    }
  } finally {
    await project.remove();
  }
}
