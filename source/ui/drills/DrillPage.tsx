import { formatTimer, plural } from '../../base/format.ts';
import { selectDrillTopology } from '../../drills/observe/topology-history.ts';
import { buildDrillDocument, buildTimeline } from '../../drills/report/drill-document.ts';
import type { DrillReport } from '../../model/drills/report.ts';
import type { Topology } from '../../model/topology.ts';
import { drawTopology } from '../../stack/topology/draw.ts';
import type { DrillProgress } from '../../systems/contract/drills/types.ts';
import { joinSpans, type Spans, span, spansWidth, titleSpans } from '../../text/spans.ts';
import { sanitizeText, wrapText } from '../../text/text.ts';
import type { AreaSize } from '../components/Area.tsx';
import { Frame, useFrameInside } from '../components/Frame.tsx';
import { toLayerTarget } from '../components/MouseArea.tsx';
import { useScroll } from '../components/ScrollView.tsx';
import type { LayerProps, ModelPart } from '../frame/screen.ts';
import { drawDocument, drawTimeline } from './draw-document.ts';
import { drawLiveLanes } from './drill-lanes.ts';
import { drawDrillPhaseTable, drillRowsFromProgress, slowRecoveryWarnings } from './drill-phases.ts';
import { drillStageLabels, summarizeFaults } from './drill-text.ts';

/** The lines of one part of the screen. */
type Section = readonly Spans[];
/** A replay has no `progress`, only a recorded report. A live drill has no report until it has finished. */
type DrillProps = ModelPart<'now'> & Readonly<{ progress: DrillProgress | null; report: DrillReport | null }>;

/**
 * Draws a running drill: stage, phases, writes and timeline. A finished or recorded drill shows its verdict and results
 * first. If not everything fits, the newest timeline entries are shown until the user scrolls.
 */
export function DrillPage({ layer, view, now, progress, report }: LayerProps<'drill'> & DrillProps) {
  const inside = useFrameInside();

  let mainSections: readonly Section[];
  if (report !== null)
    mainSections = drawDocument(buildDrillDocument(report, 'screen', progress ?? {}), inside.columns);
  else if (progress !== null) mainSections = progressSections(progress, now, inside);
  else mainSections = [[[span('no drill is running', 'faint')]]];

  const timeline = drawTimeline(buildTimeline((report ?? progress)?.timeline ?? []), inside.columns);
  const topology = progress && view ? selectDrillTopology(progress.plan, view) : (report?.topology?.after ?? []);
  // The diagram follows the status line of a running drill, and comes last in a result.
  const topologyIndex = report === null ? 1 : mainSections.length;
  const sections = withTopology(mainSections, topology, inside, topologyIndex);

  // Separate the sections with blank lines if that still leaves room for part of the timeline.
  const compact = sections.flat();
  const spaced = sections.flatMap((section, index) => (index === 0 ? section : [[], ...section]));
  const hasRoomForGaps = spaced.length + Math.min(timeline.length, 6) < inside.lines;
  const sectionLines = hasRoomForGaps ? [...spaced, []] : compact;
  const allLines = [...sectionLines, ...timeline];

  const timelineRoom = Math.max(0, inside.lines - sectionLines.length);
  const [heading = [], ...entries] = timeline;
  // The timeline needs two lines to be of use: its heading and one entry.
  const newest = timelineRoom < 2 || timeline.length === 0 ? [] : [heading, ...entries.slice(-(timelineRoom - 1))];

  // `layer.top` is the first visible line, or null until the user scrolls.
  const scroll = useScroll(allLines.length, { top: layer.top ?? 0 });
  const shown =
    layer.top === null ? [...sectionLines, ...newest].slice(0, inside.lines) : allLines.slice(scroll.from, scroll.to);
  const hiddenCount = allLines.length - shown.length;

  const id = report?.drill ?? progress?.plan.drill.id ?? '';
  const more = hiddenCount === 0 ? [] : [span(plural(hiddenCount, 'more line'), 'faint')];
  const corner = layer.top === null ? more : scroll.corner;
  return <Frame title={titleSpans('Drill', id)} corner={corner} rows={shown} targetAt={() => toLayerTarget()} />;
}

/** The lines that the diagram leaves for the timeline's heading and newest entries, and the gaps between sections. */
const reservedLines = 9;
const minTimelineLines = 3;

/** Inserts the topology at `index`, in the largest form that leaves room for the timeline, if any does. */
function withTopology(sections: readonly Section[], topology: Topology, { columns, lines }: AreaSize, index: number) {
  const free = lines - sections.flat().length;
  const diagram = drawTopology(topology, columns, free - Math.min(reservedLines, Math.floor(lines / 5)));
  const isShown = diagram.length > 0 && diagram.length <= free - minTimelineLines;
  return isShown ? sections.toSpliced(index, 0, diagram) : sections;
}

/**
 * Builds the sections of a running drill. A held fault is not measured, and so has only a status. The lanes are the
 * charts of the test writes. Their first line, the legend, is dropped if the screen is too short.
 */
function progressSections(progress: DrillProgress, now: number, { columns, lines }: AreaSize): Section[] {
  if (progress.plan.drill.isHeldByUser) return [drawStatusLines(progress, now, columns)];

  const rows = drillRowsFromProgress(progress, now);
  const aboveLanes = [
    drawStatusLines(progress, now, columns),
    [...drawDrillPhaseTable(rows, columns), ...slowRecoveryWarnings(rows)],
  ];
  const lanes = drawLiveLanes(rows, progress, columns);
  const fits = aboveLanes.flat().length + lanes.length < lines;
  return [...aboveLanes, fits ? lanes : lanes.slice(1)].filter((section) => section.length > 0);
}

function drawStatusLines({ plan, stage, injectedAt, waitsFor }: DrillProgress, now: number, columns: number): Spans[] {
  const elapsed = injectedAt === null ? [] : [span(formatTimer(now - injectedAt), 'strong')];
  const status = [[span(summarizeFaults(plan), 'strong')], [span(drillStageLabels[stage])]];
  const line = (since: Spans) => joinSpans([...status, [...elapsed, ...since]], ' · ');
  const full = line(injectedAt === null ? [] : [span(' since the fault')]);
  const statusLine = spansWidth(full) <= columns ? full : line([]);
  if (waitsFor === '') return [statusLine];

  const waitingLines = wrapText(sanitizeText(`waiting for ${waitsFor}`), columns);
  return [statusLine, ...waitingLines.map((text) => [span(text, 'faint')])];
}
