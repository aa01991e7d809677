import { BaseSequencer, type TestSpecification } from 'vitest/node';

/**
 * Spreads the 'beside' test files evenly among the files that use the shared stack; workers start files in this order.
 * By default Vitest runs one project after the other, so the two kinds would never run in parallel.
 */
export class MixedSequencer extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    const of = (name: string) => sorted.filter(({ project }) => project.name === name);
    const beside = of('beside');
    const stack = of('real');
    const every = Math.max(1, Math.floor(stack.length / Math.max(1, beside.length)));
    const mixed = stack.flatMap((file, index) => [file, ...(index % every === 0 ? beside.splice(0, 1) : [])]);
    return [...sorted.filter((file) => !mixed.includes(file) && !beside.includes(file)), ...mixed, ...beside];
  }
}
