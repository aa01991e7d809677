import type { Examination } from '../../system.ts';
import { sentinelChecks } from './checks.ts';
import { sentinelVoteChecks } from './checks-votes.ts';
import { readSentinelFacts } from './examine.ts';
import type { SentinelFacts } from './examined.ts';

export const examination: Examination<SentinelFacts> = {
  checks: [...sentinelChecks, ...sentinelVoteChecks],
  read: (examined, { unread }) =>
    unread.attempt(`Settings of ${examined.access.member.name}`, () => readSentinelFacts(examined, unread)),
};
