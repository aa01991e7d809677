import type { Part, StackEvent } from '../base/events.ts';
import { isOver } from './announced.ts';
import { absorbed, bare, causeOf, closed, reachMs } from './incident-parts.ts';
import { signOf } from './incident-signs.ts';
import { basesOf, servedBy, takerOf, takesWrites } from './parts.ts';

/** A system that was not well for a while: from the first sign until it is ok again. Times are epoch ms. */
export type Incident = {
  /** That of its first event. */
  readonly id: number;
  readonly system: Part;
  readonly from: number;
  /** null: it still goes on. */
  readonly to: number | null;
  /** What was seen first, a clause; where no cause is known it stands for it. */
  readonly sign?: string;
  /** What began it, as far as it is known; null: nobody told. `system`: the one that dragged this one along. */
  readonly cause: { readonly text: string; readonly by: string | null; readonly system?: Part } | null;
  /** Members that were gone, silent or changed their role. */
  readonly affected: readonly string[];
  /** From `from`, ms, as in a drill's report; null: not seen. */
  readonly phases: {
    readonly detectedMs: number | null;
    readonly electedMs: number | null;
    /** The end of the longest outage; 0: it could be written to throughout. */
    readonly writableMs: number | null;
    readonly redundantMs: number | null;
  };
  /** The longest time without a writable primary, a master, a leader that is over, ms; 0: never; null: it is none that takes writes. */
  readonly outageMs: number | null;
  /** Acknowledged writes of so long before an outage are gone, ms; 0: none is; absent: nobody looked. */
  readonly lostMs?: number;
  /** Its outage is known by writes, so only a write ends it. */
  readonly proven?: true;
  /** Since when nobody takes its writes, epoch ms; null: somebody does, or nobody can tell. */
  readonly outageSince: number | null;
  /** Which of the parts that it is about are not ok: its system, with Redis the Sentinels; empty once it is over. */
  readonly open: readonly Part[];
  /** Ids of its events, the first 500. */
  readonly events: readonly number[];
};

const mostIncidents = 500;
/** What was brought about takes so long to show at most, ms. */
const causeReachMs = 30_000;
const mostLookedAt = 1_000;

/**
 * What is known so far, and what comes of one more event. An incident begins when a part's verdict leaves ok, at the first
 * sign of that which was told before, and takes in what is told of the part until the verdict is ok again; a sign that is
 * told late moves its beginning. `log`: the events so far, newest last, as far as they are kept. Pure; the same array when
 * nothing has changed.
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
  // Nobody can look: that is the engine's incident.
  if (sign.level === 'unknown' && sign.part !== 'engine' && indexOfOpen(incidents, 'engine', true) >= 0) {
    return incidents;
  }
  // What the incident of another system waits for already is not split off: nobody would end it there.
  const isOthers = current !== undefined && current.system !== sign.part && !current.open.includes(sign.part);
  const own = isOthers && hasCause(incidents, event, sign.part, log);
  if (current === undefined || own) return opened(incidents, event, sign.part, log);
  const noted = absorbed(current, event, sign, event.at, log);
  const open = [...new Set([...current.open, sign.part])];
  return replaced(incidents, index, dragged({ ...noted, open }, incidents));
}

/** The incidents that a log of events tells of; `from`: only those of its events on, on top of what is known. */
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

/** The open incident that a part belongs to: its own, and for those who only serve another system, as Sentinels do, that one's. */
function indexOfOpen(incidents: readonly Incident[], part: Part, strictly: boolean): number {
  const own = incidents.findLastIndex(({ system, to }) => to === null && system === part);
  const served = strictly ? null : servedBy(part);
  return own >= 0 || served === null
    ? own
    : incidents.findLastIndex(({ system, to }) => to === null && system === served);
}

/** In the order of their beginnings; what is dropped is the oldest that is over. */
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

/** What was told of the part shortly before, from the first sign that something was wrong; what we had done by then is not why. */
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

/** No sign of an incident is older than the end of the one before; one that ends later is of before our clock was put back. */
function floorOf(incidents: readonly Incident[], part: Part, { seenAt }: StackEvent): number {
  return incidents.findLast(({ system, to }) => system === part && to !== null && to <= seenAt)?.to ?? 0;
}

/**
 * An open incident that an event belongs to. What is seen before the incident began is seen by a clock that was put back
 * meanwhile: it is moved along, as if nothing had passed since it was last told of.
 */
function byClockOf({ seenAt }: StackEvent, incident: Incident, log: readonly StackEvent[]): Incident {
  const { from, outageSince, events } = incident;
  if (seenAt >= from) return incident;
  const lastAt = log.findLast(({ id }) => id === events.at(-1))?.seenAt ?? from;
  const backMs = Math.max(lastAt, from) - seenAt;
  return { ...incident, from: from - backMs, outageSince: outageSince === null ? null : outageSince - backMs };
}

/** Of a change of ours that is about no system in particular, as one of the profile. */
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

/** What it stands on may be why. */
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
