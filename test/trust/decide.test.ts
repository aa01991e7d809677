import { expect, test } from 'vitest';
import { decideTrust, type TrustFacts } from '../../source/trust/decide.ts';

const answers = {
  none: null,
  yes: { isAllowed: true, digests: ['a', 'b'] },
  no: { isAllowed: false, digests: ['a', 'b'] },
  'yes to something else': { isAllowed: true, digests: ['b'] },
  'no to something else': { isAllowed: false, digests: ['b'] },
  unreadable: 'unreadable',
} satisfies Record<string, TrustFacts['answer']>;

const situations = [
  { user: 'ready', isStrict: false },
  { user: 'ready', isStrict: true },
  { user: 'busy', isStrict: false },
  { user: 'absent', isStrict: false },
  { user: 'absent', isStrict: true },
] as const;

test.each([
  ['none', 'ask ask refuse warn refuse'],
  ['yes', 'allow allow allow allow allow'],
  ['no', 'refuse refuse refuse refuse refuse'],
  ['yes to something else', 'ask ask refuse warn refuse'],
  ['no to something else', 'ask ask refuse refuse refuse'],
  ['unreadable', 'ask ask refuse refuse refuse'],
] as const)('after the answer "%s": %s', (name, expected) => {
  const decide = (digests: readonly string[]): string =>
    situations.map((situation) => decideTrust({ ...situation, digests, answer: answers[name] })).join(' ');
  expect(decide(['a'])).toBe(expected);
  expect(decide([])).toBe('allow allow allow allow allow');
});

test('a yes must cover all that is needed', () => {
  expect(decideTrust({ digests: ['a', 'c'], answer: answers.yes, user: 'ready', isStrict: false })).toBe('ask');
});
