import type { SystemDoctor } from '../../system.ts';
import { sentinelChecks } from './checks.ts';
import { sentinelVoteChecks } from './checks-votes.ts';
import { readSentinelFacts } from './examine.ts';
import type { SentinelFacts } from './examined.ts';

export const sentinelDoctor: SystemDoctor<SentinelFacts> = {
  checks: [...sentinelChecks, ...sentinelVoteChecks],
  read: (examined, { readFailures }) =>
    readFailures.attempt(`Settings of ${examined.access.member.name}`, () => readSentinelFacts(examined, readFailures)),
};
