/** Runs sequences one after another, on one stack and with one screen. README.md describes the variables. */
import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { memory } from '../bench/processes.ts';
import { cli, type PtyTerminal } from '../helpers/pty.ts';
import { createClient } from './client.ts';
import { type DayResult, runDay } from './day.ts';
import type { Problem } from './oracles.ts';
import { openScreen } from './screen.ts';
import { generateSequence, type Mode, modes, type Sequence } from './sequence.ts';
import { describeResources, docker, eraseStack, readContainers, runProduct, type Stack, startStack } from './stack.ts';

export type Series = {
  /** Prints one line, and keeps the evidence of a failure. It first rebuilds a stack that was left unhealthy. */
  run(sequence: Sequence): Promise<DayResult>;
  terminal(): PtyTerminal;
  /** The screen's RSS in each minute, in MB. */
  readonly residentMegabytes: readonly number[];
  /** Prints the score, and ends the screen and the client. The stack stays, and is healthy if `keepsStack` is set. */
  close(options: { readonly keepsStack: boolean }): Promise<void>;
};

const print = (text: string): void => void process.stdout.write(`${text}\n`);

/** Parses a list such as `1-20,31`. */
export function parseSeeds(text: string): number[] {
  return text.split(',').flatMap((part) => {
    const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(part) ?? [];
    const length = Number(last) - Number(first) + 1;
    if (!(length > 0)) throw new Error(`PAWS_TEST_DAYS: "${part}" is neither a seed nor a range such as 1-20`);
    return Array.from({ length }, (_, index) => Number(first) + index);
  });
}

function parseMode(text: string): Mode {
  const mode = modes.find((candidate) => candidate === text);
  if (mode === undefined) throw new Error(`PAWS_TEST_MODE: "${text}" is not ${modes.join(' or ')}`);
  return mode;
}

/** Returns the sequences that the variables select. Without a mode, each seed gives one sequence of each default mode. */
export function selectSequences(defaultSeeds: string, defaultModes: readonly Mode[]): Sequence[] {
  const { PAWS_TEST_DAYS = defaultSeeds, PAWS_TEST_MODE, PAWS_TEST_ENGINE_RESTARTS } = process.env;
  const selected = PAWS_TEST_MODE?.split(',').map(parseMode) ?? defaultModes;
  const restartsEngine = PAWS_TEST_ENGINE_RESTARTS === '1';
  const seeds = parseSeeds(PAWS_TEST_DAYS);
  return selected.flatMap((mode) => seeds.map((seed) => generateSequence(seed, { mode, restartsEngine })));
}

/** Returns the stack that the environment names. */
export function readStack(): Stack {
  const { PAWS_PROJECT: project, PAWS_SUBNET_PREFIX: subnetPrefix, PAWS_TEST_CLI: program = cli } = process.env;
  if (project === undefined || subnetPrefix === undefined) throw new Error('no addresses were reserved for the stack');
  return { project, subnetPrefix, program };
}

