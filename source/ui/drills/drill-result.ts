import { count, plural } from '../../base/format.ts';
import { appFailures, describeAppResult, formatRemedies, isFailing } from '../../drills/app/judge.ts';
import { formatDrillDuration, formatTimeLimit, formatPredictedRange as range } from '../../drills/format-durations.ts';
import { overloadNotes } from '../../drills/report/host-load.ts';
import type { AppResult, DrillReport, SystemResult } from '../../systems/kit/drills/types.ts';
import { systemTitle } from '../../systems/systems.ts';
import { hangingIndentSpans, type Spans, span, type TextSpan } from '../../text/spans.ts';
import { padToWidth, sanitizeText, wrap } from '../../text/text.ts';
import { verdictMarks } from '../frame/activity-header.ts';

/** Draws the verdict and its reason, with a warning if a fault is still not healed. */
export function verdictLines(report: DrillReport, columns: number): readonly Spans[] {
  const { verdict, healed, fault, target, apps = [] } = report;
  // An application that recovered gets its own row, so remove it from the reason.
  const recoveredApps = apps.filter((app) => !isFailing(app));
  const why = recoveredApps.reduce((text, app) => text.replace(` ${describeAppResult(app)}`, ''), report.why);
  const verdictLabel = verdict === 'not-run' ? 'NOT RUN' : verdict.toUpperCase();
  return [
    [verdictMarks[verdict], span(` ${verdictLabel}`, 'strong'), span(` · ${sanitizeText(`${fault} of ${target}`)}`)],
    ...wrap(sanitizeText(why, 2_000), columns - 2).map((line) => [span(`  ${line}`)]),
    ...overloadNotes(report).flatMap((text) => hangingIndentSpans([span('▲', 'warning'), span(' ')], text, columns)),
    ...(healed || verdict === 'not-run'
      ? []
      : [[span('✖', 'bad'), span(' some faults remain: press H to heal them', 'strong')]]),
  ];
}

/** Describes the measurements of each application and system, followed by the suggested fixes. */
export const drillResultLines = (report: DrillReport, columns: number): readonly Spans[] => [
  ...factLines('App', (report.apps ?? []).map(appFact), columns),
  ...report.systems.flatMap((result) =>
    factLines(systemTitle(result.system), systemFacts(result, report.why), columns),
  ),
  ...factLines('Fix', formatRemedies(report).map(neutralFact), columns),
];

type Fact = { readonly mark: TextSpan; readonly text: string; readonly strong?: boolean };
const neutralFact = (text: string): Fact => ({ mark: span('·', 'faint'), text });
const failedFact = (text: string): Fact => ({ mark: verdictMarks.failed, text, strong: true });
const inconclusiveFact = (text: string): Fact => ({ mark: verdictMarks.inconclusive, text, strong: true });

const factLines = (name: string, facts: readonly Fact[], columns: number): readonly Spans[] =>
  facts.flatMap(({ mark, text, strong }, index) => {
    const label = span(padToWidth(index === 0 ? name : '', 9), 'strong');
    return hangingIndentSpans([label, mark, span(' ')], text, columns, strong ? 'strong' : 'plain');
  });

const appFact = (app: AppResult): Fact => ({
  mark: verdictMarks[appFailures(app).length > 0 ? 'failed' : isFailing(app) ? 'inconclusive' : 'passed'],
  text: `${describeAppResult(app)} ${count(app.failed)} of ${count(app.requests)} requests failed; the slowest took ${formatDrillDuration(app.slowestMs)}.`,
  strong: isFailing(app),
});

/** Lists the results of one system, omitting failures that the verdict's reason already mentions. */
function systemFacts(result: SystemResult, verdictReason: string): readonly Fact[] {
  const { leaderBefore, leaderAfter, twoPrimariesMs, failures } = result;
  const { attempted, acked, failed, indeterminate } = result.writes.viaOldPrimary;
  const splitBrain = `split brain: two members accepted writes for ${formatDrillDuration(twoPrimariesMs)}`;
  const oldPrimary = `writes to the old primary: ${count(attempted)} sent, ${count(acked)} acked, ${count(failed)} failed, ${count(indeterminate)} unknown`;
  const change = leaderBefore === leaderAfter ? '(unchanged)' : `→ ${leaderAfter ?? 'none'}`;
  return [
    ...failures.filter((text) => !verdictReason.includes(text)).map(failedFact),
    downtimeFact(result),
    dataLossFact(result),
    ...(twoPrimariesMs > 0 ? [failedFact(splitBrain)] : []),
    ...(attempted > 0 ? [neutralFact(oldPrimary)] : []),
    neutralFact(`leader: ${leaderBefore ?? 'none'} ${change}`),
  ];
}

function downtimeFact({ outageMs, predicted, asPredicted, targetMs, failures }: SystemResult): Fact {
  const expectation = `(expected ${range(predicted)}, target ${formatTimeLimit(targetMs)})`;
  if (outageMs === null) return inconclusiveFact(`downtime (RTO): unknown ${expectation}`);
  const comparison = asPredicted === null ? '' : asPredicted ? ', as predicted' : ', not as predicted';
  // A deliberate outage that lasts until the fault is healed exceeds the target but is not a failure.
  const hasFailed = outageMs > targetMs && failures.length > 0;
  const mark = hasFailed ? verdictMarks.failed : asPredicted === false ? span('▲', 'warning') : verdictMarks.passed;
  return { mark, text: `downtime (RTO): ${formatDrillDuration(outageMs)}${comparison} ${expectation}` };
}

function dataLossFact({ writes: { acked, lost, unexpected, durability } }: SystemResult): Fact {
  const writes = `${count(acked)} acknowledged ${acked === 1 ? 'write' : 'writes'}`;
  if (lost === null) return inconclusiveFact(`data loss (RPO): unknown; could not read back ${writes}`);
  const extra = unexpected ? `; found ${plural(unexpected, 'value')} that the drill did not write` : '';
  const text = `data loss (RPO): ${count(lost)} of ${writes} (${durability})${extra}`;
  return lost > 0 ? failedFact(text) : { mark: verdictMarks.passed, text };
}
