import { count, plural } from '../../base/format.ts';
import type { DrillReport, DrillVerdict } from '../../systems/kit/drills/types.ts';
import { formatAppRecovery, formatRemedies } from '../app/judge.ts';
import { formatDrillDuration } from '../format-durations.ts';
import { writeTargetTitleOf } from '../measured.ts';
import { type StepProblem, worstVerdict } from '../repeat.ts';
import { overloadNotes } from './host-load.ts';
import { escapeMarkup } from './markup.ts';
import { chartScaleOf, renderRecoveryChart } from './report-html-chart.ts';
import { renderMetricTables } from './report-html-metrics.ts';
import { renderMetricSpreads, runsTable } from './report-html-runs.ts';
import { reportStylesheet } from './report-html-style.ts';

const verdicts: Readonly<Record<DrillVerdict, string>> = {
  passed: '✓ Passed',
  failed: '✕ Failed',
  inconclusive: '? Inconclusive',
  'not-run': '– Not run',
};

/**
 * Renders drill reports as one self-contained HTML page, with no scripts, fonts or external images. Several runs of one
 * drill get a min/median/max summary; different drills get a list.
 */
export function renderHtmlReport(reports: readonly DrillReport[], problems: readonly StepProblem[] = []): string {
  const [first] = reports;
  const verdict = worstVerdict([...reports, ...problems]);
  const single = reports.length === 1 && first !== undefined && problems.length === 0;
  const drills = [...new Set(reports.map(({ drill }) => drill))];
  const title = single
    ? first.drill
    : drills.length === 1
      ? `${drills[0]}, ${plural(reports.length, 'run')}`
      : `${reports.length} drills`;
  const stacks = [...new Set(reports.map(({ stack }) => stack))].join(', ');
  const body = single
    ? `${renderHeader(first, 'h1')}${renderRun(first, 'h2')}`
    : `<header><p class="eyebrow">Drills on ${escapeMarkup(stacks)}</p><div class="title"><h1>${escapeMarkup(title)}</h1>${badge(verdict)}</div>${problems.map(reason).join('')}</header>
${drills.length === 1 ? renderMetricSpreads(reports) : ''}${runsTable(reports, verdicts)}
${reports.map((report, index) => `<article id="run-${index + 1}">${renderHeader(report, 'h2', `Run ${index + 1}`)}${renderRun(report, 'h3')}</article>`).join('\n')}`;
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'; img-src data:">
<link rel="icon" href="data:,">
<title>${escapeMarkup(title)}: ${verdicts[verdict].slice(2).toLowerCase()}</title>
<style>${reportStylesheet}</style>
</head>
<body>
<main>
${body}
</main>
<footer>Times count from the injection. Outage: the longest gap between acknowledged writes that survived. Lost: acknowledged, and not in the final read. Indeterminate: nobody answered, so it may have been written or not. Made by paws-top.</footer>
</body>
</html>
`;
}

const badge = (verdict: DrillVerdict): string => `<strong class="verdict ${verdict}">${verdicts[verdict]}</strong>`;

const reason = ({ verdict, why }: StepProblem): string => `<p class="why ${verdict}">${escapeMarkup(why)}</p>`;

function renderHeader(report: DrillReport, heading: 'h1' | 'h2', eyebrow = `Drill on ${report.stack}`): string {
  const { drill, does, target, fault, injectedAt, startedAt, endedAt, healed, verdict } = report;
  const facts: [string, string][] = [
    ['Target', target],
    ['Fault', fault],
    [injectedAt === null ? 'Started' : 'Injected', formatUtcTime(injectedAt ?? startedAt)],
    ['Lasted', formatDrillDuration(Date.parse(endedAt) - Date.parse(startedAt))],
    ['Healed', injectedAt === null && healed ? 'nothing to mend' : healed ? 'yes' : 'no'],
  ];
  return `<header><p class="eyebrow">${escapeMarkup(eyebrow)}</p>
<div class="title"><${heading}>${escapeMarkup(drill)}</${heading}>${badge(verdict)}</div>
<p class="does">${escapeMarkup(does)}</p>
${reason(report)}${overloadNotes(report)
  .map((text) => `<p class="why" role="note">${escapeMarkup(text)}</p>`)
  .join('')}
<dl class="facts">${facts.map(([name, value]) => `<div><dt>${name}</dt><dd>${escapeMarkup(value)}</dd></div>`).join('')}</dl></header>`;
}

/** Formats an ISO time as `2026-02-11 09:14:05.402 UTC`. */
const formatUtcTime = (iso: string): string => iso.replace('T', ' ').replace('Z', ' UTC');

/** Renders a table with one row per health-checked application. */
function appsTable({ apps = [] }: DrillReport, heading: 'h2' | 'h3'): string {
  if (apps.length === 0) return '';
  const rows = apps.map((one) => {
    const metrics = [count(one.requests), count(one.failed), ...[one.slowestMs, one.outageMs].map(formatDrillDuration)];
    return `<tr><th scope="row">${escapeMarkup(one.app)}</th>${[...metrics, formatAppRecovery(one), formatDrillDuration(one.ownMs)].map((text) => `<td class="n">${text}</td>`).join('')}</tr>`;
  });
  const titles = ['requests', 'failed', 'slowest', 'outage', 'back after', 'of that its own'];
  return `<section class="system"><${heading}>Applications</${heading}><table><thead><tr><th></th>${titles.map((title) => `<th class="n">${title}</th>`).join('')}</tr></thead><tbody>${rows.join('')}</tbody></table></section>`;
}

function renderRun(report: DrillReport, heading: 'h2' | 'h3'): string {
  const { systems, timeline, healedMs = null } = report;
  const scale = chartScaleOf(systems, healedMs);
  const sections = systems.map((result) => {
    const { writes, failures, system } = result;
    const lost = writes.lost === null ? 'lost: not known' : `${count(writes.lost)} lost`;
    return `<section class="system">
<${heading}>${writeTargetTitleOf(system)} <small>writable ${result.phases.writableMs === null ? 'again: not seen' : `after ${formatDrillDuration(result.phases.writableMs)}`} · ${lost}</small></${heading}>
${failures.length === 0 ? '' : `<ul class="failures">${failures.map((text) => `<li>${escapeMarkup(text)}</li>`).join('')}</ul>`}
${renderRecoveryChart(result, scale, healedMs)}
${renderMetricTables(result)}
</section>`;
  });
  const events = timeline.map(
    ({ atMs, source, text }) =>
      `<tr><td class="n">${atMs < 0 ? '−' : '+'}${(Math.abs(atMs) / 1000).toFixed(3)}</td><td class="source">${escapeMarkup(source)}</td><td>${escapeMarkup(text)}</td></tr>`,
  );
  const eventsSection =
    events.length === 0
      ? ''
      : `<section class="events"><${heading}>What happened <small>${plural(events.length, 'event')}, seconds from the injection</small></${heading}><table><tbody>${events.join('')}</tbody></table></section>`;
  const remedies = formatRemedies(report).map((text) => `<p class="does">${escapeMarkup(text)}</p>`);
  const remediesSection =
    remedies.length === 0
      ? ''
      : `<section class="system"><${heading}>What helps its clients</${heading}>${remedies.join('')}</section>`;
  return `${appsTable(report, heading)}${remediesSection}${sections.join('\n')}${eventsSection}`;
}
