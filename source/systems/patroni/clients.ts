import { findMemberByAddress } from '../../base/members.ts';
import { readLogLines } from '../../platform/log-lines.ts';
import type { ClientQueries } from '../contract/sessions.ts';
import { loadPostgresSessions } from '../postgres/index.ts';

const { postgresClientQueries } = await loadPostgresSessions();

/** A client that still reads from the former leader this long after a failover probably does so on purpose. */
const recentFailoverMs = 3_600_000;

export const patroniClientQueries: ClientQueries = {
  ...postgresClientQueries,
  /** Whether `member` was the leader until the last failover, and that failover was recent. `log` is that member's log. */
  async wasLeader({ member, leader }, { patroni, at }, log) {
    const history = findMemberByAddress(patroni ?? [], leader)?.reading.value?.history ?? [];
    const lastFailoverAt = history.at(-1)?.at ?? 0;
    if (at - lastFailoverAt > recentFailoverMs) return false;

    const previousFailover = history.at(-2);
    if (previousFailover !== undefined)
      return findMemberByAddress(patroni ?? [], previousFailover.newLeader)?.name === member;

    // Patroni's history omits the first leader, so search the member's log for lines that only a primary writes. A
    // standby logs "ready to accept read-only connections", which does not match.
    const lines = await readLogLines(log, {});
    return lines.some(({ text }) => /initialized a new cluster|ready to accept connections/.test(text));
  },
};
