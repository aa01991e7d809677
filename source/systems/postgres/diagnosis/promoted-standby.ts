import { recentLog } from '../../contract/diagnosis/facts.ts';
import { type Cause, namesOf, type Rule } from '../../contract/diagnosis/rule.ts';
import { adviseOnFormerPrimary } from '../rules.ts';

/** Detects, from its log, a stopped standby that had been promoted and would start as a second primary. */
export const promotedStandbyRule: Rule<'postgres'> = {
  when: 'trouble',
  explains: ['postgres.member-down'],
  find({ members, clustersOf, read }) {
    const cluster = clustersOf('postgres').find(({ leader }) => namesOf(members).includes(leader ?? ''));
    if (cluster === undefined || cluster.manager !== null) return [];

    const causes: Cause[] = [];
    for (const server of members) {
      if (server.details?.container.state !== 'exited') continue;

      const member = server.name;
      const roleChange = read(recentLog, server)?.lines.findLast(({ text }) =>
        /LOG: {2}(?:selected new timeline ID|entering standby mode)/.test(text),
      );
      const wasPromoted = roleChange?.text.includes('timeline');
      if (!wasPromoted) continue;

      const text = `the log of ${member} shows that it was promoted, but ${cluster.leader} is the primary`;
      causes.push({ code: 'postgres.member-down', member, text, evidence: [text], fix: adviseOnFormerPrimary() });
    }
    return causes;
  },
};
