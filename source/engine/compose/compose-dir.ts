import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { StackError } from '../../base/errors.ts';

/** Finds the shipped `compose/` folder: next to `dist/` in the package, next to `source/` in a clone. */
export function composeDir(from: string = import.meta.dirname): string {
  for (let folder = from, levels = 0; levels < 4; levels++, folder = dirname(folder)) {
    const candidate = join(folder, 'compose');
    if (existsSync(join(candidate, 'compose.yaml'))) return candidate;
  }
  throw new StackError('internal', 'the compose/ folder is missing from this installation; reinstall paws-top');
}
