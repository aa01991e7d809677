import { readFileSync } from 'node:fs';
import { onTestFinished } from 'vitest';
import type { JournalEntry } from '../../source/systems/contract/drills/types.ts';
import { runCli } from '../helpers/cli.ts';
import { journalFiles, type RunningDrill, startDrill } from '../helpers/drill.ts';
import { containerOf, projectArgs } from '../helpers/stack.ts';

/** Starts a drill that ends with the test. */
export function startTestDrill(...args: readonly string[]): RunningDrill {
  const running = startDrill([...args, '--yes', '--json']);
  onTestFinished(async ({ task }) => {
    await running.end();
    // The journal is about to be deleted with the test's state directory.
    if (task.result?.state === 'fail') await runCli(['heal', ...projectArgs]);
  });
  return running;
}

/** Finds the container that the running drill has paused, from its journal. */
export async function findPausedContainer() {
  const entries = journalFiles().map((path) => JSON.parse(readFileSync(path, 'utf8')) as JournalEntry);
  const entry = entries.find(({ undo }) => undo.some(({ op }) => op === 'unpause'));
  const undo = entry?.undo.find(({ op }) => op === 'unpause');
  if (entry === undefined || undo === undefined) throw new Error('no pause is in the journal');
  const container = await containerOf(undo.name);
  const isPaused = async () => (await container.inspect()).State.Paused;
  return { deadlineAt: entry.deadlineAt, isPaused, name: undo.name };
}
