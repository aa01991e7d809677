import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { StackError } from '../../base/errors.ts';
import { systemLabel } from '../../base/topology.ts';

/** The label with the context hash on images built by `paws-top up`. Containers inherit their image's labels. */
export const buildContextHashLabel = 'paws-top.context';

/** Whether a container belongs to the included stack. Checks both labels, since other stacks may use either one. */
export const isShippedStackContainer = (labels: Readonly<Record<string, string>>): boolean =>
  labels[systemLabel] !== undefined && labels[buildContextHashLabel] !== undefined;

/** Finds the shipped `compose/` folder: next to `dist/` in the package, next to `source/` in a clone. */
export function shippedComposeDir(from: string = import.meta.dirname): string {
  for (let folder = from, levels = 0; levels < 4; levels++, folder = dirname(folder)) {
    const candidate = join(folder, 'compose');
    if (existsSync(join(candidate, 'compose.yaml'))) return candidate;
  }
  throw new StackError('internal', 'the compose/ folder is missing from this installation; reinstall paws-top');
}
