import type { Part, StackEvent } from '../base/events.ts';
import { isOver } from './announced.ts';
import { absorbed, bare, causeOf, closed, reachMs } from './incident-parts.ts';
import { signOf } from './incident-signs.ts';
import { basesOf, servedBy, takerOf, takesWrites } from './parts.ts';

/** A period in which a system was unhealthy, from the first symptom until it is ok again. Times are epoch ms. */
export type Incident = {
  /** The id of the incident's first event. */
  readonly id: number;
  readonly system: Part;
  readonly from: number;
  /** End time; null while the incident is ongoing. */
  readonly to: number | null;
  /** A short description of the first symptom. It is shown in place of the cause when no cause is known. */
  readonly sign?: string;
  /** The cause of the incident; null if unknown. `system` is set if the cause was the failure of that dependency. */
  readonly cause: { readonly text: string; readonly by: string | null; readonly system?: Part } | null;
  /** Members that went down, stopped responding or changed their role. */
  readonly affected: readonly string[];
  /** Offsets from `from` in ms, as in a drill report; null if the phase was not observed. */
  readonly phases: {
    readonly detectedMs: number | null;
    readonly electedMs: number | null;
    /** The end of the longest outage; 0 if the system was writable throughout. */
    readonly writableMs: number | null;
    readonly redundantMs: number | null;
  };
  /** Longest finished downtime (no writable leader) in ms; 0 if there was none; null if the system never accepts writes. */
  readonly outageMs: number | null;
  /** Data loss: the time span of acknowledged writes lost before an outage, in ms; 0 if none; absent if not checked. */
  readonly lostMs?: number;
  /** The outage was detected by a failed write, so only a successful write ends it. */
  readonly proven?: true;
  /** Start of the current write outage, in epoch ms; null if writes are accepted or their status is unknown. */
  readonly outageSince: number | null;
  /** The components that are still not ok: the system and, for Redis, the Sentinels. Empty once the incident is over. */
  readonly open: readonly Part[];
  /** Ids of the incident's first 500 events. */
  readonly events: readonly number[];
};

const mostIncidents = 500;
/** Maximum delay between a cause and its visible effect, in ms. */
const causeReachMs = 30_000;
const mostLookedAt = 1_000;

/**
 * Applies one event to the list of incidents. An incident opens when a component's verdict leaves ok, is backdated to
 * the first symptom logged before that, and collects the component's events until the verdict is ok again. A symptom
 * that is reported late moves the start back. `log` holds the retained events, oldest first. The function is pure and
 * returns the same array if nothing changed.
 */
export function incidentsAfter(
  incidents: readonly Incident[],
  event: StackEvent,
  log: readonly StackEvent[] = [],
): readonly Incident[] {
  const sign = signOf(event);
  if (sign.part === null) return incidents;
  const index = indexOfOpen(incidents, sign.part, sign.cause);
  const found = incidents[index];
  const current = found === undefined ? undefined : byClockOf(event, found, log);
  if (sign.level === null) {
    if (current === undefined) return incidents;
    const floor = floorOf(incidents, current.system, event);
    return replaced(incidents, index, absorbed(current, event, sign, floor, log));
  }
  if (sign.level === 'ok') {
    if (current === undefined || !current.open.includes(sign.part)) return incidents;
    const noted = absorbed(current, event, sign, event.at, log);
    const open = current.open.filter((part) => part !== sign.part);
    return replaced(incidents, index, open.length > 0 ? { ...noted, open } : closed({ ...noted, open }, event.at));
  }
  // The component is unknown because the engine is unreachable, which the engine's incident already covers.
  if (sign.level === 'unknown' && sign.part !== 'engine' && indexOfOpen(incidents, 'engine', true) >= 0) {
    return incidents;
  }
  // Do not split off a component that another system's incident already waits for, or that incident would never close.
  const isOthers = current !== undefined && current.system !== sign.part && !current.open.includes(sign.part);
  const own = isOthers && hasCause(incidents, event, sign.part, log);
  if (current === undefined || own) return opened(incidents, event, sign.part, log);
  const noted = absorbed(current, event, sign, event.at, log);
  const open = [...new Set([...current.open, sign.part])];
  return replaced(incidents, index, dragged({ ...noted, open }, incidents));
}

/** Derives incidents from an event log. To continue from known incidents (`after`), pass the first new index as `from`. */
export function incidentsOf(
  log: readonly StackEvent[],
  { after = [], from = 0 }: { readonly after?: readonly Incident[]; readonly from?: number } = {},
): readonly Incident[] {
  let incidents = after;
  for (let index = from; index < log.length; index += 1) {
    const event = log[index];
    if (event !== undefined) incidents = incidentsAfter(incidents, event, log);
  }
  return incidents;
}

/** Finds a component's open incident or, unless `strictly`, that of the system it serves (Redis for the Sentinels). */
function indexOfOpen(incidents: readonly Incident[], part: Part, strictly: boolean): number {
  const own = incidents.findLastIndex(({ system, to }) => to === null && system === part);
  const served = strictly ? null : servedBy(part);
  return own >= 0 || served === null
    ? own
    : incidents.findLastIndex(({ system, to }) => to === null && system === served);
}

