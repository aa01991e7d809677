import { formatDuration, missingValue } from '../../base/format.ts';
import type { SystemName } from '../../base/topology.ts';
import { describeFailoverTest } from '../../drills/report/failover-text.ts';
import type { EntryPointRow, Evidence, LimitRow } from '../../model/evidence.ts';
import { formatAmount } from '../../model/limits.ts';
import type { DetailBlock, DetailEntry } from './values.ts';

/** Builds the blocks with what the last inspection found out about a member. */
export function evidenceBlocks(evidence: Evidence | undefined, system: SystemName, member: string, now: number) {
  if (evidence === undefined) return [];

  const memberRows = <Row extends { system: SystemName; member: string }>(rows: readonly Row[]) =>
    rows.filter((row) => row.system === system && row.member === member);
  const note = `inspected ${formatDuration(now - evidence.at)} ago`;
  const block = (title: string, entries: readonly DetailEntry[]): DetailBlock => ({ title, note, entries });

  const entryPoints = memberRows(evidence.entryPoints).map((row): DetailEntry => [row.name, describeEntryPoint(row)]);
  const failovers = memberRows(evidence.failovers ?? []).map(
    (row): DetailEntry => ['drills', describeFailoverTest(row, now)],
  );
  const limits = memberRows(evidence.limits).map((row): DetailEntry => [row.name, describeUse(row)]);
  const logLines = memberRows(evidence.recurringLogLines).map(
    ({ line, count, since }): DetailEntry => [`${count} in ${formatDuration(evidence.at - since)}`, line],
  );

  return [
    block('Entry points', entryPoints),
    block('Failover', failovers),
    block('Limits', limits),
    block('Recurring log lines', logLines),
  ];
}

function describeEntryPoint({ login, purpose, result, detail }: EntryPointRow): string {
  const usage = login === null ? purpose : `${purpose} as ${login}`;
  const outcome = result.replace('-', ' ');
  return detail === null ? `${usage} · ${outcome}` : `${usage} · ${outcome}: ${detail}`;
}

function describeUse(row: LimitRow): string {
  const { used, limit, perSecond, fullInMs } = row;
  const perMinute = Math.round((perSecond ?? 0) * 60);
  const sign = perMinute > 0 ? '+' : '';
  const slowTrend = fullInMs === null ? 'steady' : 'rising slowly';
  const trend = perMinute === 0 ? slowTrend : `${sign}${formatAmount(row, perMinute)}/min`;
  const ofLimit = limit === null ? '' : ` of ${formatAmount(row, limit)}`;

  const parts = [formatAmount(row, used) + ofLimit, perSecond === null ? missingValue : trend];
  if (fullInMs !== null) parts.push(`full in ${formatDuration(fullInMs)}`);
  return parts.join(' · ');
}
