import { expect, test } from 'vitest';
import { decideTrust, type TrustFacts } from '../../source/trust/decide.ts';

const answers = {
  none: null,
  yes: { isAllowed: true, digests: ['a', 'b'] },
  no: { isAllowed: false, digests: ['a', 'b'] },
  'yes to something else': { isAllowed: true, digests: ['b'] },
  'no to something else': { isAllowed: false, digests: ['b'] },
} satisfies Record<string, TrustFacts['answer']>;

test.each([
  ['none', 'ask', 'refuse'],
  ['yes', 'allow', 'allow'],
  ['no', 'refuse', 'refuse'],
  ['yes to something else', 'ask', 'refuse'],
  ['no to something else', 'ask', 'refuse'],
] as const)('after the answer "%s": %s at a terminal, and %s in a script', (name, atTerminal, inScript) => {
  const decide = (digests: readonly string[]) =>
    [true, false].map((canAsk) => decideTrust({ digests, answer: answers[name], canAsk }));
  expect(decide(['a'])).toEqual([atTerminal, inScript]);
  expect(decide([])).toEqual(['allow', 'allow']);
});

test('a yes must cover all that is needed', () => {
  expect(decideTrust({ digests: ['a', 'c'], answer: answers.yes, canAsk: true })).toBe('ask');
});
