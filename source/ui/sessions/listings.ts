import { age, bytes, count, elapsed, list, plural, rate } from '../../base/format.ts';
import {
  type BlockingTreeSession,
  type ClientConnectionGroup,
  type LargeKey,
  type RefusalCounter,
  type RowClient,
  type RowMember,
  type SessionView,
  type SlowCommand,
  sessionKeyOf,
} from '../../systems/kit/sessions.ts';
import { span } from '../../text/spans.ts';
import { sanitizeText } from '../../text/text.ts';
import { formatTimeOfDay } from '../overview/timeline.ts';
import type { SessionListLayer } from './feature.ts';
import {
  clientColumn,
  createListing,
  memberColumn,
  nameColumn,
  numberColumn,
  type SessionListing,
  textColumn,
} from './listing.ts';

const applicationSuffix = (application: string): string => (application === '' ? '' : `, application "${application}"`);
const formatMs = (ms: number): string => `${rate(ms)} ms`;
const stateOf = ({ state, waits }: BlockingTreeSession): string => waits ?? state.replace('idle in', 'in');

const subsets: Readonly<Record<SessionListLayer['only'], (row: BlockingTreeSession) => boolean>> = {
  all: () => true,
  running: ({ state }) => state !== 'idle',
  waiting: ({ waits }) => waits !== null,
  blocking: ({ holdsUp }) => holdsUp > 0,
};

const sessions = createListing<BlockingTreeSession>({
  title: 'Sessions',
  empty: 'no clients are connected',
  rows: ({ rows }) => rows,
  shown(rows, { only, sort }) {
    const kept = rows.filter(subsets[only]);
    // In any other sort order, sessions are no longer below their blockers, so remove the tree indentation.
    return sort === undefined || sort.column === 'SESSION' ? kept : kept.map((row) => ({ ...row, depth: 0 }));
  },
  told({ rows }) {
    const waiting = rows.filter(({ blockedBy }) => blockedBy.length > 0).length;
    return [String(rows.length), ...(waiting === 0 ? [] : [`${waiting} blocked`])];
  },
  columns: [
    {
      ...nameColumn<BlockingTreeSession>('SESSION', 9, 16, ({ id, depth }) =>
        depth === 0 ? id : `${'  '.repeat(Math.min(depth, 5) - 1)}└ ${id}`,
      ),
      sort: () => 0, // sorting by this column restores the blocking tree
    },
    { ...memberColumn, keep: 3 },
    clientColumn,
    {
      ...nameColumn('STATE', 8, 20, stateOf),
      width: 14,
      cell: (row) => span(sanitizeText(stateOf(row)), row.blockedBy.length > 0 ? 'strong' : 'plain'),
    },
    { ...textColumn<BlockingTreeSession>('QUERY', 4, ({ query }) => query), width: 12 },
    numberColumn('BLOCKS', 6, 7, ({ holdsUp }) => holdsUp || null, String),
    numberColumn('XACT', 2, 4, ({ transactionMs = null }) => transactionMs, age),
    numberColumn('TIME', 6, 4, ({ sinceMs }) => sinceMs, age),
  ],
  dim: ({ state, holdsUp }) => state === 'idle' && holdsUp === 0,
  words: (row) => [row.id, row.client, row.user, row.database, row.application, row.state, row.waits ?? '', row.query],
  about(row, { rows }, { query = row.query, plan = '' }) {
    const { client, user, database, application, state, sinceMs, ageMs, transactionMs, waits, blockedBy, holdsUp } =
      row;
    const blockers = blockedBy.map((id) => {
      const wanted = sessionKeyOf(row, id);
      const other = rows.find(({ key }) => key === wanted);
      // PostgreSQL reports pid 0 for a prepared transaction, because no session holds it.
      if (other === undefined) return id === '0' ? 'a prepared transaction' : id;
      return `${id} from ${other.client} (${other.state} for ${elapsed(other.sinceMs)})`;
    });
    return {
      title: [row.member, `session ${row.id}`],
      facts: [
        [
          'client',
          `${client}: ${user === '' ? 'no user' : `user ${user}`}, database ${database}${applicationSuffix(application)}`,
        ],
        ['state', `${state} for ${elapsed(sinceMs)}${waits === null ? '' : `, wait event ${waits}`}`],
        ['blocked by', list(blockers)],
        ['blocks', holdsUp === 0 ? '' : plural(holdsUp, 'session')],
        ['plan', plan],
        [state === 'active' ? 'query' : 'last query', query],
        [
          'connected',
          `for ${elapsed(ageMs)}${transactionMs === undefined ? '' : `, in this transaction for ${elapsed(transactionMs)}`}`,
        ],
      ],
    };
  },
});

