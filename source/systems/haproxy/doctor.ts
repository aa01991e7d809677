import { duration, sanitizeLine } from '../../base/format.ts';
import type { Check } from '../kit/check.ts';
import { probeResultsOf } from '../kit/facts-state.ts';
import type { Examination } from '../system.ts';

const manual = 'https://docs.haproxy.org/3.0/configuration.html';

const checks: readonly Check[] = [
  {
    id: 'haproxy.slow-check',
    area: 'haproxy',
    what: 'HAProxy detects a new leader faster than Patroni elects one',
    why: 'The time that HAProxy’s health checks take is added to the downtime of every failover.',
    mend: 'Run health checks more often: default-server inter 1s fall 2 rise 1, without a longer downinter or fastinter.',
    source: `${manual}#5.2-inter; Patroni's ttl`,
    find(facts) {
      const settings = probeResultsOf(facts, 'patroni').flatMap(({ claim }) => claim.settings ?? [])[0];
      if (settings === undefined) return [];
      return probeResultsOf(facts, 'haproxy').flatMap(({ member, claim }) =>
        claim.routes
          .filter(({ wants, inAfterMs }) => wants === 'writes' && (inAfterMs ?? 0) > settings.ttlMs)
          .map((route) => ({
            level: 'warning' as const,
            subject: member,
            text: `backend ${sanitizeLine(route.name)} takes up to ${duration(route.inAfterMs)} to send writes to a new leader; Patroni elects one within ${duration(settings.ttlMs)}`,
            how: 'inter, downinter, fastinter and rise in the HAProxy configuration',
          })),
      );
    },
  },
];

export const examination: Examination<object> = { checks };
