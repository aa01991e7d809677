import { duration } from '../../base/format.ts';
import { ageMs, type Reading } from '../../base/reading.ts';
import type { System } from '../../base/topology.ts';
import type { FigureKind } from '../../monitor/figures.ts';
import type { View } from '../../monitor/types.ts';
import type { Probed, Snapshot } from '../../stack/snapshot.ts';
import { memberOf } from '../../systems/kit/pane.ts';
import type { System as Listed } from '../../systems/system.ts';
import { systems } from '../../systems/systems.ts';
import { type Filter, filterFor } from '../../text/filter.ts';
import { type Spans, span } from '../../text/spans.ts';
import { clean, fill, widthOf, wrap } from '../../text/text.ts';
import type { Body, Drawn, Model } from '../frame/screen.ts';
import { scrolled } from '../frame/scroll.ts';
import type { Layer } from '../layers.ts';
import { keyOf } from '../overview/containers.ts';
import { paneOf } from '../overview/panes.ts';
import { type GraphOwner, graphLines, written } from './detail-graphs.ts';
import { type Block, blocksFor, type Entry, type Table } from './values.ts';

type Detail = Extract<Layer, { kind: 'detail' }>;

/** Draws the details of one member or container: its readings and their ages, metric history and peer reports. */
export function detailScreen(layer: Detail, model: Model, body: Body): Drawn {
  const { view, now } = model;
  const subject = layer.pane === 'containers' ? { system: null, name: layer.key } : memberOf(layer.key);
  const filter = filterFor(layer.filter);
  const graphsOf = (owners: readonly GraphOwner[]): readonly Spans[] =>
    view === null
      ? []
      : graphLines(view, owners, model.state.graphSpan, filter, {
          columns: body.columns - 4,
          lines: body.lines,
          braille: model.theme.braille,
        });
  const parts =
    view === null
      ? []
      : subject.system === null
        ? containerParts(view, subject.name, now)
        : memberParts(view, subject.system, subject.name, now);
  // On a tall screen all graphs are grouped for comparison. Otherwise each graph appears in its own section.
  const shown: readonly Part[] =
    body.lines >= roomForAll
      ? [{ graphs: parts.flatMap(({ graphs }) => graphs), blocks: [] }, ...parts.map(withoutGraphs)]
      : parts;
  const width = nameWidth(
    parts.flatMap(({ blocks }) => blocks),
    body.columns,
  );
  const lines = shown.flatMap(({ graphs, blocks }) => [
    ...graphsOf(graphs),
    ...blocks.flatMap((block) => blockLines(block, filter, width, body.columns - 4)),
  ]);
  const title = [
    span(clean(subject.name), 'strong'),
    span(' ── ', 'faint'),
    span(subject.system === null ? paneOf('containers').title : systems[subject.system].title),
  ];
  const none = [[span('nothing is known of it', 'faint')]];
  return scrolled(title, lines.length === 0 ? none : lines, layer.top, model, body);
}
const roomForAll = 28;

/** The graphs and current values of one member or container. */
type Part = { readonly graphs: readonly GraphOwner[]; readonly blocks: readonly Block[] };
const withoutGraphs = ({ blocks }: Part): Part => ({ graphs: [], blocks });

const isEntry = (entry: Entry | Table): entry is Entry => Array.isArray(entry);

/** Returns a common width for all names, so that the values line up. Longer names are truncated. */
function nameWidth(blocks: readonly Block[], columns: number): number {
  const names = blocks.flatMap(({ entries }) => entries.filter(isEntry).map(([name]) => widthOf(clean(name))));
  return Math.min(columns >= 100 ? 30 : 22, Math.max(16, ...names));
}

function blockLines({ title, note, entries }: Block, filter: Filter, width: number, columns: number): readonly Spans[] {
  const lines = entries.flatMap((entry) =>
    isEntry(entry)
      ? filter.matches(`${title} ${entry.join(' ')}`)
        ? entryLines(entry, width, columns)
        : []
      : tableLines(title, entry, filter, width, columns),
  );
  if (lines.length === 0) return [];
  const heading = [span(clean(title), 'strong'), span(note === undefined ? '' : ` ── ${clean(note)}`, 'faint')];
  return [heading, ...lines, []];
}

const entryLines = ([name, value]: Entry, width: number, columns: number): readonly Spans[] =>
  wrap(clean(value, longestValue), columns - width - 4).map((line, index) => [
    span(`  ${fill(index === 0 ? clean(name) : '', width)}  `, 'faint'),
    span(line),
  ]);
