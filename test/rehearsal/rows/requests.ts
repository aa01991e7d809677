/** Builds requests from their statements and their changed rows, and judges them. */
import type { LiveStatement } from '../../../source/rehearsal/attach/types.ts';
import { compareRequest } from '../../../source/rehearsal/rows/judge.ts';
import { learnProfile } from '../../../source/rehearsal/rows/profile.ts';
import type { ObservedRequest, StoredChange } from '../../../source/rehearsal/rows/types.ts';
import type { Row } from '../../../source/systems/contract/relay/rows.ts';
import { transaction } from '../../ui/trace/statements.ts';

const place = { server: 0, system: 'postgres' };

/** A statement that commits by itself, and reaches these tables. */
export function send(sql: string, tables: readonly string[], more: Partial<LiveStatement> = {}): LiveStatement[] {
  const tableIds = tables.map((table) => `${more.server ?? 0} ${table}`);
  return transaction(0, [sql, more]).map((statement) => ({ ...statement, tables: tableIds }));
}

export function added(table: string, after: Row = {}, more: Partial<StoredChange> = {}): StoredChange {
  return { ...place, table, key: crypto.randomUUID(), before: null, after, ...more };
}

export const updated = (table: string, before: Row, after: Row): StoredChange => added(table, after, { before });
export const removed = (table: string): StoredChange => added(table, {}, { before: {}, after: null });

type Part = readonly LiveStatement[] | StoredChange;

/** Every request has the id `paws7`. */
export function request(...parts: readonly Part[]): ObservedRequest {
  const statements = parts.flatMap((part) => ('table' in part ? [] : part));
  const changes = parts.filter((part) => 'table' in part);
  return { id: 'paws7', statements, rows: { changes, unread: [] } };
}

export function withUnread(observed: ObservedRequest, table: string): ObservedRequest {
  observed.rows?.unread.push({ ...place, table, why: 'permission denied' });
  return observed;
}

export type Scenario = {
  /** Gets the number of the clean request. */
  readonly clean: (index: number) => ObservedRequest;
  readonly cut: ObservedRequest;
  readonly hasFailed?: boolean;
  readonly samples?: number;
  readonly accepted?: readonly string[];
};

export function compare({ clean, cut, hasFailed, samples = 3, accepted }: Scenario) {
  const requests = Array.from({ length: samples }, (_, index) => clean(index));
  const profile = learnProfile(requests, accepted);
  return hasFailed ? compareRequest(profile, cut) : compareRequest(profile, cut, true);
}

/** Returns the result, and each difference. One that the rows show has its column, or `*` for whole rows. */
export function judge(scenario: Scenario): string {
  const { result, differences } = compare(scenario);
  const described = differences.map(({ weight, kind, target, rows, reason }) => {
    const subject = rows === undefined ? target : `${target}.${rows.column ?? '*'}`;
    return [weight, kind, subject, reason].filter(Boolean).join(' ');
  });
  return [result, ...described].join('; ');
}
