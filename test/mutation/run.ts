/** `npm run test:mutation -- [PART…]`: plants one small bug at a time in a copy of the source, and runs the unit tests. */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { type Part, parts } from './parts.ts';

const strykerVersion = '10.3.0';
const minScorePercent = 90;

const root = join(import.meta.dirname, '..', '..');
/** Stryker is larger than 60 MB, so it is no dependency of the package. */
const cacheDir = join(root, 'node_modules', '.cache', `stryker-${strykerVersion}`);
const strykerPath = join(cacheDir, 'node_modules', '.bin', 'stryker');

type Position = { readonly line: number; readonly column: number };
type Mutant = {
  readonly status: string;
  readonly replacement: string;
  readonly location: { readonly start: Position; readonly end: Position };
};
type Report = { readonly files: Record<string, { readonly source: string; readonly mutants: readonly Mutant[] }> };

const print = (line: string): unknown => process.stdout.write(`${line}\n`);

async function installStryker(): Promise<void> {
  if (existsSync(strykerPath)) return;
  print(`Installing Stryker ${strykerVersion}`);
  mkdirSync(cacheDir, { recursive: true });
  const options = ['--prefix', cacheDir, '--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'];
  await execa('npm', ['install', ...options, `@stryker-mutator/core@${strykerVersion}`], { stdio: 'inherit' });
}

async function runStryker(name: string, part: Part, workDir: string): Promise<Report> {
  const reportPath = join(cacheDir, `${name}.json`);
  const configPath = join(workDir, 'stryker.json');
  const config = {
    mutate: part.sources.map((pattern) => `source/${pattern}`),
    plugins: [join(import.meta.dirname, 'plugin.ts')],
    testRunner: 'loaded-tests',
    ignorers: ['exclusions'],
    ignorePatterns: ['/dist', '/demo.gif'],
    tempDirName: join(workDir, 'sandboxes'),
    disableTypeChecks: false,
    // A timeout counts as a kill, so a busy machine must not cause one. Stryker ends endless loops by counting.
    timeoutMS: 30_000,
    reporters: ['json', process.stdout.isTTY ? 'progress' : 'progress-append-only'],
    jsonReporter: { fileName: reportPath },
    logLevel: 'error',
  };
  writeFileSync(configPath, JSON.stringify(config));
  // Property tests run again for each mutant, so they try fewer inputs.
  const env = {
    PAWS_TEST_PART: name,
    PAWS_TEST_RUNS: '20',
    PAWS_TOP_STRICT: '1',
    TMPDIR: workDir,
    XDG_STATE_HOME: workDir,
  };
  const { failed } = await execa(strykerPath, ['run', configPath], { cwd: root, env, stdio: 'inherit', reject: false });
  if (failed) process.exit(1);
  return JSON.parse(readFileSync(reportPath, 'utf8'));
}

function formatChange(source: string, { location, replacement }: Mutant): string {
  const { start, end } = location;
  const lines = source.split('\n').slice(start.line - 1, end.line);
  const endOffset = lines.slice(0, -1).reduce((sum, line) => sum + line.length + 1, end.column - 1);
  const original = lines.join('\n').slice(start.column - 1, endOffset);
  return [original, replacement].map((code) => code.replaceAll(/\s+/g, ' ').slice(0, 100)).join('  ->  ');
}

/** Prints the survivors, and returns the part's score. */
function summarize(name: string, report: Report, seconds: number) {
  const statuses: string[] = [];
  for (const [file, { source, mutants }] of Object.entries(report.files)) {
    for (const mutant of mutants.toSorted((a, b) => a.location.start.line - b.location.start.line)) {
      statuses.push(mutant.status);
      if (['Killed', 'Timeout', 'Ignored'].includes(mutant.status)) continue;
      const { line, column } = mutant.location.start;
      print(`${file}:${line}:${column}  ${mutant.status}  ${formatChange(source, mutant)}`);
    }
  }

  const count = (wanted: string): number => statuses.filter((status) => status === wanted).length;
  const killed = count('Killed') + count('Timeout');
  const total = statuses.length - count('Ignored');
  const percent = (100 * killed) / total;
  const details = `${count('Timeout')} by timeout; ${count('Ignored')} more excluded; ${seconds.toFixed(0)} s`;
  const line = `${name}: ${percent.toFixed(1)} %, ${killed} of ${total} mutants killed (${details})`;
  return { line, hasPassed: percent >= minScorePercent };
}

const requested = process.argv.slice(2);
if (!requested.every((name) => Object.hasOwn(parts, name))) {
  process.stderr.write(`usage: npm run test:mutation -- [${Object.keys(parts).join('|')}]...\n`);
  process.exit(64);
}

await installStryker();
const workDir = realpathSync(mkdtempSync(join(tmpdir(), 'paws-mutation-')));
process.on('exit', () => rmSync(workDir, { recursive: true, force: true, maxRetries: 3 }));
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130));

const scores = [];
for (const [name, part] of Object.entries(parts)) {
  if (requested.length > 0 && !requested.includes(name)) continue;
  print(`Mutating ${part.sources.join(' and ')}`);
  const startedAt = performance.now();
  const report = await runStryker(name, part, workDir);
  scores.push(summarize(name, report, (performance.now() - startedAt) / 1000));
}

for (const { line, hasPassed } of scores) print(hasPassed ? line : `${line}: FAILED, below ${minScorePercent} %`);
process.exitCode = scores.every(({ hasPassed }) => hasPassed) ? 0 : 1;
