import type { Examination } from '../../system.ts';
import { redisChecks } from './checks.ts';
import { redisLinkChecks } from './checks-links.ts';
import { readRedisFacts } from './examine.ts';
import type { RedisFacts } from './examined.ts';

export const examination: Examination<RedisFacts> = {
  checks: [...redisChecks, ...redisLinkChecks],
  read: ({ access }, { unread }) => unread.attempt(`Settings of ${access.member.name}`, () => readRedisFacts(access)),
};