/** The stack must be healthy. */
export async function openSeries(): Promise<Series> {
  const stack = readStack();
  const busyProcesses = Number(process.env.PAWS_TEST_LOAD ?? 0);
  const { PAWS_TEST_LOADED_DAYS } = process.env;
  const loadedSeeds = PAWS_TEST_LOADED_DAYS === undefined ? null : parseSeeds(PAWS_TEST_LOADED_DAYS);
  let slowness = busyProcesses > 0 && loadedSeeds === null ? 3 : 1;
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-bad-days-'));
  const connect = () => createClient(stack, folder, 2_000 * slowness);
  let client = await connect();
  let screen = openScreen(stack);
  let isHealthy = true;
  const passed: string[] = [];
  const failed: string[] = [];

  const residentMegabytes: number[] = [];
  const sampler = setInterval(() => {
    if (!screen.hasExited()) residentMegabytes.push(Math.round(memory(screen.terminal.pid).residentBytes / 1e6));
  }, 60_000);

  async function rebuild(): Promise<void> {
    await client.close();
    await eraseStack(stack);
    await startStack(stack);
    client = await connect();
    isHealthy = true;
  }

  /** The client's time limit is set when it starts. */
  async function setSlowness(factor: number): Promise<void> {
    if (factor === slowness) return;
    slowness = factor;
    await client.ask('drop');
    await client.close();
    client = await connect();
  }

  /** Returns what went wrong with the screen since the last sequence, because a rebuild is no excuse for it. */
  async function prepare(): Promise<Problem[]> {
    if (!isHealthy) await rebuild();
    const problems = screen.takeProblems();
    if (screen.hasExited()) {
      print(`the screen is opened again; it had ended with:\n${screen.terminal.screen().trim()}`);
      screen = openScreen(stack);
    }
    return problems.map(({ code, text }) => ({ code, text: `before the first fault, ${text}` }));
  }

  async function run(sequence: Sequence): Promise<DayResult> {
    const earlierProblems = await prepare();
    const isLoaded = busyProcesses > 0 && (loadedSeeds?.includes(sequence.seed ?? 0) ?? true);
    await setSlowness(isLoaded ? 3 : 1);
    const begun = performance.now();
    const stopLoad = startLoad(isLoaded ? busyProcesses : 0);
    const result = await runDay(sequence, { stack, client, screen, slowness }).finally(stopLoad);
    const seconds = Math.round((performance.now() - begun) / 1000);
    isHealthy = result.isHealthy;
    result.problems.push(...earlierProblems);

    const { faults, problems, notes, log } = result;
    const remarks = [...problems.map(({ code, text }) => `${code}: ${text.split('\n', 1)[0]}`), ...notes];
    const verdict = problems.length === 0 ? 'passed' : 'FAILED';
    print(
      [`${sequence.name}: ${faults.join(', ')}; ${sequence.recovery}; ${verdict} in ${seconds} s`, ...remarks].join(
        ' | ',
      ),
    );
    (problems.length === 0 ? passed : failed).push(sequence.name);

    const evidence = join(folder, sequence.name.replaceAll(' ', '-'));
    mkdirSync(evidence, { recursive: true });
    writeFileSync(join(evidence, 'steps.txt'), log.join('\n'));
    if (problems.length > 0) await keepEvidence(stack, evidence);
    return result;
  }

  async function close({ keepsStack }: { readonly keepsStack: boolean }): Promise<void> {
    clearInterval(sampler);
    print(`RSS of the screen in each minute, in MB: ${residentMegabytes.join(' ') || 'less than a minute has passed'}`);
    print(`${passed.length} of ${passed.length + failed.length} sequences passed; the evidence is in ${folder}`);
    if (failed.length > 0) print(`failed: ${failed.join(', ')}`);
    await screen.terminal.quit();
    try {
      if (keepsStack && isHealthy) await client.ask('drop');
      else if (keepsStack) await rebuild();
    } finally {
      await client.close();
    }
  }

  print(`the evidence goes to ${folder}`);
  return { run, terminal: () => screen.terminal, residentMegabytes, close };
}

/** Starts processes that each keep a core busy. They also end by themselves if this process dies. */
function startLoad(count: number): () => void {
  const script = 'while kill -0 "$PPID"; do :; done';
  const children = Array.from({ length: count }, () => spawn('sh', ['-c', script], { stdio: 'ignore' }));
  return () => {
    for (const child of children) child.kill();
  };
}

async function keepEvidence(stack: Stack, folder: string): Promise<void> {
  const save = async (name: string, text: Promise<string>) =>
    writeFileSync(join(folder, name), await text.catch((error: unknown) => `cannot be read: ${error}`));
  const status = runProduct(stack, ['status', '--json'], 60_000).then(({ stdout, stderr }) => stdout + stderr);
  await Promise.all([save('status.json', status), save('resources.txt', describeResources(stack))]);
  for (const [service, { id }] of Object.entries(await readContainers(stack)))
    await save(`${service}.log`, docker('logs', '--timestamps', '--tail', '500', id));
}
