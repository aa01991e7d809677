/** When test files run. A file declares it with a comment such as `// @module-tag slow`. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import type { SlotRequest } from './slots.ts';

/** Two files keep two cores busy. A third makes the run no shorter, and makes healthy servers miss their timeouts. */
export const workers = Number(process.env.PAWS_TEST_WORKERS ?? 2);

export const tags = [
  { name: 'serial', description: 'Runs with no other file in parallel, because load would change its result.' },
  { name: 'heavy', description: 'Runs a dozen servers or more of its own, so other heavy files wait.' },
  { name: 'slow', description: 'Takes longer than most files of its group, so it starts first.' },
  { name: 'last', description: 'Leaves the stack in another profile, so it runs after the other end-to-end files.' },
];

const root = join(import.meta.dirname, '..');

const hasTag = (file: string, tag: string): boolean => readFileSync(file, 'utf8').includes(`// @module-tag ${tag}\n`);

const usesStack = (file: string): boolean =>
  file.endsWith('.e2e.test.ts') || (hasTag(file, 'serial') && /ensure(Stack|Profile)/.test(readFileSync(file, 'utf8')));

/** Lists the files that match the patterns and have a tag. Vitest's own filter would load the others and report them as skipped. */
export const filesTagged = (patterns: string[], tag: string): string[] =>
  globSync(patterns, { cwd: root }).filter((file) => hasTag(join(root, file), tag));

/** Heavy files come first, because they cannot share the work between slots. Within each group, slow files come first. */
export function slotRequestFor(file: string): SlotRequest {
  const isHeavy = hasTag(file, 'heavy');
  return { isHeavy, rank: (isHeavy ? 0 : 2) + (hasTag(file, 'slow') ? 0 : 1) };
}

/** Starts files in the order in which they get a slot. Those that share the stack come last, and always in the same order. */
export class RankSequencer extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number =>
      hasTag(moduleId, 'last') ? Number.MAX_SAFE_INTEGER : slotRequestFor(moduleId).rank;
    const name = ({ moduleId }: TestSpecification): string => (usesStack(moduleId) ? moduleId : '');
    return (await super.sort(files)).toSorted((a, b) => rank(a) - rank(b) || name(a).localeCompare(name(b), 'en'));
  }
}
