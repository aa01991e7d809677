/** The names of snapshots. */
import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';

const validName = /^[\p{L}\p{N}][\p{L}\p{N}_.+@/-]{0,99}$/u;

/** @throws StackError `usage` */
export function assertValidName(name: string): void {
  if (validName.test(name)) return;
  const rule = 'it must begin with a letter or a digit, and have at most 100 of those and _ . + @ / -';
  throw new StackError('usage.invalid-value', sanitizeLine(`"${name}" cannot name a snapshot: ${rule}`));
}

/** Returns a name such as `main-20270105-213007`, in local time. */
export function createName(prefix: string | null, now = new Date()): string {
  const local = new Date(now.getTime() - now.getTimezoneOffset() * 60_000).toISOString();
  const time = local.slice(0, 19).replace(/[-:]/g, '').replace('T', '-');
  const words = (prefix ?? '').match(/[\p{L}\p{N}]+/gu) ?? ['snapshot'];
  return `${[...words.join('-')].slice(0, 40).join('')}-${time}`;
}

/** Like `createName`, but none of the `taken` snapshots has it, even if one was saved in the same second. */
export function createFreeName(prefix: string | null, taken: readonly { readonly name: string }[]): string {
  const first = createName(prefix);
  let name = first;
  for (let number = 2; taken.some((snapshot) => snapshot.name === name); number++) name = `${first}-${number}`;
  return name;
}