/** Replaces or appends an incident, keeping the list sorted by start. Over the limit, the oldest closed one is dropped. */
function replaced(incidents: readonly Incident[], index: number, next: Incident): readonly Incident[] {
  const moved = incidents[index]?.from !== next.from;
  const all = index < 0 ? [...incidents, next] : incidents.with(index, next);
  const sorted = moved ? all.sort((a, b) => a.from - b.from || a.id - b.id) : all;
  if (sorted.length <= mostIncidents) return sorted;
  const oldest = sorted.findIndex(({ to }) => to !== null);
  return sorted.toSpliced(Math.max(0, oldest), 1);
}

function opened(
  incidents: readonly Incident[],
  event: StackEvent,
  part: Part,
  log: readonly StackEvent[],
): readonly Incident[] {
  const floor = floorOf(incidents, part, event);
  const before = earlier(incidents, event, part, log);
  const signs = before.map((one) => ({ event: one, sign: signOf(one) }));
  const first = signs.find(({ sign }) => sign.trouble)?.event ?? event;
  let incident: Incident = {
    id: first.id,
    system: part,
    from: Math.max(floor, Math.min(event.at, ...signs.filter(({ sign }) => sign.trouble).map((one) => one.event.at))),
    to: null,
    sign: bare(first === event ? event.text.replace(/^.*?: /, '') : first.text),
    cause: part === 'engine' ? { text: bare(event.text.replace(/: .*/, '')), by: null } : null,
    affected: [],
    phases: { detectedMs: null, electedMs: null, writableMs: null, redundantMs: null },
    outageMs: takesWrites(part) ? 0 : null,
    outageSince: null,
    open: [part],
    events: [],
  };
  for (const one of signs) incident = absorbed(incident, one.event, one.sign, floor, log);
  incident = absorbed(incident, event, signOf(event), floor, log);
  return replaced(incidents, -1, dragged(planned(incident, event, log), incidents));
}

/** Returns the component's recent events from the first symptom on, except our own changes that had already ended. */
function earlier(
  incidents: readonly Incident[],
  event: StackEvent,
  part: Part,
  log: readonly StackEvent[],
): readonly StackEvent[] {
  const since = Math.max(
    0,
    ...incidents.flatMap(({ system, events }) => (system === part ? (events.at(-1) ?? 0) : [])),
  );
  const end = log.findLastIndex(({ id }) => id < event.id);
  const found: StackEvent[] = [];
  let first = 0;
  for (let index = end; index >= Math.max(0, end - mostLookedAt); index -= 1) {
    const one = log[index];
    if (one === undefined || one.id <= since || Math.abs(event.seenAt - one.seenAt) > causeReachMs) break;
    const sign = signOf(one);
    if (sign.part !== part || sign.level !== null || isOver(one, log, event.at)) continue;
    found.unshift(one);
    first += 1;
    const begins = sign.cause || (sign.trouble && event.at - one.at <= reachMs);
    if (begins) first = 0;
  }
  return found.slice(first);
}

const hasCause = (incidents: readonly Incident[], event: StackEvent, part: Part, log: readonly StackEvent[]): boolean =>
  earlier(incidents, event, part, log).some((one) => signOf(one).cause);

/** Returns the earliest allowed start: the end of the previous incident. Future ends (clock set back) are ignored. */
function floorOf(incidents: readonly Incident[], part: Part, { seenAt }: StackEvent): number {
  return incidents.findLast(({ system, to }) => system === part && to !== null && to <= seenAt)?.to ?? 0;
}

/**
 * Corrects an open incident after the system clock was set back, which shows as an event seen before the incident's
 * start. The incident is shifted as if no time had passed since its last event.
 */
function byClockOf({ seenAt }: StackEvent, incident: Incident, log: readonly StackEvent[]): Incident {
  const { from, outageSince, events } = incident;
  if (seenAt >= from) return incident;
  const lastAt = log.findLast(({ id }) => id === events.at(-1))?.seenAt ?? from;
  const backMs = Math.max(lastAt, from) - seenAt;
  return { ...incident, from: from - backMs, outageSince: outageSince === null ? null : outageSince - backMs };
}

/** Attributes an incident without a cause to a recent stack-wide change by paws-top, such as a profile change. */
function planned(incident: Incident, event: StackEvent, log: readonly StackEvent[]): Incident {
  if (incident.cause !== null) return incident;
  const end = log.findLastIndex(({ id }) => id < event.id);
  for (let index = end; index >= Math.max(0, end - mostLookedAt); index -= 1) {
    const one = log[index];
    if (one === undefined || Math.abs(event.seenAt - one.seenAt) > causeReachMs) break;
    if (one.mark === 'cause' && signOf(one).part === null && !isOver(one, log, event.at))
      return { ...incident, cause: causeOf(one) };
  }
  return incident;
}

/** Attributes an incident without a cause to an ongoing outage of a system that it depends on. */
function dragged(incident: Incident, incidents: readonly Incident[]): Incident {
  if (incident.cause !== null) return incident;
  const bases = basesOf(incident.system);
  const base = incidents.find(
    ({ system, to, outageSince }) => to === null && outageSince !== null && bases.includes(system),
  );
  if (base === undefined) return incident;
  const lacks = `${base.system} has no ${takerOf(base.system) ?? 'leader'}`;
  const text = base.cause === null ? lacks : `${lacks}: ${base.cause.text}`;
  return { ...incident, cause: { text, by: base.cause?.by ?? null, system: base.system } };
}
