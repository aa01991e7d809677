/** Defines the tabs of the sessions screen: the rows, the columns and the details of each. */
import {
  formatAge,
  formatBytes,
  formatCount,
  formatElapsed,
  formatList,
  formatMs,
  formatTimeOfDay,
  plural,
} from '../../base/format.ts';
import {
  type BlockingTreeSession,
  type ClientConnectionGroup,
  type ClientRowFields,
  type LargeKey,
  type MemberRowFields,
  type RefusalCounter,
  type SessionView,
  type SlowCommand,
  sessionKeyOf,
} from '../../systems/contract/sessions.ts';
import { span } from '../../text/spans.ts';
import { sanitizeText } from '../../text/text.ts';
import { statementsTab } from '../activity/statements.ts';
import type { SessionListLayer } from './session-types.ts';
import {
  clientColumn,
  contentWidthColumn,
  createSessionTab,
  fillWidthColumn,
  memberColumn,
  numberColumn,
  type SessionTab,
} from './tab.ts';

const applicationSuffix = (application: string): string => (application === '' ? '' : `, application "${application}"`);

const formatState = ({ state, waits }: BlockingTreeSession): string => waits ?? state.replace('idle in', 'in');

/** Indents a blocked session under the session that blocks it. */
function formatTreeId({ id, depth }: BlockingTreeSession): string {
  if (depth === 0) return id;
  const indent = '  '.repeat(Math.min(depth, 5) - 1);
  return `${indent}└ ${id}`;
}

const subsets: Readonly<Record<SessionListLayer['onlyMatches'], (row: BlockingTreeSession) => boolean>> = {
  all: () => true,
  running: ({ state }) => state !== 'idle',
  waiting: ({ waits }) => waits !== null,
  blocking: ({ blockedCount }) => blockedCount > 0,
};

const sessions = createSessionTab<BlockingTreeSession>({
  title: 'Sessions',
  empty: 'no clients are connected',
  rows: ({ rows }) => rows,
  shown(rows, { onlyMatches, sort }) {
    const kept = rows.filter(subsets[onlyMatches]);
    // Sorting by another column separates blocked sessions from their blockers, so remove the tree indentation.
    return sort === undefined || sort.column === 'SESSION' ? kept : kept.map((row) => ({ ...row, depth: 0 }));
  },
  summary({ rows }) {
    const waiting = rows.filter(({ blockedBy }) => blockedBy.length > 0).length;
    return [String(rows.length), ...(waiting === 0 ? [] : [`${waiting} blocked`])];
  },
  columns: [
    {
      ...contentWidthColumn('SESSION', 9, 16, formatTreeId),
      sort: () => 0, // sorting by this column restores the blocking tree
    },
    { ...memberColumn, priority: 3 },
    clientColumn,
    {
      ...contentWidthColumn('STATE', 8, 20, formatState),
      width: 14,
      cell: (row) => span(sanitizeText(formatState(row)), row.blockedBy.length > 0 ? 'strong' : 'plain'),
    },
    { ...fillWidthColumn<BlockingTreeSession>('QUERY', 4, ({ query }) => query), width: 12 },
    numberColumn('BLOCKS', 6, 7, ({ blockedCount }) => blockedCount || null, String),
    numberColumn('XACT', 2, 4, ({ transactionMs = null }) => transactionMs, formatAge),
    numberColumn('TIME', 6, 4, ({ sinceMs }) => sinceMs, formatAge),
  ],
  dim: ({ state, blockedCount }) => state === 'idle' && blockedCount === 0,
  searchTexts({ id, client, user, database, application, state, waits, query }) {
    return [id, client, user, database, application, state, waits ?? '', query];
  },
  details(row, { rows }, { query = row.query, plan = '' }) {
    const { client, user, database, application, state, waits, blockedBy, blockedCount } = row;
    const { sinceMs, ageMs, transactionMs } = row;
    const userText = user === '' ? 'no user' : `user ${user}`;
    const waitEvent = waits === null ? '' : `, wait event ${waits}`;
    const transaction = transactionMs === undefined ? '' : `, in this transaction for ${formatElapsed(transactionMs)}`;
    const blockers = blockedBy.map((id) => {
      const blockerKey = sessionKeyOf(row, id);
      const blocker = rows.find(({ key }) => key === blockerKey);
      // PostgreSQL reports pid 0 for a prepared transaction, because no session holds it.
      if (blocker === undefined) return id === '0' ? 'a prepared transaction' : id;
      return `${id} from ${blocker.client} (${blocker.state} for ${formatElapsed(blocker.sinceMs)})`;
    });

    return {
      title: [row.member, `session ${row.id}`],
      facts: [
        ['client', `${client}: ${userText}, database ${database}${applicationSuffix(application)}`],
        ['state', `${state} for ${formatElapsed(sinceMs)}${waitEvent}`],
        ['blocked by', formatList(blockers)],
        ['blocks', blockedCount === 0 ? '' : plural(blockedCount, 'session')],
        ['plan', plan],
        [state === 'active' ? 'query' : 'last query', query],
        ['connected', `for ${formatElapsed(ageMs)}${transaction}`],
      ],
    };
  },
});

