/**
 * Estimates the load of statements from pg_stat_activity. An idle session still shows its last statement, with its start
 * and end, so a sample also sees calls that ended since the previous one.
 */
import type { Session } from '../../contract/sessions.ts';
import { AmountWindow, type StatementLoad } from '../../contract/statements.ts';
import { toStatementText } from './text.ts';

/** `startedAt` is epoch ms on the server's clock. `tookMs` is the statement's duration, so far if it is running. */
export type SampledSession = Session & { readonly startedAt: number | null; readonly tookMs: number };

const longRunningMs = 1_000;
/** The most new statement texts to normalise per sample. Running statements are sorted first, so they take priority. */
const maxNewTexts = 60;

type Field = 'calls' | 'endedCalls' | 'endedMs' | 'activeMs';
type Described = Pick<StatementLoad, 'text' | 'example'>;

export class StatementSampler {
  readonly #window = new AmountWindow<Field>();
  readonly #described = new Map<string, Described>();
  /** Caches the normalised texts of the previous sample. */
  #textsBySql = new Map<string, string>();
  #sampledAt: number | null = null;

  /** Adds a sample that was taken at `at` on the server's clock, and returns the statements of the window. */
  add(sessions: readonly SampledSession[], at: number): readonly StatementLoad[] {
    // The sample covers the time since the previous one: 1 s for the first, and at least 1 ms.
    const since = Math.min(at - 1, this.#sampledAt ?? at - 1_000);
    this.#sampledAt = at;
    const recent = sessions.filter(
      ({ startedAt, tookMs, state }) => startedAt !== null && (state === 'active' || startedAt + tookMs > since),
    );
    const groups = this.#groupByStatement(recent);
    this.#window.add(at - since, new Map([...groups].map(([id, group]) => [id, measureCalls(group, since, at)])));

    const { totals, spanMs } = this.#window;
    const statements: StatementLoad[] = [];
    for (const [id, { text, example }] of this.#described) {
      const total = totals.get(id);
      if (total === undefined) {
        this.#described.delete(id);
        continue;
      }

      statements.push({
        id,
        text,
        example,
        source: 'samples',
        callsPerSecond: (1_000 * total.calls) / spanMs,
        meanMs: total.endedCalls === 0 ? null : total.endedMs / total.endedCalls,
        load: Math.max(total.activeMs, total.endedMs) / spanMs,
        current: describeCurrentCalls(groups.get(id) ?? []),
      });
    }
    return statements;
  }

  #groupByStatement(sessions: readonly SampledSession[]): ReadonlyMap<string, readonly SampledSession[]> {
    const groups = new Map<string, SampledSession[]>();
    const texts = new Map<string, string>();
    let newTexts = 0;
    for (const session of sessions) {
      const sql = session.statement?.text ?? '';
      const known = texts.get(sql) ?? this.#textsBySql.get(sql);
      if (known === undefined) newTexts += 1;
      if (known === undefined && newTexts > maxNewTexts) continue;

      const text = known ?? toStatementText(sql);
      texts.set(sql, text);
      const id = `${session.user} ${session.database} ${text}`;
      const group = groups.get(id) ?? [];
      group.push(session);
      groups.set(id, group);
      this.#described.set(id, { text, example: session });
    }
    this.#textsBySql = texts;
    return groups;
  }
}

/** Sums one sample. A running call counts for the whole period, to make up for short calls between samples. */
function measureCalls(sessions: readonly SampledSession[], since: number, at: number): Record<Field, number> {
  const ended = sessions.filter(({ state }) => state !== 'active');
  return {
    calls: sessions.filter(({ startedAt }) => (startedAt ?? 0) > since).length,
    endedCalls: ended.length,
    endedMs: ended.reduce((sum, { tookMs }) => sum + tookMs, 0),
    activeMs: (sessions.length - ended.length) * (at - since),
  };
}

/** Describes the calls that have run for a second or more. Shorter ones are normal, and would make the list flicker. */
function describeCurrentCalls(sessions: readonly SampledSession[]): StatementLoad['current'] {
  const running = sessions.filter(({ state, tookMs }) => state === 'active' && tookMs >= longRunningMs);
  if (running.length === 0) return undefined;

  const blocked = running.filter(({ blockedBy }) => blockedBy.length > 0);
  const calls = blocked.length > 0 ? blocked : running;
  return {
    count: calls.length,
    ms: Math.max(...calls.map(({ tookMs }) => tookMs)),
    blockedBy: [...new Set(calls.flatMap(({ blockedBy }) => blockedBy))],
  };
}