const clients = createListing<ClientConnectionGroup>({
  title: 'Clients',
  empty: 'no clients are connected',
  rows: ({ talks = [] }) => talks,
  columns: [
    clientColumn,
    { ...memberColumn, keep: 7, cell: (row, room) => `→ ${memberColumn.cell(row, room)}` },
    nameColumn('ROLE', 5, 14, ({ role }) => role),
    textColumn('STATE', 3, ({ states }) => states.join(', ')),
    numberColumn('CONN', 6, 5, ({ connections }) => connections, count),
    numberColumn('AGE', 4, 4, ({ ageMs }) => ageMs, age),
  ],
  words: ({ client, role, states, applications }) => [client, role, ...states, ...applications],
  about: ({ client, member, role, connections, states, applications, ageMs }) => ({
    title: [client, member],
    facts: [
      ['client', `${client}${applicationSuffix(list(applications))}`],
      ['connected', `${plural(connections, 'connection')} to ${member} (${role})`],
      ['state', states.join(', ')],
      ['oldest', ageMs === null ? '' : elapsed(ageMs)],
    ],
  }),
});

const slow = createListing<SlowCommand & RowMember & RowClient>({
  title: 'Slow log',
  empty: 'the Redis slow logs are empty',
  rows: (response) => response.slow ?? [],
  columns: [
    memberColumn,
    { ...clientColumn, keep: 3 },
    textColumn('COMMAND', 9, ({ command }) => command),
    numberColumn('DURATION', 8, 9, ({ tookMs }) => tookMs, formatMs),
    numberColumn('TIME', 4, 8, ({ at }) => at, formatTimeOfDay),
  ],
  words: ({ client, application, command }) => [client, application, command],
  about: ({ member, id, client, application, tookMs, at, command }) => ({
    title: [member, `entry ${id}`],
    facts: [
      ['client', `${client}${applicationSuffix(application)}`],
      ['duration', `${formatMs(tookMs)}, on ${new Date(at).toDateString()} at ${formatTimeOfDay(at)}`],
      ['command', command],
    ],
  }),
});

const refusals = createListing<RefusalCounter & RowMember>({
  title: 'Rejections',
  empty: 'Redis reports no rejections or evictions',
  rows: (response) => response.refusals ?? [],
  columns: [
    memberColumn,
    nameColumn('COUNTER', 9, 16, ({ id }) => id),
    textColumn('REASON', 3, ({ why }) => why),
    numberColumn('NEW', 4, 7, ({ added }) => added || null, count),
    numberColumn('COUNT', 8, 11, (row) => row.count, count),
  ],
  words: ({ id, why }) => [id, why],
  about: (row) => ({
    title: [row.member, row.id],
    facts: [
      ['reason', row.why],
      ['count', `${count(row.count)} since the server started, ${count(row.added)} since this list was opened`],
    ],
  }),
});

const keys = createListing<LargeKey & RowMember>({
  title: 'Largest keys',
  empty: 'the Redis masters have no keys',
  rows: (response) => response.keys ?? [],
  told({ scans = [], unread }, isHeld) {
    const sum = (of: 'scanned' | 'total'): string => count(scans.reduce((all, scan) => all + scan[of], 0));
    if (scans.every(({ done }) => done)) return [`${unread.length === 0 ? 'all ' : ''}${sum('scanned')} scanned`];
    return [`${sum('scanned')} of ${sum('total')} scanned`, isHeld ? 'paused' : 'Space pauses'];
  },
  columns: [
    memberColumn,
    nameColumn('DB', 3, 5, ({ database }) => database),
    nameColumn('TYPE', 4, 10, ({ type }) => type),
    textColumn('KEY', 9, ({ name }) => name),
    numberColumn('SIZE', 8, 5, (row) => row.bytes, bytes),
  ],
  words: ({ database, type, name }) => [database, type, name],
  about: (row) => ({
    title: [row.member, row.database],
    facts: [
      ['size', `about ${count(row.bytes)} bytes (${row.type})`],
      ['key', row.name],
    ],
  }),
});

export const sessionListings: Readonly<Record<SessionView, SessionListing>> = {
  sessions,
  clients,
  slow,
  refusals,
  keys,
};
