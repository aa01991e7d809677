/**
 * Groups the timeline's events into incidents: the periods in which a component, such as etcd or the engine, was not
 * ok. An event's "signal" is what it means for an incident (incident-signals.ts). Its `at` is when it happened, and
 * `seenAt` is when paws-top received it.
 */

import type { StackComponent, StackEvent } from '../base/events.ts';
import { initiatorOf } from '../base/events.ts';
import type { Incident } from '../model/incident.ts';
import { isWriteTarget, listComponentDependencies, systemSupportedBy, writerRoleOf } from './components.ts';
import { componentOf, isAnnouncedActionOver, toIncidentSignal } from './incident-signals.ts';
import {
  addIncidentEvent,
  closeIncident,
  incidentLookbackMs,
  stripTrailingParentheses,
  toIncidentCause,
  withGap,
} from './incident-update.ts';

type Incidents = readonly Incident[];
type Log = readonly StackEvent[];

const maxIncidents = 500;
/** Maximum delay between a cause and its visible effect, in ms. */
const causeWindowMs = 30_000;
const maxEventsScanned = 1_000;

/**
 * Applies one event to the list of incidents. An incident opens when a component's verdict leaves ok, is backdated to
 * the first symptom logged before that, and collects the component's events until the verdict is ok again. A symptom
 * that is reported late moves the start back. `log` holds the retained events, oldest first. The function is pure and
 * returns the same array if nothing changed.
 */
export function updateIncidents(incidents: Incidents, event: StackEvent, log: Log = []): Incidents {
  // Only the event that the project has stopped has `stoppingSince`.
  if (event.stoppingSince !== undefined) return endWithProject(incidents, event.stoppingSince, event.at);
  if (isEndOfGap(event))
    return incidents.map((incident) => (incident.to === null ? withGap(incident, event.at) : incident));

  const component = componentOf(event);
  if (component !== null && event.recovery !== undefined)
    return addEndedFailure(incidents, event, component, event.recovery);
  return followVerdict(incidents, event, log);
}

/** A gap is a time in which paws-top was suspended, and saw nothing. This event is logged when it resumes. */
const isEndOfGap = ({ code }: StackEvent): boolean => code === 'monitor.suspended';

/** Opens, extends or closes the incident of the event's component. */
function followVerdict(incidents: Incidents, event: StackEvent, log: Log): Incidents {
  const signal = toIncidentSignal(event);
  if (signal.component === null || event.isExpected) return incidents;

  // A cause belongs to its own component. Any other event may also join the incident of the system that its component
  // supports, as Sentinel supports Redis.
  const index = signal.cause
    ? indexOfOpen(incidents, signal.component)
    : indexOfOpenOrSupported(incidents, signal.component);
  const stored = incidents[index];
  const current = stored === undefined ? undefined : adjustForClockChange(event, stored, log);

  // Only a change of verdict has a level. Any other event can join an incident, but not open or close one.
  if (signal.level === null) {
    if (current === undefined) return incidents;
    const earliestStart = findEarliestStart(incidents, current.system, event);
    return upsertIncident(incidents, index, addIncidentEvent(current, event, signal, earliestStart, log));
  }

  // `open` lists the incident's components that are not ok yet. The incident closes when the last one recovers.
  if (signal.level === 'ok') {
    if (current === undefined || !current.open.includes(signal.component)) return incidents;
    const updated = addIncidentEvent(current, event, signal, event.at, log);
    const open = current.open.filter((component) => component !== signal.component);
    const next = open.length > 0 ? { ...updated, open } : closeIncident({ ...updated, open }, event.at);
    return upsertIncident(incidents, index, next);
  }

  // The component is unknown because the engine is unreachable, which the engine's incident already covers.
  if (signal.level === 'unknown' && signal.component !== 'engine' && indexOfOpen(incidents, 'engine') >= 0)
    return incidents;

  if (current === undefined) return openIncident(incidents, event, signal.component, log);

  // A supporting component, such as Sentinel, joins the incident of its database unless it has a cause of its own. Once
  // it has joined, it must stay there, or that incident would never close.
  const isAboutToJoin = current.system !== signal.component && !current.open.includes(signal.component);
  if (isAboutToJoin) {
    const preceding = precedingEvents(incidents, event, signal.component, log);
    const hasOwnCause = preceding.some((earlier) => toIncidentSignal(earlier).cause);
    if (hasOwnCause) return openIncident(incidents, event, signal.component, log);
  }

  const updated = addIncidentEvent(current, event, signal, event.at, log);
  const open = [...new Set([...current.open, signal.component])];
  return upsertIncident(incidents, index, withDependencyCause({ ...updated, open }, incidents));
}

