/** Finds the busiest commands from the growth of INFO commandstats, because MONITOR would slow the server down. */
import { ignoreError } from '../../../base/debug.ts';
import type { OpenProbe } from '../../clients/connection.ts';
import type { MemberActivity, Session } from '../../contract/sessions.ts';
import { AmountWindow, type StatementLoad } from '../../contract/statements.ts';
import { createRedisCommandProbe } from '../probes/client.ts';
import { readOwnCommandCount } from '../probes/own-commands.ts';
import { readRedisSessions } from './sessions.ts';

/** The commands of monitors, replicas and connecting clients, which are not listed. `client|list` matches too. */
const housekeeping = /^(acl|auth|client|cluster|command|config|hello|info|ping|psync|replconf|role|slowlog)(\||$)/;
const counterPattern = /^cmdstat_([^:]+):calls=(\d+),usec=(\d+)/gm;
const sessionsIntervalMs = 4_000;

/** One command's statistics: all `calls`, those of them that paws-top sent, and their total duration. */
type Counter = Readonly<Record<'calls' | 'ownCalls' | 'ms', number>>;

export const openRedisActivityProbe: OpenProbe<MemberActivity> = (access, timeoutMs) => {
  const window = new AmountWindow<keyof Counter>();
  let previous: { readonly at: number; readonly counters: ReadonlyMap<string, Counter> } | null = null;
  /** Null once CLIENT LIST has failed. It is not sent again, because that would add to the server's error counts. */
  let sessions: readonly Session[] | null = [];
  let nextSessionsAt = 0;

  return createRedisCommandProbe(access, timeoutMs, async (send, subject) => {
    const [statistics, replication] = await send([
      ['info', 'commandstats'],
      ['info', 'replication'],
    ]);
    const at = performance.now();
    // A replica also counts the test writes that it replicates, so subtract our commands to every member (null).
    const recipient = String(replication).includes('role:master') ? access.member.name : null;
    const counters = parseCounters(String(statistics), recipient);
    if (previous !== null) window.add(at - previous.at, subtractCounters(counters, previous.counters));
    previous = { at, counters };

    if (sessions !== null && at >= nextSessionsAt) {
      nextSessionsAt = at + sessionsIntervalMs;
      sessions = await readRedisSessions(send, subject).catch(ignoreError('list the clients of Redis', null));
    }
    return { sessions: sessions ?? [], statements: listStatements(window) };
  });
};

function parseCounters(info: string, recipient: string | null): ReadonlyMap<string, Counter> {
  const counters = new Map<string, Counter>();
  for (const [, name = '', calls, microseconds] of info.matchAll(counterPattern)) {
    if (housekeeping.test(name)) continue;
    const ownCalls = readOwnCommandCount(recipient, name);
    counters.set(name, { calls: Number(calls), ownCalls, ms: Number(microseconds) / 1_000 });
  }
  return counters;
}

/** Leaves out a counter that has fallen, as after a restart or CONFIG RESETSTAT. */
function subtractCounters(
  current: ReadonlyMap<string, Counter>,
  previous: ReadonlyMap<string, Counter>,
): ReadonlyMap<string, Counter> {
  const growth = new Map<string, Counter>();
  for (const [name, { calls, ownCalls, ms }] of current) {
    const before = previous.get(name) ?? { calls: 0, ownCalls: 0, ms: 0 };
    if (calls < before.calls) continue;
    growth.set(name, { calls: calls - before.calls, ownCalls: ownCalls - before.ownCalls, ms: ms - before.ms });
  }
  return growth;
}

function listStatements({ totals, spanMs }: AmountWindow<keyof Counter>): readonly StatementLoad[] {
  const statements: StatementLoad[] = [];
  for (const [id, { calls, ownCalls, ms }] of totals) {
    const clientCalls = calls - ownCalls;
    // Tolerate one extra call if we sent this command too: our call may have been under way when the window began.
    if (clientCalls <= Math.min(1, ownCalls)) continue;

    const meanMs = ms / calls;
    statements.push({
      id,
      text: id.replace('|', ' ').toUpperCase(),
      source: 'commandstats',
      callsPerSecond: (1_000 * clientCalls) / spanMs,
      meanMs,
      load: (meanMs * clientCalls) / spanMs,
    });
  }
  return statements;
}
