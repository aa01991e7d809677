/** Prepares a run that has tests beyond the unit tier: the machine, and a stack for each worker. */
import type { TestProject } from 'vitest/node';
import { type AddressBlock, reserveAddresses } from '../helpers/addresses.ts';
import { prepareMachine, removeStack } from './prepare-machine.ts';
import { workers } from './schedule.ts';
import { serveSlots } from './slots.ts';

type Run = {
  /** The addresses of each worker's stack. */
  readonly stacks: readonly AddressBlock[];
  readonly slotsPort: number;
};

declare module 'vitest' {
  interface ProvidedContext {
    readonly run: Run;
    /** Whether the project's files wait for a slot (slots.ts). */
    readonly usesSlots: boolean;
  }
}

const keepStacks = process.env.PAWS_TEST_KEEP_STACKS === '1';

/** Vitest loads this module anew for each project, but the preparation is shared. */
const shared = globalThis as { pawsTestRun?: Run };

export default async function setup(project: TestProject): Promise<() => Promise<void>> {
  const isFirst = shared.pawsTestRun === undefined;
  const run = shared.pawsTestRun ?? (await startRun());
  shared.pawsTestRun = run;
  project.provide('run', run);
  return async () => {
    if (isFirst) await removeStacksUnlessKept(run.stacks);
  };
}

async function startRun(): Promise<Run> {
  // run.ts has prepared the machine already.
  if (process.env.PAWS_TEST_SUITES === undefined) await prepareMachineOrExit();
  const stacks = await reserveStacks();
  // The stack of the end-to-end files would otherwise take CPU from the files that run in parallel.
  return { stacks, slotsPort: await serveSlots(workers, () => removeStacksUnlessKept(stacks)) };
}

async function reserveStacks(): Promise<readonly AddressBlock[]> {
  const stacks: AddressBlock[] = [];
  while (stacks.length < workers) {
    const stack = await reserveAddresses({ reuseStack: true });
    // An interrupted run leaves its stacks in any state.
    if (keepStacks || (await removeStack(stack))) stacks.push(stack);
  }
  return stacks;
}

/** Ends the run if there is no engine, because Vitest would bury the advice in a stack trace. */
async function prepareMachineOrExit(): Promise<void> {
  const machine = await prepareMachine();
  if (machine.hasEngine) return;

  const lines = [
    'No test was run, because some of the selected tests need a container engine.',
    `paws-top: ${machine.advice}`,
    'To run the tests that need no engine: npm run test:unit',
  ];
  process.stderr.write(`${lines.join('\n\n')}\n`);
  process.exit(1);
}

async function removeStacksUnlessKept(stacks: readonly AddressBlock[]): Promise<void> {
  if (!keepStacks) await Promise.all(stacks.map(removeStack));
}
