/**
 * Builds the summary of a drill's result: a table with one row for each entry point (a database, a proxy, a Kubernetes
 * Service or an application), followed by labelled lines of detail, called facts.
 */

import {
  appFailures,
  describeAppResult,
  describeOwnDelay,
  formatOpenDowntime,
  isAppFailing,
} from '../../application/app-result.ts';
import { formatCount, formatList, missingValue, plural } from '../../base/format.ts';
import { measuredSystems, proxyWriteSupportOf } from '../../ledger/measured-systems.ts';
import {
  formatDrillDuration,
  formatDurability,
  formatPredictedRange,
  formatTimeLimit,
} from '../../model/drills/format.ts';
import type { AppDrillResult, DrillReport, ServiceDrillResult, SystemDrillResult } from '../../model/drills/report.ts';
import type { DrillProgress } from '../../systems/contract/drills/types.ts';
import { systemTitle } from '../../systems/systems.ts';
import { findAppWriteDoubts, findAppWriteFailures } from '../judge/app-writes.ts';
import { formatLedgerSubject } from '../judge/evidence.ts';
import { describeDowntimeParts, describeOwnTrouble, formatBounds } from './availability-view.ts';
import type { Fact, Mark } from './document.ts';
import { describeWritable } from './result-view.ts';

export type EntryPointSummary = {
  readonly name: string;
  readonly mark: Mark;
  readonly downtime: string;
  readonly dataLoss: string;
  readonly target: string;
  readonly predicted: string;
};

export function summarizeEntryPoints(report: DrillReport): readonly EntryPointSummary[] {
  const { systems, services = [], apps = [] } = report;
  return [
    ...systems.map(summarizeSystem),
    ...services.map((service) => summarizeService(service, report)),
    ...apps.map((app) => summarizeApp(app, report)),
  ];
}

export function summarizeSystem(result: SystemDrillResult): EntryPointSummary {
  const { system, outageMs, writes, failures, targetMs, maxOutageMs, predicted, availability } = result;
  return {
    name: systemTitle(system),
    mark: chooseMark(failures, outageMs === null || writes.lost === null),
    downtime: outageMs === null ? 'unknown' : formatBounds(availability?.ownTrouble?.minOutageMs, outageMs),
    dataLoss: formatDataLoss(writes),
    target: formatTarget(maxOutageMs ?? targetMs),
    predicted: formatPredictedRange(predicted),
  };
}

function summarizeService(result: ServiceDrillResult, { systems }: DrillReport): EntryPointSummary {
  const { outageMs, lost, failures = [] } = result;
  const backend = systems.find(({ system }) => system === result.system);
  return {
    name: formatLedgerSubject(result),
    mark: chooseMark(failures, outageMs === null || lost === null),
    downtime: formatDowntime(outageMs),
    dataLoss: formatDataLoss(result),
    target: formatTarget(result.maxOutageMs ?? backend?.targetMs),
    predicted: missingValue,
  };
}

function summarizeApp(app: AppDrillResult, report: DrillReport): EntryPointSummary {
  const failures = [...appFailures(app), ...findAppWriteFailures(app)];
  const openDowntime = formatOpenDowntime(app);
  // Checks that prove nothing have measured no downtime.
  const outageMs = app.unproven === undefined ? app.outageMs : null;
  return {
    name: nameClient(app.app, report),
    mark: chooseMark(failures, isAppFailing(app) || findAppWriteDoubts(app).length > 0),
    downtime: openDowntime === null ? formatDowntime(outageMs) : `${openDowntime}; did not recover`,
    dataLoss: formatAppDataLoss(app),
    target: formatTarget(app.maxOutageMs),
    predicted: missingValue,
  };
}

function formatAppDataLoss({ writes }: AppDrillResult): string {
  if (!writes?.readBack) return missingValue;

  const { lost = null, unread } = writes.readBack;
  const mayHideLoss = lost === 0 && unread > 0;
  return mayHideLoss ? 'unknown' : formatDataLoss({ acked: writes.acked, lost });
}

function chooseMark(failures: readonly unknown[], isUnknown: boolean): Mark {
  if (failures.length > 0) return 'failed';
  return isUnknown ? 'inconclusive' : 'passed';
}

