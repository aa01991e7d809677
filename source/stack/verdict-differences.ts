/**
 * Turns changes of verdicts into timeline events, which open and close incidents. A "component" is the engine, a
 * system, or `containers`, which stands for the containers that run no member.
 *
 * Each event states a `fact`: a topic such as `verdict.etcd`, with the new level as its value. The event log drops an
 * event whose topic already has that value, unless the event is marked `isRepeatable`.
 */

import type { ChangeEvent, StackComponent, StackEvent } from '../base/events.ts';
import { findWorstLevel, type Level } from '../base/levels.ts';
import { conditionOf, type FindingCode, hasTrait, kindOf } from '../model/finding.ts';
import type { Report } from '../model/report.ts';
import { systemNames } from '../systems/by-system.ts';
import { systemByName } from '../systems/systems.ts';
import { orderByCause } from './causes/groups.ts';
import { clustersIn } from './clusters.ts';
import { isWriteTarget } from './components.ts';

const components: readonly StackComponent[] = ['engine', ...systemNames, 'containers'];

export const eventLevelByVerdict: Readonly<Record<Level, StackEvent['level']>> = {
  ok: 'good',
  degraded: 'warning',
  down: 'bad',
  unknown: 'warning',
};

export type KnownLevels = Readonly<Partial<Record<StackComponent, Level>>>;

/** Updates the last known levels. While the engine is unreachable, the other components keep their previous level. */
export function updateKnownLevels(next: Report, before: KnownLevels | null = null): KnownLevels {
  const levels = computeLevels(next);
  return before !== null && isStaleReport(next) ? { ...before, engine: levels.engine ?? 'unknown' } : levels;
}

/**
 * Returns one event for each component whose verdict changed, and one for the whole stack. If the only component that
 * changed did so exactly as the stack did, its event stands for both. Either way, `whole` holds the stack's new level.
 */
export function verdictDifferences(previous: Report, next: Report, previousLevels: KnownLevels): ChangeEvent[] {
  const currentLevels = computeLevels(next);
  const isStale = isStaleReport(next);
  const changes: { component: StackComponent; from: Level; to: Level }[] = [];
  for (const component of components) {
    if (isStale && component !== 'engine') continue;
    const from = previousLevels[component];
    const to = currentLevels[component] ?? 'ok'; // a component that was removed counts as ok
    if (from !== undefined && from !== to) changes.push({ component, from, to });
  }

  // Emit degradations before recoveries, so that a consumer never sees an all-healthy state between them.
  const worseFirst = [...changes.filter(({ to }) => to !== 'ok'), ...changes.filter(({ to }) => to === 'ok')];
  const events = worseFirst.map(({ component, from, to }) =>
    currentLevels[component] === undefined
      ? componentRemoved(component)
      : componentChange(previous, next, component, from, to),
  );

  const stackLevel = next.verdict.level;
  if (previous.verdict.level === stackLevel) return events;

  const onlyChange = changes.length === 1 ? changes[0] : undefined;
  const standsForStack = onlyChange?.from === previous.verdict.level && onlyChange.to === stackLevel;
  if (standsForStack)
    return events.map((event) => ({ ...event, whole: stackLevel, implies: [{ topic: 'verdict', value: stackLevel }] }));

  const changedComponents = new Set(changes.map(({ component }) => component));
  return [...events, stackChange(previous, next, changedComponents)];
}

/**
 * Returns an event such as "etcd remains degraded: …" for each newly lost member whose system keeps its level.
 *
 * Only a verdict event opens an incident. A system that was already degraded when paws-top started has had no such
 * event, so without this one the loss would open no incident. If the level has been logged before, the event log drops
 * this event as a duplicate.
 */
export function restatedVerdicts(previous: Report, next: Report): readonly ChangeEvent[] {
  const newLosses = next.verdict.reasons.filter(
    ({ system, member, code }) =>
      isLoss(code) &&
      !previous.verdict.reasons.some((old) => old.system === system && old.member === member && isLoss(old.code)),
  );
  const events: ChangeEvent[] = [];
  for (const { system, member = null, text } of newLosses) {
    const level = computeLevels(next)[system];
    // If the level has changed, `verdictDifferences` returns the event.
    if (level === undefined || level !== computeLevels(previous)[system]) continue;
    const event = componentChange(previous, next, system, level, level);
    events.push({ ...event, subject: member, text: `${system} remains ${level}: ${text}` });
  }
  return events;
}

