import { sanitizeLine } from '../../base/format.ts';
import { describeStrandedClients } from '../../stack/stranded.ts';
import type { DrillReport, SystemResult } from '../../systems/kit/drills/types.ts';
import { appFailures, describeAppResult, formatRemedies, isFailing } from '../app/judge.ts';
import { formatDrillDuration, formatPredictedRange, formatTimeLimit } from '../format-durations.ts';
import type { StepProblem } from '../repeat.ts';
import { overloadNotes } from './host-load.ts';
import { escapeMarkup } from './markup.ts';

type Case = {
  readonly name: string;
  readonly took: number | null;
  /** The name of the JUnit result element; null means passed. */
  readonly outcome: 'failure' | 'error' | 'skipped' | null;
  readonly said: string;
  readonly out: readonly string[];
};

const outcomes = { passed: null, failed: 'failure', inconclusive: 'error', 'not-run': 'skipped' } as const;

/**
 * Formats drill reports as JUnit XML for Jenkins, GitLab and GitHub Actions (valid against Jenkins' junit-10.xsd). Each
 * drill is a suite with one case for healing and one per system, timed to the first durable write. "Not run" maps to
 * skipped, "inconclusive" to error.
 */
export function formatJunit(reports: readonly DrillReport[], problems: readonly StepProblem[] = []): string {
  const suites = reports.map((report, index) => {
    const same = reports.filter(({ drill }) => drill === report.drill);
    const run = same.length > 1 ? ` (run ${same.indexOf(report) + 1})` : '';
    return { report, index, run, cases: casesOf(report) };
  });
  const steps = problems.map(
    ({ verdict, why }): Case => ({ name: 'verdict', took: null, outcome: outcomes[verdict], said: why, out: [] }),
  );
  const all = [...suites.flatMap(({ cases }) => cases), ...steps];
  const tookMs = suites.reduce((sum, { report }) => sum + lengthMs(report), 0);
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites${attributes({ name: 'paws-top drill', ...tally(all), time: formatSeconds(tookMs) })}>`,
    ...suites.flatMap(({ report, index, run, cases }) => [
      `  <testsuite${attributes({
        name: `${report.drill}${run}`,
        ...tally(cases),
        skipped: String(cases.filter(({ outcome }) => outcome === 'skipped').length),
        time: formatSeconds(lengthMs(report)),
        timestamp: report.startedAt,
        id: String(index),
        package: 'paws-top',
      })}>`,
      '    <properties>',
      ...Object.entries(properties(report)).map(([name, value]) => `      <property${attributes({ name, value })}/>`),
      '    </properties>',
      ...cases.flatMap((one) => caseLines(one, report.drill, run)),
      ...block(
        'system-out',
        [
          ...overloadNotes(report),
          ...report.timeline.map(({ atMs, source, text }) => `${formatOffset(atMs)}  ${source}  ${sanitizeLine(text)}`),
        ],
        4,
      ),
      '  </testsuite>',
    ]),
    ...(steps.length === 0
      ? []
      : [
          `  <testsuite${attributes({ name: 'steps', ...tally(steps), id: String(suites.length), package: 'paws-top' })}>`,
          ...steps.flatMap((one) => caseLines(one, 'steps', '')),
          '  </testsuite>',
        ]),
    '</testsuites>',
    '',
  ].join('\n');
}

function casesOf(report: DrillReport): Case[] {
  const { systems, verdict, why } = report;
  const unread = systems.some(({ writes }) => writes.lost === null);
  const cases = systems.map((result): Case => {
    const unclear = result.writes.lost === null || (verdict === 'inconclusive' && !unread);
    const [outcome, said] =
      result.failures.length > 0
        ? (['failure', result.failures.join('; ')] as const)
        : verdict === 'not-run'
          ? (['skipped', why] as const)
          : unclear
            ? (['error', why] as const)
            : ([null, ''] as const);
    return { name: result.system, took: result.phases.writableMs, outcome, said, out: systemResultLines(result) };
  });
  for (const one of report.apps ?? []) {
    const { app, requests, failed, outageMs, backMs, ownMs } = one;
    const failures = appFailures(one);
    cases.push({
      name: app,
      took: backMs,
      outcome: failures.length > 0 ? 'failure' : isFailing(one) ? 'error' : null,
      said: failures.length > 0 ? failures.join(' ') : describeAppResult(one),
      out: [
        `${requests} requests, ${failed} failed; outage ${formatDrillDuration(outageMs)}, of that its own ${formatDrillDuration(ownMs)}`,
      ],
    });
  }
  const clients = [...describeStrandedClients(report.stranded ?? []), ...formatRemedies(report)];
  if (clients.length > 0) cases.push({ name: 'clients', took: null, outcome: null, said: '', out: clients });
  if (report.injectedAt !== null || !report.healed)
    cases.push({
      name: 'healed',
      took: null,
      outcome: report.healed ? null : 'failure',
      said: 'not everything that the drill broke is mended',
      out: [],
    });
  // If the drill did not pass, at least one test case must show that, whatever caused the verdict.
  const outcome = outcomes[verdict];
  if (outcome !== null && !cases.some((one) => one.outcome === outcome))
    cases.push({ name: 'verdict', took: null, outcome, said: why, out: [] });
  return cases;
}

function systemResultLines({
  targetMs,
  predicted,
  phases,
  outageMs,
  writes,
  lostWrites,
  twoPrimariesMs,
  ...rest
}: SystemResult): string[] {
  const old = writes.viaOldPrimary;
  return [
    `writable after ${formatDrillDuration(phases.writableMs)}, predicted ${formatPredictedRange(predicted)} (${predicted.why}), target ${formatTimeLimit(targetMs)}`,
    `detected ${formatDrillDuration(phases.detectedMs)}, elected ${formatDrillDuration(phases.electedMs)}, redundant ${formatDrillDuration(phases.redundantMs)}`,
    `outage ${formatDrillDuration(outageMs)}, two primaries for ${formatDrillDuration(twoPrimariesMs)}`,
    `leader ${rest.leaderBefore ?? 'unknown'}, then ${rest.leaderAfter ?? 'unknown'}`,
    `writes: ${writes.attempted} attempted, ${writes.acked} acknowledged, ${writes.failed} failed, ${writes.indeterminate} indeterminate`,
    `read back: ${writes.lost ?? 'unknown'} lost, ${writes.unexpected ?? 'unknown'} unexpected, ${writes.recovered ?? 'unknown'} recovered; ${writes.durability}`,
    `through the old primary: ${old.attempted} attempted, ${old.acked} acknowledged, ${old.failed} failed, ${old.indeterminate} indeterminate`,
    ...lostWrites.map(
      ({ id, member, ackedMs }) => `lost: ${id}, acknowledged by ${member} at ${formatOffset(ackedMs)}`,
    ),
  ];
}

function properties({
  stack,
  target,
  fault,
  does,
  verdict,
  why,
  injectedAt,
  systems,
  hostLoad,
}: DrillReport): Record<string, string> {
  const metrics = systems.flatMap(({ system, phases, outageMs, writes }) => {
    const values = { writableMs: phases.writableMs, outageMs, lost: writes.lost };
    return Object.entries(values).map(
      ([name, value]) => [`${system}.${name}`, value === null ? '' : String(value)] as const,
    );
  });
  const load = hostLoad === undefined ? {} : { hostOverloaded: String(hostLoad.overloaded) };
  return {
    stack,
    target,
    fault,
    does,
    verdict,
    why,
    injectedAt: injectedAt ?? '',
    ...load,
    ...Object.fromEntries(metrics),
  };
}

function caseLines({ name, took, outcome, said, out }: Case, drill: string, run: string): string[] {
  const open = `    <testcase${attributes({ name: `${name}${run}`, classname: `paws-top.${drill}`, time: formatSeconds(took ?? 0) })}`;
  if (outcome === null && out.length === 0) return [`${open}/>`];
  return [
    `${open}>`,
    ...(outcome === null
      ? []
      : [`      <${outcome}${attributes({ message: said, type: outcome })}>${escapeMarkup(said)}</${outcome}>`]),
    ...block('system-out', out, 6),
    '    </testcase>',
  ];
}

const block = (tag: string, texts: readonly string[], indent: number): string[] =>
  texts.length === 0 ? [] : [`${' '.repeat(indent)}<${tag}>${texts.map(escapeMarkup).join('\n')}</${tag}>`];

const tally = (cases: readonly Case[]) => ({
  tests: String(cases.length),
  failures: String(cases.filter(({ outcome }) => outcome === 'failure').length),
  errors: String(cases.filter(({ outcome }) => outcome === 'error').length),
});

const lengthMs = ({ startedAt, endedAt }: DrillReport): number =>
  Math.max(0, Date.parse(endedAt) - Date.parse(startedAt));
const formatSeconds = (ms: number): string => (ms / 1000).toFixed(3);
const formatOffset = (ms: number): string => `${ms < 0 ? '-' : '+'}${formatSeconds(Math.abs(ms))} s`;

const attributes = (values: Readonly<Record<string, string>>): string =>
  Object.entries(values)
    .map(([name, value]) => ` ${name}="${escapeMarkup(sanitizeLine(value))}"`)
    .join('');
