/**
 * Drills real client libraries, with their defaults and with the change that reports advise, and writes the table in
 * source/manual/drills.md: `npm run bench -- clients [FAULT…]`. The other faults' results are those of earlier runs.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { checkApp } from '../../source/application/app.ts';
import { isAppFailing } from '../../source/application/app-result.ts';
import { waitUntil } from '../../source/base/wait.ts';
import type { ByPlace, ClientFault } from '../../source/model/drills/client-libraries.ts';
import type { AppDrillResult, DrillReport } from '../../source/model/drills/report.ts';
import { runCli } from '../helpers/cli.ts';
import { freePort, programCache } from '../helpers/programs.ts';
import { clientPrograms } from './clients/programs.ts';
import { installRuntimes } from './clients/runtimes.ts';
import { type ClientStack, withStack } from './clients/stacks.ts';
import {
  faultTitles,
  formatTables,
  isApplicable,
  type Library,
  libraries,
  type Observations,
  type Results,
} from './clients/table.ts';

const inject = (fault: string, ...targets: string[]) => targets.map((target) => ({ fault, target }));
const limit = { app: { outage: '20s' } };
const steps: Readonly<Record<ClientFault, object>> = {
  crash: { break: inject('kill', 'db', 'cache'), hold: '3s', 'beyond-tolerance': true },
  switchover: {
    break: [...inject('patroni-switchover', 'patroni.leader'), ...inject('redis-switchover', 'redis.master')],
  },
  demotion: { drill: 'postgres-demote', expect: limit },
  blackhole: { break: inject('blackhole', 'db', 'cache'), expect: limit },
};

const allFaults = Object.keys(faultTitles) as ClientFault[];
const wanted = process.argv.slice(2);
if (wanted.some((name) => !Object.hasOwn(steps, name))) {
  process.stderr.write(`bench: the faults are ${allFaults.join(', ')}\n`);
  process.exit(64);
}

const runtimes = await installRuntimes();
const interrupted = new AbortController();
process.on('SIGINT', () => interrupted.abort());

function programOf({ name }: Library) {
  const program = clientPrograms[name];
  if (program === undefined) throw new Error(`${name} has no program in test/bench/clients/programs.ts`);
  return { ...program, ...runtimes[program.runtime] };
}

async function startApp(
  library: Library,
  change: ByPlace,
  fault: ClientFault,
  stack: ClientStack,
  signal: AbortSignal,
) {
  const { prepare, source } = programOf(library);
  const port = await freePort();
  const [file = '', ...args] = prepare(`app${port}`, source(change));
  const address = stack[library.system];
  const env = {
    PORT: String(port),
    DATABASE_HOST: address.host,
    DATABASE_PORT: String(address.port),
    // Requests that overlap by chance would make a pool grow, and its new connection would hide the demoted one.
    ...(fault === 'demotion' && { SERIAL: '1' }),
  };
  const child = execa(file, args, { env, cancelSignal: signal, killSignal: 'SIGKILL', reject: false });
  let hasExited = false;
  void child.then(() => {
    hasExited = true;
  });
  const url = `http://127.0.0.1:${port}/`;
  const isDecided = async () => hasExited || (await checkApp({ url }, 5_000)) === null;
  const isUp = (await waitUntil(isDecided, { intervalMs: 200, timeoutMs: 60_000, signal })) && !hasExited;
  if (isUp) return { url, hasExited: () => hasExited };
  child.kill();
  throw new Error(`${library.name} did not start:\n${(await child).stderr.slice(0, 2_000)}`);
}

function describeOutcome(result: AppDrillResult | undefined, hasExited: boolean): string {
  if (result === undefined || result.excused !== undefined) throw new Error('an application was not measured');
  if (!isAppFailing(result)) return 'recovers';
  if (hasExited) return 'exits';
  return result.code === 'app.timeout' ? 'hangs' : 'keeps failing';
}

/** Runs every library, with and without its change, as the applications of one drill. */
async function drillLibraries(fault: ClientFault, stack: ClientStack): Promise<Observations> {
  const ended = new AbortController();
  const signal = AbortSignal.any([ended.signal, interrupted.signal]);
  try {
    const apps = [];
    for (const library of libraries.filter((candidate) => isApplicable(candidate, fault))) {
      const change = library.changes[fault];
      const plain = await startApp(library, {}, fault, stack, signal);
      apps.push({ library, plain, changed: change && (await startApp(library, change, fault, stack, signal)) });
    }

    const file = join(stack.folder, 'drill.yaml');
    const urls = apps.flatMap(({ plain, changed }) => [plain.url, changed?.url]).filter(Boolean);
    writeFileSync(file, JSON.stringify({ name: fault, app: urls, steps: [steps[fault]] }));
    const args = ['drill', '--file', file, '--yes', '--json', '--project', stack.project];
    const { stdout, stderr } = await runCli(args, { timeoutMs: 400_000 });
    const output = JSON.parse(stdout || '{}');
    const report: Partial<DrillReport> = output.runs?.[0] ?? output;
    const isSound = report.apps !== undefined && report.codes?.every((code) => /^drill\.(app-down|limit-)/.test(code));
    if (!isSound) throw new Error(`the drill says nothing about the applications: ${report.why ?? stderr}`);

    const outcomeOf = ({ url, hasExited }: Awaited<ReturnType<typeof startApp>>) =>
      describeOutcome(
        report.apps?.find(({ app }) => app === url),
        hasExited(),
      );
    const results: Observations = {};
    for (const { library, plain, changed } of apps) {
      const { packages, readVersion } = programOf(library);
      const versions = await Promise.all(packages.map(async (name) => `${name} ${await readVersion(name)}`));
      const change = changed && { code: library.changes[fault] ?? {}, outcome: outcomeOf(changed) };
      results[library.name] = { versions: versions.join(', '), outcome: outcomeOf(plain), ...(change && { change }) };
      process.stdout.write(`${fault}: ${library.name}: ${outcomeOf(plain)}; changed: ${change?.outcome ?? '-'}\n`);
    }
    return results;
  } finally {
    ended.abort();
  }
}

const resultsFile = join(programCache, 'client-results.json');
const results: Results = existsSync(resultsFile) ? JSON.parse(readFileSync(resultsFile, 'utf8')) : {};
for (const fault of wanted.length === 0 ? allFaults : (wanted as ClientFault[])) {
  results[fault] = await withStack(fault, (stack) => drillLibraries(fault, stack));
  writeFileSync(resultsFile, JSON.stringify(results));
}

const { markdown, problems } = formatTables(results);
if (problems.length > 0) {
  process.stderr.write(`The table was not written:\n${problems.map((text) => `  ${text}\n`).join('')}`);
  process.exit(1);
}
const page = join(import.meta.dirname, '../../source/manual/drills.md');
const generated = /(?<=<!-- clients:start -->\n).*(?=<!-- clients:end -->)/s;
writeFileSync(
  page,
  readFileSync(page, 'utf8').replace(generated, () => `\n${markdown}\n\n`),
);
process.stdout.write(`${markdown}\n`);
