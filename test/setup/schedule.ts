/** When test files run. A file declares it with a comment such as `// @module-tag slow`. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** Two files keep two cores busy. A third makes the run no shorter, and makes healthy servers miss their timeouts. */
export const workers = Number(process.env.PAWS_TEST_WORKERS ?? 2);

export const tags = [
  { name: 'smoke', description: 'An end-to-end file that `npm test` runs.' },
  { name: 'serial', description: 'Runs with no other file in parallel, because load would change its result.' },
  { name: 'heavy', description: 'Runs a dozen servers or more of its own, so only one such file runs at a time.' },
  { name: 'slow', description: 'Takes over a minute, so it starts first.' },
];

const root = join(import.meta.dirname, '..');

export const hasTag = (file: string, tag: string): boolean =>
  readFileSync(file, 'utf8').includes(`// @module-tag ${tag}\n`);

/** Lists the files that match a pattern and have a tag. Vitest's own filter would load the others and report them as skipped. */
export const filesTagged = (pattern: string, tag: string): string[] =>
  globSync(pattern, { cwd: root }).filter((file) => hasTag(join(root, file), tag));

/** Starts the heavy and then the slow files of all projects first, so that no worker is left with one at the end. */
export class SlowFirstSequencer extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number =>
      ['slow', 'heavy'].findIndex((tag) => hasTag(moduleId, tag));
    return (await super.sort(files)).toSorted((a, b) => rank(b) - rank(a));
  }
}
