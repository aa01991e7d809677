import type { StackEvent } from '../base/events.ts';
import { withOutageDated } from './incident-outage.ts';
import type { Sign } from './incident-signs.ts';
import type { Incident } from './incidents.ts';
import { isServed } from './parts.ts';

/** A sign so much older than those told before it still belongs to them, ms. */
export const reachMs = 5_000;
/** What comes so long after the first sign may still be what began it: a container that is stopped takes its time, ms. */
const lateCauseMs = 10_000;
/** Own trouble that is told so soon after is why, and not the system that seemed to drag this one along, ms. */
const ownCauseMs = 2_000;

const mostEvents = 500;
const mostMembers = 50;

/** An incident with one more of its events. `floor`: nothing of it is older, epoch ms. */
export function absorbed(
  incident: Incident,
  event: StackEvent,
  sign: Sign,
  floor: number,
  log: readonly StackEvent[],
): Incident {
  const began = beganAt(incident, event, sign, floor);
  const noted = {
    ...moved(incident, began),
    events: incident.events.length < mostEvents ? [...incident.events, event.id] : incident.events,
    affected: withMember(incident.affected, sign.member),
    ...(sign.proof && sign.taken === false ? { proven: true as const } : {}),
    ...(event.lostMs === undefined ? {} : { lostMs: Math.max(incident.lostMs ?? 0, event.lostMs) }),
  };
  const caused = sign.cause && isBetter(incident, event, began < incident.from) ? causeOf(event) : noted.cause;
  const next = taken(marked({ ...noted, cause: caused }, event.at, sign), event.at, sign);
  const mayDateOutage = sign.cause || sign.detected || sign.taken === false;
  return mayDateOutage && incident.events.length < mostEvents ? withOutageDated(next, log) : next;
}

/** An incident that ends. What takes writes and never stopped doing so was writable throughout. */
export function closed(incident: Incident, at: number): Incident {
  const to = Math.max(incident.from, at);
  const ended = incident.outageSince === null ? incident : backAt(incident, incident.outageSince, to);
  const { phases, outageMs, system } = ended;
  const writableMs = outageMs === 0 ? 0 : phases.writableMs;
  // Where none of those who elect was heard, who calls himself the master is all that is known.
  const electedMs = phases.electedMs ?? (isServed(system) && outageMs !== 0 ? writableMs : null);
  return { ...ended, to, phases: { ...phases, electedMs, writableMs, redundantMs: to - incident.from } };
}

export const causeOf = ({ text, by }: StackEvent): NonNullable<Incident['cause']> => ({
  text: by?.startsWith('action') ? `planned: ${bare(text)}` : bare(text),
  by,
});

/** `patroni1 killed (exit 137)` → `patroni1 killed`. */
export const bare = (text: string): string => text.replace(/ \([^()]*\)$/, '');

function beganAt({ from }: Incident, { at }: StackEvent, { trouble }: Sign, floor: number): number {
  return trouble && at < from && from - at <= reachMs ? Math.max(floor, at) : from;
}

function moved(incident: Incident, from: number): Incident {
  const by = incident.from - from;
  if (by === 0) return incident;
  const { detectedMs, electedMs, writableMs, redundantMs } = incident.phases;
  const later = (ms: number | null) => (ms === null ? null : ms + by);
  const phases = {
    detectedMs: later(detectedMs),
    electedMs: later(electedMs),
    writableMs: later(writableMs),
    redundantMs: later(redundantMs),
  };
  return { ...incident, from, phases };
}

function isBetter({ cause, from }: Incident, { at }: StackEvent, earlier: boolean): boolean {
  if (cause === null) return at - from <= lateCauseMs;
  return earlier || (cause.system !== undefined && at - from <= ownCauseMs);
}

function withMember(names: readonly string[], member: string | null): readonly string[] {
  return member === null || names.includes(member) || names.length >= mostMembers ? names : [...names, member];
}

function marked(incident: Incident, at: number, { detected, elected }: Sign): Incident {
  if (!detected && !elected) return incident;
  const { phases, from } = incident;
  const ms = Math.max(0, at - from);
  const detectedMs = phases.detectedMs ?? (detected ? ms : null);
  const electedMs = phases.electedMs ?? (elected ? ms : null);
  return { ...incident, phases: { ...phases, detectedMs, electedMs } };
}

/** When its writes stop being taken, and when they are again. */
function taken(incident: Incident, at: number, sign: Sign): Incident {
  const { outageSince, outageMs, from } = incident;
  if (sign.taken === null || outageMs === null) return incident;
  if (sign.taken) {
    return outageSince === null || (incident.proven && !sign.proof) ? incident : backAt(incident, outageSince, at);
  }
  // Agreed to be down is the old master, of whom another may have taken over already.
  if (outageSince !== null || (sign.detected && outageMs > 0)) return incident;
  return { ...incident, outageSince: Math.max(from, at) };
}

function backAt(incident: Incident, since: number, at: number): Incident {
  const { outageMs, phases, from } = incident;
  const end = Math.max(since, at);
  const longest = end - since >= (outageMs ?? 0);
  return {
    ...incident,
    outageSince: null,
    outageMs: longest ? end - since : outageMs,
    phases: longest ? { ...phases, writableMs: end - from } : phases,
  };
}
