/** Applies an event to one incident: its start, its cause, the phases of its failover and its outages. */

import type { StackEvent } from '../base/events.ts';
import { initiatorOf } from '../base/events.ts';
import type { Incident } from '../model/incident.ts';
import { hasExternalElector } from './components.ts';
import { updateOutageStart } from './incident-outage.ts';
import type { IncidentSignal } from './incident-signals.ts';

// An incident lasts from `from` to `to`, and its `phases` are offsets from `from`. It may contain several outages, in
// which writes fail. `outageSince` is the start of the ongoing one, or null. `outageMs` is the length of the longest
// that has ended: 0 if there was none, and null for a system that never accepts writes. An event's `signal` says
// whether it can be a `cause`, and whether the system has `detected` the loss of its leader or `elected` a new one.

/** An event that is reported late can move the start of an incident back by at most this much, in ms. */
export const incidentLookbackMs = 5_000;
/** An event up to this many ms after an incident's start can still be its cause, since stopping a container takes time. */
const lateCauseMs = 10_000;
/** Within this many ms of an incident's start, a cause in the system itself replaces a cause in a dependency. */
const ownCauseMs = 2_000;

const maxEvents = 500;
const maxMembers = 50;

/** Returns the incident with one more event applied. It never starts before `earliestStart` (epoch ms). */
export function addIncidentEvent(
  incident: Incident,
  event: StackEvent,
  signal: IncidentSignal,
  earliestStart: number,
  log: readonly StackEvent[],
): Incident {
  const start = adjustStart(incident, event, signal, earliestStart);
  const hasRoom = incident.events.length < maxEvents;
  const updated = {
    ...withStart(incident, start),
    events: hasRoom ? [...incident.events, event.id] : incident.events,
    affected: withMember(incident.affected, signal.member),
    ...(signal.isTestWrite && signal.acceptsWrites === false ? { hasFailedWrite: true as const } : {}),
    ...(event.lostMs === undefined ? {} : { lostMs: Math.max(incident.lostMs ?? 0, event.lostMs) }),
  };

  const hasMovedStart = start < incident.from;
  const replacesCause = signal.cause && isBetterCause(incident, event, hasMovedStart);
  const cause = replacesCause ? toIncidentCause(event) : updated.cause;
  const withPhases = withElectionPhases({ ...updated, cause }, event.at, signal);
  const next = updateOutage(withPhases, event.at, signal);

  // `updateOutageStart` searches the incident's own events, so it can use this one only if there was room to list it.
  const mayMoveOutageStart = signal.cause || signal.detected || signal.acceptsWrites === false;
  return mayMoveOutageStart && hasRoom ? updateOutageStart(next, log) : next;
}

/** Closes an incident. A system that accepts writes and had no outage counts as writable throughout. */
export function closeIncident(incident: Incident, at: number): Incident {
  const to = Math.max(incident.from, at);
  const ended = incident.outageSince === null ? incident : endOutage(incident, incident.outageSince, to);
  const { phases, outageMs, system } = ended;
  const writableMs = outageMs === 0 ? 0 : phases.writableMs;

  // If no elector (such as a Sentinel) reported the election, use the time at which the system became writable again.
  const electedMs = phases.electedMs ?? (hasExternalElector(system) && outageMs !== 0 ? writableMs : null);
  return { ...ended, to, phases: { ...phases, electedMs, writableMs, redundantMs: to - incident.from } };
}

/** Marks an open incident after paws-top was suspended. Whether writes still fail is unknown, so its outage ends. */
export function withGap(incident: Incident, at: number): Incident {
  const ended = incident.outageSince === null ? incident : endOutage(incident, incident.outageSince, at);
  return { ...ended, hasGap: true };
}

export const toIncidentCause = ({ code, text, by }: StackEvent): NonNullable<Incident['cause']> => ({
  code,
  text: initiatorOf(by) === 'action' ? `planned: ${stripTrailingParentheses(text)}` : stripTrailingParentheses(text),
  by,
});

/** Strips a final remark in parentheses: `patroni1 killed (exit 137)` → `patroni1 killed`. */
export const stripTrailingParentheses = (text: string): string => text.replace(/ \([^()]*\)$/, '');

/** Returns the incident's start, which moves back to a problem that happened shortly before but was reported late. */
function adjustStart(
  { from }: Incident,
  { at }: StackEvent,
  { isProblem }: IncidentSignal,
  earliestStart: number,
): number {
  const isShortlyBefore = at < from && from - at <= incidentLookbackMs;
  return isProblem && isShortlyBefore ? Math.max(earliestStart, at) : from;
}

/** Moves the start, and corrects the phases, which are offsets from it. */
function withStart(incident: Incident, from: number): Incident {
  const shiftMs = incident.from - from;
  if (shiftMs === 0) return incident;
  const phases = Object.entries(incident.phases).map(([phase, ms]) => [phase, ms === null ? null : ms + shiftMs]);
  return { ...incident, from, phases: Object.fromEntries(phases) };
}

function isBetterCause({ cause, from }: Incident, { at }: StackEvent, hasMovedStart: boolean): boolean {
  if (cause === null) return at - from <= lateCauseMs;
  const isCauseInDependency = cause.system !== undefined;
  return hasMovedStart || (isCauseInDependency && at - from <= ownCauseMs);
}

function withMember(names: readonly string[], member: string | null): readonly string[] {
  return member === null || names.includes(member) || names.length >= maxMembers ? names : [...names, member];
}

function withElectionPhases(incident: Incident, at: number, { detected, elected }: IncidentSignal): Incident {
  if (!detected && !elected) return incident;
  const { phases, from } = incident;
  const ms = Math.max(0, at - from);
  const detectedMs = phases.detectedMs ?? (detected ? ms : null);
  const electedMs = phases.electedMs ?? (elected ? ms : null);
  return { ...incident, phases: { ...phases, detectedMs, electedMs } };
}

/** Starts the outage when the system stops accepting writes, and ends it when the system accepts them again. */
function updateOutage(incident: Incident, at: number, signal: IncidentSignal): Incident {
  const { outageSince, outageMs, from } = incident;
  if (signal.acceptsWrites === null || outageMs === null) return incident;
  if (signal.acceptsWrites) {
    // Once one of paws-top's test writes has failed, only a successful one ends the outage, and no member's own report.
    const awaitsTestWrite = incident.hasFailedWrite && !signal.isTestWrite;
    return outageSince === null || awaitsTestWrite ? incident : endOutage(incident, outageSince, at);
  }
  // The loss of the old leader may be detected after a new one has taken over. That must not start a second outage.
  if (outageSince !== null || (signal.detected && outageMs > 0)) return incident;
  return { ...incident, outageSince: Math.max(from, at) };
}

function endOutage(incident: Incident, since: number, at: number): Incident {
  const { outageMs, phases, from } = incident;
  const end = Math.max(since, at);
  const isLongest = end - since >= (outageMs ?? 0);

  return {
    ...incident,
    outageSince: null,
    outageMs: isLongest ? end - since : outageMs,
    phases: isLongest ? { ...phases, writableMs: end - from } : phases,
  };
}
