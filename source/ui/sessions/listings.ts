import { age, bytes, count, elapsed, list, plural, rate } from '../../base/format.ts';
import {
  type At,
  type From,
  keyOf,
  type LargeKey,
  type PlacedSession,
  type Refusal,
  type SessionView,
  type Slow,
  type Talk,
} from '../../systems/kit/sessions.ts';
import { span } from '../../text/spans.ts';
import { clean } from '../../text/text.ts';
import { clock } from '../overview/timeline.ts';
import type { ListLayer } from './feature.ts';
import { clientColumn, figureColumn, type Listing, listing, memberColumn, nameColumn, textColumn } from './listing.ts';

const called = (application: string): string => (application === '' ? '' : `, as "${application}"`);
const stateOf = ({ state, waits }: PlacedSession): string => waits ?? state.replace('idle in', 'in');

const subsets: Readonly<Record<ListLayer['only'], (row: PlacedSession) => boolean>> = {
  all: () => true,
  running: ({ state }) => state !== 'idle',
  waiting: ({ waits }) => waits !== null,
  blocking: ({ holdsUp }) => holdsUp > 0,
};

const sessions = listing<PlacedSession>({
  title: 'Sessions',
  empty: 'nobody is connected',
  rows: ({ rows }) => rows,
  shown(rows, { only, sort }) {
    const kept = rows.filter(subsets[only]);
    // In any other sort order, sessions are no longer below their blockers, so remove the tree indentation.
    return sort === undefined || sort.column === 'SESSION' ? kept : kept.map((row) => ({ ...row, depth: 0 }));
  },
  told({ rows }) {
    const waiting = rows.filter(({ blockedBy }) => blockedBy.length > 0).length;
    return [String(rows.length), ...(waiting === 0 ? [] : [`${waiting} held up`])];
  },
  columns: [
    {
      ...nameColumn<PlacedSession>('SESSION', 9, 16, ({ id, depth }) =>
        depth === 0 ? id : `${'  '.repeat(Math.min(depth, 5) - 1)}└ ${id}`,
      ),
      sort: () => 0, // sorting by this column restores the blocking tree
    },
    { ...memberColumn, keep: 3 },
    clientColumn,
    {
      ...nameColumn('STATE', 8, 20, stateOf),
      width: 14,
      cell: (row) => span(clean(stateOf(row)), row.blockedBy.length > 0 ? 'strong' : 'plain'),
    },
    { ...textColumn<PlacedSession>('QUERY', 4, ({ query }) => query), width: 12 },
    figureColumn('HOLDS UP', 6, 8, ({ holdsUp }) => holdsUp || null, String),
    figureColumn('XACT', 2, 4, ({ transactionMs = null }) => transactionMs, age),
    figureColumn('FOR', 6, 4, ({ sinceMs }) => sinceMs, age),
  ],
  dim: ({ state, holdsUp }) => state === 'idle' && holdsUp === 0,
  words: (row) => [row.id, row.client, row.user, row.database, row.application, row.state, row.waits ?? '', row.query],
  about(row, { rows }, { query = row.query, plan = '' }) {
    const { client, user, database, application, state, sinceMs, ageMs, transactionMs, waits, blockedBy, holdsUp } =
      row;
    const inTheWay = blockedBy.map((id) => {
      const wanted = keyOf(row, id);
      const other = rows.find(({ key }) => key === wanted);
      // PostgreSQL reports pid 0 for a prepared transaction, because no session holds it.
      if (other === undefined) return id === '0' ? 'a prepared transaction' : id;
      return `${id} of ${other.client} (${other.state} for ${elapsed(other.sinceMs)})`;
    });
    return {
      title: [row.member, `session ${row.id}`],
      facts: [
        ['client', `${client}: ${user === '' ? 'nobody' : user} in ${database}${called(application)}`],
        ['state', `${state} for ${elapsed(sinceMs)}${waits === null ? '' : `, waits: ${waits}`}`],
        ['held by', list(inTheWay)],
        ['holds up', holdsUp === 0 ? '' : plural(holdsUp, 'session')],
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

const clients = listing<Talk>({
  title: 'Clients',
  empty: 'nobody is connected',
  rows: ({ talks = [] }) => talks,
  columns: [
    clientColumn,
    { ...memberColumn, keep: 7, cell: (row, room) => `→ ${memberColumn.cell(row, room)}` },
    nameColumn('ROLE', 5, 14, ({ role }) => role),
    textColumn('STATE', 3, ({ states }) => states.join(', ')),
    figureColumn('CONN', 6, 5, ({ connections }) => connections, count),
    figureColumn('AGE', 4, 4, ({ ageMs }) => ageMs, age),
  ],
  words: ({ client, role, states, applications }) => [client, role, ...states, ...applications],
  about: ({ client, member, role, connections, states, applications, ageMs }) => ({
    title: [client, member],
    facts: [
      ['client', `${client}${called(list(applications))}`],
      ['has', `${plural(connections, 'connection')} to ${member} (${role})`],
      ['state', states.join(', ')],
      ['oldest', ageMs === null ? '' : elapsed(ageMs)],
    ],
  }),
});

const slow = listing<Slow & At & From>({
  title: 'Slow log',
  empty: 'no Redis has a slow command in its log',
  rows: (seen) => seen.slow ?? [],
  columns: [
    memberColumn,
    { ...clientColumn, keep: 3 },
    textColumn('COMMAND', 9, ({ command }) => command),
    figureColumn(
      'TOOK',
      8,
      9,
      ({ tookMs }) => tookMs,
      (ms) => `${rate(ms)} ms`,
    ),
    figureColumn('AT', 4, 8, ({ at }) => at, clock),
  ],
  words: ({ client, application, command }) => [client, application, command],
  about: ({ member, id, client, application, tookMs, at, command }) => ({
    title: [member, `entry ${id}`],
    facts: [
      ['client', `${client}${called(application)}`],
      ['took', `${rate(tookMs)} ms, on ${new Date(at).toDateString()} at ${clock(at)}`],
      ['command', command],
    ],
  }),
});

const refusals = listing<Refusal & At>({
  title: 'Refusals',
  empty: 'no Redis has refused or evicted anything',
  rows: (seen) => seen.refusals ?? [],
  columns: [
    memberColumn,
    nameColumn('WHAT', 9, 16, ({ id }) => id),
    textColumn('WHY', 3, ({ why }) => why),
    figureColumn('NEW', 4, 7, ({ added }) => added || null, count),
    figureColumn('COUNT', 8, 11, (row) => row.count, count),
  ],
  words: ({ id, why }) => [id, why],
  about: (row) => ({
    title: [row.member, row.id],
    facts: [
      ['why', row.why],
      ['count', `${count(row.count)} since it was started, ${count(row.added)} since this list was opened`],
    ],
  }),
});

const keys = listing<LargeKey & At>({
  title: 'Largest keys',
  empty: 'no Redis master has a key',
  rows: (seen) => seen.keys ?? [],
  told({ scans = [], unread }, isHeld) {
    const sum = (of: 'scanned' | 'total'): string => count(scans.reduce((all, scan) => all + scan[of], 0));
    if (scans.every(({ done }) => done)) return [`of ${unread.length === 0 ? 'all ' : ''}${sum('scanned')}`];
    return [`${sum('scanned')} of ${sum('total')}`, isHeld ? 'stopped' : 'Space stops'];
  },
  columns: [
    memberColumn,
    nameColumn('DB', 3, 5, ({ database }) => database),
    nameColumn('TYPE', 4, 10, ({ type }) => type),
    textColumn('KEY', 9, ({ name }) => name),
    figureColumn('SIZE', 8, 5, (row) => row.bytes, bytes),
  ],
  words: ({ database, type, name }) => [database, type, name],
  about: (row) => ({
    title: [row.member, row.database],
    facts: [
      ['size', `a ${row.type} of about ${count(row.bytes)} bytes`],
      ['key', row.name],
    ],
  }),
});

export const listings: Readonly<Record<SessionView, Listing>> = { sessions, clients, slow, refusals, keys };
