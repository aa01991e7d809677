import { bytes, duration, percent } from '../../base/format.ts';
import { worstLevelOf } from '../../base/levels.ts';
import type { StackView } from '../../monitor/types.ts';
import { clustersIn, describeStackSize } from '../../stack/clusters.ts';
import type { Level, Reason, Report } from '../../stack/report.ts';
import { systemNames } from '../../systems/by-system.ts';
import { levelMark, levelSpans, viewAgeMs } from '../../systems/kit/pane.ts';
import type { System } from '../../systems/system.ts';
import { systems } from '../../systems/systems.ts';
import { joinSpans, paintLeftAndRight, paintLine, type Spans, span, spansWidth } from '../../text/spans.ts';
import { sanitizeText } from '../../text/text.ts';
import type { Theme } from '../../text/theme.ts';
import { withReasonLink } from './links.ts';
import { pastMarks, recordMarks, type TimeMarks, timeOfDay } from './time-marks.ts';

export type HeaderOptions = {
  readonly columns: number;
  readonly time: TimeMarks;
  readonly holding: boolean;
  readonly refreshing: boolean;
  readonly readOnly: boolean;
  /** Status of a running or finished drill or action, as alternative wordings, longest first. Empty if there is none. */
  readonly doing: readonly Spans[];
};

/** Draws the first line: verdict, stack, remaining tolerance, resource usage and time. */
export function headerLine(view: StackView | null, options: HeaderOptions, theme: Theme): string {
  const { columns, time: marksOfTime } = options;
  const time = timeOfDay(marksOfTime);
  const past = pastMarks(marksOfTime);
  const records = recordMarks(marksOfTime);
  const width = columns - 2;
  const line = (left: Spans, right: Spans) => ` ${paintLeftAndRight(left, right, width, theme)} `;
  if (view === null) return line([span('paws-top', 'strong'), span('  looking for the stack', 'faint')], time);

  const { report } = view;
  const marksWith = (pick: (marks: readonly Spans[]) => Spans | undefined): Spans[] => [
    pick(options.doing) ?? [],
    pick(records) ?? [],
    pick(past) ?? [],
    options.holding ? [span(' HELD ', 'picked'), span(` ${duration(marksOfTime.clock - view.snapshot.at)}`)] : [],
    options.refreshing ? [span('asking', 'strong')] : [],
  ];
  const marks = [...marksWith((wordings) => wordings[0]), options.readOnly ? [span('read-only', 'faint')] : []];
  const shorter = marksWith((wordings) => wordings[1] ?? wordings[0]);
  const brief = marksWith((wordings) => wordings.at(-1));
  const verdict = levelSpans(report.verdict.level);
  const stack: Spans = [span(sanitizeText(report.stack), 'strong')];
  const profile: Spans = report.profile === null ? [] : [span(sanitizeText(report.profile))];
  const amount: Spans = [span(describeStackSize(report))];
  const whole = joinSpans([stack, profile, amount], ' · ');
  const right = [...marks, usageSpans(report), time];

  // The least important parts are dropped first.
  const candidates: { left: Spans[]; right: Spans[] }[] = [
    { left: [verdict, whole, toleranceSpans(report)], right },
    { left: [verdict, joinSpans([stack, profile], ' · '), toleranceSpans(report)], right },
    { left: [verdict, toleranceSpans(report)], right },
    { left: [verdict, stack, toleranceSpans(report)], right: [...marks, time] },
    ...[toleranceSpans(report), unhealthyToleranceSpans(report), []].flatMap((left) =>
      [[...marks, time], marks, [...shorter, time], shorter, [...brief, time], brief].map((end) => ({
        left: [verdict, left],
        right: end,
      })),
    ),
  ];
  const widthOf = ({ left, right: end }: (typeof candidates)[number]) =>
    spansWidth(joinSpans(left, '   ')) + spansWidth(joinSpans(end, '  ')) + 2;
  const chosen = candidates.find((candidate) => widthOf(candidate) <= width) ?? {
    left: [verdict],
    right: [past.at(-1) ?? [], time],
  };
  return line(joinSpans(chosen.left, '   '), joinSpans(chosen.right, '  '));
}

/** Shows how many members each system can still lose at once: `etcd −1  pg −1`. Zero is a warning only if it is not ok. */
function toleranceSpans(report: Report, only?: (level: Level) => boolean): Spans {
  const shown = systemNames.flatMap((kind): Spans[] => {
    const { short = kind, canLose }: System = systems[kind];
    const parts = clustersIn(report, kind).map((cluster) => cluster.report);
    const verdict = worstLevelOf(parts.map((part) => ({ level: part.verdict })));
    if (parts.length === 0 || only?.(verdict) === false) return [];
    if (verdict === 'down') return [[span(`${short} `, 'faint'), span('✖', 'bad')]];
    if (verdict === 'unknown') return [[span(`${short} `, 'faint'), span('?', 'warning')]];
    if (canLose === undefined) return [];
    const spare = Math.min(...parts.map(canLose));
    return [[span(`${short} `, 'faint'), span(`−${spare}`, spare === 0 && verdict !== 'ok' ? 'warning' : 'plain')]];
  });
  return joinSpans(shown, '  ');
}

/** Shows the tolerance of unhealthy systems only, for narrow screens. */
const unhealthyToleranceSpans = (report: Report): Spans => toleranceSpans(report, (level) => level !== 'ok');

function usageSpans({ containers, engine }: Report): Spans {
  const sum = (values: readonly (number | null)[]) =>
    values.reduce<number | null>((total, value) => (value === null ? total : (total ?? 0) + value), null);
  const current = engine.state === 'connected' ? containers : [];
  const cpu = sum(current.map((row) => row.cpuPercent));
  const memory = sum(current.map((row) => row.memoryBytes));
  return [
    span('cpu ', 'faint'),
    span(cpu === null ? '–' : `${percent(cpu)}%`),
    span('  mem ', 'faint'),
    span(bytes(memory)),
  ];
}

/** Draws up to `most` reasons why the stack is not ok, worst first. The last line shows how many more there are. */
export function reasonLines(
  view: StackView | null,
  columns: number,
  maxLines: number,
  now: number,
  theme: Theme,
): string[] {
  if (view === null) return [];
  const reasons = verdictReasonsOf(view, now);
  const shown = reasons.slice(0, Math.max(1, maxLines));
  const hidden = reasons.length - shown.length;
  return shown.map((reason, index) => {
    const more = hidden > 0 && index === shown.length - 1 ? ` +${hidden} more (v)` : '';
    const width = columns - 2 - more.length;
    const line = withReasonLink([levelMark(reason.level), span(` ${sanitizeText(reason.text)}`)], view, reason);
    return ` ${paintLine(line, width, theme)}${theme.paint.faint(more)} `;
  });
}

/** Returns the verdict reasons. A lost engine connection comes first, because the other reasons may then be stale. */
export function verdictReasonsOf(view: StackView, now: number): readonly Reason[] {
  const { engine, verdict } = view.report;
  if (engine.state === 'connected') return verdict.reasons;
  const lost = view.snapshot.at - view.snapshot.engine.since + viewAgeMs(view, now);
  const why = engine.error === undefined ? '' : `: ${engine.error}`;
  const text =
    engine.version === null
      ? `trying again: ${engine.error ?? 'no container engine has answered yet'}`
      : `engine lost ${duration(lost)} ago, reconnecting${why}`;
  return [
    { system: 'engine', level: 'unknown', text },
    ...verdict.reasons.filter((reason) => reason.system !== 'engine'),
  ];
}