/**
 * Returns an event such as "etcd remains down: …" with the component's current level and its root cause.
 *
 * start-and-stop.ts calls this when a start or a stop no longer explains why a component is not ok. The change to that
 * level was logged as expected, and opened no incident. This event opens one, and `isRepeatable` keeps the event log
 * from dropping it as a duplicate.
 */
export function restateVerdict(report: Report, component: StackComponent): ChangeEvent {
  const level = computeLevels(report)[component] ?? 'unknown';
  const event = componentChange(report, report, component, level, level);
  const reason = orderByCause(report.verdict.reasons).find(({ system }) => system === component);
  const text = `${component} remains ${level}: ${reason?.text}`;
  return { ...event, subject: reason?.member ?? null, text, isRepeatable: true };
}

/** Whether a finding's code says that a member is down, or has lost its network. */
const isLoss = (code: FindingCode): boolean => kindOf({ code }) === 'stopped' || kindOf({ code }) === 'disconnected';

/** Whether the displayed data is stale: the assessment has failed, or the unreachable engine is the only reason given. */
const isStaleReport = ({ verdict, engine }: Report): boolean =>
  verdict.reasons.some(({ code }) => code === 'engine.assessment-failed') ||
  (engine.state === 'reconnecting' && verdict.reasons.every(({ system }) => system === 'engine'));

function computeLevels(report: Report): KnownLevels {
  const reported = (component: StackComponent) =>
    findWorstLevel(report.verdict.reasons.filter(({ system }) => system === component));
  const levels: Partial<Record<StackComponent, Level>> = {
    engine: reported('engine'),
    containers: reported('containers'),
  };

  for (const system of systemNames) {
    const clusterLevels = clustersIn(report, system).map((cluster) => ({ level: cluster.report.verdict }));
    if (clusterLevels.length > 0) levels[system] = findWorstLevel(clusterLevels);
  }
  return levels;
}

/** Returns how many members the component's clusters can lose in total; 0 for a component that is not a system. */
function sumTolerance(report: Report, component: StackComponent): number {
  const clusters = systemNames.filter((name) => name === component).flatMap((name) => clustersIn(report, name));
  return clusters.reduce((sum, cluster) => sum + (systemByName(component)?.canLose?.(cluster.report as never) ?? 0), 0);
}

/** Says what has improved when a database becomes ok; null if no known problem has ended and its tolerance is no higher. */
function describeRecovery(previous: Report, next: Report, component: StackComponent): string | null {
  const ended = previous.verdict.reasons.find(({ system, level }) => system === component && level !== 'ok');
  const tolerance = sumTolerance(next, component);
  const isMemberBack = tolerance > 0 && ended !== undefined && hasTrait(ended, 'out-of-service');
  if (isMemberBack || tolerance > sumTolerance(previous, component)) return 'redundancy restored';
  if (ended === undefined || ended.level === 'unknown') return null;
  return conditionOf(ended.code) === 'lock-wait' ? 'the lock wait ended' : `resolved: ${ended.text}`;
}

function componentChange(
  previous: Report,
  next: Report,
  component: StackComponent,
  from: Level,
  to: Level,
): ChangeEvent {
  const isRecovery = to === 'ok' && isWriteTarget(component);
  const reason = next.verdict.reasons.find(({ system }) => system === component);
  const recovery = isRecovery ? describeRecovery(previous, next, component) : null;
  const detail = recovery ?? reason?.text;
  const change = `${component} ${from} → ${to}`;

  return {
    source: 'paws-top',
    system: component,
    subject: reason?.member ?? null,
    level: eventLevelByVerdict[to],
    code: 'verdict.changed',
    text: detail === undefined ? change : `${change}: ${detail}`,
    fact: { topic: `verdict.${component}`, value: to },
  };
}

const componentRemoved = (component: StackComponent): ChangeEvent => ({
  source: 'paws-top',
  system: component,
  subject: null,
  level: 'info',
  code: 'verdict.component-removed',
  text: `${component} is no longer part of the stack`,
  fact: { topic: `verdict.${component}`, value: null },
});

/** `reported` are the components with an event of their own. Their reason is not repeated in this event's text. */
function stackChange(previous: Report, next: Report, reported: ReadonlySet<StackComponent>): ChangeEvent {
  const { level, reasons } = next.verdict;
  const [first] = reasons;
  const why = first === undefined || reported.has(first.system) ? '' : `: ${first.text}`;

  return {
    source: 'paws-top',
    subject: first?.member ?? null,
    level: eventLevelByVerdict[level],
    code: 'verdict.stack-changed',
    text: `stack ${previous.verdict.level} → ${level}${why}`,
    fact: { topic: 'verdict', value: level },
    whole: level,
  };
}
