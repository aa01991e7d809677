import { use } from 'react';
import { formatDuration } from '../../base/format.ts';
import { type Reading, readingAgeMs } from '../../base/reading.ts';
import type { SystemName } from '../../base/topology.ts';
import type { ProbedMember } from '../../model/by-system.ts';
import type { StackView } from '../../model/view.ts';
import type { MetricRowKind } from '../../monitor/tracked-metrics.ts';
import { parseMemberRowKey } from '../../systems/contract/pane.ts';
import type { System } from '../../systems/system.ts';
import { systems } from '../../systems/systems.ts';
import { createTextFilter, type TextFilter } from '../../text/filter.ts';
import { type Spans, span, titleSpans } from '../../text/spans.ts';
import { padToWidth, sanitizeText, widthOf, wrapText } from '../../text/text.ts';
import { ThemeContext, useArea } from '../components/Area.tsx';
import { maxFrameColumns } from '../components/Frame.tsx';
import { ScrollView } from '../components/ScrollView.tsx';
import type { LayerProps, ModelPart } from '../frame/screen.ts';
import { containerKeyOf } from '../overview/containers.ts';
import { paneById } from '../overview/panes.ts';
import { evidenceBlocks } from './detail-evidence.ts';
import { drawMetricGraphs, formatMetricValue, type GraphTarget } from './detail-graphs.ts';
import { findRowTarget } from './targets.ts';
import { type DetailBlock, type DetailEntry, type DetailTable, toDetailBlocks } from './values.ts';

/** Draws the details of one member or container: its readings and their ages, metric history and peer reports. */
export function DetailPage({ layer, ...model }: LayerProps<'detail'> & ModelPart<'now' | 'description'>) {
  const { view, state, now, description } = model;
  const body = useArea();
  const subject = layer.pane === 'containers' ? { system: null, name: layer.key } : parseMemberRowKey(layer.key);
  const filter = createTextFilter(layer.filter);
  const lineColumns = body.columns - maxFrameColumns;
  const graphArea = { columns: lineColumns, lines: body.lines, braille: use(ThemeContext).braille };
  const drawGraphs = (targets: readonly GraphTarget[]): readonly Spans[] =>
    view === null ? [] : drawMetricGraphs(view, targets, state.graphSpan, filter, graphArea);

  function listSections(): readonly DetailSection[] {
    if (view === null) return [];
    if (subject.system === null) return containerSections(view, subject.name, now);
    return memberSections(view, subject.system, subject.name, now);
  }

  const sections = listSections();
  // On a tall screen all graphs are grouped for comparison. Otherwise each graph appears in its own section.
  const metricSections: readonly DetailSection[] =
    body.lines >= minLinesForGroupedGraphs
      ? [{ graphs: sections.flatMap(({ graphs }) => graphs), blocks: [] }, ...sections.map(withoutGraphs)]
      : sections;
  // A container's configuration is known only for the present.
  const target = view !== null && state.past === null ? findRowTarget(view, layer.pane, layer.key) : null;
  const isDescribed = description !== undefined && description.container === target?.container;
  const configuration = { graphs: [], blocks: isDescribed ? description.blocks : [] };
  const leadsWithConfiguration = subject.system === null && !layer.leadsWithGraphs;
  const shown = leadsWithConfiguration ? [configuration, ...metricSections] : [...metricSections, configuration];
  const width = nameWidth(shown, body.columns);
  const lines = shown.flatMap(({ graphs, blocks }) => [
    ...drawGraphs(graphs),
    ...blocks.flatMap((block) => blockLines(block, filter, width, lineColumns)),
  ]);
  const systemOrPane = (subject.system && systems[subject.system]) || paneById(layer.pane);
  const title = titleSpans(subject.name, systemOrPane.title);
  const none = [[span('no details to show', 'faint')]];
  return <ScrollView title={title} lines={lines.length === 0 ? none : lines} position={layer} />;
}

const minLinesForGroupedGraphs = 28;

/** The graphs and current values of one member or container. */
type DetailSection = { readonly graphs: readonly GraphTarget[]; readonly blocks: readonly DetailBlock[] };
const withoutGraphs = ({ blocks }: DetailSection): DetailSection => ({ graphs: [], blocks });

const isEntry = (entry: DetailEntry | DetailTable): entry is DetailEntry => Array.isArray(entry);

/** The blank columns of an entry: two before its name, and two between the name and the value. */
const entryPadding = 4;

/** Returns a common width for all names, so that the values line up. */
function nameWidth(sections: readonly DetailSection[], columns: number): number {
  const blocks = sections.flatMap((section) => section.blocks);
  const names = blocks.flatMap(({ entries }) => entries.filter(isEntry).map(([name]) => widthOf(sanitizeText(name))));
  return Math.min(columns >= 100 ? 30 : 22, Math.max(16, ...names));
}

/** Draws a block's matching entries. Here and below, `width` is that of the names, and `columns` that of a line. */
function blockLines(block: DetailBlock, filter: TextFilter, width: number, columns: number): Spans[] {
  const { title, note, entries } = block;
  const lines = entries.flatMap((entry) => {
    if (!isEntry(entry)) return tableLines(title, entry, filter, width, columns);
    return filter.matches(`${title} ${entry.join(' ')}`) ? entryLines(entry, width, columns) : [];
  });
  if (lines.length === 0) return [];

  const suffix = note === undefined ? '' : ` ── ${sanitizeText(note)}`;
  return [[span(sanitizeText(title), 'strong'), span(suffix, 'faint')], ...lines, []];
}

