import { expect, test } from 'vitest';
import { isResent } from '../../source/rehearsal/evidence.ts';
import { learnProfile } from '../../source/rehearsal/rows/profile.ts';
import { answerLost, transaction } from '../ui/trace/statements.ts';

const archive = (user: string): string => `INSERT INTO archive VALUES ('${user}')`;

test.each([
  [['bob'], false],
  [['ann', 'bob'], true],
])("after the answer to ann's copy is lost, the copies of %j count as a retry: %s", (users, expected) => {
  const profile = learnProfile([{ statements: ['ann', 'bob'].flatMap((user) => transaction(0, archive(user))) }]);
  const statements = transaction(0, answerLost(archive('ann')));
  for (const user of users) statements.push(...transaction(0, [archive(user), { connection: 2 }]));
  expect(isResent({ cut: statements[0] ?? null, statements }, profile)).toBe(expected);
});
