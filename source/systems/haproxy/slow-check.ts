import { formatDuration, sanitizeLine } from '../../base/format.ts';
import type { Finding } from '../../model/finding.ts';
import { createFinding } from '../contract/diagnosis/check.ts';
import type { Rule, RuleInput } from '../contract/diagnosis/rule.ts';

const manual = 'https://docs.haproxy.org/3.0/configuration.html';

export const slowCheckRule: Rule<'haproxy'> = {
  when: 'doctor',
  id: 'haproxy.slow-check',
  what: 'HAProxy detects a new leader faster than Patroni elects one',
  why: 'The time that HAProxy’s health checks take is added to the downtime of every failover.',
  fix: 'Run health checks more often: set `default-server inter 1s fall 2 rise 1`, and remove any longer downinter or fastinter.',
  source: `${manual}#5.2-inter; Patroni's ttl`,
  find: findSlowHealthChecks,
};

function findSlowHealthChecks({ members, membersOf }: RuleInput<'haproxy'>): readonly Finding[] {
  const patroniSettings = membersOf('patroni')
    .map(({ status }) => status?.settings)
    .find((settings) => settings != null);
  if (patroniSettings === undefined) return [];

  const { ttlMs } = patroniSettings;
  const evidence = 'inter, downinter, fastinter and rise in the HAProxy configuration';
  const findings: Finding[] = [];
  for (const { name: member, status } of members) {
    for (const { name, wants: role, inAfterMs: markUpMs } of status?.routes ?? []) {
      const isSlow = role === 'writes' && (markUpMs ?? 0) > ttlMs;
      if (!isSlow) continue;

      const text = `backend ${sanitizeLine(name)} takes up to ${formatDuration(markUpMs)} to send writes to a new leader; Patroni elects one within ${formatDuration(ttlMs)}`;
      findings.push(createFinding('haproxy.slow-check', 'warning', member, text, evidence));
    }
  }
  return findings;
}