/**
 * A project stops one container at a time, which looks like a failure until the last one follows. This withdraws the
 * incidents that the stop has opened, and closes the earlier ones.
 */
function endWithProject(incidents: Incidents, stoppingSince: number, at: number): Incidents {
  const isUnrelated = ({ system, cause }: Incident) => system === 'engine' || initiatorOf(cause?.by) === 'drill';
  return incidents
    .filter((incident) => incident.from < stoppingSince || isUnrelated(incident))
    .map((incident) => {
      if (incident.to !== null || isUnrelated(incident)) return incident;
      // It has ended without a recovery, so it gains no phase.
      return { ...closeIncident({ ...incident, open: [] }, at), phases: incident.phases, hasEndedWithProject: true };
    });
}

/** Derives incidents from an event log. To continue from known incidents (`after`), pass the first new index as `from`. */
export function deriveIncidents(
  log: Log,
  { after = [], from = 0 }: { after?: Incidents; from?: number } = {},
): Incidents {
  return log.slice(from).reduce((incidents, event) => updateIncidents(incidents, event, log), after);
}

const indexOfOpen = (incidents: Incidents, component: StackComponent): number =>
  incidents.findLastIndex(({ system, to }) => to === null && system === component);

/** Finds a component's open incident, or else that of the system which it supports. */
function indexOfOpenOrSupported(incidents: Incidents, component: StackComponent): number {
  const index = indexOfOpen(incidents, component);
  const supported = systemSupportedBy(component);
  return index >= 0 || supported === null ? index : indexOfOpen(incidents, supported);
}

const notListed = -1;

/** Replaces or adds an incident. The list stays sorted by start; over the limit, the oldest closed one is dropped. */
function upsertIncident(incidents: Incidents, index: number, next: Incident): Incidents {
  const hasStartMoved = incidents[index]?.from !== next.from;
  const all = index === notListed ? [...incidents, next] : incidents.with(index, next);
  const sorted = hasStartMoved ? all.sort((a, b) => a.from - b.from || a.id - b.id) : all;
  if (sorted.length <= maxIncidents) return sorted;
  const oldest = sorted.findIndex(({ to }) => to !== null);
  return sorted.toSpliced(Math.max(0, oldest), 1);
}

const createIncident = (id: number, component: StackComponent, from: number, symptom: string): Incident => ({
  id,
  system: component,
  from,
  to: null,
  symptom: stripTrailingParentheses(symptom),
  cause: null,
  affected: [],
  phases: { detectedMs: null, electedMs: null, writableMs: null, redundantMs: null },
  outageMs: isWriteTarget(component) ? 0 : null,
  outageSince: null,
  open: [component],
  events: [],
});

/**
 * Records a failure that was already over when it was reported, such as a crash recovery in a log. If a poll saw it,
 * the event joins that incident. Otherwise no verdict has changed, and it gets a closed incident of its own.
 */
function addEndedFailure(
  incidents: Incidents,
  event: StackEvent,
  component: StackComponent,
  recovery: NonNullable<StackEvent['recovery']>,
): Incidents {
  const index = incidents.findLastIndex(
    ({ system, from, to }) =>
      system === component && from <= recovery.at + incidentLookbackMs && (to ?? Infinity) >= event.at,
  );
  const seen = incidents[index];
  const incident = seen ?? { ...createIncident(event.id, component, event.at, event.text), open: [] };
  const explained = addIncidentEvent(incident, event, toIncidentSignal(event), incident.from, []);
  if (seen !== undefined) return upsertIncident(incidents, index, explained);

  const outageSince = recovery.wasOutage ? event.at : null;
  return upsertIncident(incidents, index, closeIncident({ ...explained, outageSince }, recovery.at));
}

function openIncident(incidents: Incidents, event: StackEvent, component: StackComponent, log: Log): Incidents {
  const earliestStart = findEarliestStart(incidents, component, event);
  const before = precedingEvents(incidents, event, component, log);
  const problems = before.filter((earlier) => toIncidentSignal(earlier).isProblem);
  const [first = event] = problems;

  // A verdict event reads `CHANGE: REASON`. The extracted text is only displayed, never interpreted.
  const change = event.text.replace(/: .*/, '');
  const reason = event.text.replace(/^.*?: /, '');
  const from = Math.max(earliestStart, Math.min(event.at, ...problems.map(({ at }) => at)));
  let incident = createIncident(first.id, component, from, first === event ? reason : first.text);
  if (component === 'engine') incident = { ...incident, cause: toIncidentCause({ ...event, text: change, by: null }) };
  for (const next of [...before, event])
    incident = addIncidentEvent(incident, next, toIncidentSignal(next), earliestStart, log);

  const beganInGap = log.some((earlier) => isEndOfGap(earlier) && earlier.id < event.id && earlier.at > from);
  if (beganInGap) incident = { ...incident, hasGap: true };
  incident = withStackWideCause(incident, event, log);
  incident = withDependencyCause(incident, incidents);
  return upsertIncident(incidents, notListed, incident);
}

