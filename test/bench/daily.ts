/**
 * Times the daily commands, on pipes, and the daily keys, beside Compose's and beside another build's.
 * `npm run bench -- daily --against OTHER/dist/cli.js [--sizes 4,60] [--rounds 9] [--only PATTERN]`
 * With `--included PROJECT`, it times the commands that change nothing on that included stack, which must be running.
 */
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { execa } from 'execa';
import { createProject, server } from '../changes/compose/own-project.ts';
import { cli, openTerminal, plainEnvironment } from '../helpers/pty.ts';
import { resolveImage } from '../platform/images/stand-ins.ts';
import { keyRows, timeKeys } from './daily-keys.ts';
import { createOwnCache } from './own-cache.ts';
import { cpuMeter } from './processes.ts';
import { quantile } from './quantile.ts';

/** The words of a command are separated by spaces. `goal` limits the ratio to Compose's time. */
type Row = {
  readonly ours: string;
  readonly compose: string | readonly string[];
  readonly goal?: number;
  readonly isBesideScreen?: true;
  /** A command of Compose that runs before each measurement. */
  readonly prepare?: string;
};
type Stack = { readonly title: string; readonly cwd: string; readonly name?: string; readonly rows: readonly Row[] };
type Subject = { readonly argv: readonly string[]; readonly env: NodeJS.ProcessEnv };

const { values } = parseArgs({
  options: {
    against: { type: 'string' },
    included: { type: 'string' },
    sizes: { type: 'string', default: '4,60' },
    rounds: { type: 'string', default: '9' },
    only: { type: 'string', default: '' },
  },
});
const rounds = Number(values.rounds);
const sizes = values.sizes.split(',').map(Number);
if (values.against === undefined || !(rounds > 0) || !sizes.every((size) => size >= 4)) {
  process.stderr.write('bench: --against must name another cli.js, --rounds must be greater than 0, ');
  process.stderr.write('and each of --sizes at least 4\n');
  process.exit(64);
}
const builds = [resolve(values.against), cli].map((path) => ({ path, env: createOwnCache() }));

const toWords = (line: Row['compose']): readonly string[] => (typeof line === 'string' ? line.split(' ') : line);

/** `login` sets a variable from one that the container has. */
const execClient = (service: string, line: string, login?: string): Row['compose'] =>
  login === undefined ? `exec ${service} ${line}` : ['exec', service, 'sh', '-c', `${login} exec ${line}`];

const listReadingRows = (database: string, cache: string, logins: readonly string[] = []): readonly Row[] => [
  { ours: 'status', compose: 'ps' },
  { ours: 'status --line', compose: 'ps', goal: 1.5, isBesideScreen: true },
  { ours: 'logs --no-follow --tail 20', compose: 'logs --tail 20', goal: 2 },
  { ours: `logs --no-follow --tail 20 ${database}`, compose: `logs --tail 20 ${database}`, goal: 2 },
  { ours: 'psql -c select', compose: execClient(database, 'psql -U postgres -c select', logins[0]), goal: 2 },
  { ours: 'redis-cli ping', compose: execClient(cache, 'redis-cli ping', logins[1]), goal: 2 },
  { ours: 'env', compose: `port ${database} 5432` },
  { ours: `exec ${cache} true`, compose: `exec ${cache} true`, goal: 2 },
];
const includedRows = listReadingRows('patroni1', 'redis1', [
  'PGPASSWORD=$PATRONI_SUPERUSER_PASSWORD',
  'REDISCLI_AUTH=$REDIS_PASSWORD',
]);
const projectRows: readonly Row[] = [
  ...listReadingRows('db', 'cache'),
  { ours: 'exec without-script true', compose: 'exec without-script true', goal: 2 },
  { ours: 'run --rm --no-deps web0 true', compose: 'run --rm --no-deps web0 true', goal: 2 },
  { ours: 'restart --yes web0', compose: 'restart web0', goal: 2 },
  { ours: 'stop --yes web0', compose: 'stop web0', goal: 2, prepare: 'start web0' },
  { ours: 'start web0', compose: 'start web0', goal: 2, prepare: 'stop web0' },
  { ours: 'up --yes', compose: 'up --detach --wait', goal: 2 },
];

/** The first round fills the caches. The order alternates, so that a drift in the machine's speed cancels out. */
async function timeInTurns(subjects: readonly Subject[], cwd: string, prepare: Subject | null) {
  const run = ({ argv: [program = '', ...args], env }: Subject) =>
    execa(program, args, { cwd, env: plainEnvironment(env), extendEnv: false, stdin: 'ignore' });
  const samples = subjects.map((subject) => ({ subject, wall: [] as number[], cpu: [] as number[] }));
  for (let round = 0; round <= rounds; round++) {
    for (const { subject, wall, cpu } of round % 2 === 0 ? samples : samples.toReversed()) {
      if (prepare !== null) await run(prepare);
      const readCpuMs = cpuMeter([process.pid]);
      const { durationMs } = await run(subject);
      if (round === 0) continue;
      wall.push(durationMs);
      cpu.push(Math.round(readCpuMs()));
    }
  }
  return samples.map(({ wall, cpu }) => ({ wallMs: quantile(wall, 0.5) ?? 0, cpuMs: quantile(cpu, 0.5) ?? 0 }));
}

