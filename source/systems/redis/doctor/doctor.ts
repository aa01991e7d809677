import type { SystemDoctor } from '../../system.ts';
import { redisChecks } from './checks.ts';
import { redisReplicationLinkChecks } from './checks-links.ts';
import { readRedisFacts } from './examine.ts';
import type { RedisFacts } from './examined.ts';

export const redisDoctor: SystemDoctor<RedisFacts> = {
  checks: [...redisChecks, ...redisReplicationLinkChecks],
  read: ({ access }, { readFailures }) =>
    readFailures.attempt(`Settings of ${access.member.name}`, () => readRedisFacts(access)),
};