const formatTarget = (ms: number | undefined): string => (ms === undefined ? missingValue : formatTimeLimit(ms));

const formatDowntime = (ms: number | null): string => (ms === null ? 'unknown' : formatDrillDuration(ms));

const formatDataLoss = ({ acked, lost }: Pick<ServiceDrillResult, 'acked' | 'lost'>): string =>
  lost === null ? 'unknown' : `${formatCount(lost)} of ${formatCount(acked)}`;

/** Returns a short name for an application (`App`, `App 2`) or a Service, for tables and charts. */
export function nameClient(name: string, { apps = [], services = [] }: DrillReport): string {
  const index = apps.findIndex(({ app }) => app === name);
  if (index >= 0) return apps.length === 1 ? 'App' : `App ${index + 1}`;

  const service = services.find((result) => result.service === name);
  return service === undefined ? name : formatLedgerSubject(service);
}

/** Matches the end of a sentence from `describePass`, such as ", no data loss." */
const passEnding = /, (no data loss|no test write lost|[^,]+ acknowledged writes lost \(.*\))\.$/;

function removeSentence(text: string, beginning: string): string {
  const start = text.indexOf(beginning);
  return start < 0 ? text : text.slice(0, start) + text.slice(start + beginning.length).replace(/.*?\.( |$)/, '');
}

/** Returns the verdict's reason without the sentences that the rows and facts repeat. Empty if nothing is left. */
export function explainVerdict(report: DrillReport): string {
  const { systems, services = [], apps = [] } = report;
  const subjects = [...systems, ...services].map(formatLedgerSubject);
  const isPass = (sentence: string): boolean =>
    subjects.some((subject) => sentence.startsWith(subject)) && passEnding.test(sentence);

  let why = report.why;
  if (report.verdict === 'passed') for (const { app } of apps) why = removeSentence(why, `${app} `);

  const sentences = why.trim().split(/(?<=\.) +/); // at the spaces after each period
  return [...sentences, ...listUnmentionedFailures(report)]
    .filter((sentence) => !isPass(sentence))
    .map(withSystemTitle)
    .join(' ');
}

export const explainVerdictInFull = (report: DrillReport): string =>
  [report.why, ...listUnmentionedFailures(report)].join(' ');

/** The rows only mark a failure, so each one that the verdict's reason does not contain needs a sentence. */
const listUnmentionedFailures = ({ systems, services = [], why }: DrillReport): string[] =>
  [...systems, ...services]
    .flatMap(({ failures = [] }) => failures)
    .filter((text) => !why.includes(text))
    .map((text) => `${text}.`);

/** Replaces a leading system key with the system's title: `pgbouncer: …` becomes `PgBouncer: …`. */
export function withSystemTitle(text: string): string {
  const system = measuredSystems().find((name) => text.startsWith(`${name}: `));
  return system === undefined ? text : `${systemTitle(system)}${text.slice(system.length)}`;
}

/** The application's row has its downtime, and the verdict's reason says if it did not recover or proved nothing. */
function introduceApp(app: AppDrillResult): string {
  if (isAppFailing(app) || app.unproven !== undefined) return `${app.app}:`;
  return app.backMs === 0 ? describeAppResult(app) : `${app.app} ${describeOwnDelay(app) ?? 'recovered'}.`;
}

export function listAppFacts(report: DrillReport): readonly Fact[] {
  return (report.apps ?? []).map((app) => {
    const failed = `${formatCount(app.failed)} of ${formatCount(app.requests)} requests did not succeed`;
    return {
      label: nameClient(app.app, report).toLowerCase(),
      text: `${introduceApp(app)} ${failed}; the slowest took ${formatDrillDuration(app.slowestMs)}.`,
      mark: chooseMark(appFailures(app), isAppFailing(app) || app.unproven !== undefined),
    };
  });
}

