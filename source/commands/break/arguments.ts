import { StackError } from '../../base/errors.ts';
import { isAddress } from '../../config/address-forms.ts';
import { checkUserCommand } from '../declare.ts';

const example = 'break pause postgres.primary -- npm test';

/** A TARGET may look like an address, as in `break pause db1:5432`. Of a URL, the host and the port identify it. */
export function separateTarget(words: readonly string[]): Record<'args' | 'addresses', readonly string[]> {
  const at = words.findIndex((word) => !isAddress(word)) + 1;
  const word = words[at] ?? '';
  const lacksTarget = words.filter((other) => !isAddress(other) && !other.includes('=')).length === 1;
  const url = word.includes('://') && words.slice(at + 1).every((other) => other.includes('=')) && URL.parse(word);
  const target = url && url.port !== '' ? url.host : word;
  // Neither a URL, USER@HOST nor KEY=VALUE.
  const isTarget = lacksTarget && /^[^@=/]+$/.test(target);
  const all = isTarget ? words.with(at, target) : words;
  const isArgument = (other: string, index: number): boolean => (isTarget && index === at) || !isAddress(other);
  return { args: all.filter(isArgument), addresses: all.filter((other, index) => !isArgument(other, index)) };
}

/** Checks `FAULT TARGET KEY=VALUE… [-- CMD]`. The errors quote no argument, because it may be a password. */
export function checkArguments(
  [fault, target, ...options]: readonly string[],
  command: readonly string[] | null,
): void {
  if ([fault, target].some((arg) => arg === undefined || arg.includes('=')))
    throw new StackError('usage.missing-argument', `break requires a FAULT and a TARGET, as in: paws-top ${example}`);
  checkUserCommand(
    options.filter((arg) => !/^[a-z][\w-]*=/.test(arg)),
    command,
    example,
  );
}