/** Each build has a cache folder of its own, and so finds only its own screen. */
async function besideScreens<T>(cwd: string, flags: readonly string[], work: () => Promise<T>): Promise<T> {
  const screens = builds.map(({ path, env }) =>
    openTerminal({ command: process.execPath, args: [path, ...flags], cwd, env }),
  );
  try {
    await Promise.all(screens.map((screen) => screen.waitFor(/\bOK\b/, 60_000)));
    return await work();
  } finally {
    await Promise.all(screens.map((screen) => screen.quit()));
  }
}

async function measureStack({ title, cwd, name, rows }: Stack): Promise<void> {
  const flags = name === undefined ? [] : ['--project', name];
  const toCompose = (line: Row['compose']): Subject => ({
    argv: ['docker', 'compose', ...(name === undefined ? [] : ['--project-name', name]), ...toWords(line)],
    env: {},
  });

  for (const { ours, compose, goal, isBesideScreen, prepare } of rows) {
    if (!new RegExp(values.only).test(ours)) continue;
    const args = ours.split(' ').toSpliced(1, 0, ...flags);
    const subjects = [toCompose(compose), ...builds.map(({ path, env }) => ({ argv: [path, ...args], env }))];
    const time = () => timeInTurns(subjects, cwd, prepare === undefined ? null : toCompose(prepare));
    const figures = await (isBesideScreen ? besideScreens(cwd, flags, time) : time());

    const [theirs = 0, other = 0, own = 0] = figures.map(({ wallMs }) => wallMs);
    const times = figures.map(({ wallMs, cpuMs }) => `${wallMs.toFixed()} (${cpuMs})`);
    const ratios = [own / other, other / theirs, own / theirs].map((ratio) => ratio.toFixed(2));
    const command = `\`${ours}\`${isBesideScreen ? ' beside a screen' : ''}`;
    process.stdout.write(`| ${[title, command, ...times, ...ratios, goal ?? '–'].join(' | ')} |\n`);
    if (own / theirs > (goal ?? Infinity)) process.exitCode = 1;
  }
}

/** The builds take turns as a whole, because two screens would share the cores. */
async function measureKeys(title: string, cwd: string): Promise<void> {
  const byBuild: (readonly number[])[] = [];
  for (const build of builds) byBuild.push(await timeKeys(build, cwd, rounds));
  for (const [index, { key, compose }] of keyRows.entries()) {
    const peers = compose === undefined ? [] : [{ argv: ['docker', 'compose', ...toWords(compose)], env: {} }];
    const theirs = (await timeInTurns(peers, cwd, null))[0]?.wallMs ?? Number.NaN;
    const [other = 0, own = 0] = byBuild.map((times) => times[index]);
    const times = [theirs, other, own].map((ms) => ms.toFixed());
    const ratios = [own / other, other / theirs, own / theirs].map((ratio) => ratio.toFixed(2));
    const cells = [title, `the key \`${key}\``, ...times, ...ratios, '–'];
    process.stdout.write(`| ${cells.join(' | ').replaceAll('NaN', '–')} |\n`);
  }
}

async function measureProject(size: number): Promise<void> {
  const environment = { DATABASE_URL: 'postgres://postgres:example@db/shop', REDIS_URL: 'redis://cache' };
  const services: Record<string, object> = {
    db: {
      image: await resolveImage('postgres:17'),
      environment: { POSTGRES_DB: 'shop', POSTGRES_PASSWORD: 'example' },
      healthcheck: { test: ['CMD', 'pg_isready', '-h', '127.0.0.1'], interval: '5s', start_period: '5m' },
      ports: ['127.0.0.1::5432'],
    },
    cache: { image: await resolveImage('redis:7.4'), command: '--protected-mode no', ports: ['127.0.0.1::6379'] },
    // paws-top has to look for a shell in this one.
    'without-script': { ...server, environment, command: ['sleep', '10000'] },
  };
  const command = ['sh', '-c', `seq --format 'served request %g' 100; ${server.command.at(-1)}`];
  for (let index = 0; index < size - 3; index++) services[`web${index}`] = { ...server, environment, command };

  const project = createProject({ 'compose.yaml': { services } });
  try {
    await project.compose('up --wait');
    await measureStack({ title: `${size} services`, cwd: project.folder, rows: projectRows });
    if (new RegExp(values.only).test('keys')) await measureKeys(`${size} services`, project.folder);
  } finally {
    await project.remove();
  }
}

process.stdout.write('Medians in ms, with the CPU time of the command and its children in parentheses.\n\n');
process.stdout.write(
  '| stack | command | Compose | other | this | this ÷ other | other ÷ Compose | this ÷ Compose | goal |\n',
);
process.stdout.write(`${'| --- '.repeat(9)}|\n`);
if (values.included === undefined) for (const size of sizes) await measureProject(size);
else
  await measureStack({
    title: 'included',
    cwd: '/',
    name: values.included,
    rows: includedRows,
  });
