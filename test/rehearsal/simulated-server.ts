/** A PostgreSQL server and its relay, without sockets. test/rehearsal/relay tests the real relay. */
import { pause } from '../../source/base/wait.ts';
import type { RelayFault } from '../../source/model/drills/rehearsal.ts';
import { createRelay, type Relay } from '../../source/rehearsal/relay/relay.ts';
import type { ProtocolReader } from '../../source/systems/contract/relay/attached.ts';
import type { CommandResult } from '../../source/systems/contract/relay/effects.ts';
import type { RowReader } from '../../source/systems/contract/relay/rows.ts';
import type { RelayedStatement, StatementObserver } from '../../source/systems/contract/relay/types.ts';
import { createSqlDescriber } from '../../source/systems/postgres/relay/effect.ts';
import { type ReachLink, TableReach } from '../../source/systems/postgres/relay/rows/catalog.ts';

/** `store` is called when the statement is committed. */
export type Query = { readonly text: string; readonly rows?: number; readonly store?: () => void };
export type Answer = 'ok' | 'closed' | 'read-only' | 'silence';
export type Connection = { state: Answer; uncommitted: { statement: RelayedStatement; query: Query }[] };

const noBytes = Buffer.alloc(0);
const stateDuring = { outage: 'closed', demotion: 'read-only', blackhole: 'silence' } as const;

/** The reader of a role that may read the catalog, but no table. */
export function simulateRowReader(links: readonly ReachLink[]): RowReader {
  const reach = new TableReach(links);
  return {
    async read(listStatements) {
      const statements = await listStatements();
      const isWritten = (table: string): boolean => statements.some((statement) => reach.mentions(statement, table));
      const tables = ['carts', 'orders', 'stock', 'jobs'].filter(isWritten);
      return { changes: [], unread: tables.map((table) => ({ table, why: 'permission denied' })) };
    },
    mayChange: (statement, table) => reach.mentions(statement, table),
    hasNoTriggers: (statement) => reach.hasNoTriggers(statement),
    close() {},
  };
}

export function simulateServer() {
  const connections = new Set<Connection>();
  const counts = { accepted: 0, refused: 0 };
  let observer: StatementObserver | null = null;
  let isDown = false;
  let setbacks = 0;

  function endTransaction(connection: Connection, fate: CommandResult['fate']): void {
    for (const { statement, query } of connection.uncommitted.splice(0)) {
      if (fate === 'committed') query.store?.();
      statement.results[0] = { rows: null, error: null, ...statement.results[0], fate };
      observer?.onProgress?.(statement);
    }
  }

  function close(connection: Connection): 'closed' {
    endTransaction(connection, 'rolled-back');
    connections.delete(connection);
    connection.state = 'closed';
    return 'closed';
  }

  function connect(): Connection {
    const connection: Connection = { state: isDown ? 'closed' : 'ok', uncommitted: [] };
    counts[isDown ? 'refused' : 'accepted']++;
    if (!isDown) connections.add(connection);
    return connection;
  }

  async function send(connection: Connection, query: Query): Promise<Answer> {
    await pause(1);
    if (connection.state !== 'ok') {
      setbacks++;
      endTransaction(connection, 'rolled-back');
      return connection.state;
    }

    const { text, rows = null } = query;
    const begin = connection.uncommitted[0]?.statement;
    const transaction = begin?.transaction ?? {};
    const statement: RelayedStatement = { text, isQueued: false, transaction, connection, results: [] };
    connection.uncommitted.push({ statement, query });
    if (observer?.shouldCutBefore(statement, noBytes)) return close(connection);

    statement.results.push({ rows, error: null, fate: 'open' });
    observer?.onProgress?.(statement);
    if (text === 'COMMIT' || (begin === undefined && text !== 'BEGIN')) endTransaction(connection, 'committed');
    return observer?.shouldLoseAnswer(statement, noBytes, Boolean(rows)) ? close(connection) : 'ok';
  }

  function hold(fault: RelayFault) {
    const affected = [...connections];
    const setbacksBefore = setbacks;
    isDown = fault === 'outage';
    for (const connection of affected) connection.state = stateDuring[fault];
    return {
      connections: affected.length,
      wasMet: () => setbacks > setbacksBefore,
      hasOpenConnection: () => affected.some(({ state }) => state !== 'closed'),
      release() {
        isDown = false;
        for (const connection of affected) {
          if (connection.state === 'read-only') connection.state = 'ok';
          else close(connection);
        }
      },
    };
  }

  const reader = { describe: createSqlDescriber(new Set()) } as ProtocolReader;
  const relay: Relay = {
    ...createRelay('postgres', 'db:5432', reader),
    counts,
    hold,
    observe(next) {
      observer = next;
    },
  };
  return { relay, connect, send, close };
}
