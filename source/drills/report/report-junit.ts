import { appFailures, describeAppResult, formatRemedies, isAppFailing } from '../../application/app-result.ts';
import { formatCount, sanitizeLine } from '../../base/format.ts';
import { formatDrillDuration } from '../../model/drills/format.ts';
import type { TrialResult } from '../../model/drills/rehearsal.ts';
import type { AppDrillResult, DrillReport, SystemDrillResult } from '../../model/drills/report.ts';
import { describeStrandedClients } from '../../stack/stranded.ts';
import { formatLedgerSubject } from '../judge/evidence.ts';
import { notHealedReason } from '../judge/reasons.ts';
import { overloadNotes } from '../observe/host-load.ts';
import { type AppSection, listAppSections } from './app-view.ts';
import { listClientFacts } from './client-view.ts';
import { formatFact, toFact } from './document.ts';
import { listPredictionFacts, listReadBackFacts } from './drill-document.ts';
import { escapeMarkup } from './print/markup.ts';
import { formatOutcome, toTrialProblem } from './rehearsal-view.ts';
import { findWorstMetric, type StepProblem } from './repeat.ts';
import { describeWritable, drillDurationMs, formatFaultOffset } from './result-view.ts';
import { listSystemFacts, summarizeSystem } from './summary-view.ts';

type TestCase = {
  readonly name: string;
  readonly durationMs: number | null;
  /** The name of the JUnit result element; null means passed. */
  readonly outcome: 'failure' | 'error' | 'skipped' | null;
  readonly message: string;
  /** The lines of the `system-out` element. */
  readonly out: readonly string[];
};

type TestSuite = {
  readonly report: DrillReport;
  /** Such as ` (run 2)`. Empty if the drill ran only once. */
  readonly runSuffix: string;
  readonly cases: readonly TestCase[];
};

const outcomes = { passed: null, failed: 'failure', inconclusive: 'error', 'not-run': 'skipped' } as const;

/**
 * Formats drill reports as JUnit XML for Jenkins, GitLab and GitHub Actions (valid against Jenkins' junit-10.xsd). Each
 * drill is a suite with one case for healing and one per system. A system's case lasts until its first durable write.
 * A drill that was not run is reported as skipped, and an inconclusive drill as an error.
 */
