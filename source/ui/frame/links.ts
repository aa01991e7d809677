/** Makes lines into terminal hyperlinks to the graphs in the included stack's Grafana or Prometheus. */
import type { StackComponent } from '../../base/events.ts';
import type { Finding } from '../../model/finding.ts';
import type { Incident } from '../../model/incident.ts';
import type { StackView } from '../../model/view.ts';
import { isWriteTarget, systemSupportedBy } from '../../stack/components.ts';
import { systemByName } from '../../systems/systems.ts';
import type { Spans } from '../../text/spans.ts';

type LinkView = Pick<StackView, 'snapshot' | 'incidents'>;
type IncidentPeriod = Pick<Incident, 'system' | 'from' | 'to'>;

const minuteMs = 60_000;

/** Turns a line into a hyperlink to the graphs for the incident's period, if Grafana or Prometheus is running. */
export function linkToIncidentGraphs(spans: Spans, view: LinkView | null, incident: IncidentPeriod): Spans {
  if (view?.snapshot.graphs === undefined) return spans;

  const { graphs, at } = view.snapshot;
  const from = Math.round(incident.from - minuteMs);
  const to = Math.round((incident.to ?? floorToMinute(at)) + minuteMs);
  const path =
    graphs.by === 'grafana'
      ? `d/paws-${chooseDashboard(incident.system)}?from=${from}&to=${to}`
      : graphPath(incident.system, from, to);

  // The port may come from an untrusted recording, so force it to a number.
  const link = `http://127.0.0.1:${Number(graphs.port)}/${path}`;
  // Only the line's words become the link, and not its blanks or its styled parts, such as marks and times.
  return spans.map((span) => (/\w/.test(span.text) && span.style === 'plain' ? { ...span, link } : span));
}

/** Links a verdict reason to the graphs for its open incident, or else for the last ten minutes. */
export function linkToReasonGraphs(spans: Spans, view: LinkView | null, { system }: Finding): Spans {
  const open = view?.incidents.findLast((incident) => incident.open.includes(system));
  const tenMinutesAgo = floorToMinute(view?.snapshot.at ?? 0) - 10 * minuteMs;
  return linkToIncidentGraphs(spans, view, open ?? { system, from: tenMinutesAgo, to: null });
}

/** Rounds down to the minute. A link that changed on every frame would be resent to the terminal on every frame. */
const floorToMinute = (at: number): number => at - (at % minuteMs);

/** Returns the dashboard name, matching the file names in compose/grafana/dashboards. */
function chooseDashboard(component: StackComponent): string {
  if (component === 'engine' || systemByName(component)?.mayBeUnrelated) return 'overview';
  if (component === 'containers') return 'application';
  // A system that accepts writes has its own dashboard. One that supports it, as Sentinel does Redis, shares that.
  return isWriteTarget(component) ? component : (systemSupportedBy(component) ?? 'proxies');
}

/** Builds a Prometheus graph path. Debian's Prometheus only has the classic UI, which takes times in UTC. */
function graphPath(component: StackComponent, from: number, to: number): string {
  const expr =
    component === 'engine' || component === 'containers'
      ? 'paws_top_stack_verdict'
      : `paws_top_verdict{system="${component}"}`;
  const end = floorToMinute(to) + minuteMs;
  const params = {
    expr,
    tab: '0',
    range_input: `${Math.ceil((end - from) / minuteMs)}m`,
    end_input: (new Date(end).toJSON() ?? '').slice(0, 16).replace('T', ' '),
  };
  const query = Object.entries(params).map(([name, value]) => `g0.${name}=${encodeURIComponent(value)}`);
  return `classic/graph?${query.join('&')}`;
}