const clients = createSessionTab<ClientConnectionGroup>({
  title: 'Clients',
  empty: 'no clients are connected',
  rows: ({ connectionGroups = [] }) => connectionGroups,
  columns: [
    clientColumn,
    { ...memberColumn, priority: 7, cell: (row, room) => `→ ${memberColumn.cell(row, room)}` },
    contentWidthColumn('ROLE', 5, 14, ({ role }) => role),
    fillWidthColumn('STATE', 3, ({ states }) => states.join(', ')),
    numberColumn('CONN', 6, 5, ({ connections }) => connections, formatCount),
    numberColumn('AGE', 4, 4, ({ ageMs }) => ageMs, formatAge),
  ],
  searchTexts: ({ client, role, states, applications }) => [client, role, ...states, ...applications],
  details: ({ client, member, role, connections, states, applications, ageMs }) => ({
    title: [client, member],
    facts: [
      ['client', `${client}${applicationSuffix(formatList(applications))}`],
      ['connected', `${plural(connections, 'connection')} to ${member} (${role})`],
      ['state', states.join(', ')],
      ['oldest', ageMs === null ? '' : formatElapsed(ageMs)],
    ],
  }),
});

const slow = createSessionTab<SlowCommand & MemberRowFields & ClientRowFields>({
  title: 'Slow log',
  empty: 'the Redis slow logs are empty',
  rows: (response) => response.slow ?? [],
  columns: [
    memberColumn,
    { ...clientColumn, priority: 3 },
    fillWidthColumn('COMMAND', 9, ({ command }) => command),
    numberColumn('DURATION', 8, 9, ({ tookMs }) => tookMs, formatMs),
    numberColumn('TIME', 4, 8, ({ at }) => at, formatTimeOfDay),
  ],
  searchTexts: ({ client, application, command }) => [client, application, command],
  details: ({ member, id, client, application, tookMs, at, command }) => ({
    title: [member, `entry ${id}`],
    facts: [
      ['client', `${client}${applicationSuffix(application)}`],
      ['duration', `${formatMs(tookMs)}, on ${new Date(at).toDateString()} at ${formatTimeOfDay(at)}`],
      ['command', command],
    ],
  }),
});

const refusals = createSessionTab<RefusalCounter & MemberRowFields>({
  title: 'Rejections',
  empty: 'Redis reports no rejections or evictions',
  rows: (response) => response.refusals ?? [],
  columns: [
    memberColumn,
    contentWidthColumn('COUNTER', 9, 16, ({ id }) => id),
    fillWidthColumn('REASON', 3, ({ why }) => why),
    numberColumn('NEW', 4, 7, ({ added }) => added || null, formatCount),
    numberColumn('COUNT', 8, 11, (row) => row.count, formatCount),
  ],
  searchTexts: ({ id, why }) => [id, why],
  details: ({ member, id, why, count, added }) => ({
    title: [member, id],
    facts: [
      ['reason', why],
      ['count', `${formatCount(count)} since the server started, ${formatCount(added)} since this list was opened`],
    ],
  }),
});

const keys = createSessionTab<LargeKey & MemberRowFields>({
  title: 'Largest keys',
  empty: 'the Redis masters have no keys',
  rows: (response) => response.keys ?? [],
  summary({ scans = [], readFailures }, isPaused) {
    const sum = (field: 'scanned' | 'total') => formatCount(scans.reduce((total, scan) => total + scan[field], 0));
    if (scans.every(({ done }) => done)) return [`${readFailures.length === 0 ? 'all ' : ''}${sum('scanned')} scanned`];
    return [`${sum('scanned')} of ${sum('total')} scanned`, isPaused ? 'paused' : 'Space pauses'];
  },
  columns: [
    memberColumn,
    contentWidthColumn('DB', 3, 5, ({ database }) => database),
    contentWidthColumn('TYPE', 4, 10, ({ type }) => type),
    fillWidthColumn('KEY', 9, ({ name }) => name),
    numberColumn('SIZE', 8, 5, (row) => row.bytes, formatBytes),
  ],
  searchTexts: ({ database, type, name }) => [database, type, name],
  details: (row) => ({
    title: [row.member, row.database],
    facts: [
      ['size', `about ${formatCount(row.bytes)} bytes (${row.type})`],
      ['key', row.name],
    ],
  }),
});

export const sessionTabs: Readonly<Record<SessionView, SessionTab>> = {
  sessions,
  clients,
  slow,
  refusals,
  keys,
  statements: statementsTab,
};