/** Lists what the rows leave out, the most important first. */
export function listSystemFacts(
  { systems, healedMs }: DrillReport,
  comparisons: DrillProgress['comparisons'] = {},
): readonly Fact[] {
  // Proxies are left out of some facts, because they share the leader, phases and durability of their backend.
  const backends = systems.filter(({ system }) => proxyWriteSupportOf(system) === null);
  return [
    ...mergeFacts('split brain', 'failed', systems, describeSplitBrain),
    ...mergeFacts('unexpected', 'failed', systems, describeUnexpectedWrites),
    ...mergeFacts('downtime', 'warning', systems, describeDowntimeParts),
    ...mergeFacts('accuracy', 'warning', systems, describeOwnTrouble),
    ...mergeFacts('prediction', 'warning', systems, describeMissedPrediction),
    ...mergeFacts('leader', undefined, backends, describeLeaderChange),
    ...mergeFacts('phases', undefined, backends, describePhases),
    ...mergeFacts('writable', undefined, systems, (result) => describeResumption(result, healedMs ?? null)),
    ...mergeFacts('old primary', undefined, systems, describeOldPrimaryWrites),
    ...mergeFacts('durability', undefined, backends, ({ writes }) => formatDurability(writes.durability)),
    ...mergeFacts('history', undefined, systems, ({ system }) => comparisons[system] ?? ''),
  ];
}

/**
 * Describes each system, and merges equal texts into one fact. The fact names its systems, unless it applies to all of
 * them. Systems with an empty text are skipped.
 */
export function mergeFacts(
  label: string,
  mark: Mark | undefined,
  results: readonly SystemDrillResult[],
  describe: (result: SystemDrillResult) => string,
): readonly Fact[] {
  const facts: Fact[] = [];
  for (const [text, sharing] of Map.groupBy(results, describe)) {
    if (text === '') continue;

    const names = formatList(sharing.map(({ system }) => systemTitle(system)));
    facts.push({
      label: facts.length === 0 ? label : '',
      text: sharing.length === results.length ? text : `${names}: ${text}`,
      mark,
    });
  }
  return facts;
}

const describeSplitBrain = ({ twoPrimariesMs }: SystemDrillResult): string =>
  twoPrimariesMs > 0 ? `two members accepted writes for ${formatDrillDuration(twoPrimariesMs)}` : '';

const describeUnexpectedWrites = ({ writes: { unexpected } }: SystemDrillResult): string =>
  unexpected ? `found ${plural(unexpected, 'value')} that the drill did not write` : '';

function describeMissedPrediction({ asPredicted, predicted, phases }: SystemDrillResult): string {
  if (asPredicted !== false) return '';
  const isFaster = phases.writableMs !== null && phases.writableMs < predicted.minMs;
  return `recovered ${isFaster ? 'sooner' : 'later'} than predicted`;
}

function describeLeaderChange({ leaderBefore, leaderAfter }: SystemDrillResult): string {
  const before = leaderBefore ?? 'unknown';
  return leaderBefore === leaderAfter ? `${before} (unchanged)` : `${before} → ${leaderAfter ?? 'unknown'}`;
}

function describePhases({ phases }: SystemDrillResult): string {
  const times = { detected: phases.detectedMs, elected: phases.electedMs, redundant: phases.redundantMs };
  return Object.entries(times)
    .filter(([, ms]) => ms !== null)
    .map(([phase, ms]) => `${phase} ${formatDrillDuration(ms)}`)
    .join(', ');
}

/** Says what the downtime does not: that writes never resumed, or how soon they followed the healing. */
function describeResumption(result: SystemDrillResult, healedMs: number | null): string {
  const { writableMs } = result.phases;
  if (writableMs === null) return describeWritable(result);
  const hasNeededHealing = result.predicted.untilHealed && healedMs !== null && writableMs > healedMs;
  return hasNeededHealing ? `${formatDrillDuration(writableMs - healedMs)} after healing began` : '';
}

function describeOldPrimaryWrites({ writes }: SystemDrillResult): string {
  const { attempted, acked, failed, indeterminate } = writes.viaOldPrimary;
  if (attempted === 0) return '';
  const outcomes = `${formatCount(acked)} acked, ${formatCount(failed)} failed, ${formatCount(indeterminate)} unknown`;
  return `${plural(attempted, 'write')} sent, ${outcomes}`;
}
