import { type Cause, type CauseSearch, listContainers } from '../../contract/diagnosis/cause-search.ts';
import { adviseOnFormerPrimary } from '../rules.ts';

/** Detects, from its log, a stopped standby that had been promoted and would start as a second primary. */
export const promotedStandbySearch: CauseSearch = {
  what: 'whether a stopped standby had been promoted',
  explains: ['postgres.member-down'],
  async find(context) {
    const cluster = context.clustersOf('postgres').find(({ leader }) => context.memberNames.includes(leader ?? ''));
    if (cluster === undefined || cluster.manager !== null) return [];

    const causes: Cause[] = [];
    for (const [member, details] of listContainers('postgres', context)) {
      if (details.container.state !== 'exited') continue;

      const { lines } = await context.readLog(details);
      const roleChange = lines.findLast(({ text }) =>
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
