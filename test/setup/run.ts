/** `npm test` and `.ci/run`: selects the tests, lints while the machine is being prepared, and starts Vitest. */
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { execa } from 'execa';
import { prepareMachine } from './prepare-machine.ts';
import { isSelected, listLiveFiles, selectSuitesFor, suiteNames } from './suites.ts';

const cwd = join(import.meta.dirname, '..', '..');
const selectableNames = ['smoke', 'gate', ...suiteNames, 'manual'];

const print = (text: string): void => void process.stdout.write(`${text}\n`);

function exitWithUsage(problem: string): never {
  const usage = 'usage: .ci/run [all | since COMMIT | SUITE...] [--list]';
  process.stderr.write(`${problem}\n${usage}\nsuites: ${selectableNames.join(' ')}\n`);
  process.exit(64);
}

/** Includes uncommitted changes and new files, and both names of a renamed file. */
async function listChangedPaths(commit: string): Promise<readonly string[]> {
  const diff = await execa('git', ['diff', '--name-only', '--no-renames', '-z', commit, '--'], { cwd, reject: false });
  if (diff.failed) exitWithUsage(`cannot compare with "${commit}": ${diff.stderr}`);
  const untracked = await execa('git', ['ls-files', '--others', '--exclude-standard', '-z'], { cwd });
  return `${diff.stdout}${untracked.stdout}`.split('\0').filter(Boolean);
}

async function resolveSelection(words: readonly string[]): Promise<readonly string[]> {
  if (words.length === 0) return ['smoke'];
  if (words[0] === 'since') {
    const [, commit, ...surplus] = words;
    if (commit === undefined || surplus.length > 0) exitWithUsage('"since" takes one commit');
    return ['gate', ...selectSuitesFor(await listChangedPaths(commit))];
  }

  const names = words.flatMap((word) => (word === 'all' ? ['gate', ...suiteNames] : [word]));
  const unknown = names.find((name) => !selectableNames.includes(name));
  if (unknown !== undefined) exitWithUsage(`unknown suite "${unknown}"; for one file, use npm run test:unit -- NAME`);
  return names;
}

/** Returns whether the program succeeded. */
async function run(program: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<boolean> {
  const { failed } = await execa(program, args, { cwd, env, preferLocal: true, stdio: 'inherit', reject: false });
  return !failed;
}

async function runSelection(selection: readonly string[], liveFiles: readonly string[]): Promise<boolean> {
  const hasUnitTier = selection.includes('smoke') || selection.includes('gate');
  print(`Running ${hasUnitTier ? 'lint, unit tests, ' : ''}${selection.join(', ')} (${liveFiles.length} live files)`);
  const lint = hasUnitTier ? run('npm', ['run', '-s', 'lint']) : true;
  const [isLintClean, machine] = await Promise.all([lint, prepareMachine()]);
  if (!isLintClean) return false;

  const runVitest = (...args: readonly string[]) =>
    run('vitest', ['run', '--root', 'test', ...args], { PAWS_TEST_SUITES: selection.join() });
  if (machine.hasEngine) return hasUnitTier ? runVitest() : runVitest('--project', '!unit');

  const hasPassed = hasUnitTier && (await runVitest('--project', 'unit'));
  print(
    `\nNot run, because no container engine is available:\n${liveFiles.map((file) => `  test/${file}`).join('\n')}`,
  );
  print(`\n${machine.advice}`);
  const isEngineRequired = process.env.CI === 'true' || selection.some((name) => name !== 'smoke');
  if (isEngineRequired) print('\nThe run has failed, because CI=true and named suites require these tests.');
  return hasPassed && !isEngineRequired;
}

const { values, positionals } = parseArgs({ strict: false });
const unknownOption = Object.keys(values).find((name) => name !== 'list');
if (unknownOption !== undefined) exitWithUsage(`unknown option "${unknownOption}"`);

const selection = await resolveSelection(positionals);
const liveFiles = listLiveFiles().filter((file) => isSelected(file, selection));
if (values.list) print(liveFiles.join('\n'));
else process.exit((await runSelection(selection, liveFiles)) ? 0 : 1);
