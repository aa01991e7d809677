import { fileURLToPath } from 'node:url';
import { StackError } from '../base/errors.ts';

/** The name of the bundled demo recording; use `./demo` for a file of that name. */
const demo = 'demo';

export const resolveRecordingPath = (name: string): string =>
  name === demo ? fileURLToPath(new URL('../../dist/demo.paws', import.meta.url)) : name;

/** Rejects the name `demo`, which `replay` would resolve to the bundled recording. @throws StackError `usage` */
export function validateNewRecordingName(name: string): void {
  if (name !== demo) return;
  throw new StackError('usage.reserved-name', `"${demo}" is the built-in recording: use ./${demo} or another name`);
}
