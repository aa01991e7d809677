/** Builds the report sections on an application's writes and on `--workload`, which all report formats share. */

import { describeExit } from '../../application/app-result.ts';
import { formatCount } from '../../base/format.ts';
import type { AppWrites, WorkloadResult } from '../../model/drills/app.ts';
import type { AppDrillResult, DrillReason, DrillReport } from '../../model/drills/report.ts';
import { findAppWriteDoubts, findAppWriteFailures } from '../judge/app-writes.ts';
import type { Doubt } from '../judge/judgement.ts';
import { judgeWorkload } from '../judge/workload.ts';
import type { Fact, Mark } from './document.ts';

export type AppSection = {
  readonly title: 'writes' | 'workload';
  /** A redacted URL or command. */
  readonly subject: string;
  readonly facts: readonly Fact[];
  /** Lines to show as they are. */
  readonly output: readonly string[];
};

/** How many example ids are shown. The JSON report has the first hundred. */
const maxIdsShown = 3;

/** Marks a fact by what the judge found. */
function chooseMark(failures: readonly DrillReason[], doubts: readonly Doubt[] = []): Mark {
  if (failures.length > 0) return 'failed';
  return doubts.length > 0 ? 'inconclusive' : 'passed';
}

function listReadFacts(app: AppDrillResult, { attempted, acked, readBack }: AppWrites): readonly Fact[] {
  if (readBack === null) return [{ label: 'lost', text: 'add --app-read to count them' }];

  const facts: Fact[] = [];
  const failures = findAppWriteFailures(app);
  function addCount(label: string, code: string, count: number | null, total: string, ids: readonly string[]): void {
    if (count === null) return;

    const shownIds = ids.slice(0, maxIdsShown);
    if (count > maxIdsShown) shownIds.push('…');
    const examples = count === 0 ? '' : `: ${shownIds.join(', ')}`;
    const text = `${formatCount(count)} of ${total}${examples}`;
    facts.push({ label, text, mark: chooseMark(failures.filter((failure) => failure.code === code)) });
  }

  const { lost, lostIds, duplicated, duplicatedIds, unread, whyUnread, reads, staleReads, staleIds } = readBack;
  const unknown = `${formatCount(unread)} writes were not read back, so they may be lost (${whyUnread})`;
  if (unread > 0) facts.push({ label: 'unknown', text: unknown, mark: chooseMark([], findAppWriteDoubts(app)) });
  addCount('lost', 'drill.app-data-loss', lost, `${formatCount(acked)} acknowledged writes`, lostIds);
  addCount('duplicated', 'drill.app-duplicates', duplicated, `${formatCount(attempted)} writes`, duplicatedIds);
  if (duplicated === null && unread === 0)
    facts.push({ label: 'duplicated', text: 'to count them, let the read return a list or a number' });
  addCount('stale reads', 'drill.app-stale-reads', staleReads, `${formatCount(reads)} reads after a write`, staleIds);
  return facts;
}

function listWriteFacts(app: AppDrillResult, writes: AppWrites): readonly Fact[] {
  const { attempted, acked, failed, indeterminate, idPrefix, readBack } = writes;
  const outcomes = Object.entries({ attempted, acknowledged: acked, failed, indeterminate });
  const counts = outcomes.map(([outcome, count]) => `${formatCount(count)} ${outcome}`).join(', ');
  const recovered = readBack?.recovered ? `; ${formatCount(readBack.recovered)} stored without an acknowledgement` : '';

  return [
    { label: 'writes', text: `${counts}${recovered}` },
    ...listReadFacts(app, writes),
    { label: 'test data', text: `stays in the application's database; its ids begin with ${idPrefix}` },
  ];
}

const endings: Readonly<Record<WorkloadResult['ending'], string>> = {
  'before-fault': 'before the fault',
  'after-fault': 'after the fault',
  stopped: 'when it was stopped, as --stop-workload asks',
  unfinished: 'when it was stopped unfinished',
};

function describeWorkload(workload: WorkloadResult): Fact {
  const { connected, ending } = workload;
  const connectionNote = connected ? '' : '; no connection to the stack was seen';
  const text = `${describeExit(workload)} ${endings[ending]}${connectionNote}`;
  const { failures, doubts } = judgeWorkload(workload);
  return { label: 'result', text, mark: chooseMark(failures, doubts) };
}

export function listAppSections({ apps = [], workload }: DrillReport): readonly AppSection[] {
  const sections: AppSection[] = [];
  for (const app of apps) {
    if (app.writes === undefined) continue;
    sections.push({ title: 'writes', subject: app.app, facts: listWriteFacts(app, app.writes), output: [] });
  }
  if (workload !== undefined) {
    const { command, output } = workload;
    sections.push({ title: 'workload', subject: command, facts: [describeWorkload(workload)], output });
  }
  return sections;
}