/** Returns the component's recent events from the first symptom on, without announcements of finished actions. */
function precedingEvents(incidents: Incidents, event: StackEvent, component: StackComponent, log: Log): Log {
  const lastIds = incidents.filter(({ system }) => system === component).map(({ events }) => events.at(-1) ?? 0);
  const lastUsedId = Math.max(0, ...lastIds);
  const end = log.findLastIndex(({ id }) => id < event.id);
  const newestFirst: StackEvent[] = [];
  let countToFirstSymptom = 0;

  for (let index = end; index >= Math.max(0, end - maxEventsScanned); index -= 1) {
    const earlier = log[index];
    if (earlier === undefined || earlier.id <= lastUsedId || Math.abs(event.seenAt - earlier.seenAt) > causeWindowMs)
      break;

    const signal = toIncidentSignal(earlier);
    // The search ends where the component last became ok. After an expected start or stop, no incident has claimed the
    // earlier events, but they are no symptoms of this one.
    if (signal.component === component && signal.level === 'ok') break;
    if (signal.component !== component || signal.level !== null || isAnnouncedActionOver(earlier, log, event.at))
      continue;

    newestFirst.push(earlier);
    // A cause counts throughout `causeWindowMs`, but any other problem only if it happened shortly before the event.
    // So does an outage that was logged calmly during a requested change, and has outlasted it.
    const isExcusedOutage = earlier.level === 'info' && signal.acceptsWrites === false;
    const isSymptom =
      signal.cause || isExcusedOutage || (signal.isProblem && event.at - earlier.at <= incidentLookbackMs);
    if (isSymptom) countToFirstSymptom = newestFirst.length;
  }
  return newestFirst.slice(0, countToFirstSymptom).reverse();
}

/** Returns the earliest allowed start: the end of the previous incident. Future ends (clock set back) are ignored. */
function findEarliestStart(incidents: Incidents, component: StackComponent, { seenAt }: StackEvent): number {
  return incidents.findLast(({ system, to }) => system === component && to !== null && to <= seenAt)?.to ?? 0;
}

/**
 * Corrects an open incident after the system clock was set back, which shows as an event seen before the incident's
 * start. The incident is shifted as if no time had passed since its last event.
 */
function adjustForClockChange({ seenAt }: StackEvent, incident: Incident, log: Log): Incident {
  const { from, outageSince, events } = incident;
  if (seenAt >= from) return incident;
  const lastAt = log.findLast(({ id }) => id === events.at(-1))?.seenAt ?? from;
  const backMs = Math.max(lastAt, from) - seenAt;
  return { ...incident, from: from - backMs, outageSince: outageSince === null ? null : outageSince - backMs };
}

/** Attributes an incident without a cause to a recent stack-wide change by paws-top, such as a profile change. */
function withStackWideCause(incident: Incident, event: StackEvent, log: Log): Incident {
  if (incident.cause !== null) return incident;

  const end = log.findLastIndex(({ id }) => id < event.id);
  for (let index = end; index >= Math.max(0, end - maxEventsScanned); index -= 1) {
    const earlier = log[index];
    if (earlier === undefined || Math.abs(event.seenAt - earlier.seenAt) > causeWindowMs) break;
    const isStackWide = earlier.mark === 'cause' && toIncidentSignal(earlier).component === null;
    if (isStackWide && !isAnnouncedActionOver(earlier, log, event.at))
      return { ...incident, cause: toIncidentCause(earlier) };
  }
  return incident;
}

/** Attributes an incident without a cause to an ongoing outage of a system that it depends on. */
function withDependencyCause(incident: Incident, incidents: Incidents): Incident {
  if (incident.cause !== null) return incident;

  const dependencies = listComponentDependencies(incident.system);
  const dependency = incidents.find(
    ({ system, to, outageSince }) => to === null && outageSince !== null && dependencies.includes(system),
  );
  if (dependency === undefined) return incident;

  const summary = `${dependency.system} has no ${writerRoleOf(dependency.system) ?? 'leader'}`;
  const text = dependency.cause === null ? summary : `${summary}: ${dependency.cause.text}`;
  return { ...incident, cause: { text, by: dependency.cause?.by ?? null, system: dependency.system } };
}
