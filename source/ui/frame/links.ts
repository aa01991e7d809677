import type { Part } from '../../base/events.ts';
import type { View } from '../../monitor/types.ts';
import type { Incident } from '../../stack/incidents.ts';
import { servedBy, takesWrites } from '../../stack/parts.ts';
import type { Reason } from '../../stack/report.ts';
import type { Spans } from '../../text/spans.ts';

type Seen = Pick<View, 'snapshot' | 'incidents'>;

const minuteMs = 60_000;

/** A line that opens the graphs of an incident's time, where observe runs. */
export function incidentLinked(
  spans: Spans,
  view: Seen | null,
  incident: Pick<Incident, 'system' | 'from' | 'to'>,
): Spans {
  if (view?.snapshot.graphs === undefined) return spans;
  const { graphs, at } = view.snapshot;
  const from = Math.round(incident.from - minuteMs);
  const to = Math.round((incident.to ?? minuteOf(at)) + minuteMs);
  const path =
    graphs.by === 'grafana'
      ? `d/paws-${dashboardOf(incident.system)}?from=${from}&to=${to}`
      : graphPath(incident.system, from, to);
  // A recording may be anybody's.
  const link = `http://127.0.0.1:${Number(graphs.port)}/${path}`;
  return spans.map((one) => (/\w/.test(one.text) && one.style === 'plain' ? { ...one, link } : one));
}

/** The same for a reason: its incident's time, else the last minutes. */
export function reasonLinked(spans: Spans, view: Seen | null, { system }: Reason): Spans {
  const open = view?.incidents.findLast((incident) => incident.open.includes(system));
  return incidentLinked(
    spans,
    view,
    open ?? { system, from: minuteOf(view?.snapshot.at ?? 0) - 10 * minuteMs, to: null },
  );
}

/** A link that changed with every frame would be sent with every frame. */
const minuteOf = (at: number): number => at - (at % minuteMs);

/** As the files in compose/grafana/dashboards are called. */
function dashboardOf(part: Part): string {
  if (part === 'engine') return 'overview';
  if (part === 'containers') return 'application';
  return takesWrites(part) ? part : (servedBy(part) ?? 'proxies');
}

/** Debian's Prometheus has the classic pages only; their times are UTC. */
function graphPath(part: Part, from: number, to: number): string {
  const expr =
    part === 'engine' || part === 'containers' ? 'paws_top_stack_verdict' : `paws_top_verdict{system="${part}"}`;
  const end = minuteOf(to) + minuteMs;
  const asked = {
    expr,
    tab: '0',
    range_input: `${Math.ceil((end - from) / minuteMs)}m`,
    end_input: (new Date(end).toJSON() ?? '').slice(0, 16).replace('T', ' '),
  };
  return `classic/graph?${Object.entries(asked)
    .map(([name, value]) => `g0.${name}=${encodeURIComponent(value)}`)
    .join('&')}`;
}