export function formatJunit(reports: readonly DrillReport[], problems: readonly StepProblem[] = []): string {
  const suites = reports.map((report): TestSuite => {
    const runsOfDrill = reports.filter(({ drill }) => drill === report.drill);
    const runSuffix = runsOfDrill.length > 1 ? ` (run ${runsOfDrill.indexOf(report) + 1})` : '';
    return { report, runSuffix, cases: buildCases(report) };
  });
  const steps = problems.map(verdictCase);
  const allCases = [...suites.flatMap(({ cases }) => cases), ...steps];
  const tookMs = suites.reduce((sum, { report }) => sum + suiteDurationMs(report), 0);
  const attributes = formatAttributes({ name: 'paws-top drill', ...countCases(allCases), time: formatSeconds(tookMs) });

  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites${attributes}>`,
    ...suites.flatMap((suite, index) => formatDrillSuite(suite, index)),
    ...formatStepsSuite(steps, suites.length),
    '</testsuites>',
    '',
  ].join('\n');
}

function formatDrillSuite({ report, runSuffix, cases }: TestSuite, id: number): string[] {
  const attributes = formatAttributes({
    name: `${report.drill}${runSuffix}`,
    ...countCases(cases),
    skipped: String(cases.filter(({ outcome }) => outcome === 'skipped').length),
    time: formatSeconds(suiteDurationMs(report)),
    timestamp: report.startedAt,
    id: String(id),
    package: 'paws-top',
  });
  const properties = Object.entries(buildProperties(report));

  return [
    `  <testsuite${attributes}>`,
    '    <properties>',
    ...properties.map(([name, value]) => `      <property${formatAttributes({ name, value })}/>`),
    '    </properties>',
    ...cases.flatMap((testCase) => formatCase(testCase, report.drill, runSuffix)),
    ...formatTextElement('system-out', [...overloadNotes(report), ...report.timeline.map(formatTimelineEntry)], 4),
    '  </testsuite>',
  ];
}

/** Formats the problems that occurred outside any drill, if there are any. */
function formatStepsSuite(steps: readonly TestCase[], id: number): string[] {
  if (steps.length === 0) return [];

  const attributes = formatAttributes({ name: 'steps', ...countCases(steps), id: String(id), package: 'paws-top' });
  return [
    `  <testsuite${attributes}>`,
    ...steps.flatMap((testCase) => formatCase(testCase, 'steps', '')),
    '  </testsuite>',
  ];
}

function verdictCase({ verdict, why }: StepProblem): TestCase {
  return { name: 'verdict', durationMs: null, outcome: outcomes[verdict], message: why, out: [] };
}

function appSectionCase({ title, subject, facts, output }: AppSection): TestCase {
  const mark = (['failed', 'inconclusive'] as const).find((candidate) => facts.some((fact) => fact.mark === candidate));
  return {
    name: `${title}: ${subject}`,
    durationMs: null,
    outcome: outcomes[mark ?? 'passed'],
    message: facts
      .filter((fact) => fact.mark === mark)
      .map(formatFact)
      .join('; '),
    out: [...facts.map(formatFact), ...output],
  };
}

function systemCase(result: SystemDrillResult, report: DrillReport): TestCase {
  return {
    name: formatLedgerSubject(result),
    durationMs: result.phases.writableMs,
    outcome: classifySystemResult(result, report),
    message: result.failures.length > 0 ? result.failures.join('; ') : report.why,
    out: describeSystem(result, report),
  };
}

const wasReadBack = ({ writes }: SystemDrillResult): boolean => writes.lost !== null;

function classifySystemResult(result: SystemDrillResult, { systems, verdict }: DrillReport): TestCase['outcome'] {
  if (result.failures.length > 0) return 'failure';
  if (verdict === 'not-run') return 'skipped';
  // The judge may pass a run whose loss cannot be measured (`isLossInDoubt`).
  if (verdict === 'passed') return null;
  if (!wasReadBack(result)) return 'error';
  // If no single system explains an inconclusive verdict, all are marked.
  return verdict === 'inconclusive' && systems.every(wasReadBack) ? 'error' : null;
}

function appCase(result: AppDrillResult): TestCase {
  const { app, requests, failed, outageMs, backMs, ownMs } = result;
  const failures = appFailures(result);
  return {
    name: app,
    durationMs: backMs,
    outcome: classifyAppResult(result),
    message: failures.length > 0 ? failures.join(' ') : describeAppResult(result),
    out: [
      `${requests} requests, ${failed} failed; downtime (RTO): ${formatDrillDuration(outageMs)}; delay after database recovery: ${formatDrillDuration(ownMs)}`,
    ],
  };
}

function trialCase(trial: TrialResult): TestCase {
  const { title, facts, output, repeat } = toTrialProblem(trial);
  return {
    name: `${trial.id} ${trial.statement?.text ?? ''}`.trim(),
    durationMs: trial.recoveryMs ?? null,
    outcome: outcomes[trial.verdict],
    message: title,
    out: [formatOutcome(trial), ...facts.map((fact) => fact.join(': ')), repeat, ...output].filter(Boolean),
  };
}

function buildCases(report: DrillReport): TestCase[] {
  const cases = [
    ...report.systems.map((result) => systemCase(result, report)),
    ...(report.apps ?? []).map(appCase),
    ...listAppSections(report).map(appSectionCase),
    ...(report.rehearsal?.trials ?? []).map(trialCase),
  ];

  const clients = [...describeStrandedClients(report.stranded ?? []), ...formatRemedies(report)];
  if (clients.length > 0) cases.push({ name: 'clients', durationMs: null, outcome: null, message: '', out: clients });

  const healing = { name: 'healed', durationMs: null, message: notHealedReason.text, out: [] };
  // Only a report of `paws-top measure` has a `command`. Its fault is the user's, so there is nothing to heal.
  const hasInjectedFault = report.injectedAt !== null && report.command === undefined;
  if (hasInjectedFault || !report.healed) cases.push({ ...healing, outcome: report.healed ? null : 'failure' });

  // If the drill did not pass, at least one test case must show that, whatever caused the verdict.
  const outcome = outcomes[report.verdict];
  if (outcome !== null && !cases.some((other) => other.outcome === outcome)) cases.push(verdictCase(report));
  return cases;
}

function classifyAppResult(result: AppDrillResult): TestCase['outcome'] {
  if (appFailures(result).length > 0) return 'failure';
  return isAppFailing(result) || result.unproven !== undefined ? 'error' : null;
}

/** Lists what the document says about one system. */
function describeSystem(result: SystemDrillResult, report: DrillReport): string[] {
  const { writes, client } = result;
  const { downtime, dataLoss, target, predicted } = summarizeSystem(result);
  const { attempted, acked, failed, indeterminate } = writes;
  const counts = Object.entries({ attempted, acknowledged: acked, failed, indeterminate });
  const recovery = { label: 'recovery', text: `${describeWritable(result)}, predicted ${predicted}, target ${target}` };
  const facts = [
    { label: 'downtime (RTO)', text: downtime },
    { label: 'data loss (RPO)', text: dataLoss },
    ...(client ? listClientFacts(result, client).map(toFact) : [recovery, ...listPredictionFacts([result])]),
    ...listSystemFacts({ ...report, systems: [result] }),
    { label: 'writes', text: counts.map(([outcome, count]) => `${formatCount(count)} ${outcome}`).join(', ') },
    ...listReadBackFacts([result], { isComplete: true }),
  ];
  return facts.map(formatFact);
}

function buildProperties(report: DrillReport): Record<string, string> {
  const { stack, target, fault, does, verdict, why, injectedAt, systems, hostLoad } = report;
  const properties: Record<string, string> = { stack, target, fault, does, verdict, why, injectedAt: injectedAt ?? '' };
  if (hostLoad !== undefined) properties.hostOverloaded = String(hostLoad.overloaded);

  for (const { system } of systems) {
    for (const metric of ['writableMs', 'outageMs', 'lost'] as const)
      properties[`${system}.${metric}`] = String(findWorstMetric(report, system, metric) ?? '');
  }
  return properties;
}

function formatCase({ name, durationMs, outcome, message, out }: TestCase, drill: string, runSuffix: string): string[] {
  const attributes = formatAttributes({
    name: `${name}${runSuffix}`,
    classname: `paws-top.${drill}`,
    time: formatSeconds(durationMs ?? 0),
  });
  if (outcome === null && out.length === 0) return [`    <testcase${attributes}/>`];

  const lines = [`    <testcase${attributes}>`];
  if (outcome !== null)
    lines.push(
      `      <${outcome}${formatAttributes({ message, type: outcome })}>${escapeMarkup(message)}</${outcome}>`,
    );
  return [...lines, ...formatTextElement('system-out', out, 6), '    </testcase>'];
}

const formatTextElement = (tag: string, texts: readonly string[], indent: number): string[] =>
  texts.length === 0 ? [] : [`${' '.repeat(indent)}<${tag}>${texts.map(escapeMarkup).join('\n')}</${tag}>`];

const countCases = (cases: readonly TestCase[]) => ({
  tests: String(cases.length),
  failures: String(cases.filter(({ outcome }) => outcome === 'failure').length),
  errors: String(cases.filter(({ outcome }) => outcome === 'error').length),
});

const suiteDurationMs = (report: DrillReport): number => Math.max(0, drillDurationMs(report));
const formatSeconds = (ms: number): string => (ms / 1000).toFixed(3);

const formatTimelineEntry = ({ atMs, source, text }: DrillReport['timeline'][number]): string =>
  `${formatFaultOffset(atMs)} s  ${source}  ${sanitizeLine(text)}`;

const formatAttributes = (values: Readonly<Record<string, string>>): string =>
  Object.entries(values)
    .map(([name, value]) => ` ${name}="${escapeMarkup(sanitizeLine(value))}"`)
    .join('');