/** Length limit for a value. It is far more than fits on a screen, so values are not cut in practice. */
const longestValue = 4_000;

/** Draws a table in aligned columns if it fits. Otherwise each value is preceded by its field name. */
function tableLines(title: string, table: Table, filter: Filter, width: number, columns: number): readonly Spans[] {
  const rows = table.rows.filter((row) => filter.matches(`${title} ${table.name} ${row.join(' ')}`));
  if (rows.length === 0) return [];
  const cells = rows.map((row) => row.map((value) => clean(value)));
  const widths = table.fields.map((field, index) =>
    Math.max(widthOf(field), ...cells.map((row) => widthOf(row[index] ?? ''))),
  );
  const needed = widths.reduce((sum, field) => sum + field + 2, 0) - 2;
  const indent = needed <= columns - width - 4 ? width + 4 : 4;
  if (needed > columns - indent) {
    return rows.flatMap((row, index) =>
      entryLines(
        [index === 0 ? table.name : '', `· ${row.map((value, at) => `${table.fields[at]} ${value}`).join(', ')}`],
        width,
        columns,
      ),
    );
  }
  const line = (row: readonly string[]) => row.map((value, index) => fill(value, widths[index] ?? 0)).join('  ');
  const name = `  ${clean(table.name)}`;
  const heading =
    indent === 4
      ? [[span(name, 'faint')], [span(' '.repeat(indent)), span(line(table.fields), 'faint')]]
      : [[span(fill(name, indent) + line(table.fields), 'faint')]];
  return [...heading, ...cells.map((row) => [span(' '.repeat(indent)), span(line(row))])];
}

const ways = {
  published: 'through its published port',
  address: "at its container's address",
  ssh: 'by a port that ssh forwards',
  exec: 'through the engine (exec)',
} as const;

function memberParts(view: View, system: System, name: string, now: number): readonly Part[] {
  const { snapshot } = view;
  const member = snapshot[system]?.find((row) => row.name === name);
  if (member === undefined) return [];
  const postgres = 'postgres' in member ? member.postgres : null;
  const { hearsay }: Listed = systems[system];
  const said = hearsay?.(snapshot, name) ?? [];
  const blocks = [
    { title: 'Member', entries: memberEntries(member) },
    ...(said.length === 0 ? [] : [{ title: 'What others say of it', entries: said }]),
    ...readingBlocks('What it says', member.reading, system, now),
    ...(postgres === null ? [] : readingBlocks('PostgreSQL', postgres, system, now)),
  ];
  return [{ graphs: [{ system, name }], blocks }, ...containerParts(view, member.container, now)];
}

const memberEntries = (member: Probed<unknown>): readonly Entry[] => [
  ['name', member.name],
  ['container', member.container],
  ['reached', member.via === null ? 'no way to it is known' : ways[member.via]],
  ['known to others as', member.aliases.join(', ') || '–'],
];

/** Builds the blocks for a reading: its status and age, its error if any, and every field of the last response. */
function readingBlocks(title: string, reading: Reading<object>, kind: FigureKind, now: number): readonly Block[] {
  const age = ageMs(reading, now);
  const last = age === null ? 'never answered' : `answered ${duration(age)} ago, took ${written(reading.tookMs, 'ms')}`;
  const [first, ...rest] = blocksFor(title, reading.value ?? {}, { now, kind, note: `${reading.status} · ${last}` });
  const { problem } = reading;
  const trouble: Entry[] =
    problem === null
      ? []
      : [['problem', `${problem.kind}: ${problem.message}${problem.cause === null ? '' : ` (${problem.cause})`}`]];
  if (first === undefined) return [];
  const entries = [...trouble, ...first.entries];
  return [{ ...first, entries: entries.length === 0 ? [['value', 'none yet']] : entries }, ...rest];
}

function containerParts({ snapshot }: View, key: string, now: number): readonly Part[] {
  const container: Snapshot['containers'][number] | undefined = snapshot.containers.find((row) => keyOf(row) === key);
  if (container === undefined) return [];
  const { usage, id, ...facts } = container;
  const blocks = [
    ...blocksFor('Container', { ...facts, id }, { now, kind: 'containers' }),
    ...readingBlocks('What it uses', usage, 'containers', now),
  ];
  return [{ graphs: [{ system: null, container }], blocks }];
}