/** A name that is too long, such as a variable's or a path, gets a line of its own. */
function entryLines([name, value]: DetailEntry, width: number, columns: number): readonly Spans[] {
  const label = sanitizeText(name);
  if (widthOf(label) > width) return [[span(`  ${label}`, 'faint')], ...entryLines(['', value], width, columns)];
  return wrapText(sanitizeText(value, maxValueLength), columns - width - entryPadding).map((line, index) => [
    span(`  ${padToWidth(index === 0 ? label : '', width)}  `, 'faint'),
    span(line),
  ]);
}

/** Length limit for a value. It is far more than fits on a screen, so values are not cut in practice. */
const maxValueLength = 4_000;

/** Draws a table in aligned columns if it fits. Otherwise each value is preceded by its field name. */
function tableLines(title: string, table: DetailTable, filter: TextFilter, width: number, columns: number): Spans[] {
  const rows = table.rows.filter((row) => filter.matches(`${title} ${table.name} ${row.join(' ')}`));
  if (rows.length === 0) return [];

  const cells = rows.map((row) => row.map((value) => sanitizeText(value)));
  const widths = table.fields.map((field, index) =>
    Math.max(widthOf(field), ...cells.map((row) => widthOf(row[index] ?? ''))),
  );
  const gap = '  ';
  const tableWidth = widths.reduce((sum, field) => sum + field, 0) + gap.length * (widths.length - 1);
  const fitsBesideName = tableWidth <= columns - width - entryPadding;
  const indent = fitsBesideName ? width + entryPadding : entryPadding;
  if (tableWidth > columns - indent) {
    const inline = (row: readonly string[]) => row.map((value, at) => `${table.fields[at]} ${value}`).join(', ');
    return rows.flatMap((row, at) => entryLines([at === 0 ? table.name : '', `· ${inline(row)}`], width, columns));
  }

  const line = (row: readonly string[]) => row.map((value, index) => padToWidth(value, widths[index] ?? 0)).join(gap);
  const name = `  ${sanitizeText(table.name)}`;
  const heading = fitsBesideName
    ? [[span(padToWidth(name, indent) + line(table.fields), 'faint')]]
    : [[span(name, 'faint')], [span(' '.repeat(indent)), span(line(table.fields), 'faint')]];
  return [...heading, ...cells.map((row) => [span(' '.repeat(indent)), span(line(row))])];
}

const routeDescriptions = {
  published: 'published port',
  'port-forward': 'Kubernetes API',
  address: 'container address',
  ssh: 'SSH port forwarding',
  exec: 'container engine (exec)',
} as const;

function memberSections(view: StackView, system: SystemName, name: string, now: number): readonly DetailSection[] {
  const { snapshot } = view;
  const member = snapshot[system]?.find((row) => row.name === name);
  if (member === undefined) return [];

  // A Patroni member has a second reading, from the PostgreSQL server that it manages.
  const postgres = 'postgres' in member ? member.postgres : null;
  const { peerReports }: System = systems[system];
  const peerEntries = peerReports?.(snapshot, name) ?? [];
  const blocks = [
    { title: 'Member', entries: memberEntries(member) },
    ...(peerEntries.length === 0 ? [] : [{ title: 'Reported by other members', entries: peerEntries }]),
    ...evidenceBlocks(snapshot.evidence, system, name, now),
    ...readingBlocks('Status', member.reading, system, now),
    ...(postgres === null ? [] : readingBlocks('PostgreSQL', postgres, system, now)),
  ];
  return [{ graphs: [{ system, name }], blocks }, ...containerSections(view, member.container, now)];
}

const containerEntries = ({ container, via }: ProbedMember<unknown>): readonly DetailEntry[] => [
  ['container', container],
  ['connected via', via === null ? 'no known route' : routeDescriptions[via]],
];

const memberEntries = (member: ProbedMember<unknown>): readonly DetailEntry[] => [
  ['name', member.name],
  ...(member.container === '' ? [] : containerEntries(member)),
  ['aliases', member.aliases.join(', ') || '–'],
];

/** Builds the blocks for a reading: its status and age, its error if any, and every field of the last response. */
function readingBlocks(
  title: string,
  reading: Reading<object>,
  kind: MetricRowKind,
  now: number,
): readonly DetailBlock[] {
  const age = readingAgeMs(reading, now);
  const took = formatMetricValue(reading.tookMs, 'ms');
  const last = age === null ? 'never answered' : `answered ${formatDuration(age)} ago in ${took}`;
  const note = `${reading.status} · ${last}`;
  const [first, ...rest] = toDetailBlocks(title, reading.value ?? {}, { now, kind, note });
  if (first === undefined) return [];

  const entries = [...first.entries];
  const { problem } = reading;
  if (problem !== null) {
    const cause = problem.cause === null ? '' : ` (${problem.cause})`;
    entries.unshift(['problem', `${problem.kind}: ${problem.message}${cause}`]);
  }
  if (entries.length === 0) entries.push(['value', 'none yet']);
  return [{ ...first, entries }, ...rest];
}

function containerSections({ snapshot }: StackView, key: string, now: number): readonly DetailSection[] {
  const container = snapshot.containers.find((row) => containerKeyOf(row) === key);
  if (container === undefined) return [];

  // Fields are shown in order, so `id` is taken out to be listed last.
  const { usage, id, ...facts } = container;
  const blocks = [
    ...toDetailBlocks('Container', { ...facts, id }, { now, kind: 'containers' }),
    ...readingBlocks('Resource usage', usage, 'containers', now),
  ];
  return [{ graphs: [{ system: null, container }], blocks }];
}
