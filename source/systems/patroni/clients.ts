import { findMemberByAddress } from '../../base/members.ts';
import { readLogText } from '../kit/facts-logs.ts';
import type { ClientQueries } from '../kit/sessions.ts';
import { explainSessionQuery, fetchFullQueryText } from '../postgres/clients/explain.ts';
import { postgresClientRemedies } from '../postgres/clients/remedies.ts';
import { openSessionsProbe } from '../postgres/clients/sessions.ts';

/** A client that still reads from the former leader this long after a failover probably does so on purpose. */
const recentFailoverMs = 3_600_000;

export const postgresClientQueries: ClientQueries = {
  sessions: openSessionsProbe,
  fullQuery: fetchFullQueryText,
  explain: explainSessionQuery,

  // A rejected write remains the session's last query. If the client then rolled back, only the server log shows the write.
  async writing(sessions, _, log) {
    const writers = sessions.filter(({ query }) => /^\s*(begin\s*;\s*)?(insert|update|delete|merge)\b/i.test(query));
    const rolledBack = sessions.filter(({ query }) => /^\s*rollback\b/i.test(query));
    if (rolledBack.length === 0) return writers;
    const text = await readLogText(log, { tail: 200, since: String(Math.floor(Date.now() / 1_000) - 30) });
    return / in a read-only transaction.*\n(?!.*paws_top)./.test(text) ? [...writers, ...rolledBack] : writers;
  },

  async wasLeader({ member, leader }, { patroni, at }, log) {
    const history = findMemberByAddress(patroni ?? [], leader)?.reading.value?.history ?? [];
    if (at - (history.at(-1)?.at ?? 0) > recentFailoverMs) return false;
    const former = history.at(-2);
    if (former !== undefined) return findMemberByAddress(patroni ?? [], former.newLeader)?.name === member;
    // The history omits the first leader, so check the log. A standby logs "read-only connections" and does not match.
    return /initialized a new cluster|ready to accept connections/.test(await readLogText(log, {}));
  },

  remedies: postgresClientRemedies,
};
