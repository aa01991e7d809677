import { count } from '../../base/format.ts';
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
      : [[span('✖', 'bad'), span(' not everything is healed: H heals', 'strong')]]),
  ];
}

/** Describes the measurements of each application and system in sentences. */
export const drillResultLines = (report: DrillReport, columns: number): readonly Spans[] => [
  ...(report.apps ?? []).flatMap((app, index) =>
    wrap(sanitizeText(appFacts(app)), columns - nameColumns - 2).map(
      (line, part): Spans => [
        span(padToWidth(index + part === 0 ? 'App' : '', nameColumns), 'strong'),
        part === 0 ? appMark(app) : span(' '),
        span(` ${line}`, isFailing(app) ? 'strong' : 'plain'),
      ],
    ),
  ),
  ...report.systems.flatMap((result) =>
    systemFacts(result, report.why).flatMap(({ mark, text, strong }, index) =>
      wrap(sanitizeText(text), columns - nameColumns - 2).map(
        (line, part): Spans => [
          span(padToWidth(index + part === 0 ? systemTitle(result.system) : '', nameColumns), 'strong'),
          part === 0 ? mark : span(' '),
          span(` ${line}`, strong === true ? 'strong' : 'plain'),
        ],
      ),
    ),
  ),
  ...formatRemedies(report).flatMap((text, index) =>
    hangingIndentSpans(
      [span(padToWidth(index === 0 ? 'Mend' : '', nameColumns), 'strong'), neutral, span(' ')],
      text,
      columns,
    ),
  ),
];
const nameColumns = 9;

const appMark = (app: AppResult): TextSpan =>
  verdictMarks[appFailures(app).length > 0 ? 'failed' : isFailing(app) ? 'inconclusive' : 'passed'];

const appFacts = (app: AppResult): string =>
  `${describeAppResult(app)} ${count(app.failed)} of ${count(app.requests)} requests failed, the slowest took ${formatDrillDuration(app.slowestMs)}`;

type Fact = { readonly mark: TextSpan; readonly text: string; readonly strong?: true };

/** Lists the results of one system, omitting failures that the verdict's reason already mentions. */
function systemFacts(result: SystemResult, why: string): readonly Fact[] {
  const { leaderBefore, leaderAfter, twoPrimariesMs, failures } = result;
  const old = result.writes.viaOldPrimary;
  return [
    ...failures
      .filter((text) => !why.includes(text))
      .map((text): Fact => ({ mark: verdictMarks.failed, text, strong: true })),
    outageFact(result),
    dataLossFact(result),
    ...(twoPrimariesMs > 0
      ? [
          {
            mark: verdictMarks.failed,
            text: `two members took writes side by side for ${formatDrillDuration(twoPrimariesMs)}`,
            strong: true,
          } as const,
        ]
      : []),
    ...(old.attempted > 0
      ? [
          {
            mark: neutral,
            text: `through the old primary: ${count(old.attempted)} tried, ${count(old.acked)} acked, ${count(old.failed)} failed, ${count(old.indeterminate)} unknown`,
          },
        ]
      : []),
    {
      mark: neutral,
      text:
        leaderBefore === leaderAfter
          ? `${leaderBefore ?? 'nobody'} led before and after`
          : `${leaderBefore ?? 'nobody'} led before, ${leaderAfter ?? 'nobody'} after`,
    },
  ];
}
const neutral = span('·', 'faint');

function outageFact({ outageMs, predicted, asPredicted, targetMs, failures }: SystemResult): Fact {
  const expectation = `predicted: ${range(predicted)}; target: ${formatTimeLimit(targetMs)}`;
  if (outageMs === null)
    return { mark: verdictMarks.inconclusive, text: `the outage is not known (${expectation})`, strong: true };
  const fits =
    asPredicted === null ? 'not compared with the prediction' : asPredicted ? 'as predicted' : 'not as predicted';
  // A deliberate outage that lasts until the fault is healed exceeds the target but is not a failure.
  const mark =
    outageMs > targetMs && failures.length > 0
      ? verdictMarks.failed
      : asPredicted === false
        ? span('▲', 'warning')
        : verdictMarks.passed;
  return { mark, text: `no write got through for ${formatDrillDuration(outageMs)}, ${fits} (${expectation})` };
}

function dataLossFact({ writes: { acked, lost, unexpected, durability } }: SystemResult): Fact {
  if (lost === null)
    return {
      mark: verdictMarks.inconclusive,
      text: `lost writes: not known, there was no final read of ${count(acked)} acknowledged`,
      strong: true,
    };
  const unexpectedNote = unexpected !== null && unexpected > 0 ? `; ${count(unexpected)} read that nobody wrote` : '';
  const text = `${count(lost)} of ${count(acked)} acknowledged writes lost (${durability})${unexpectedNote}`;
  return lost > 0 ? { mark: verdictMarks.failed, text, strong: true } : { mark: verdictMarks.passed, text };
}
